"""`hdfsd oiv` and Hadoop's OfflineImageViewerPB produce the same output for the same images."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from urllib.error import HTTPError
from urllib.parse import urlsplit
from urllib.request import urlopen

import pytest

from hdfsd.cli.inspect.oiv import main
from hdfsd.cli.inspect.oiv_files import opened_image
from hdfsd.daemons.web.webhdfs.image import ImagePages
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from tests.interop.hadoop import GOLDEN, OIV, Hadoop
from tests.interop.java_shell import JavaShell
from tests.support.real.ports import free_ports

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

IMAGES = (
    *("fsimage_new", "fsimage_plain", "fsimage_compressed", "fsimage_snapshots"),
    *("fsimage_0000000000000000330", "fsimage_0000000000000000382", "fsimage_striped"),
)
WITH_SNAPSHOTS = GOLDEN / "fsimage_0000000000000000330"
OUTPUTS = (
    ["-p", "XML"],
    ["-p", "Delimited"],
    ["-p", "delimited", "-sp", "-ec", "-delimiter", "||"],
    ["-p", "FileDistribution"],
    ["-p", "FileDistribution", "-maxSize", "10000", "-step", "128", "-format"],
    ["-p", "DetectCorruption"],
)


class Pair:
    """Both viewers, run on the same input."""

    def __init__(self, shell: JavaShell, root: Path) -> None:
        self.shell, self.root = shell, root

    def same(self, image: Path, words: Sequence[str]) -> bytes:
        """The output of both, which must be equal."""
        theirs, ours = self.root / "theirs", self.root / "ours"
        words = [*words, "-i", str(image), "-o"]
        self.shell.must("oiv", *words, str(theirs))
        assert main([*words, str(ours)]) == 0
        assert ours.read_bytes() == theirs.read_bytes(), words
        return ours.read_bytes()


@pytest.fixture(scope="module")
def pair(offline_shell: JavaShell, module_hadoop: Hadoop) -> Pair:
    return Pair(offline_shell, module_hadoop.root)


@pytest.mark.parametrize("name", IMAGES)
def test_every_output(pair: Pair, name: str) -> None:
    for words in OUTPUTS:
        pair.same(GOLDEN / name, words)


@pytest.mark.parametrize("name", IMAGES)
def test_hadoop_shows_an_image_from_xml_as_the_original(pair: Pair, name: str) -> None:
    document = pair.root / "original.xml"
    document.write_bytes(pair.same(GOLDEN / name, ["-p", "XML"]))
    made = pair.root / "made"
    assert main(["-p", "ReverseXML", "-i", str(document), "-o", str(made)]) == 0
    assert pair.same(made, ["-p", "XML"]) == document.read_bytes()
    pair.same(made, ["-p", "Delimited", "-sp", "-ec"])


def test_images_that_hadoop_made_of_xml(pair: Pair) -> None:
    document, made = pair.root / "snapshots.xml", pair.root / "hadoops"
    text = pair.same(GOLDEN / "fsimage_snapshots", ["-p", "XML"])
    # Hadoop's reader can't read cache pools.
    document.write_bytes(text)
    pair.shell.must("oiv", "-p", "ReverseXML", "-i", str(document), "-o", str(made))
    pair.same(made, ["-p", "XML"])
    pair.same(made, ["-p", "Delimited"])


def test_missing_inodes(pair: Pair) -> None:
    document, made = pair.root / "damaged.xml", pair.root / "damaged"
    text = pair.same(WITH_SNAPSHOTS, ["-p", "XML"]).decode()
    count = int(re.findall("<numInodes>([0-9]+)", text)[0])
    inodes = re.findall(r"<inode><id>[0-9]+</id><type>.*?</inode>\n", text, re.DOTALL)
    directories = [inode for inode in inodes if "<type>DIRECTORY" in inode]
    gone = [directories[3], directories[7], inodes[10], inodes[-1]]
    for inode in gone:
        text = text.replace(inode, "")
    text = text.replace(f"<numInodes>{count}", f"<numInodes>{count - len(set(gone))}")
    document.write_text(text, newline="")
    assert main(["-p", "ReverseXML", "-i", str(document), "-o", str(made)]) == 0
    report = pair.same(made, ["-p", "DetectCorruption"])
    assert report.count(b"CorruptNode") == len(set(gone))
    pair.same(made, ["-p", "Delimited"])


def test_refusals_have_the_same_code_and_words(
    pair: Pair, capsys: pytest.CaptureFixture[str]
) -> None:
    image, other = str(GOLDEN / "fsimage_new"), str(GOLDEN / "edits_plain")
    for words, first in (
        (["-p", "XML"], "Error parsing command-line options: "),
        (["--bogus", "-i", image], "Error parsing command-line options: "),
        (["-i", image, "-o"], "Error parsing command-line options: "),
        (["-h", "-i", image], "Usage: "),
        (["-i", image, "-p", "Robot"], "Invalid processor specified : Robot"),
        (["-i", other, "-p", "XML"], "Encountered exception.  Exiting: "),
        (["-i", "/missing", "-p", "XML"], "Encountered exception.  Exiting: "),
        (["-i", image, "-p", "FileDistribution", "-step", "x"], ""),
        (["-i", other, "-p", "ReverseXML", "-o", str(pair.root / "x")], "OfflineImageRec"),
    ):
        theirs = pair.shell.run("oiv", *words)
        assert main(words) == theirs.code % 256, words
        ours = capsys.readouterr()
        for said in ((ours.err or ours.out), (theirs.err or theirs.out)):
            assert said.startswith(first), words


PATHS = (
    *("/", "/acl", "/acl/inherits", "/sizes", "/policy", "/missing", "/ec/striped", "/snap"),
    "/sizes/f1/below",
)
QUERIES = (
    *("op=GETFILESTATUS", "op=LISTSTATUS", "op=GETCONTENTSUMMARY", "op=GETACLSTATUS"),
    *("op=LISTXATTRS", "op=GETXATTRS", "op=GETXATTRS&encoding=hex", "op=OPEN", "", "op=liststatus"),
    *("op=GETXATTRS&xattr.name=user.bytes&encoding=base64", "op=GETXATTRS&xattr.name=bytes"),
)


def test_the_server_gives_the_same_answers(hadoop: Hadoop) -> None:
    [port] = free_ports(1)
    address = f"127.0.0.1:{port}"
    words = ("-p", "Web", "-i", str(WITH_SNAPSHOTS), "-addr", address)
    hadoop.start("web", hadoop.root, OIV, *words).wait_for_port(port)
    with opened_image(str(WITH_SNAPSHOTS)) as reader:
        pages = ImagePages(ImageBrowser(reader))
        for path in PATHS:
            for query in QUERIES:
                url = f"http://{address}/webhdfs/v1{path}?{query}"
                ours = pages.reply("GET", urlsplit(url).path, query)
                assert isinstance(ours.body, bytes)
                status, body = answer_of(url)
                assert (ours.status, json.loads(ours.body)) == (status, json.loads(body)), url
                assert ours.body.count(b"\n") == body.count(b"\n"), url


def answer_of(url: str) -> tuple[int, bytes]:
    try:
        with urlopen(url, timeout=60) as answer:
            return answer.status, answer.read()
    except HTTPError as error:
        return error.code, error.read()
