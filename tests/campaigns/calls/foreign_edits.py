"""Edits that no call of this campaign makes: those that only Hadoop logs, and those that need
Kerberos, an upgrade or a restore."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from hdfsd.base.ids import GenStamp, InodeId, TxId
from hdfsd.editlog import codec, ops
from hdfsd.editlog.ops import EditOp
from hdfsd.namenode.state import discarded_history
from hdfsd.namespace import ways_back
from hdfsd.namespace.state.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namespace.state.tree import Namespace
from hdfsd.sim.ports.randomness import SimDice
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.paths import Paths

_OWNER = ops.PermissionStatus("ann", "staff", 0o777)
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


MAKERS: dict[Maker, int] = {
    _link: 3,
    _overlooking_snapshots: 2,
    **dict.fromkeys((_old_kinds, _skipped, _append_of_old, _tokens), 1),
}


async def log(cluster: Cluster, make: Maker) -> None:
    """Adds edits to the journal as another NameNode would have, and lets the active one replay
    them."""
    if make is _overlooking_snapshots:
        await cluster.let_snapshots_change()
    state, journal = cluster.active.state, cluster.site.journal
    paths = cluster.requests.paths
    for op in make(cluster.plain.ns, paths, cluster.dice):
        txid = journal.append(codec.encode(op, journal.last_txid + 1))
        with cluster.active.switch():
            state.replay(op, TxId(txid), cluster.site.clock.now_ms())
    cluster.follow()


def go_back_in_time(cluster: Cluster) -> None:
    """Makes the edits of a first backup, or those of the first start after a restore."""
    state, wall_ms = cluster.active.state, cluster.site.clock.wall_ms()
    state.commit(ways_back.ops_to_copy_on_truncate(state.namespace), 0)
    if cluster.dice.chance(0.5):
        state.commit([ways_back.WayBack(state.applied_txid, wall_ms).op], 0)
        assert ways_back.is_pending(state.namespace)
        discarded_history.skip_ids(state, wall_ms)
        assert not ways_back.is_pending(state.namespace)
        discarded_history.accept_loss(state, wall_ms)
