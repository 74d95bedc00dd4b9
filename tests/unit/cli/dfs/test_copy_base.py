"""cp, put and get of trees, with and without threads, on local files."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.cli.dfs.copy import Cp, Get
from hdfsd.cli.dfs.file_copy import Attribute
from hdfsd.cli.dfs.shell import main
from hdfsd.tools.console.paths_and_commands import AHEAD_MAX
from hdfsd.tools.console.workers import THREADS, Workers

Capture = pytest.CaptureFixture[str]
FILES = 40
LOCAL = Configuration.parse([], {"fs.defaultFS": "file:///"})


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    for number in range(FILES):
        path = tmp_path / f"tree/{number % 3}/{number:02}"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(str(number))
    return tmp_path


def tree(directory: Path) -> dict[str, bytes]:
    files = [path for path in directory.rglob("*") if path.is_file()]
    return {str(path.relative_to(directory)): path.read_bytes() for path in files}


@pytest.mark.parametrize("words", [[], ["-t", "1"], ["-t", "3", "-q", "2"]])
def test_trees_are_copied_completely(home: Path, words: list[str]) -> None:
    assert main(["-put", *words, "tree", "copy"]) == 0
    assert tree(home / "copy") == tree(home / "tree")
    assert main(["-get", *words, "tree/0", "tree/1", "copy"]) == 1, "the files exist already"
    assert main(["-get", "-f", *words, "tree/0", "tree/1", "copy"]) == 0
    assert tree(home / "copy") == tree(home / "tree")


def test_errors_are_printed_in_the_order_of_the_sources(home: Path, capsys: Capture) -> None:
    assert main(["-cp", "tree/0", "copy"]) == 0
    (home / "copy/15").unlink()
    assert main(["-cp", "tree/1", "tree/0/*", "tree/none", "tree/2/02", "copy"]) == 1
    names = [path.name for path in sorted((home / "tree/0").iterdir()) if path.name != "15"]
    assert capsys.readouterr().err.splitlines() == [
        *(f"cp: `copy/{name}': File exists" for name in names),
        "cp: `tree/none': No such file or directory",
    ]
    assert (home / "copy/15").exists()
    assert (home / "copy/02").exists()


def test_the_first_of_two_sources_with_one_name_is_copied(home: Path, capsys: Capture) -> None:
    (home / "copy").mkdir()
    (home / "other").mkdir()
    (home / "other/00").write_text("other")
    assert main(["-put", "tree/0/00", "other/00", "copy"]) == 1
    assert (home / "copy/00").read_text() == "0"
    assert capsys.readouterr().err == "put: `copy/00': File exists\n"


def test_directories_keep_their_times(home: Path) -> None:
    os.utime(home / "tree/1", (1_000_000, 1_000_000))
    assert main(["-cp", "-p", "tree", "copy"]) == 0
    assert (home / "copy/1").stat().st_mtime == 1_000_000


def test_the_attributes_to_keep() -> None:
    def kept(*words: str) -> set[Attribute]:
        command = Cp("cp", Workers(LOCAL))
        assert command.options(words) == ["a"]
        return set(command.copying.kept)

    plain = {Attribute.TIMES, Attribute.OWNER, Attribute.PERMISSION}
    assert kept("a", "b") == set()
    assert kept("-p", "-f", "a", "b") == kept("a", "b", "-p") == plain
    assert kept("-ptopax", "a", "b") == set(Attribute)
    assert kept("-pX", "a", "b") == {Attribute.XATTRS}


def test_thread_options(capsys: Capture) -> None:
    def counts(*words: str) -> tuple[int, int]:
        command = Get("get", Workers(LOCAL))
        command.options(words)
        return command.workers.count, command.ahead_max - command.workers.count

    assert THREADS > 1
    assert counts("a", "b") == (THREADS, AHEAD_MAX)
    assert counts("-t", "4", "-q", "9", "a", "b") == (4, 9)
    assert counts("-t", "0", "-q", "0", "a", "b") == (1, AHEAD_MAX)
    assert main(["-get", "-t", "many", "a", "b"]) == 255
    assert main(["-cp", "-pz", "a", "b"]) == 255
    found = capsys.readouterr().err.splitlines()
    assert found[0] == '-get: For input string: "many"'
    assert "-cp: No attribute for z" in found


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("-cp -f -d tree/0/00 tree/0/00", 0),
        ("-cp -f tree/0/00 alias/00", 1),
        ("-cp -f -d tree/0/00 alias", 1),
        ("-moveFromLocal -f tree/0/00 tree/0/00", 1),
        ("-moveFromLocal -f tree/0/00 alias", 1),
    ],
)
def test_a_copy_onto_itself_loses_nothing(
    home: Path, capsys: Capture, line: str, code: int
) -> None:
    (home / "alias").symlink_to("tree/0")
    (home / "tree/0/00").write_bytes(bytes(1 << 20))
    before = tree(home / "tree")
    assert main(line.split()) == code
    assert capsys.readouterr().err.count("are identical") == code
    assert tree(home / "tree") == before


def test_a_source_may_have_the_temporary_name_of_its_target(home: Path) -> None:
    (home / "f._COPYING_").write_text("half")
    assert main(["-cp", "f._COPYING_", "f"]) == 0
    assert [path.read_text() for path in home.glob("f*")] == ["half", "half"]


def test_an_unreadable_source_spares_the_target_of_a_direct_copy(home: Path) -> None:
    (home / "tree/0/.00.crc").write_text("damaged")
    os.utime(home / "tree/0/00", (1, 1))
    assert main(["-cp", "-f", "-d", "tree/0/00", "tree/0/03"]) == 1
    assert (home / "tree/0/03").read_text() == "3"


@pytest.mark.parametrize("sources", [["tree/0"], ["tree/0/00._COPYING_", "tree/0/00"]])
def test_a_name_may_be_the_temporary_name_of_another_file(home: Path, sources: list[str]) -> None:
    (home / "tree/0/00._COPYING_").write_text("other")
    for name, threads in (("serial", "1"), ("parallel", "8")):
        (home / name).mkdir()
        assert main(["-cp", "-t", threads, *sources, name]) == 0
    assert tree(home / "parallel") == tree(home / "serial")
