"""The states of replicas, by the state of their DataNodes."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.host_lists import HostEntry, HostLists
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.namenode.fsck.replicas import Replicas
from hdfsd.protocol.wire.messages import hdfs
from tests.support.fakes.checked_files import CheckedFiles

_States = hdfs.DatanodeInfoProto
STATES = [
    (_States.NORMAL, "live", "LIVE", "LIVE"),
    (_States.DECOMMISSIONED, "decommissioned", "DECOMMISSIONED", "DECOMMISSIONED"),
    (_States.DECOMMISSION_INPROGRESS, "decommissioning", "DECOMMISSIONING", "DECOMMISSIONING"),
    (_States.ENTERING_MAINTENANCE, "entering_maintenance", "LIVE", "ENTERING MAINTENANCE"),
    (_States.IN_MAINTENANCE, "in_maintenance", "LIVE", "IN MAINTENANCE"),
]


@pytest.mark.parametrize(("state", "field", "text", "with_maintenance"), STATES)
def test_datanodes_that_leave(
    state: hdfs.DatanodeInfoProto.AdminState, field: str, text: str, with_maintenance: str
) -> None:
    files = CheckedFiles("a", "b")
    (block,) = files.add("/f", 10)
    node = files.blocks.datanodes.get("uuid-a")
    assert node is not None
    node.set_admin_state(state)
    replicas = Replicas(files.blocks, files.rig.clock.now_ms())
    row = files.blocks.blocks.row(block.block_id)
    states = replicas.states(row)
    assert getattr(states, field) == (2 if field == "live" else 1)
    assert states.readable == 2
    assert replicas.are_sound(row, 2) == (field == "live")
    located, corrupt = replicas.readable_at(row)
    assert (len(located), corrupt) == (1 if field == "in_maintenance" else 2, False)
    (storage,) = [s for s in files.blocks.blocks.holders(row) if s.node is node]
    assert replicas.state_of(row, storage, maintenance=False) == text
    assert replicas.state_of(row, storage, maintenance=True) == with_maintenance


def test_silent_datanodes_and_outdated_storages() -> None:
    files = CheckedFiles("a", "b")
    (block,) = files.add("/f", 10)
    row = files.blocks.blocks.row(block.block_id)
    (storage, _) = files.blocks.blocks.holders(row)
    storage.contents_stale = True
    replicas = Replicas(files.blocks, files.rig.clock.now_ms())
    assert replicas.states(row).stale == 1
    assert replicas.state_of(row, storage, maintenance=False) == "STALE_BLOCK_CONTENT"
    later = Replicas(files.blocks, files.rig.clock.now_ms() + 31_000)
    assert later.state_of(row, storage, maintenance=False) == "STALE_NODE"


def test_upgrade_domains() -> None:
    files = CheckedFiles("a")
    (block,) = files.add("/f", 10, on=("a",))
    row, replicas = files.blocks.blocks.row(block.block_id), Replicas(files.blocks, 0)
    for domain in ("", "d1"):
        known = [(HostEntry("10.0.0.1"), domain)]
        files.blocks.decommission.set_lists(HostLists(upgrade_domains=known))
        shown = replicas.describe(row, FsckOptions(upgrade_domains=True, racks=True))
        assert shown == f"  [/default-rack/10.0.0.1:9866(ud={domain or 'undefined'})]"
