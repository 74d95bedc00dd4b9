"""The XML file of user-defined policies."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import ConfigError, IllegalArgument
from hdfsd.protocol.erasure.policy_file import FILE_BYTES_MAX, policies_in

FILE = """<?xml version="1.0"?>
<!-- Policies of the café -->
<configuration>
  <layoutversion>1</layoutversion>
  <schemas>
    <schema id="XORk2m1"><codec>xor</codec><k>2</k><m>1</m><options> </options></schema>
    <schema id="RSk12m4"><codec>rs</codec><k>12</k><m>4</m></schema>
  </schemas>
  <policies>
    <policy><schema>XORk2m1</schema><cellsize>131072</cellsize></policy>
    <policy><schema>RSk12m4</schema><cellsize>4096</cellsize></policy>
    <policy><schema>RSk12m4</schema><cellsize>4096</cellsize></policy>
  </policies>
</configuration>
"""


def test_a_repeated_policy_counts_once() -> None:
    first, second = policies_in("f", FILE.encode())
    assert (first.name, second.name) == ("XOR-2-1-128k", "RS-12-4-4k")
    assert [(each.key, each.value) for each in first.schema.options] == [("options", "")]


@pytest.mark.parametrize(
    "content",
    [
        FILE.encode("utf-8-sig"),
        FILE.encode("utf-16"),
        FILE.replace('"1.0"', '"1.0" encoding="ISO-8859-1"').encode("latin-1"),
        f"\n{FILE}".replace("\n", "\r\n").encode(),
        FILE.replace(">rs<", ">RS<").replace(">RSk12m4<", ">rsk12m4<").encode(),
        FILE.replace("cellsize", "cellSize").replace("layoutversion", "layoutVersion").encode(),
        FILE.replace("<options> </options>", "<options/>").encode(),
        FILE.replace(">12<", "><!-- data -->\n +12 <").encode(),
    ],
    ids=["mark", "utf-16", "latin-1", "lines", "values", "elements", "options", "spaces"],
)
def test_other_spellings_mean_the_same(content: bytes) -> None:
    assert policies_in("f", content) == policies_in("f", FILE.encode())


@pytest.mark.parametrize(
    ("old", "new", "error", "text"),
    [
        ("</policies>", "", ConfigError, "Failed to load EC policy file: f: .*tag mismatch"),
        ("configuration>", "c>", ConfigError, "top-level element not <configuration>"),
        ("schemas>", "s>", ConfigError, "no <schemas> element"),
        (">1</layout", ">2</layout", ConfigError, "bad layoutversion value"),
        ("<policies>", "<policies><x/>", ConfigError, "Bad element in EC policy .*: x"),
        (">XORk2m1<", ">x<", ConfigError, "no <schema> has the id 'x'"),
        (">4096<", ">-1<", ConfigError, "it needs a <cellsize>"),
        (">4096<", ">4k<", IllegalArgument, "cellsize value 4k is found. It should be an integer"),
        (">4096<", '>"4096"<', IllegalArgument, 'cellsize value "4096" is found'),
        (">4096<", ">4294967296<", IllegalArgument, "It should be an integer"),
        (">4096<", ">4000<", IllegalArgument, "cellSize must be 1024 aligned"),
        (">4096<", "><", IllegalArgument, "Value of <cellsize> is null"),
        ("<k>2</k>", "<k>0</k>", IllegalArgument, "Bad option value 0 found for numDataUnits"),
        ("<m>4</m>", "", IllegalArgument, "No good option for numDataUnits or numParityUnits"),
        ("<codec>rs</codec>", "", IllegalArgument, "No codec option is provided"),
    ],
)
def test_errors_name_the_cause(old: str, new: str, error: type[Exception], text: str) -> None:
    with pytest.raises(error, match=text):
        policies_in("f", FILE.replace(old, new).encode())


def test_a_large_file_is_refused() -> None:
    with pytest.raises(ConfigError, match="larger than"):
        policies_in("f", b" " * (FILE_BYTES_MAX + 1))
