"""`-truncate`, on local files and with a fake NameNode."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.cli.dfs import truncate as dfs_truncate
from hdfsd.cli.dfs.shell import main
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.snapshot_calls import HDFS, snapshot_calls, status

Capture = pytest.CaptureFixture[str]


def test_local_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: Capture) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    (tmp_path / "f").write_bytes(b"hello")
    assert main(["-truncate", "2", "f"]) == 0
    assert (tmp_path / "f").read_bytes() == b"he"
    assert main(["-truncate", "3", "f"]) == 255
    assert main(["-truncate", "1", ".", "none"]) == 1
    assert main(["-truncate", "-1", "f"]) == 255
    assert main(["-truncate", "x", "f"]) == 255
    found = capsys.readouterr()
    assert found.out.splitlines() == ["Truncated f to length: 2"]
    assert [line for line in found.err.splitlines() if not line.startswith("Usage")] == [
        "-truncate: Cannot truncate to a larger file size. Current size: 2, truncate size: 3.",
        "truncate: `.': Is a directory",
        "truncate: `none': No such file or directory",
        "-truncate: Illegal option -1",
        "truncate: Illegal length, a non-negative integer expected",
        '-truncate: For input string: "x"',
    ]


def test_unfinished_truncations_are_waited_for(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture
) -> None:
    monkeypatch.setattr(dfs_truncate, "POLL_S", 0)
    with snapshot_calls(monkeypatch) as calls:
        long, short = status("", directory=False), status("", directory=False)
        long.length = 5
        statuses = {"/d/f": [long, long, long, short]}
        monkeypatch.setattr(
            calls, "files", type("Files", (), {"get": lambda _self, path: statuses[path].pop(0)})()
        )
        calls.answers["truncate"] = client_namenode.TruncateResponseProto(result=False)
        calls.answers["isFileClosed"] = client_namenode.IsFileClosedResponseProto(result=True)
        assert main([*HDFS, "-truncate", "-w", "0", "/d/f"]) == 0
        statuses["/d/f"] = [long]
        assert main([*HDFS, "-truncate", "0", "/d/f"]) == 0
    assert capsys.readouterr().out.splitlines() == [
        "Waiting for /d/f ...",
        "Truncated /d/f to length: 0",
        "Truncating /d/f to length: 0. Wait for block recovery to complete before further updating"
        " this file.",
    ]


def test_the_new_length_of_an_open_file_does_not_end_the_wait(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    closed = client_namenode.IsFileClosedResponseProto(result=False)
    monkeypatch.setattr(dfs_truncate.time, "sleep", lambda _: setattr(closed, "result", True))
    with snapshot_calls(monkeypatch) as calls:
        monkeypatch.setattr(calls, "files", {"/d/f": status("", directory=False)})
        calls.answers["truncate"] = client_namenode.TruncateResponseProto(result=False)
        calls.answers["isFileClosed"] = closed
        assert main([*HDFS, "-truncate", "-w", "0", "/d/f"]) == 0
    assert closed.result
