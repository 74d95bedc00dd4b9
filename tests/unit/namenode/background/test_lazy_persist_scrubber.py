"""The scrubber deletes lost files only if they were created with LAZY_PERSIST."""

from __future__ import annotations

import asyncio

from hdfsd.namenode.background.lazy_persist_scrubber import scrub, scrub_regularly
from hdfsd.protocol.wire.messages import acl, client_namenode
from hdfsd.protocol.wire.storage_policies import DISK, RAM_DISK
from simulator.ports.world import SimWorld
from tests.support.fakes.small_namenode import HandlerRig, block_of, extended

c = client_namenode


def write(rig: HandlerRig, path: str, node: str, flags: int) -> None:
    create = c.CreateRequestProto(
        src=path,
        masked=acl.FsPermissionProto(perm=0o644),
        clientName="c",
        createFlag=c.CREATE | flags,
        createParent=True,
        replication=1,
        blockSize=1024,
    )
    rig.ask("create", create, call_id=len(rig.log.frames))
    favored = [rig.state.blocks.datanodes.get(rig.nodes[node].datanodeID.datanodeUuid)]
    request = c.AddBlockRequestProto(src=path, clientName="c")
    request.favoredNodes.extend(each.xfer_address for each in favored if each is not None)
    block = block_of(rig.ask("add_block", request).block, 10)
    rig.received(block, node)
    done = rig.ask(
        "complete", c.CompleteRequestProto(src=path, clientName="c", last=extended(block))
    )
    assert done.result


def after_a_loss(storage_type: int = RAM_DISK) -> HandlerRig:
    """Returns a NameNode whose DataNode with /lost and /inherits has died."""
    rig = HandlerRig()
    rig.add_nodes("a", "b")
    write(rig, "/lost", "a", c.LAZY_PERSIST)
    write(rig, "/inherits", "a", 0)
    write(rig, "/intact", "b", c.LAZY_PERSIST)
    rig.ask(
        "set_storage_policy", c.SetStoragePolicyRequestProto(src="/", policyName="LAZY_PERSIST")
    )
    for _ in range(30):
        rig.clock.ms += 60_000
        rig.heartbeat("b")
        list(rig.state.blocks.tick(rig.clock.now_ms()))
    assert rig.state.blocks.redundancy.needed.missing_count == 2
    (dead,) = [node for node in rig.state.blocks.datanodes.nodes() if not node.alive]
    dead.storages["a-s0"].storage_type = storage_type
    return rig


def names(rig: HandlerRig) -> list[bytes]:
    listing = rig.ask("get_listing", c.GetListingRequestProto(src="/", startAfter=b""))
    return [entry.path for entry in listing.dirList.partialListing]


def test_only_lost_files_with_their_own_policy_are_deleted() -> None:
    rig = after_a_loss()

    async def story() -> None:
        await scrub_regularly(rig.state, rig.clock, 0)
        task = asyncio.create_task(scrub_regularly(rig.state, rig.clock, 10_000))
        await asyncio.sleep(9)
        assert len(names(rig)) == 3
        await asyncio.sleep(2)
        task.cancel()

    SimWorld("scrubber").run(story())
    assert names(rig) == [b"inherits", b"intact"]


def test_nothing_is_deleted_in_safe_mode() -> None:
    rig = after_a_loss()
    rig.state.blocks.safe_mode.resources_low = True
    list(scrub(rig.state, rig.clock))
    assert len(names(rig)) == 3


def test_nothing_is_deleted_in_a_cluster_that_has_only_disks() -> None:
    rig = after_a_loss(DISK)
    list(scrub(rig.state, rig.clock))
    assert len(names(rig)) == 3
