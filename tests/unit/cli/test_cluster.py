"""The lines that `cluster up --foreground` prints."""

from __future__ import annotations

from pathlib import Path

from hdfsd.cli.cluster import READ_BYTES_MAX, LogStream


def test_only_new_and_complete_lines_are_streamed(tmp_path: Path) -> None:
    log = tmp_path / "nn1.log"
    log.write_bytes(b"of an earlier start\n")
    stream = LogStream(str(tmp_path))
    with open(log, "ab", buffering=0) as file:
        file.write(b"one\ntw")
        (tmp_path / "dn1.log").write_bytes(b"\xff\n")
        assert list(stream.new_lines()) == ["dn1      | \\xff", "nn1      | one"]
        file.write(b"o\n")
        assert list(stream.new_lines()) == ["nn1      | two"]
    log.rename(tmp_path / "nn1.log.1")
    log.write_bytes(b"x" * READ_BYTES_MAX + b"end\n")
    assert list(map(len, stream.new_lines())) == [len("nn1      | ") + READ_BYTES_MAX]
    assert list(stream.new_lines()) == ["nn1      | end"]
