"""A daemon's log file, and the new one that it opens after the old one was renamed."""

from __future__ import annotations

import json
import logging
import os
import subprocess
import sys
from collections.abc import Iterator
from datetime import datetime
from pathlib import Path

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.io.process import logs
from hdfsd.io.process.logs import log_to_directory, reopen_logs, set_up_logging
from hdfsd.io.process.recent_errors import RecentErrors

log = logging.getLogger("test")

REDIRECTED = """
import logging, os, sys
from hdfsd.io.process.logs import reopen_logs, set_up_logging
set_up_logging()
logging.info("one")
os.rename(sys.argv[1], sys.argv[1] + ".1")
logging.info("two")
reopen_logs()
logging.info("three")
print("four", flush=True)
"""


@pytest.fixture(autouse=True)
def _own_logging(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    root = logging.getLogger()
    handlers, level = list(root.handlers), root.level
    monkeypatch.setattr(logs, "_files", {})
    for handler in handlers:  # Otherwise basicConfig would close pytest's handlers.
        root.removeHandler(handler)
    yield
    for handler in root.handlers:
        handler.close()
    root.handlers[:] = handlers
    root.setLevel(level)


def test_a_file_that_the_shell_opened_is_reopened(tmp_path: Path) -> None:
    path = tmp_path / "namenode.log"
    with open(path, "ab") as file:
        command = [sys.executable, "-c", REDIRECTED, str(path)]
        subprocess.run(command, stdout=file, stderr=file, check=True)
    old, new = Path(f"{path}.1").read_text(), path.read_text()
    assert [line.split()[-1] for line in old.splitlines()] == ["one", "two"]
    assert [line.split()[-1] for line in new.splitlines()] == ["three", "four"]


def test_hadoops_variables_name_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    set_up_logging()
    monkeypatch.delenv("HADOOP_LOG_DIR", raising=False)
    assert log_to_directory("namenode") is None
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path / "new"))
    monkeypatch.setenv("HADOOP_IDENT_STRING", "hdfs")
    monkeypatch.setattr("socket.gethostname", lambda: "m1")
    path = tmp_path / "new" / "hadoop-hdfs-namenode-m1.log"
    assert log_to_directory("namenode") == str(path)
    log.info("café")
    os.rename(path, f"{path}.1")
    reopen_logs()
    log.info("after")
    assert Path(f"{path}.1").read_text("utf-8").endswith(" INFO test: café\n")
    assert path.read_text().endswith(" INFO test: after\n")


def test_a_line_break_in_a_name_begins_no_event(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path))
    monkeypatch.setenv("HADOOP_LOGFILE", "a.log")
    set_up_logging()
    log_to_directory("namenode")
    log.warning("no user %s", "bob\r\n2026-01-01 00:00:00,000 ERROR hdfsd: lost")
    log.info("after")
    first, second, third = (tmp_path / "a.log").read_text().splitlines()
    assert first.endswith(" WARNING test: no user bob")
    assert second == "    2026-01-01 00:00:00,000 ERROR hdfsd: lost"
    assert third.endswith(" INFO test: after")


def test_control_characters_in_a_name_are_escaped(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path))
    monkeypatch.setenv("HADOOP_LOGFILE", "a.log")
    set_up_logging()
    log_to_directory("namenode")
    recent = RecentErrors()
    logging.root.addHandler(recent)
    name, shown = "é\x1b[2J\r\0\x08\x7f\x9b\u202e", r"é\x1b[2J\r\x00\x08\x7f\x9b\u202e"
    log.warning("no file %s", name, exc_info=ValueError(name))
    first, second = (tmp_path / "a.log").read_text().splitlines()
    assert first.endswith(f" WARNING test: no file {shown}")
    assert second == f"    ValueError: {shown}"
    assert recent.newest()[0].message == f"no file {shown}: ValueError: {shown}"


def test_a_directory_that_cant_be_written_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path / "file"))
    with pytest.raises(ConfigError, match=r"^HADOOP_LOG_DIR: .*/file/.* can't be written: File ex"):
        log_to_directory("datanode")


def test_a_log_that_cant_be_reopened_is_kept(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path / "logs"))
    monkeypatch.setenv("HADOOP_LOGFILE", "a.log")
    set_up_logging()
    log_to_directory("datanode")
    os.rename(tmp_path / "logs", tmp_path / "away")
    reopen_logs()
    assert "a.log can't be opened again: No such file" in (tmp_path / "away/a.log").read_text()


JSON_EVENTS = """
import logging, threading, warnings
from hdfsd.io.process.logs import set_up_logging
set_up_logging()
logging.getLogger("a").info("%s", 'one\\n{"level": "ERROR"}\\u2028\\udcff')
warnings.warn("old")
thread = threading.Thread(target=lambda: 1 / 0)
thread.start()
thread.join()
raise KeyError("last")
"""


def test_json_has_one_object_for_each_event_and_traceback() -> None:
    environment = {**os.environ, "HDFSD_LOG_FORMAT": "JSON"}
    command = [sys.executable, "-c", JSON_EVENTS]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    first, warning, in_thread, last = map(json.loads, done.stderr.splitlines())
    assert datetime.fromisoformat(first.pop("time")).tzinfo is not None
    assert first == {
        "level": "INFO",
        "logger": "a",
        "message": 'one\n{"level": "ERROR"}\u2028\udcff',
    }
    assert "UserWarning: old" in warning["message"]
    assert in_thread["exception"].endswith("ZeroDivisionError: division by zero")
    assert last["exception"].startswith("Traceback")
    assert (last["level"], done.returncode) == ("CRITICAL", 1)


def test_an_unknown_format_is_named(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setenv("HDFSD_LOG_FORMAT", "xml")
    set_up_logging()
    assert "HDFSD_LOG_FORMAT='xml' is ignored: write text or json" in capsys.readouterr().err


def test_the_rolling_appender_keeps_the_newest_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    variables = {"LOG_DIR": str(tmp_path), "LOGFILE": "log", "ROOT_LOGGER": "INFO,RFA"}
    for name, value in variables.items():
        monkeypatch.setenv(f"HADOOP_{name}", value)
    monkeypatch.setattr(logs, "BYTES_MAX", 200)
    monkeypatch.setattr(logs, "BACKUPS_MAX", 2)
    log_to_directory("namenode")
    for number in range(7):
        log.error("%100d", number)
        reopen_logs()
    found = {one.name: one.read_text().split()[4::5] for one in tmp_path.iterdir()}
    assert found == {"log": ["6"], "log.1": ["4", "5"], "log.2": ["2", "3"]}
