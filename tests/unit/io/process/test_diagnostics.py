"""Which files are logs: all in $HADOOP_LOG_DIR, else only those that this process writes."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import pytest

from hdfsd.io.process import diagnostics
from hdfsd.io.process.diagnostics import RealLogDirectory, place_of_logs


def test_only_the_own_file_of_a_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("nn.log", "nn.log.1.gz", "letter.txt", "nn.logic"):
        (tmp_path / name).write_text(name)
    (tmp_path / "nn.log.2").symlink_to("letter.txt")
    os.mkfifo(tmp_path / "nn.log.pipe")
    monkeypatch.delenv("HADOOP_LOG_DIR", raising=False)
    monkeypatch.setattr(diagnostics, "log_files", lambda: (str(tmp_path / "nn.log"),))

    async def story() -> None:
        logs = RealLogDirectory()
        assert logs.exists
        found = await logs.list("")
        assert found is not None
        assert [entry.name for entry in found] == ["nn.log", "nn.log.1.gz"]
        for name in ("letter.txt", "nn.log.2", "nn.log.pipe"):
            with pytest.raises(FileNotFoundError):
                await logs.open(name)
        file, _ = await logs.open("nn.log")
        assert file.read_at(0, 10) == b"nn.log"
        file.close()

    asyncio.run(story())


def test_hadoops_log_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(diagnostics, "log_files", tuple)
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path))
    place = place_of_logs()
    assert place is not None
    assert place.names is None
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path / "none"))
    assert place_of_logs() is None
