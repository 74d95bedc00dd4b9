"""Administrative calls, which only superusers may make, and manual safe mode."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, StandbyError
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.namenode.blocks.located import block_proto
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.wire.messages import client_namenode, datanode, hdfs
from tests.support.datanodes import registration
from tests.support.fakes.small_namenode import HandlerRig

c = client_namenode
GET, ENTER, LEAVE, FORCE = (
    c.SAFEMODE_GET,
    c.SAFEMODE_ENTER,
    c.SAFEMODE_LEAVE,
    c.SAFEMODE_FORCE_EXIT,
)


def safe_mode(rig: HandlerRig, action: int, user: str = "hdfs", *, checked: bool = False) -> bool:
    request = c.SetSafeModeRequestProto(action=action, checked=checked)
    return bool(rig.ask("set_safe_mode", request, user=user).result)


@pytest.mark.parametrize("way_out", [LEAVE, FORCE])
def test_into_safe_mode_and_out_again(way_out: int) -> None:
    rig = HandlerRig()
    assert not safe_mode(rig, GET)
    assert safe_mode(rig, ENTER)
    assert safe_mode(rig, GET)
    assert not safe_mode(rig, way_out)
    assert not safe_mode(rig, GET)


def test_only_force_exit_accepts_the_loss_of_newer_blocks(
    caplog: pytest.LogCaptureFixture,
) -> None:
    rig = HandlerRig()
    blocks = rig.state.blocks
    node, _ = blocks.datanodes.register(registration("d1", 1), "10.0.0.1", 0)
    storage = blocks.datanodes.storage(node, hdfs.DatanodeStorageProto(storageUuid="s"))
    newer = Block(BlockId(1 << 31), 9, GenStamp(rig.state.namespace.gen_stamp + 1))
    report = datanode.BlockReceivedAndDeletedRequestProto(registration=registration("d1", 1))
    change = report.blocks.add(storageUuid=storage.storage_id).blocks.add()
    change.status = datanode.ReceivedDeletedBlockInfoProto.RECEIVED
    change.block.CopyFrom(block_proto(newer))
    blocks.reports.received_and_deleted(report, 0)
    assert safe_mode(rig, LEAVE)
    assert "will cause loss of 9 byte(s)" in caplog.text
    assert not safe_mode(rig, FORCE)


def test_leaving_safe_mode_defers_the_scan_of_all_blocks() -> None:
    """P7: scanning a million blocks takes seconds."""
    rig, looked = HandlerRig(), []
    blocks = rig.state.blocks
    blocks.redundancy.populating = False

    def scan_all() -> Iterator[None]:
        looked.append("every block")
        yield

    blocks.redundancy.scan_all = scan_all  # type: ignore[method-assign]
    assert safe_mode(rig, ENTER)
    assert not safe_mode(rig, LEAVE)
    assert looked == []
    for _ in blocks.tick(1_000):
        pass
    assert looked == ["every block"]


def test_anyone_may_read_safe_mode_but_only_superusers_change_it() -> None:
    rig = HandlerRig()
    assert not safe_mode(rig, GET, "eve")
    for action, operation in (
        (ENTER, "safemode_enter"),
        (LEAVE, "safemode_leave"),
        (FORCE, "safemode_force_exit"),
    ):
        with pytest.raises(AccessControl, match=f"for operation {operation}$"):
            safe_mode(rig, action, "eve")
        assert not safe_mode(rig, GET)


@pytest.mark.parametrize("action", [GET, ENTER, LEAVE])
def test_a_standby_serves_set_safe_mode_unless_checked_is_set(action: int) -> None:
    """Clients of a nameservice set `checked`: only the active may answer."""
    rig = HandlerRig(active=False)
    rig.state.ha_state = HAState.STANDBY
    assert safe_mode(rig, action) is (action == ENTER)
    before = rig.state.blocks.safe_mode.active
    with pytest.raises(StandbyError, match="is not supported in state standby"):
        safe_mode(rig, action, checked=True)
    assert rig.state.blocks.safe_mode.active is before
    rig.activate()
    safe_mode(rig, action, checked=True)


CALLS: list[tuple[str, Any, str]] = [
    ("save_namespace", c.SaveNamespaceRequestProto(), "saveNamespace"),
    ("roll_edits", c.RollEditsRequestProto(), "rollEditLog"),
    ("refresh_nodes", c.RefreshNodesRequestProto(), "refreshNodes"),
    ("finalize_upgrade", c.FinalizeUpgradeRequestProto(), "finalizeUpgrade"),
    ("rolling_upgrade", c.RollingUpgradeRequestProto(action=c.QUERY), "queryRollingUpgrade"),
    (
        "restore_failed_storage",
        c.RestoreFailedStorageRequestProto(arg="check"),
        "checkRestoreFailedStorage",
    ),
]


def answer_of(rig: HandlerRig, name: str, request: Any, user: str = "hdfs") -> Any:
    async def ask() -> Any:
        answer = rig.ask(name, request, user=user)
        return await answer if inspect.isawaitable(answer) else answer

    return asyncio.run(ask())


@pytest.mark.parametrize(("name", "request_", "operation"), CALLS)
def test_administrative_calls_need_a_superuser(name: str, request_: Any, operation: str) -> None:
    rig = HandlerRig()
    with pytest.raises(AccessControl, match=operation):
        answer_of(rig, name, request_, "eve")
    assert rig.images.calls == []
    assert answer_of(rig, name, request_).IsInitialized()


def test_rolling_and_saving() -> None:
    rig = HandlerRig()
    rolled = answer_of(rig, "roll_edits", c.RollEditsRequestProto())
    assert rolled.newSegmentTxId == 42
    assert answer_of(rig, "save_namespace", c.SaveNamespaceRequestProto()).saved
    assert rig.images.calls == ["roll", "save"]


@pytest.mark.parametrize(
    ("window", "gap", "recent", "calls"),
    [
        (0, 0, True, ["save"]),
        (60, 0, True, ["recent 60 0"]),
        (0, 9, True, ["recent 0 9"]),
        (60, 9, False, ["recent 60 9", "save"]),
    ],
)
def test_a_recent_image_is_enough_if_the_request_allows_it(
    window: int, gap: int, recent: bool, calls: list[str]
) -> None:
    rig = HandlerRig()
    rig.images.recent = recent
    request = c.SaveNamespaceRequestProto(timeWindow=window, txGap=gap)
    assert answer_of(rig, "save_namespace", request).saved is ("save" in calls)
    assert rig.images.calls == calls


def test_restoring_failed_storage_is_switched_on_and_off() -> None:
    rig = HandlerRig()
    for arg, result in (
        *(("check", False), ("true", True), ("check", True)),
        *(("false", False), ("check", False), ("perhaps", False)),
    ):
        answer = rig.ask("restore_failed_storage", c.RestoreFailedStorageRequestProto(arg=arg))
        assert answer.result is result


def test_without_an_upgrade_the_status_is_finalized() -> None:
    assert HandlerRig().ask("upgrade_status", c.UpgradeStatusRequestProto()).upgradeFinalized
