"""Edits that no call of this campaign makes: those that only Hadoop logs, and those that need
Kerberos, an upgrade or a restore."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

from hdfsd.base.errors import InvariantBroken
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, Block, GenStamp, InodeId, TxId
from hdfsd.journal.editlog import codec, ops
from hdfsd.journal.editlog.limits import BLOCK_BYTES_MAX
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.history import discarded_history, ways_back
from hdfsd.namenode.history.histories import history_of
from hdfsd.namenode.image.load import load
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW, Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.ports.randomness import SimDice
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.paths import ANY_KIND, Paths

_OWNER = ops.PermissionStatus("ann", "staff", 0o777)
_PATH_CHARS_MAX = 8000
Maker = Callable[[Namespace, Paths, SimDice], list[EditOp]]


def _link(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    path, target = paths.new(), dice.pick((paths.existing(), "a", "../b"))
    inode_id = dice.pick((0, ns.last_inode_id + 1))  # Old logs have no ids.
    is_free = ns.lookup(path) == NO_ROW
    return [ops.SymlinkOp(InodeId(inode_id), path, target, 5, 5, _OWNER)] if is_free else []


def _old_kinds(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    directory = paths.existing(DIRECTORY)
    by_id = f"/.reserved/.inodes/{ns.ids[ns.lookup(directory)]}"
    spelled = dice.pick((f"/{directory}/", f"/.reserved/raw{directory}", by_id, f"{by_id}/.."))
    made = (
        *(ops.SetNSQuotaOp(spelled, 500), ops.ClearNSQuotaOp(spelled)),
        ops.SetGenstampV1Op(ns.gen_stamp_v1 + 1),
        ops.RollingUpgradeStartOp(5),
        ops.RollingUpgradeFinalizeOp(6),
    )
    return [dice.pick(made)]


def _skipped(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    """Returns an edit that does not fit the tree, and that Hadoop skips."""
    directory, (root, _) = paths.existing(DIRECTORY), paths.snapshot_root()
    made = [
        *(ops.DeleteOp(path, 9) for path in ("/", "/none")),
        *(ops.RenameOldOp(directory, path, 9) for path in (directory, "/none/new")),
        ops.SetReplicationOp(directory, 2),
        *(ops.DeleteSnapshotOp(root, name, 9) for name in ("none", "none#1")),
        *(ops.AppendOp(ns.path_of_row(row), "other", "m", False) for row in ns.open_files),
    ]
    if directory != "/":
        made.append(ops.MkdirOp(InodeId(ns.last_inode_id + 1), directory, 9, 9, _OWNER))
    return [dice.pick(made)]


def _closed_files(ns: Namespace, paths: Paths) -> list[int]:
    """Returns the closed, replicated files that have blocks."""
    rows = (row for row in paths.rows(FILE) if row not in ns.open_files and ns.blocks.count(row))
    return [row for row in rows if not ns.layouts[ns.layout_of[row]].ec_policy_id]


def _append_of_old(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    if not (rows := _closed_files(ns, paths)):
        return []
    row = dice.pick(rows)
    path, blocks = ns.path_of_row(row), ns.blocks.of(row)
    return [
        ops.AddOp(ns.ids[row], path, 3, 5, 5, 1024, blocks, _OWNER, (), (), "c", "m", False, 0, 0)
    ]


def _overlooking_snapshots(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    """Returns a concatenation or a truncation in place, although a snapshot may have the file."""
    if not (rows := _closed_files(ns, paths)):
        return []
    row = dice.pick(rows)
    siblings = [one for one in rows if one != row and ns.parents[one] == ns.parents[row]]
    path, last = ns.path_of_row(row), ns.blocks.last(row)
    if siblings and dice.chance(0.7):
        return [ops.ConcatDeleteOp(path, (ns.path_of_row(dice.pick(siblings)),), 9)]
    if last.num_bytes < 2 or ns.snapshots.count > 1:
        return []
    cut = replace(last, gen_stamp=GenStamp(ns.gen_stamp + 1))
    return [ops.TruncateOp(path, "c", "m", ns.blocks.length(row) - 1, 9, cut)]


def _tokens(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    retained = ns.retained
    number, key_id = retained.delegation_sequence_number + 1, retained.delegation_key_id + 1
    made: list[EditOp] = [
        ops.UpdateMasterKeyOp(ops.DelegationKey(key_id, 1 << 50, b"secret")),
        ops.GetDelegationTokenOp(ops.DelegationTokenIdentifier("a", "b", "", 1, 2, number, 1), 2),
    ]
    for token, _ in retained.delegation_tokens.values():
        made += ops.RenewDelegationTokenOp(token, 3), ops.CancelDelegationTokenOp(token)
    return [dice.pick(made)]


def _huge_file(ns: Namespace, paths: Paths, dice: SimDice) -> list[EditOp]:
    """Returns a file whose space, alone or with a second one, is beyond 64 bits."""
    if ns.lookup(path := paths.new()) != NO_ROW:
        return []
    ids = range(ns.last_block_id + 1, ns.last_block_id + dice.pick((40, 70)))
    blocks = tuple(Block(one, BLOCK_BYTES_MAX, ns.gen_stamp) for one in ids)
    file = (path, 512, 5, 5, BLOCK_BYTES_MAX)
    return [
        ops.AddOp(ns.last_inode_id + 1, *file, (), _OWNER, (), (), "c", "m", False, 0, 0),
        ops.AllocateBlockIdOp(ids[-1]),
        ops.CloseOp(0, *file, blocks, _OWNER),
    ]


MAKERS: dict[Maker, int] = {
    _link: 3,
    _overlooking_snapshots: 2,
    **dict.fromkeys((_old_kinds, _skipped, _append_of_old, _tokens, _huge_file), 1),
}


async def log(cluster: Cluster, make: Maker) -> None:
    """Adds edits to the journal as another NameNode would have, and lets the active one replay
    them."""
    if make is _overlooking_snapshots:
        await cluster.let_snapshots_change()
    state, journal = cluster.active.state, cluster.site.journal
    paths, ns = cluster.requests.paths, cluster.plain.ns
    if any(len(ns.path_of_row(row)) > _PATH_CHARS_MAX for row in paths.rows(*ANY_KIND)):
        return
    for op in make(ns, paths, cluster.dice):
        txid = journal.append(codec.encode(op, journal.last_txid + 1))
        with cluster.active.switch():
            state.replay(op, TxId(txid), cluster.site.clock.now_ms())
    cluster.follow()


def replay_another_history(cluster: Cluster) -> None:
    """Applies earlier edits again, to a copy of the namespace. An edit that does not fit must be
    skipped or named as such, and must not cause any other error (P9)."""
    journal, dice, image = cluster.site.journal, cluster.dice, cluster.plain.image()
    edits = [op for op, _ in codec.iter_ops(journal.after(0), NAMENODE_LAYOUT_VERSION, 0)]
    load(image, ns := Namespace(cluster.active.ns.limits, Permission("", "", 0), 0), "the image")
    paths = Paths(ns, dice, "/")
    for _ in range(40):
        op = dice.pick(edits)
        # Hadoop does not check the ids of new inodes either.
        changes = {"inode_id": ns.last_inode_id + 1} if hasattr(op, "inode_id") else {}
        for name in ("path", "src", "dst", "trg", "snapshot_root"):
            if hasattr(op, name) and dice.chance(0.5):
                changes[name] = paths.existing()
        with suppress(InvariantBroken):
            apply(ns, replace(op, **changes))


def begin_a_history(cluster: Cluster) -> None:
    """Logs the edits with which a NameNode marks that its journal was rewound. In half of the
    seeds, a restore has announced the rewind. A NameNode that replays the edits must then name the
    same history of edits as the active one."""
    state, journal = cluster.active.state, cluster.site.journal
    if cluster.dice.chance(0.5):
        state.commit([ways_back.WayBack().op], 0)
    assert discarded_history.has_gone_back(state, era=1)
    for op in (ops.StartLogSegmentOp(), *discarded_history.begin_branch(state, era=1)):
        state.applied_txid = journal.append(codec.encode(op, journal.last_txid + 1))
    discarded_history.skip_ids(state, cluster.site.clock.wall_ms())
    cluster.follow()
    assert history_of(cluster.plain.ns) == history_of(state.namespace)
    assert not discarded_history.has_gone_back(cluster.plain.state, era=1)


async def go_back_in_time(cluster: Cluster) -> None:
    """Makes the edits of a first backup, or those of the first start after a restore. The last
    block of a file then turns out to have grown in the discarded history, and is cut."""
    state, wall_ms, dice = cluster.active.state, cluster.site.clock.wall_ms(), cluster.dice
    state.commit(ways_back.ops_to_copy_on_truncate(state.namespace), 0)
    if dice.chance(0.3):
        return
    way = ways_back.WayBack(state.applied_txid, wall_ms, appends_end=1 << 60)
    state.commit([way.op], 0)
    assert ways_back.is_pending(state.namespace)
    discarded_stamp = state.namespace.gen_stamp + 1
    discarded_history.skip_ids(state, wall_ms)
    assert not ways_back.is_pending(state.namespace)
    paths, ns = cluster.requests.paths, cluster.plain.ns
    if rows := _closed_files(ns, paths):
        path, last = ns.path_of_row(row := dice.pick(rows)), ns.blocks.last(row)
        for more_bytes, stamp in ((5, discarded_stamp), (0, discarded_stamp + 1)):
            replica = Block(last.block_id, last.num_bytes + more_bytes, stamp)
            cluster.datanodes.store([cluster.active], "dn1-s0", replica, is_finished=True)
            steps = discarded_history.cut_grown_replicas(state, wall_ms, lambda _: None)
            next(steps, None)
            await cluster.call(dice.pick(("append", "append", "truncate", "delete")), src=path)
            list(steps)
    if dice.chance(0.3):  # This replica reveals a way back that no command has announced.
        replica = Block(ns.last_block_id + 1, 5, ns.gen_stamp + 100)
        cluster.datanodes.store([cluster.active], "dn1-s0", replica, is_finished=True)
    discarded_history.accept_loss(state, wall_ms)
