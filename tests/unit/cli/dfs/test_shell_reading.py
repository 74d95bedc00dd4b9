"""Reading commands of the shell on local files."""

from __future__ import annotations

import gzip
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from hdfsd.cli.dfs import cat as dfs_printing
from hdfsd.cli.dfs.shell import main

NUMBERS = b"".join(b"%d\n" % number for number in range(1000))


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The working directory, with some files; no configuration."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    (tmp_path / "d/sub").mkdir(parents=True)
    (tmp_path / "d/b").write_bytes(b"two")
    (tmp_path / "d/a").write_bytes(b"one")
    (tmp_path / "d/empty").touch()
    (tmp_path / "d/sub/c").write_bytes(b"three")
    (tmp_path / "numbers").write_bytes(NUMBERS)
    return tmp_path


def run(capfdbinary: pytest.CaptureFixture[bytes], *words: str) -> tuple[int, bytes, str]:
    code = main(words)
    sys.stdout.flush()
    found = capfdbinary.readouterr()
    return code, found.out, found.err.decode()


def test_head_and_tail(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert run(capfdbinary, "-head", "numbers") == (0, NUMBERS[:1024], "")
    assert run(capfdbinary, "-tail", "numbers") == (0, NUMBERS[-1024:], "")
    assert run(capfdbinary, "-tail", "d/a") == (0, b"one", "")
    for name in ("head", "tail"):
        assert run(capfdbinary, f"-{name}", "d") == (1, b"", f"{name}: `d': Is a directory\n")
        missing = f"{name}: `d/*': No such file or directory\n"
        assert run(capfdbinary, f"-{name}", "d/*") == (1, b"", missing)


def test_tail_follows_a_file(
    home: Path, capfdbinary: pytest.CaptureFixture[bytes], monkeypatch: pytest.MonkeyPatch
) -> None:
    file, pauses = home / "numbers", []
    contents = [NUMBERS, NUMBERS + b"more", b"short", b"short, then longer"]

    def sleep(seconds: float) -> None:
        pauses.append(seconds)
        if not contents:
            raise KeyboardInterrupt
        file.write_bytes(contents.pop(0))

    monkeypatch.setattr(dfs_printing, "time", SimpleNamespace(sleep=sleep))
    with pytest.raises(KeyboardInterrupt):
        main(["-tail", "-f", "-s", "200", "numbers"])
    assert capfdbinary.readouterr().out == NUMBERS[-1024:] + b"more, then longer"
    assert pauses == [0.2] * 5


def test_text(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    (home / "zipped").write_bytes(gzip.compress(b"inside\n"))
    (home / "bad.bz2").write_bytes(b"BZh9 not at all")
    assert run(capfdbinary, "-text", "zipped", "d/a") == (0, b"inside\none", "")
    code, out, err = run(capfdbinary, "-text", "bad.bz2")
    assert (code, out) == (1, b"")
    assert err.startswith("text: `bad.bz2': the compressed data is damaged: ")


def test_checksum(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert run(capfdbinary, "-checksum", "d/a") == (0, b"d/a\tNONE\n", "")
    assert run(capfdbinary, "-checksum", "-v", "d/a")[1] == b"d/a\tNONE\tBlockSize=33554432\n"


def test_getmerge(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert run(capfdbinary, "-getmerge", "d", "out") == (0, b"", "")
    assert (home / "out").read_bytes() == b"onetwo"
    assert run(capfdbinary, "-getmerge", "-nl", "d", "numbers", "out")[0] == 0
    assert (home / "out").read_bytes() == b"one\ntwo\n\n" + NUMBERS + b"\n"
    assert run(capfdbinary, "-getmerge", "-nl", "-skip-empty-file", "d", "out")[0] == 0
    assert (home / "out").read_bytes() == b"one\ntwo\n"
    missing = "getmerge: `none': No such file or directory\n"
    assert run(capfdbinary, "-getmerge", "d", "none", "other") == (1, b"", missing)
    assert not (home / "other").exists()
    assert run(capfdbinary, "-getmerge", "d", "d") == (1, b"", "getmerge: `d': Is a directory\n")


def test_a_local_file_must_match_its_checksum_file(
    home: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    run(capfdbinary, "-getmerge", "numbers", "out")
    assert run(capfdbinary, "-cat", "out") == (0, NUMBERS, "")
    assert run(capfdbinary, "-tail", "out") == (0, NUMBERS[-1024:], "")
    changed = NUMBERS[:600] + b"x" + NUMBERS[601:]
    (home / "out").write_bytes(changed)
    code, out, err = run(capfdbinary, "-cat", "out")
    assert (code, out) == (1, b"")
    assert err.startswith(f"cat: Checksum error: file:{home}/out at 512 exp: ")
    assert run(capfdbinary, "-cat", "-ignoreCrc", "out") == (0, changed, "")
    assert run(capfdbinary, "-get", "out", "copy")[0] == 1
    assert run(capfdbinary, "-get", "-ignoreCrc", "out", "copy") == (0, b"", "")
    (home / "d/a").write_bytes(bytes(512))
    run(capfdbinary, "-getmerge", "d/a", "out")
    (home / "out").write_bytes(bytes(513))
    assert run(capfdbinary, "-cat", "out")[2] == f"cat: Checksum error: file:{home}/out at 512\n"


def test_find(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    assert run(capfdbinary, "-find", "d", "-name", "[ab]") == (0, b"d/a\nd/b\n", "")
    assert run(capfdbinary, "-find", "-iname", "C", "-print0") == (0, b"d/sub/c\0", "")
    assert run(capfdbinary, "-find", "d/sub", "numbers")[1] == b"d/sub\nd/sub/c\nnumbers\n"


def test_attributes(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    (home / "d").chmod(0o1750)
    code, out, _ = run(capfdbinary, "-getfacl", "d")
    lines = out.decode().splitlines()
    assert (code, lines[0]) == (0, "# file: d")
    assert lines[3:] == ["# flags: --T", "user::rwx", "group::r-x", "other::---", ""]
    code, out, err = run(capfdbinary, "-getfattr", "-d", "d")
    assert (code, out) == (1, b"# file: d\n")
    assert "only files in HDFS have ACLs and extended attributes" in err


def test_local_files_have_no_erasure_coding(
    home: Path, capfdbinary: pytest.CaptureFixture[bytes]
) -> None:
    code, _, err = run(capfdbinary, "-ls", "-e", "d")
    assert (code, err) == (1, "ls: FileSystem file:/// does not support Erasure Coding\n")


def test_count(home: Path, capfdbinary: pytest.CaptureFixture[bytes]) -> None:
    out = run(capfdbinary, "-count", "-u", "-v", "d")[1].decode().splitlines()
    assert [line.split() for line in out] == [
        ["QUOTA", "REM_QUOTA", "SPACE_QUOTA", "REM_SPACE_QUOTA", "PATHNAME"],
        ["none", "inf", "none", "inf", "d"],
    ]
    out = run(capfdbinary, "-count", "-q", "-t", "disk,ssd", "-v", "d")[1].decode().splitlines()
    assert out == [
        "    DISK_QUOTA     REM_DISK_QUOTA      SSD_QUOTA      REM_SSD_QUOTA PATHNAME",
        "          none                inf           none                inf d",
    ]


WRONG = [
    (["-head"], "-head: Not enough arguments: expected 1 but got 0"),
    (["-tail", "a", "b"], "-tail: Too many arguments: expected 1 but got 2"),
    (["-tail", "-f", "-s", "soon", "d/a"], '-tail: For input string: "soon"'),
    (["-getmerge", "d"], "-getmerge: Not enough arguments: expected 2 but got 1"),
    (["-find"], "-find: Not enough arguments: expected 1 but got 0"),
    (["-getfacl"], "-getfacl: <path> is missing"),
    (["-getfacl", "a", "b"], "-getfacl: Too many arguments"),
    (["-getfattr", "d"], "-getfattr: Must specify '-n name' or '-d' option."),
    (["-getfattr", "-d"], "-getfattr: <path> is missing."),
    (["-getfattr", "-d", "a", "b"], "-getfattr: Too many arguments."),
    (["-getfattr", "-d", "-e", "x", "a"], "-getfattr: Invalid/unsupported encoding option spec"),
    (["-getfattr", "-n"], "-getfattr: option -n requires 1 argument."),
    (["-count", "-q", "-t", "tape", "d"], "-count: No enum constant org.apache.hadoop.fs.Stora"),
]


@pytest.mark.parametrize(("words", "message"), WRONG)
def test_wrong_command_lines_end_with_255(
    home: Path, capfdbinary: pytest.CaptureFixture[bytes], words: list[str], message: str
) -> None:
    code, out, err = run(capfdbinary, *words)
    assert (code, out) == (255, b"")
    assert err.startswith(message)
    assert f"Usage: hadoop fs [generic options] {words[0]} " in err


def test_libraries_for_formats_are_loaded_when_needed() -> None:
    code = "import sys, hdfsd.cli.dfs.shell; print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True)
    assert not {"cramjam", "fastavro", "hdfs_native"} & set(done.stdout.split())
