"""`hdfsd oev` and Hadoop's OfflineEditsViewer produce the same bytes in every direction.

Hadoop can't write back a truncation within a block (it looks for the block in the wrong element) or
the two quota ops that it no longer writes. Ours can, so these are left out here. So are the
blanks around names, which Hadoop's reader drops, and the two fields of OP_ADD that it omits.
"""

from __future__ import annotations

import gzip
import re
from pathlib import Path

import pytest

from hdfsd.cli.inspect.oev import main
from tests.interop.hadoop import GOLDEN, Hadoop
from tests.interop.java_shell import JavaShell

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

SEGMENTS = (
    "all-opcodes.edits",
    "edits_compressed",
    "edits_plain",
    "edits_0000000000000000001-0000000000000000330",
    "edits_0000000000000000331-0000000000000000382",
    "edits_inprogress_0000000000000000383",
)
RECORD = re.compile("  <RECORD>.*?  </RECORD>\n", re.DOTALL)
NOT_WRITTEN_BY_HADOOP = re.compile(
    "OP_SET_NS_QUOTA|OP_CLEAR_NS_QUOTA|OP_TRUNCATE.*<BLOCK>", re.DOTALL
)
BLANK = r"(?:\s|&#13;|\\00[01].;)"
OUTER_BLANKS = re.compile(rf"<(\w+)>(?:{BLANK}[^<]*|[^<]*{BLANK})</\1>")
OUR_FIELDS = re.compile(rb"(<OPCODE>OP_ADD</OPCODE>.*?</RPC_CALLID>\n).*?(    </DATA>)", re.DOTALL)


class Pair:
    """Both viewers, run on the same input."""

    def __init__(self, shell: JavaShell, root: Path) -> None:
        self.shell, self.root = shell, root

    def same(self, source: Path, processor: str, *flags: str) -> bytes:
        """The output of both for `source`, which must be equal."""
        theirs, ours = self.root / "theirs", self.root / "ours"
        words = (*flags, "-p", processor, "-i", str(source), "-o")
        self.shell.must("oev", *words, str(theirs))
        assert main([*words, str(ours)]) == 0
        assert OUR_FIELDS.sub(rb"\1\2", ours.read_bytes()) == theirs.read_bytes()
        return theirs.read_bytes()


@pytest.fixture(scope="module")
def pair(offline_shell: JavaShell, module_hadoop: Hadoop) -> Pair:
    return Pair(offline_shell, module_hadoop.root)


def segment_of(name: str, root: Path) -> Path:
    packed = GOLDEN / f"{name}.gz"
    path = root / name
    path.write_bytes(
        gzip.decompress(packed.read_bytes()) if packed.exists() else (GOLDEN / name).read_bytes()
    )
    return path


def document_of(segment: Path, root: Path) -> Path:
    """The segment as XML, without the records that Hadoop can't write back."""
    path = root / f"{segment.name}.xml"
    assert main(["-i", str(segment), "-o", str(path)]) == 0
    text = OUR_FIELDS.sub(rb"\1\2", path.read_bytes()).decode()
    records = (one for one in RECORD.findall(text) if not OUTER_BLANKS.search(one))
    kept = [one for one in records if not NOT_WRITTEN_BY_HADOOP.search(one)]
    path.write_text(text[: text.index("  <RECORD>")] + "".join(kept) + "</EDITS>\n")
    return path


@pytest.mark.parametrize("name", SEGMENTS)
def test_binary_to_xml_and_back_and_statistics(pair: Pair, name: str, tmp_path: Path) -> None:
    segment = segment_of(name, tmp_path)
    assert pair.same(segment, "xml").startswith(b"<?xml")
    counts = pair.same(segment, "stats")
    document = document_of(segment, tmp_path)
    written = pair.same(document, "binary")
    if len(RECORD.findall(document.read_text())) == counts_total(counts):
        assert pair.same(document, "stats") == counts
    assert written.startswith(b"\xff\xff\xff\xbd\0\0\0\0")


def counts_total(counts: bytes) -> int:
    return sum(int(line.rpartition(b":")[2]) for line in counts.splitlines()[1:])


def test_hadoop_reads_a_document_with_our_further_fields(pair: Pair, tmp_path: Path) -> None:
    document, output = tmp_path / "edits.xml", str(tmp_path / "edits")
    assert main(["-i", str(segment_of("edits_compressed", tmp_path)), "-o", str(document)]) == 0
    text = document.read_bytes()
    assert OUR_FIELDS.sub(rb"\1\2", text) != text
    kept = RECORD.sub(lambda one: "" if "<BLOCK>" in one[0] else one[0], text.decode())
    document.write_text(kept)
    pair.shell.must("oev", "-p", "binary", "-i", str(document), "-o", output)


def test_renumbered(pair: Pair, tmp_path: Path) -> None:
    document = document_of(segment_of("all-opcodes.edits", tmp_path), tmp_path)
    plain = pair.same(document, "binary")
    assert pair.same(document, "binary", "-f") != plain


def test_what_is_left_behind_damage(pair: Pair, tmp_path: Path) -> None:
    segment = segment_of("all-opcodes.edits", tmp_path)
    data = bytearray(segment.read_bytes())
    data[2000] ^= 0xFF
    segment.write_bytes(data)
    left = pair.same(segment, "xml", "-r")
    assert left.count(b"<RECORD>") == 78
    pair.same(segment, "xml", "--recover", "--fix-txids")


def test_refusals_have_the_same_code_and_words(
    pair: Pair, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    segment = segment_of("edits_plain", tmp_path)
    xml = tmp_path / "e.xml"
    out = str(tmp_path / "out")
    for words in (
        ["-p", "binary", "-i", str(segment), "-o", out],
        ["-p", "xml", "-i", str(xml), "-o", out],
        ["-p", "foo", "-i", str(segment), "-o", out],
        ["-i", str(segment)],
        ["-i", str(segment), "-o"],
        ["--bogus", "-i", str(segment), "-o", out],
    ):
        theirs = pair.shell.run("oev", *words)
        code = main(words)
        said = capsys.readouterr()
        assert code == theirs.code % 256, words
        assert said.err.splitlines()[:1] == theirs.err.splitlines()[:1], words
        assert said.out.splitlines()[:1] == theirs.out.splitlines()[:1], words
