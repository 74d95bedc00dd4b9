"""A retried call is executed only once. The reply of the first NameNode is lost; the second one
knows the call only from the journal, and must give the same reply whatever happened since.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import pytest

from hdfsd.base.errors import AlreadyBeingCreated, FileNotFound, LeaseExpired, Unsupported
from hdfsd.base.ids import Block, GenStamp, TxId
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import PermissionStatus
from hdfsd.namenode.blocks.blockmap import BlockState
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.state.retry_cache import RetryCache
from hdfsd.namenode.state.write_replies import known_from
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.wire.messages import acl, client_namenode, datanode, xattr
from hdfsd.protocol.wire.messages import erasure_coding as ec
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, RetryClass
from tests.support.fakes.small_namenode import CLIENT, HandlerRig, block_of, extended

c = client_namenode
OTHER_CLIENT = b"another client!!"
CALL_ID = 50
MODE = acl.FsPermissionProto(perm=0o640)


def creation(path: str, flags: int = 1, client: str = "c1") -> c.CreateRequestProto:
    return c.CreateRequestProto(
        src=path,
        masked=MODE,
        clientName=client,
        createFlag=flags,
        createParent=True,
        replication=1,
        blockSize=128,
    )


class Pair:
    """An active and a standby; the DataNode `d1` reports to both."""

    def __init__(self) -> None:
        self.active, self.standby = HandlerRig(), HandlerRig(active=False)
        for namenode in (self.active, self.standby):
            namenode.add_nodes("d1")
        self._tailed = 0
        self._calls = 0

    def does(self, handler: str, request: Any) -> Any:
        """Makes a call to the active that is not the one under test."""
        self._calls += 1
        return self.active.ask(handler, request, call_id=self._calls, client_id=OTHER_CLIENT)

    def tail(self) -> None:
        """Lets the standby catch up with the journal."""
        made = self.active.log.ops()
        for op in made[self._tailed :]:
            txid = TxId(self.standby.state.applied_txid + 1)
            self.standby.state.replay(op, txid, self.standby.clock.now_ms())
        self._tailed = len(made)

    def add_block(self, path: str, length: int, previous: Block | None = None) -> Block:
        request = c.AddBlockRequestProto(src=path, clientName="c1")
        if previous is not None:
            request.previous.CopyFrom(extended(previous))
        return block_of(self.does("add_block", request).block, length)

    def write(self, path: str, *lengths: int) -> Block | None:
        """Writes and closes a file with blocks of these lengths."""
        self.does("create", creation(path))
        last: Block | None = None
        for length in lengths:
            last = self.add_block(path, length, last)
            self.active.received(last, "d1")
        request = c.CompleteRequestProto(src=path, clientName="c1")
        if last is not None:
            request.last.CopyFrom(extended(last))
        assert self.does("complete", request).result
        self.tail()
        for block in self.blocks_of(path):
            self.standby.received(block, "d1")
        return last

    def blocks_of(self, path: str) -> tuple[Block, ...]:
        return query.located_file(self.active.state.namespace, None, path, 0).blocks

    def take_over(self) -> None:
        """Fails over to the standby, which gets everything that the active has logged."""
        self.tail()
        self.standby.activate()


@dataclass(frozen=True)
class Case:
    """One call; `prepare` creates the files that it needs and returns its request."""

    handler: str
    prepare: Callable[[Pair], Any]
    meanwhile: tuple[tuple[str, Any], ...] = ()
    """Calls of other clients to the second NameNode before the retry."""


def _rename(pair: Pair) -> Any:
    pair.write("/f", 10)
    return c.RenameRequestProto(src="/f", dst="/g")


def _rename2(pair: Pair) -> Any:
    pair.write("/f", 10)
    return c.Rename2RequestProto(src="/f", dst="/g", overwriteDest=False)


def _rename_over(pair: Pair) -> Any:
    pair.write("/f", 10)
    pair.write("/g", 10)
    return c.Rename2RequestProto(src="/f", dst="/g", overwriteDest=True)


def _delete(pair: Pair) -> Any:
    pair.write("/f", 10)
    return c.DeleteRequestProto(src="/f", recursive=True)


def _unset_erasure_coding_policy(pair: Pair) -> Any:
    pair.does("set_erasure_coding_policy", _set_erasure_coding_policy(pair))
    return ec.UnsetErasureCodingPolicyRequestProto(src="/d")


def _set_erasure_coding_policy(pair: Pair) -> Any:
    pair.does("mkdirs", c.MkdirsRequestProto(src="/d", masked=MODE, createParent=True))
    return ec.SetErasureCodingPolicyRequestProto(src="/d")


def _add_erasure_coding_policies(pair: Pair) -> Any:
    layouts = Layout("rs", 3, 2, 4096), Layout("none", 3, 2, 4096), Layout("xor", 2, 1, 1024)
    return ec.AddErasureCodingPoliciesRequestProto(ecPolicies=[described(0, x) for x in layouts])


def _remove_erasure_coding_policy(pair: Pair) -> Any:
    pair.does("add_erasure_coding_policies", _add_erasure_coding_policies(pair))
    return ec.RemoveErasureCodingPolicyRequestProto(ecPolicyName="RS-3-2-4k")


def _create_striped(pair: Pair) -> Any:
    request = creation("/f")
    request.ecPolicyName, request.blockSize = "RS-6-3-1024k", 1 << 20
    return request


def _create(pair: Pair) -> Any:
    return creation("/f")


def _create_over(pair: Pair) -> Any:
    pair.write("/f", 10)
    return creation("/f", flags=3)


def _create_under_acl(pair: Pair) -> Any:
    pair.does("mkdirs", c.MkdirsRequestProto(src="/d", masked=MODE, createParent=True))
    entry = acl.AclEntryProto(
        type=acl.AclEntryProto.USER, scope=acl.AclEntryProto.DEFAULT, permissions=7, name="eve"
    )
    pair.does("modify_acl_entries", acl.ModifyAclEntriesRequestProto(src="/d", aclSpec=[entry]))
    return creation("/d/f")


def _create_under_policy(pair: Pair) -> Any:
    pair.does("mkdirs", c.MkdirsRequestProto(src="/d", masked=MODE, createParent=True))
    pair.does("set_storage_policy", c.SetStoragePolicyRequestProto(src="/d", policyName="COLD"))
    return creation("/d/f")


def _append(pair: Pair) -> Any:
    pair.write("/f", 128, 60)
    return c.AppendRequestProto(src="/f", clientName="c1")


def _append_new_block(pair: Pair) -> Any:
    pair.write("/f", 128, 60)
    return c.AppendRequestProto(src="/f", clientName="c1", flag=c.NEW_BLOCK)


def _append_to_full_block(pair: Pair) -> Any:
    pair.write("/f", 128)
    return c.AppendRequestProto(src="/f", clientName="c1")


def _append_to_nothing(pair: Pair) -> Any:
    pair.write("/f")
    return c.AppendRequestProto(src="/f", clientName="c1")


def _concat(pair: Pair) -> Any:
    for path in ("/f", "/g", "/h"):
        pair.write(path, 128)
    return c.ConcatRequestProto(trg="/f", srcs=["/g", "/h"])


def _update_pipeline(pair: Pair) -> Any:
    pair.does("create", creation("/f"))
    block = pair.add_block("/f", 0)
    request = c.UpdateBlockForPipelineRequestProto(block=extended(block), clientName="c1")
    renewed = pair.does("update_block_for_pipeline", request).block
    newer = Block(block.block_id, 40, GenStamp(renewed.b.generationStamp))
    return c.UpdatePipelineRequestProto(
        clientName="c1",
        oldBlock=extended(block),
        newBlock=extended(newer),
        newNodes=[renewed.locs[0].id],
        storageIDs=["d1-s0"],
    )


def _color(pair: Pair) -> xattr.XAttrProto:
    pair.write("/f", 10)
    return xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name="color", value=b"red")


def _set_x_attr(pair: Pair) -> Any:
    return xattr.SetXAttrRequestProto(src="/f", xAttr=_color(pair), flag=xattr.XATTR_CREATE)


def _remove_x_attr(pair: Pair) -> Any:
    color = _color(pair)
    pair.does("set_x_attr", xattr.SetXAttrRequestProto(src="/f", xAttr=color, flag=1))
    return xattr.RemoveXAttrRequestProto(src="/f", xAttr=color)


def _snapshottable(pair: Pair, *names: str) -> None:
    pair.does("mkdirs", c.MkdirsRequestProto(src="/d", masked=MODE, createParent=True))
    pair.does("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot="/d"))
    for name in names:
        request = c.CreateSnapshotRequestProto(snapshotRoot="/d", snapshotName=name)
        pair.does("create_snapshot", request)


def _create_snapshot(pair: Pair) -> Any:
    _snapshottable(pair)
    return c.CreateSnapshotRequestProto(snapshotRoot="/d", snapshotName="s")


def _create_snapshot_named_by_its_time(pair: Pair) -> Any:
    _snapshottable(pair)
    return c.CreateSnapshotRequestProto(snapshotRoot="/d")


def _rename_snapshot(pair: Pair) -> Any:
    _snapshottable(pair, "s")
    return c.RenameSnapshotRequestProto(snapshotRoot="/d", snapshotOldName="s", snapshotNewName="t")


def _delete_snapshot(pair: Pair) -> Any:
    _snapshottable(pair, "s")
    return c.DeleteSnapshotRequestProto(snapshotRoot="/d", snapshotName="s")


POOL = c.CachePoolInfoProto(poolName="p", groupName="staff")


def _add_cache_pool(pair: Pair) -> Any:
    return c.AddCachePoolRequestProto(info=POOL)


def _modify_cache_pool(pair: Pair) -> Any:
    pair.does("add_cache_pool", _add_cache_pool(pair))
    return c.ModifyCachePoolRequestProto(info=c.CachePoolInfoProto(poolName="p", limit=5))


def _remove_cache_pool(pair: Pair) -> Any:
    pair.does("add_cache_pool", _add_cache_pool(pair))
    return c.RemoveCachePoolRequestProto(poolName="p")


def _add_cache_directive(pair: Pair) -> Any:
    pair.does("add_cache_pool", _add_cache_pool(pair))
    info = c.CacheDirectiveInfoProto(path="/f", pool="p")
    return c.AddCacheDirectiveRequestProto(info=info)


def _modify_cache_directive(pair: Pair) -> Any:
    number = pair.does("add_cache_directive", _add_cache_directive(pair)).id
    info = c.CacheDirectiveInfoProto(id=number, replication=2)
    return c.ModifyCacheDirectiveRequestProto(info=info)


def _remove_cache_directive(pair: Pair) -> Any:
    number = pair.does("add_cache_directive", _add_cache_directive(pair)).id
    return c.RemoveCacheDirectiveRequestProto(id=number)


def directive_gone(number: int) -> tuple[str, Any]:
    return "remove_cache_directive", c.RemoveCacheDirectiveRequestProto(id=number)


def snapshot_gone(name: str) -> tuple[str, Any]:
    return "delete_snapshot", c.DeleteSnapshotRequestProto(snapshotRoot="/d", snapshotName=name)


def snapshot_made(name: str) -> tuple[str, Any]:
    return "create_snapshot", c.CreateSnapshotRequestProto(snapshotRoot="/d", snapshotName=name)


def gone(path: str) -> tuple[str, Any]:
    return "delete", c.DeleteRequestProto(src=path, recursive=True)


def moved(source: str, target: str) -> tuple[str, Any]:
    return "rename2", c.Rename2RequestProto(src=source, dst=target, overwriteDest=True)


def replaced(path: str) -> tuple[str, Any]:
    return "create", creation(path, flags=3, client="c2")


CASES = {
    "rename": Case("rename", _rename),
    "rename, the target gone since": Case("rename", _rename, (gone("/g"),)),
    "rename, moved back since": Case("rename", _rename, (moved("/g", "/f"),)),
    "rename2": Case("rename2", _rename2),
    "rename2, moved back since": Case("rename2", _rename2, (moved("/g", "/f"),)),
    "rename2 over another file": Case("rename2", _rename_over),
    "delete": Case("delete", _delete),
    "delete, another file there since": Case("delete", _delete, (replaced("/f"),)),
    "create": Case("create", _create),
    "create over another file": Case("create", _create_over),
    "create under a default ACL": Case("create", _create_under_acl),
    "create under a storage policy": Case("create", _create_under_policy),
    "create, gone since": Case("create", _create, (gone("/f"),)),
    "create, moved since": Case("create", _create, (moved("/f", "/g"),)),
    "create, another file there since": Case("create", _create, (replaced("/f"),)),
    "append": Case("append", _append),
    "append, moved since": Case("append", _append, (moved("/f", "/g"),)),
    "append with a new block": Case("append", _append_new_block),
    "append behind a full block": Case("append", _append_to_full_block),
    "append to an empty file": Case("append", _append_to_nothing),
    "append to an empty file, gone since": Case("append", _append_to_nothing, (gone("/f"),)),
    "concat": Case("concat", _concat),
    "concat, gone since": Case("concat", _concat, (gone("/f"),)),
    "updatePipeline": Case("update_pipeline", _update_pipeline),
    "setXAttr": Case("set_x_attr", _set_x_attr),
    "removeXAttr": Case("remove_x_attr", _remove_x_attr),
    "createSnapshot": Case("create_snapshot", _create_snapshot),
    "createSnapshot, gone since": Case("create_snapshot", _create_snapshot, (snapshot_gone("s"),)),
    "createSnapshot, by its time": Case("create_snapshot", _create_snapshot_named_by_its_time),
    "renameSnapshot": Case("rename_snapshot", _rename_snapshot),
    "renameSnapshot, gone since": Case("rename_snapshot", _rename_snapshot, (snapshot_gone("t"),)),
    "deleteSnapshot": Case("delete_snapshot", _delete_snapshot),
    "deleteSnapshot, another there since": Case(
        "delete_snapshot", _delete_snapshot, (snapshot_made("s"),)
    ),
    "addCachePool": Case("add_cache_pool", _add_cache_pool),
    "modifyCachePool": Case("modify_cache_pool", _modify_cache_pool),
    "removeCachePool": Case("remove_cache_pool", _remove_cache_pool),
    "addCacheDirective": Case("add_cache_directive", _add_cache_directive),
    "addCacheDirective, gone since": Case(
        "add_cache_directive", _add_cache_directive, (directive_gone(1),)
    ),
    "modifyCacheDirective": Case("modify_cache_directive", _modify_cache_directive),
    "removeCacheDirective": Case("remove_cache_directive", _remove_cache_directive),
    "enableErasureCodingPolicy": Case(
        "enable_erasure_coding_policy",
        lambda pair: ec.EnableErasureCodingPolicyRequestProto(ecPolicyName="RS-10-4-1024k"),
    ),
    "disableErasureCodingPolicy": Case(
        "disable_erasure_coding_policy",
        lambda pair: ec.DisableErasureCodingPolicyRequestProto(ecPolicyName="RS-6-3-1024k"),
    ),
    "unsetErasureCodingPolicy": Case("unset_erasure_coding_policy", _unset_erasure_coding_policy),
    "setErasureCodingPolicy": Case("set_erasure_coding_policy", _set_erasure_coding_policy),
    "addErasureCodingPolicies": Case("add_erasure_coding_policies", _add_erasure_coding_policies),
    "removeErasureCodingPolicy": Case(
        "remove_erasure_coding_policy", _remove_erasure_coding_policy
    ),
    "create, striped": Case("create", _create_striped),
}


def said(answer: Any) -> Any:
    """The answer without the DataNodes' block counts, which differ between NameNodes."""
    told = type(answer)()
    told.CopyFrom(answer)
    if answer.DESCRIPTOR.name == "AppendResponseProto":
        for node in told.block.locs:
            node.ClearField("numBlocks")
    return told


