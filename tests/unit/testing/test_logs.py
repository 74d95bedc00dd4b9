"""Which lines of the daemons' logs a failed test shows."""

from __future__ import annotations

from pathlib import Path

from hdfsd.testing.logs import TAIL_BYTES, WARNINGS_MAX, last_warnings, log_sizes

INFO = "2026-01-01 10:00:00,000 INFO hdfsd.x: a file is named WARNING\n    continued\n"
JSON_INFO = '{"time": "2026-01-01T10:00:00.000+00:00", "level": "INFO", "message": "x"}\n'
ERROR = "2026-01-01 10:00:01,000 ERROR hdfsd.x: it broke\n    Traceback\n"


def test_only_the_last_new_warnings_are_shown(tmp_path: Path) -> None:
    log = tmp_path / "logs/nn1.log"
    log.parent.mkdir()
    log.write_text(INFO * (TAIL_BYTES // 50))
    assert last_warnings(tmp_path) == ""
    log.write_text(ERROR * 50)
    assert last_warnings(tmp_path).count("it broke\n    Traceback") == WARNINGS_MAX
    sizes = log_sizes(tmp_path)
    with log.open("a") as file:
        file.write(f"{INFO}{JSON_INFO}StorageError: it is full\n")
    assert last_warnings(tmp_path, sizes) == "The last warnings of nn1:\n  StorageError: it is full"
