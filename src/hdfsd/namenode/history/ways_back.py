"""Core. Builds the edits with which a namespace continues after a rewind, also called a way back.
Enforces P23.

Nobody knows which ids the discarded history has used, and a second restore knows nothing of the
first. So the counters jump to a value that is derived from the clock, which runs faster than any
NameNode assigns ids. Only the first active NameNode reads the clock, and it logs ordinary edits, so
all NameNodes agree, also Hadoop's. Two hidden xattrs of the root hold the state.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass, replace

from hdfsd.base.ids import FIRST_BLOCK_ID, Block
from hdfsd.base.storage.stamp_gaps import StampGap
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp, XAttr
from hdfsd.namenode.history import histories
from hdfsd.namenode.namespace.mutate.leases import close_op
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW, ROOT
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import UNITS_MAX
from hdfsd.protocol.wire.integers import int32, uint32

PENDING = histories.PENDING
"""The xattr with the WayBack whose ids have not been skipped yet."""
GAPS = "hdfsd.stamp.gaps"
"""The xattr with the list of StampGaps. While it exists, truncations copy their block."""
GAPS_MAX = 8
TRUNCATED_MAX = 100
"""This limit and GAPS_MAX keep the xattrs below 16 KiB."""
IDS_PER_MS = 1024
"""The number of ids that each millisecond of the clock stands for. Until the year 2248, the ids
stay below 2**53, so JavaScript represents them exactly."""
OWNER = "hdfsd"
SKIPPED = ops.RemoveXAttrOp("/", (XAttr(ops.XATTR_SYSTEM, PENDING),))
"""The last of the edits that skip ids."""
_FIRST_GROUP_ID = -(1 << 63)
_SKIP_END = 1 << 58
"""No counter jumps further than this, which is half of the block groups."""


@dataclass(frozen=True, slots=True)
class WayBack:
    """A rewind of the namespace. Only a restore fills in the fields; other rewinds leave them
    empty."""

    txid: int = 0
    taken_ms: int = 0
    """The time of the backup."""
    appends_end: int = 0
    truncated: Sequence[int] = ()
    """This field and `appends_end` are copied to the `StampGap` of the rewind, which explains
    them."""

    def encode(self) -> bytes:
        return json.dumps(asdict(self)).encode()

    @classmethod
    def decode(cls, data: bytes) -> WayBack:
        return cls(**json.loads(data))

    @property
    def op(self) -> EditOp:
        """The edit that makes the next active NameNode skip ids."""
        return histories.set_on_root(PENDING, self.encode())


def restore_in(op: EditOp, txid: int) -> bytes | None:
    """Returns the encoded WayBack if the edit is that of a restore to `txid`."""
    if type(op) is ops.SetXAttrOp and op.src == "/":
        if (value := histories.History.among(op.xattrs).pending) is not None:
            rewind = WayBack.decode(value)
            return value if rewind.txid == txid and rewind.taken_ms else None
    return None


def is_pending(ns: Namespace) -> bool:
    return _get(ns, PENDING) is not None


def gaps_of(ns: Namespace) -> list[StampGap]:
    return [StampGap(**one) for one in json.loads(_get(ns, GAPS) or b"[]")]


def skipped_inodes(ns: Namespace) -> int:
    return max((gap.skipped_inodes for gap in gaps_of(ns)), default=0)


def copies_on_truncate(ns: Namespace) -> bool:
    """Returns whether a truncation must copy its block instead of cutting it. That is so once a
    backup may exist, whose restore relies on blocks that have only grown."""
    return _get(ns, GAPS) is not None


def ops_to_copy_on_truncate(ns: Namespace) -> list[EditOp]:
    return [] if copies_on_truncate(ns) else [_set_gaps([])]


def clock_id(now_ms: int) -> int:
    """Returns a number above all stamps so far, and below those that follow a later rewind."""
    return now_ms * IDS_PER_MS


def ops_to_skip(ns: Namespace, now_ms: int, secret: bytes, reported_stamp: int = 0) -> list[EditOp]:
    """Returns the edits that move every counter beyond the discarded history. `reported_stamp` is
    the highest stamp on the DataNodes. If only the first edits become durable, the rewind is
    still pending."""
    rewind = WayBack.decode(_get(ns, PENDING) or b"{}")
    stamp = _beyond(max(ns.gen_stamp, reported_stamp), clock_id(now_ms))
    inode_id = _beyond(ns.last_inode_id, stamp) + 1
    groups = _beyond((ns.last_striped_block_id - _FIRST_GROUP_ID) // UNITS_MAX, stamp)
    inodes = skipped_inodes(ns) + inode_id - ns.last_inode_id
    gap = StampGap(ns.gen_stamp, stamp, rewind.appends_end, rewind.truncated, skipped_inodes=inodes)
    path = f"/.hdfsd-skipped-ids-{inode_id}"
    user, group, _ = ns.permissions[ns.perms[ROOT]]  # The table of user names may be full.
    return [
        rewind.op,
        _set_gaps([*gaps_of(ns), gap][-GAPS_MAX:]),
        ops.SetGenstampV2Op(stamp),
        ops.AllocateBlockIdOp(FIRST_BLOCK_ID + _beyond(ns.last_block_id - FIRST_BLOCK_ID, stamp)),
        ops.AllocateBlockIdOp(_FIRST_GROUP_ID + groups * UNITS_MAX),
        # No edit sets the remaining counters, so an inode and a token are created and removed.
        ops.MkdirOp(inode_id, path, 0, 0, ops.PermissionStatus(user, group, 0)),
        ops.DeleteOp(path, 0),
        *_ops_to_skip_tokens(ns, now_ms, secret),
        SKIPPED,
    ]


def _beyond(counter: int, clock: int) -> int:
    """Returns the new value of a counter. A counter that is ahead proves that a clock is or was
    wrong, so it jumps by the clock's whole value."""
    return max(counter, min(clock if counter < clock else counter + clock, _SKIP_END))


