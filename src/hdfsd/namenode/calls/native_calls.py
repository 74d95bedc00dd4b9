"""Driver. Lets the extension answer the most frequent calls of clients (D19,
docs/contributors/native.md).

This module checks what holds for a whole run, and the extension checks what holds for each call.
Neither refuses a call: they leave it to its handler in `client_reads`, `client_files` or
`client_names`.

The handlers also get files of more than 1,000 blocks, changes of trees of more than 64 inodes,
paths with more than seven missing parents, a directory's first change after a snapshot, changes
near a quota, and all changes during a large deletion. The extension may write a reply's fields in
another order than Python. The retry cache keeps the whole reply to the creation of an encrypted or
striped file, because the key or the policy is part of it.

No answer is cached. The extension's view of the columns lives for one run, during which the event
loop does nothing else, so nothing has to be invalidated.

Python decides access. `Principal.granted` evaluates each combination of user, permission and ACL
once, and the extension remembers the result. All three objects are immutable, so a change of groups
or ACLs is a new combination.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import partial
from types import ModuleType
from typing import ClassVar

from hdfsd.base import native
from hdfsd.base.config.protection.token_signing import SHA1
from hdfsd.base.config.sizes import OFF
from hdfsd.base.errors import (
    DSQuotaExceeded,
    InvariantBroken,
    IOFault,
    NSQuotaExceeded,
    RemoteFault,
    TypeQuotaExceeded,
)
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog.ops import XAttr
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.apply import is_settled
from hdfsd.namenode.namespace.checks import quota, zones
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate.zones import can_encrypt
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.attributes import policy_or_default
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.namespace.state.tables.usage_by_type import of_striped
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use
from hdfsd.namenode.state import native_changes
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.native_settings import may_use_extension
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.write_replies import packed
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.runs import NONE_ANSWERED, Answered, Run, RunHandler
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, Method

_CHANGES = (
    *("create", "addBlock", "complete"),
    *("mkdirs", "delete", "rename", "rename2", "setPermission"),
)
_SUCCESSES = {
    "create": packed(client_namenode.CreateResponseProto()),
    "complete": packed(client_namenode.CompleteResponseProto(result=True)),
    "mkdirs": packed(client_namenode.MkdirsResponseProto(result=True)),
    "setPermission": packed(client_namenode.SetPermissionResponseProto()),
    "delete": packed(client_namenode.DeleteResponseProto(result=True)),
    "rename": packed(client_namenode.RenameResponseProto(result=True)),
    "rename2": packed(client_namenode.Rename2ResponseProto()),
}
Who = tuple[Principal, Callable[[Caller], Principal]]
"""The principal of a run's first caller, and the function that returns those of the others."""
_TakeKey = Callable[[str], EncryptedKey | None]
_TakeXAttr = Callable[[zones.Zone, list[int]], XAttr | None]


@dataclass(slots=True)
class Writing:
    """The data that the extension needs to change the namespace for a caller."""

    rules: ClassVar[ModuleType] = native_changes
    method: str
    namespace: Namespace
    who: Who
    address: str
    retry: object
    success: bytes | None
    """The entry of a call in the retry cache. The fields of a reply to `create` are appended to
    it."""
    has_room: Callable[[int, list[int], int | None], bool] | None
    """Whether quotas allow more usage in a directory; None if there are no quotas."""
    last_txid: int
    op_bytes_max: int
    wall_ms: int
    now_ms: int
    finish_blocks: Callable[[InodeId, str | None, list[BlockId], int, GenStamp], bool]
    place_block: (
        Callable[[Caller | None, int, int, tuple[BlockId, int, GenStamp]], bytes | None] | None
    ) = None
    take_key: _TakeXAttr | None = None


def run_handlers(
    context: HandlerContext, take_key: _TakeKey | None = None
) -> dict[tuple[str, str], RunHandler]:
    """Returns the handlers of runs by protocol and method. Without the extension, there are none.
    Without `take_key` (`FileKeys.take`), they leave new files in encryption zones to Python."""
    if not native.AVAILABLE:
        return {}
    take_xattr = None if take_key is None else partial(_take_key_xattr, take_key)
    handlers: dict[str, RunHandler] = {
        "getFileInfo": partial(_get_file_info, context),
        "getListing": partial(_get_listing, context),
        "getBlockLocations": partial(_get_block_locations, context),
        "getContentSummary": partial(_get_content_summary, context),
        **{method: partial(_change, context, method, take_xattr) for method in _CHANGES},
    }
    return {
        (CLIENT_PROTOCOL, method): partial(_with_known_settings, context, handler)
        for method, handler in handlers.items()
    }


def _with_known_settings(context: HandlerContext, handler: RunHandler, run: Run) -> Answered:
    return handler(run) if may_use_extension(context.state.namespace.limits) else NONE_ANSWERED


def run_key(method: Method, caller: Caller) -> Hashable:
    """Returns the caller's address if a run uses one address for all its calls (rpc.policy)."""
    return caller.address if method.name == "create" else None


def _reading(context: HandlerContext, run: Run) -> tuple[Namespace, Who, int | None]:
    state = context.state
    observed_txid = state.applied_txid if state.ha_state is HAState.OBSERVER else None
    return state.namespace, (context.who(run.caller), context.who), observed_txid


def _get_file_info(context: HandlerContext, run: Run) -> Answered:
    return native.extension.get_file_info(run, _reading(context, run))


