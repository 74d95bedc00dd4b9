"""The command line of `hdfsd distcp`."""

from __future__ import annotations

import pytest

from hdfsd.tools.copying.rules import Kept
from hdfsd.tools.distcp.job import Refused
from hdfsd.tools.distcp.options import parse, request_of


def test_options_become_a_request() -> None:
    given, paths = parse(["--update", "-pUg", "-rdiff", ".", "s1", "-bandwidth", "0.5", "a", "b"])
    request = request_of(given)
    assert paths == ["a", "b"]
    assert (request.snapshots, request.is_reverse) == (("", "s1"), True)
    assert (request.rules.kept, request.rules.bytes_per_s) == ({Kept.OWNER, Kept.GROUP}, 1 << 19)


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ("a", "Neither source"),
        ("-f list a b", "Both source"),
        ("-update -overwrite a b", "mutually exclusive"),
        ("-delete a b", "only with -update or -overwrite"),
        ("-pz a b", "rbugpcaxte"),
        ("-m x a b", "Number of maps"),
        ("-bandwidth inf a b", "Bandwidth"),
        ("-bandwidth 0,5 a b", "Bandwidth"),
        ("-async a b", "not supported"),
        ("-nothing a b", "Unrecognized"),
        ("a b -m", "Missing argument"),
    ],
)
def test_a_wrong_line_is_refused(line: str, message: str) -> None:
    with pytest.raises(Refused, match=message) as refusal:
        request_of(parse(line.split())[0])
    assert refusal.value.code == 255