WITH_A_KMS = frozenset({"createEncryptionZone", "reencryptEncryptionZone"})
"""tests/unit/namenode/services/test_client_zones.py retries these."""

NO_EDITS = frozenset({"saveNamespace", "createSymlink", "satisfyStoragePolicy"})
"""A repeated saveNamespace saves again, and the others are always refused."""


def test_every_at_most_once_method_is_proven_or_named() -> None:
    methods = PROTOCOLS[CLIENT_PROTOCOL].methods.values()
    once = {m for m in methods if m.retry is RetryClass.AT_MOST_ONCE}
    proven = {case.handler for case in CASES.values()}
    assert {m.name for m in once if m.handler not in proven} == NO_EDITS | WITH_A_KMS
    served = HandlerRig().client
    assert all(hasattr(served, m.handler) for m in once)


@pytest.mark.parametrize("name", CASES)
def test_the_next_active_gives_the_same_replies(name: str) -> None:
    case, pair = CASES[name], Pair()
    request = case.prepare(pair)
    logged = len(pair.active.log.frames)
    answer = pair.active.ask(case.handler, request, call_id=CALL_ID)
    assert len(pair.active.log.frames) > logged
    pair.take_over()
    for number, (handler, other) in enumerate(case.meanwhile):
        pair.standby.ask(handler, other, call_id=90 + number, client_id=OTHER_CLIENT)
    before = pair.standby.dump()
    for _ in range(2):
        again = pair.standby.ask(case.handler, request, call_id=CALL_ID)
        assert said(again) == said(answer)
    assert pair.standby.dump() == before, "it is not executed once more"