def _ops_to_skip_tokens(ns: Namespace, now_ms: int, secret: bytes) -> list[EditOp]:
    """Returns the edits that advance the counters of delegation tokens and their keys. These
    counters have 32 bits and wrap, so they can't jump to a value that is derived from the clock.
    Instead, the clock decides how far they jump. The same distance recurs after 12 days, when
    earlier tokens have normally expired."""
    state = ns.retained
    key_id = int32(uint32(state.delegation_key_id + (1 << 16) + now_ms // 64 % (1 << 24)))
    number = int32(uint32(state.delegation_sequence_number + (1 << 28) + now_ms % (1 << 30)))
    while number in state.delegation_tokens:
        number = int32(uint32(number + 1))
    token = ops.DelegationTokenIdentifier(OWNER, "", "", 0, 0, number, key_id)
    return [
        ops.UpdateMasterKeyOp(ops.DelegationKey(key_id, 0, secret)),  # It has expired already.
        ops.GetDelegationTokenOp(token, 0),
        ops.CancelDelegationTokenOp(token),
    ]


def ops_to_accept_loss(ns: Namespace) -> list[EditOp]:
    gaps = gaps_of(ns)
    accepted = [replace(gap, is_accepted=True) for gap in gaps]
    return [] if accepted == gaps else [_set_gaps(accepted)]


def can_restamp(ns: Namespace, row: int, block: Block) -> bool:
    """Returns whether a block is the last one of a closed file, as `ops_to_restamp` requires."""
    return row != NO_ROW and row not in ns.open_files and ns.blocks.last(row) == block


def ops_to_restamp(ns: Namespace, row: int, block: Block) -> list[EditOp]:
    """Returns an empty append that gives a file's last block a new stamp and keeps its times."""
    blocks = (*ns.blocks.of(row)[:-1], block)
    reopened = ops.AppendOp(ns.path_of_row(row), OWNER, OWNER, False)
    return [reopened, close_op(ns, row, blocks, ns.mtimes[row])]


def _get(ns: Namespace, name: str) -> bytes | None:
    own = (one for one in ns.xattrs.get(ROOT, ()) if one.namespace == ops.XATTR_SYSTEM)
    return next((one.value for one in own if one.name == name), None)


def _set_gaps(gaps: Sequence[StampGap]) -> EditOp:
    return histories.set_on_root(GAPS, json.dumps([asdict(gap) for gap in gaps]).encode())
