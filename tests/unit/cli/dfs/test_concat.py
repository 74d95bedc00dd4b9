"""`-concat`, with a fake NameNode."""

from __future__ import annotations

import pytest

from hdfsd.cli.dfs.shell import main
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.snapshot_calls import HDFS, snapshot_calls, status

USAGE = "<target path> <src path> <src path> ..."


def test_sources_are_appended_in_order(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    with snapshot_calls(monkeypatch) as calls:
        calls.files |= {f"/d/{name}": status("", directory=False) for name in "abc"}
        assert main([*HDFS, "-concat", "/d/a", "/d/c", "/d/b"]) == 0
        assert main([*HDFS, "-concat"]) == 1
        assert main([*HDFS, "-concat", "/d/a", "/d/b"]) == 1
        assert main([*HDFS, "-concat", "/d", "/d/b", "/d/c"]) == 1
        assert main([*HDFS, "-concat", "/d/a", "/d/b", "/d/none"]) == 1
        other = "hdfs://other:8020/d/c"
        assert main([*HDFS, "-concat", "/d/a", "/d/b", other]) == 255
    assert calls.asked == [
        ("concat", client_namenode.ConcatRequestProto(trg="/d/a", srcs=["/d/c", "/d/b"]))
    ]
    assert capsys.readouterr().err.splitlines()[:5] == [
        f"concat: Target path not specified. {USAGE}",
        f"concat: The number of source paths is less than 2. {USAGE}",
        "concat: Target path hdfs://nn:8020/d does not exist or is not file.",
        "concat: hdfs://nn:8020/d/none does not exist or is not file.",
        f"-concat: Wrong FS: {other}, expected: hdfs://nn:8020",
    ]
