"""Checksum files beside local files, in the format of Hadoop's ChecksumFileSystem."""

from __future__ import annotations

import zlib
from pathlib import Path

import pytest

from hdfsd.cli.dfs.shell import main


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    (tmp_path / "f").write_bytes(bytes(513))
    return tmp_path


def names(directory: Path) -> list[str]:
    return sorted(path.name for path in directory.iterdir())


def test_get_writes_them_only_when_asked(home: Path) -> None:
    assert main(["-get", "-crc", "f", "g"]) == 0
    crcs = b"".join(zlib.crc32(bytes(size)).to_bytes(4, "big") for size in (512, 1))
    assert (home / ".g.crc").read_bytes() == b"crc\0\0\0\2\0" + crcs
    assert main(["-get", "-f", "f", "g"]) == 0
    assert names(home) == ["f", "g"], "an outdated checksum file would make the file unreadable"


def test_they_belong_to_their_file(home: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["-get", "-crc", "f", "g"]) == 0
    assert main(["-ls", "-C", str(home)]) == 0
    assert capsys.readouterr().out.split() == [f"{home}/f", f"{home}/g"]
    assert main(["-mv", "g", "h"]) == 0
    assert names(home) == [".h.crc", "f", "h"]
    assert main(["-truncate", "1", "h"]) == 0
    assert names(home) == ["f", "h"]
    assert main(["-get", "-f", "-crc", "f", "h"]) == 0
    assert main(["-rm", "h"]) == 0
    assert names(home) == ["f"]


def test_a_key_turns_the_check_off(home: Path) -> None:
    assert main(["-get", "-crc", "f", "g"]) == 0
    (home / "g").write_bytes(b"changed")
    assert main(["-cp", "g", "h"]) == 1
    assert main(["-D", "fs.file.checksum.verify=false", "-cp", "g", "h"]) == 0
    assert (home / "h").read_bytes() == b"changed"


def test_a_name_may_be_too_long_to_have_a_checksum_file(home: Path) -> None:
    name = "g" * (255 - len("._COPYING_"))
    assert main(["-get", "f", name]) == 0
    assert names(home) == ["f", name]