def _get_listing(context: HandlerContext, run: Run) -> Answered:
    blocks = context.state.blocks
    locating = None if len(blocks.cached) else (blocks.locations, run.caller.address)
    return native.extension.get_listing(run, _reading(context, run), locating)


def _get_content_summary(context: HandlerContext, run: Run) -> Answered:
    limits = (ns := context.state.namespace).limits
    if limits.summary_checks_first or removal.is_snapshot_cleanup_waiting(ns):
        return NONE_ANSWERED
    step = min(limits.summary_step or OFF, limits.sizes.native_summary_step)
    return native.extension.get_content_summary(run, _reading(context, run), step)


def _get_block_locations(context: HandlerContext, run: Run) -> Answered:
    state = context.state
    if len(state.blocks.cached):
        return NONE_ANSWERED
    precision_ms = state.namespace.limits.access_time_precision_ms
    records_access = precision_ms > 0 and state.is_serving
    atime_min_ms = context.clock.wall_ms() - precision_ms if records_access else None
    access, caller = context.block_access, run.caller
    tokens = None if access is None else (access.read_template(caller.user), access.read_template)
    if tokens is not None and tokens[0].key.digest != SHA1:
        return NONE_ANSWERED
    return native.extension.get_block_locations(
        run, _reading(context, run), state.blocks.locations, caller.address, atime_min_ms, tokens
    )


def _change(
    context: HandlerContext, method: str, take_xattr: _TakeXAttr | None, run: Run
) -> Answered:
    state = context.state
    ns, log = state.namespace, state.log
    if log is None or not state.is_serving or ns.limits.inodes_max or not is_settled(ns):
        return NONE_ANSWERED
    if ns.limits.policies.default_policy == "LAZY_PERSIST":
        return NONE_ANSWERED  # The extension does not copy this policy into new files.
    if ns.stored_names.is_any_full:
        return NONE_ANSWERED
    writing = Writing(
        method,
        ns,
        (context.who(run.caller), context.who),
        run.caller.address,
        state.retry,
        _SUCCESSES.get(method),
        None if quota.is_unlimited(ns) else partial(_has_room, ns),
        log.last_txid,
        log.op_bytes_max,
        context.clock.wall_ms(),
        context.clock.now_ms(),
        partial(_finish_blocks, state),
        partial(_place_block, context, run),
        take_xattr,
    )
    try:
        answered, edits, edit_count, removed_blocks = native.extension.change(run, writing)
        if edit_count:
            state.blocks.edits.remove_blocks(removed_blocks)
            state.applied_txid = log.append(edits, edit_count)
    except RemoteFault as fault:
        # The server would take this fault to mean that nothing has changed (rpc.runs.RunHandler).
        raise InvariantBroken(f"P1: edits may be applied but not logged: {fault!r}") from fault
    return answered


def _take_key_xattr(take_key: _TakeKey, zone: zones.Zone, versions: list[int]) -> XAttr | None:
    """Takes a key out of the stock, and returns the xattr of a new file with that key (P14).
    Returns None if the call has to wait for the KMS or is refused."""
    key = take_key(zone.keyName) if can_encrypt(zone, versions) else None
    return None if key is None else zones.key_xattr(key)


def _place_block(
    context: HandlerContext,
    run: Run,
    own_caller: Caller | None,
    row: int,
    policy_id: int,
    values: tuple[BlockId, int, GenStamp],
) -> bytes | None:
    """Chooses the DataNodes of a file's first block, adds it to the block map, and returns its
    LocatedBlockProto. Returns None, with nothing changed, if the call may have to wait or fail."""
    ns, blocks, access = context.state.namespace, context.state.blocks, context.block_access
    caller = own_caller or run.caller
    inode_id, block = InodeId(ns.ids[row]), Block(*values)
    replication, block_size, _, _ = ns.layouts[ns.layout_of[row]]
    try:
        if access is not None:
            access.require_writer(context.who(caller), inode_id, ns.open_files[row].client_name)
        targets = blocks.targets.choose_targets(
            replication, block_size, writer=caller.address, policy=policy_or_default(ns, policy_id)
        )
    except RemoteFault:
        return None
    blocks.edits.add_block(inode_id, block, replication, True)
    blocks.writes.set_expected(block.block_id, targets)
    located = blocks.locations.new_located_block(block, targets, 0)
    if access is not None:
        access.allow(located, caller.user, AccessMode.WRITE)
    return located.SerializeToString()


def _finish_blocks(
    state: NameNodeState,
    inode_id: InodeId,
    pool_id: str | None,
    block_ids: list[BlockId],
    last_length: int,
    last_stamp: GenStamp,
) -> bool:
    """Commits the last block of a file, and returns whether the file can be closed. If replicas are
    missing, the block stays committed, as it does in the handler that then gets the call."""
    blocks, last = state.blocks, Block(block_ids[-1], last_length, last_stamp)
    if pool_id != state.info.block_pool_id:
        return False
    try:
        blocks.writes.commit_block(last)
    except IOFault:
        return False
    if blocks.status.check_complete(block_ids) is not None:
        return False
    blocks.edits.update_block(inode_id, last, last, True)
    return True


def _has_room(ns: Namespace, directory: int, more: list[int], end: int | None) -> bool:
    """Checks quotas for a `Usage` of native/src/namenode/usage.rs."""
    inodes, size, space, striped = more
    use = Use(inodes, size, space, of_striped(striped))
    try:
        quota.verify(ns, directory, use, NO_ROW if end is None else end)
    except NSQuotaExceeded, DSQuotaExceeded, TypeQuotaExceeded:
        return False
    return True
