from __future__ import annotations

import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from hdfsd.io.process.audit_log import RotatingFile


def contents(directory: Path) -> dict[str, str]:
    return {path.name: path.read_text() for path in directory.iterdir()}


@pytest.mark.parametrize("backups", [0, 1, 2])
def test_a_full_file_becomes_the_first_backup(tmp_path: Path, backups: int) -> None:
    with closing(RotatingFile(str(tmp_path / "a"), 4, backups)) as file:
        for number in range(7):
            file.append([b"%d\n" % number])
    kept = [("a", "6\n"), ("a.1", "4\n5\n"), ("a.2", "2\n3\n")]
    assert contents(tmp_path) == dict(kept[: backups + 1])


def test_a_file_that_another_process_has_rotated_is_not_rotated_again(tmp_path: Path) -> None:
    path = str(tmp_path / "a")
    with closing(RotatingFile(path, 4, 5)) as one, closing(RotatingFile(path, 4, 5)) as other:
        for file, line in ((one, b"full\n"), (other, b"1\n"), (one, b"2\n")):
            file.append([line])
    assert contents(tmp_path) == {"a": "1\n2\n", "a.1": "full\n"}


def test_a_line_that_a_full_disk_has_cut_is_ended(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def until_full(descriptor: int, chunks: list[bytes]) -> int:
        if os.fstat(descriptor).st_size:
            raise OSError(errno.ENOSPC, "No space left on device")
        return os.write(descriptor, chunks[0][:2])

    with closing(RotatingFile(str(tmp_path / "a"), 100, 0)) as file:
        with monkeypatch.context() as patch:
            patch.setattr(os, "writev", until_full)
            with pytest.raises(OSError, match="No space"):
                file.append([b"first\n"])
        file.append([b"second\n"] * 2000)
    assert contents(tmp_path) == {"a": "fi\n" + "second\n" * 2000}