@pytest.mark.parametrize("name", CASES)
def test_so_does_the_first_itself_and_one_that_has_loaded_the_journal(name: str) -> None:
    case, pair = CASES[name], Pair()
    request = case.prepare(pair)
    answer = pair.active.ask(case.handler, request, call_id=CALL_ID)
    before = pair.active.dump()
    again = pair.active.ask(case.handler, request, call_id=CALL_ID)
    assert said(again) == said(answer)
    assert pair.active.dump() == before
    # After a restart: no DataNode has reported yet when it reads the journal.
    loaded = HandlerRig(active=False)
    pair.active.replay_into(loaded)
    hear_the_datanode(loaded)
    loaded.activate()
    before = loaded.dump()
    again = loaded.ask(case.handler, request, call_id=CALL_ID)
    assert said(again) == said(answer)
    assert loaded.dump() == before


def hear_the_datanode(rig: HandlerRig) -> None:
    rig.add_nodes("d1")
    for block_id in [b.block_id for path in ("/f", "/g") for b in _blocks(rig, path)]:
        stored = rig.state.blocks.status.stored(block_id)
        assert stored is not None
        rig.received(stored, "d1")


NOT_KNOWN_ANY_MORE = {"append, moved since", "append to an empty file, gone since"}
"""The edit only has a path where the file no longer exists, so the answer can't be rebuilt."""


