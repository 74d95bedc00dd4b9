"""Lists of DataNodes and the log directory of a NameNode."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import IOFault
from hdfsd.daemons.namenode.daemon import operator_files


def test_the_configuration_is_read_each_time(tmp_path: Path) -> None:
    keys: dict[str, str] = {}
    files = operator_files(lambda: Configuration.parse([], keys))
    assert not files.read_host_lists().excludes("10.0.0.1", 1)
    (tmp_path / "exclude").write_text("10.0.0.1")
    keys["dfs.hosts.exclude"] = str(tmp_path / "exclude")
    assert files.read_host_lists().excludes("10.0.0.1", 1)


def test_reports_go_to_the_log_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write = operator_files(lambda: Configuration.parse([])).write_report
    monkeypatch.delenv("HADOOP_HOME", raising=False)
    monkeypatch.delenv("HADOOP_OPTS", raising=False)
    monkeypatch.delenv("HADOOP_LOG_DIR", raising=False)
    with pytest.raises(IOFault, match="set HADOOP_LOG_DIR"):
        write("m", ["a"])
    monkeypatch.setenv("HADOOP_LOG_DIR", str(tmp_path))
    write("m", ["long", "text"])
    write("m", ["a"])
    assert (tmp_path / "m").read_text() == "a\n"
    assert [path.name for path in tmp_path.iterdir()] == ["m"]
