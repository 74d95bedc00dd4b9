"""Calls of administrators about DataNodes."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Sequence
from typing import Any

import pytest

from hdfsd.base.errors import (
    AccessControl,
    ConfigError,
    IllegalArgument,
    IOFault,
    StandbyError,
)
from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.protocol.wire.messages import client_namenode, datanode
from tests.support.fakes.checked_files import CheckedFiles
from tests.support.fakes.small_namenode import HandlerRig

c = client_namenode


def answer_of(rig: HandlerRig, name: str, request: Any, user: str = "hdfs") -> Any:
    async def ask() -> Any:
        answer = rig.ask(name, request, user=user)
        return await answer if inspect.isawaitable(answer) else answer

    return asyncio.run(ask())


def test_the_lists_of_datanodes_are_read_again() -> None:
    rig = HandlerRig()
    rig.add_nodes("a")
    found: list[Any] = [HostLists(excluded=[HostEntry("10.0.0.1")]), ConfigError("dfs.hosts=/x")]

    def read() -> HostLists:
        lists = found.pop(0)
        if isinstance(lists, Exception):
            raise lists
        assert isinstance(lists, HostLists)
        return lists

    rig.serve_with(files=OperatorFiles(read))
    answer_of(rig, "refresh_nodes", c.RefreshNodesRequestProto())
    request = c.GetDatanodeReportRequestProto(type=c.DECOMMISSIONING)
    assert len(rig.ask("get_datanode_report", request).di) == 1
    with pytest.raises(IOFault, match=r"the former lists of DataNodes still apply: dfs.hosts=/x"):
        answer_of(rig, "refresh_nodes", c.RefreshNodesRequestProto())
    with pytest.raises(AccessControl, match="refreshNodes"):
        answer_of(rig, "refresh_nodes", c.RefreshNodesRequestProto(), "eve")


def test_a_refresh_fails_instead_of_shutting_down_a_datanode_that_may_be_listed() -> None:
    rig = HandlerRig()
    rig.add_nodes("a", "b")
    lists = HostLists([HostEntry("10.0.0.1")], unresolved_included=["b"])
    rig.serve_with(files=OperatorFiles(lambda: lists))
    with pytest.raises(IOFault, match=r"still apply: the DataNode 10.0.0.2:\d+ would be shut down"):
        answer_of(rig, "refresh_nodes", c.RefreshNodesRequestProto())
    assert not any(node.disallowed for node in rig.state.blocks.datanodes.nodes())


def test_datanodes_get_the_bandwidth_once() -> None:
    rig = HandlerRig()
    rig.add_nodes("a")
    answer_of(rig, "set_balancer_bandwidth", c.SetBalancerBandwidthRequestProto(bandwidth=7))
    (command,) = rig.heartbeat("a")
    assert command.cmdType == datanode.DatanodeCommandProto.BalancerBandwidthCommand
    assert command.balancerCmd.bandwidth == 7
    assert rig.heartbeat("a") == []
    with pytest.raises(IllegalArgument, match="maximum limit 1099511627776 bytes per second"):
        rig.ask(
            "set_balancer_bandwidth", c.SetBalancerBandwidthRequestProto(bandwidth=(1 << 40) + 1)
        )


def test_slow_datanodes_are_reported() -> None:
    rig = HandlerRig(dfs__datanode__peer__stats__enabled="true")
    rig.add_nodes("a", "b")

    def reported() -> list[str]:
        request = c.GetSlowDatanodeReportRequestProto()
        answer = rig.ask("get_slow_datanode_report", request)
        return [info.id.datanodeUuid for info in answer.datanodeInfoProto]

    assert reported() == []
    identity = rig.nodes["b"].datanodeID
    slow = datanode.SlowPeerReportProto(dataNodeId=f"{identity.ipAddr}:{identity.infoPort}")
    heartbeat = datanode.HeartbeatRequestProto(registration=rig.nodes["a"], slowPeers=[slow])
    rig.state.blocks.heartbeats.heartbeat(heartbeat, rig.clock.now_ms(), 0)
    assert reported() == [identity.datanodeUuid]


def test_metasave_writes_to_the_log_directory() -> None:
    rig = HandlerRig()
    rig.add_nodes("a")
    written: dict[str, Sequence[str]] = {}
    rig.serve_with(files=OperatorFiles(write_report=written.__setitem__))
    answer_of(rig, "meta_save", c.MetaSaveRequestProto(filename="m.txt"))
    assert written["m.txt"][0] == "1 files and directories, 0 blocks = 1 total filesystem objects"
    with pytest.raises(IllegalArgument, match="log directory"):
        answer_of(rig, "meta_save", c.MetaSaveRequestProto(filename="../m.txt"))
    with pytest.raises(StandbyError):
        answer_of(HandlerRig(active=False), "meta_save", c.MetaSaveRequestProto(filename="m"))
    with pytest.raises(IOFault, match="no log directory"):
        answer_of(HandlerRig(), "meta_save", c.MetaSaveRequestProto(filename="m"))


def test_files_with_missing_blocks_are_listed() -> None:
    files = CheckedFiles("a")
    for path in ("/d/1", "/e"):
        (block,) = files.add(path, 10, on=("a",))
        files.lose(block, "a")
    request = c.ListCorruptFileBlocksRequestProto(path="/")
    found = answer_of(files.rig, "list_corrupt_file_blocks", request).corrupt
    assert (list(found.files), found.cookie) == (["/d/1", "/e"], "2")
    request.cookie = "1"
    found = answer_of(files.rig, "list_corrupt_file_blocks", request).corrupt
    assert list(found.files) == ["/e"]
    with pytest.raises(AccessControl, match="listCorruptFileBlocks"):
        answer_of(files.rig, "list_corrupt_file_blocks", request, "eve")


def test_metasave_names_files_that_only_snapshots_have() -> None:
    files = CheckedFiles("a")
    files.add("/d/f", 10, on=("a",))
    files.snapshot("/d", "s")
    files.delete("/d/f")
    written: list[str] = []
    files.rig.serve_with(files=OperatorFiles(write_report=lambda _, lines: written.extend(lines)))
    answer_of(files.rig, "meta_save", c.MetaSaveRequestProto(filename="x"))
    assert any(line.startswith("/d/f: blk_") for line in written)