@pytest.mark.parametrize("name", CASES)
def test_so_does_one_that_began_with_an_image_of_it(name: str) -> None:
    """An image contains no answers, so they are restored from older edits (`recall`)."""
    case, pair = CASES[name], Pair()
    request = case.prepare(pair)
    answer = pair.active.ask(case.handler, request, call_id=CALL_ID)
    for number, (handler, other) in enumerate(case.meanwhile):
        pair.active.ask(handler, other, call_id=90 + number, client_id=OTHER_CLIENT)
    loaded = HandlerRig(active=False)
    pair.active.replay_into(loaded)
    loaded.state.retry = RetryCache(life_ms=600_000, entries_max=1000)
    pair.active.recall_into(loaded)
    hear_the_datanode(loaded)
    loaded.activate()
    before = loaded.dump()
    if name in NOT_KNOWN_ANY_MORE:
        with pytest.raises(LeaseExpired, match="was closed or moved since"):
            loaded.ask(case.handler, request, call_id=CALL_ID)
    else:
        again = loaded.ask(case.handler, request, call_id=CALL_ID)
        assert said(again) == said(answer)
    assert loaded.dump() == before


def _blocks(rig: HandlerRig, path: str) -> tuple[Block, ...]:
    try:
        return query.located_file(rig.state.namespace, None, path, 0).blocks
    except FileNotFound:
        return ()


def test_the_answer_to_append_says_where_the_block_is_now() -> None:
    pair = Pair()
    request = _append(pair)
    pair.standby.add_nodes("d2")
    first = pair.active.ask("append", request, call_id=CALL_ID)
    pair.take_over()
    last = block_of(first.block)
    pair.standby.state.blocks.writes.set_expected(
        last.block_id, pair.standby.state.blocks.datanodes.select(["uuid-d2"], ["d2-s0"])
    )
    again = pair.standby.ask("append", request, call_id=CALL_ID)
    assert [node.id.hostName for node in again.block.locs] == ["d2"]
    assert (block_of(again.block), again.stat) == (last, first.stat)


def test_of_old_logs_no_append_is_taken_for_a_creation() -> None:
    """Before OP_APPEND a second OP_ADD opened a file for append; some logs have no inode ids."""
    rig, permissions = HandlerRig(), PermissionStatus("u", "g", 0o640)
    op = ops.AddOp(0, "/f", 2, 5, 6, 128, (), permissions, (), (), "c", "h", False, 7, 0, CLIENT, 3)
    assert known_from(op, rig.state.namespace, rig.state.blocks) is None


def test_symlinks_are_refused_each_time() -> None:
    pair = Pair()
    request = c.CreateSymlinkRequestProto(target="/f", link="/l", dirPerm=MODE, createParent=True)
    for _ in range(2):
        with pytest.raises(Unsupported, match="Symlinks not supported"):
            pair.active.ask("create_symlink", request, call_id=CALL_ID)
    assert pair.active.log.frames == []


# --- truncate ---


def truncation(length: int) -> c.TruncateRequestProto:
    return c.TruncateRequestProto(src="/f", clientName="c1", newLength=length)


def cuts(rig: HandlerRig) -> list[tuple[int, int]]:
    """(length, recovery id) of the truncations that `d1` must perform."""
    kind = datanode.DatanodeCommandProto.BlockRecoveryCommand
    commands = [command for command in rig.heartbeat("d1") if command.cmdType == kind]
    blocks = [block for command in commands for block in command.recoveryCmd.blocks]
    return [(block.truncateBlock.numBytes, block.newGenStamp) for block in blocks]


def test_a_truncation_at_a_boundary_is_done_once() -> None:
    pair = Pair()
    pair.write("/f", 128, 60)
    assert pair.active.ask("truncate", truncation(128), call_id=CALL_ID).result
    pair.take_over()
    before = pair.standby.dump()
    assert pair.standby.ask("truncate", truncation(128), call_id=CALL_ID).result
    assert pair.standby.dump() == before


def test_a_truncation_inside_a_block_goes_on_at_the_next_active() -> None:
    pair = Pair()
    last = pair.write("/f", 128, 60)
    assert last is not None
    assert not pair.active.ask("truncate", truncation(140), call_id=CALL_ID).result
    ((length, first_id),) = cuts(pair.active)
    pair.take_over()
    blocks = pair.standby.state.blocks
    assert blocks.status.state(last.block_id) == BlockState.UNDER_CONSTRUCTION
    # Some clients give each attempt a new id.
    assert not pair.standby.ask("truncate", truncation(140)).result
    ((again, second_id),) = cuts(pair.standby)
    assert (length, again) == (12, 12)
    assert second_id > first_id, "whatever the first recovery still does is outdated"
    assert not pair.standby.ask("truncate", truncation(140)).result
    assert cuts(pair.standby) == [], "one recovery is enough"
    with pytest.raises(AlreadyBeingCreated, match="is being truncated"):
        pair.standby.ask("truncate", truncation(139), call_id=CALL_ID + 1)


def test_an_abandoned_truncation_ends_with_its_lease() -> None:
    """The writer got `false` and is gone. The recovery of its lease completes the truncation, so
    the truncated bytes do not reappear."""
    pair = Pair()
    pair.write("/f", 128, 60)
    assert not pair.active.ask("truncate", truncation(140), call_id=CALL_ID).result
    pair.take_over()
    request = c.RecoverLeaseRequestProto(src="/f", clientName="c9")
    assert not pair.standby.ask("recover_lease", request).result
    assert [length for length, _ in cuts(pair.standby)] == [12]
