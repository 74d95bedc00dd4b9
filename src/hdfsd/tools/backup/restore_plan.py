"""Core. Decides which places a restore fills, and which appends it can take back.

From the first backup on, a `truncate` within a block copies the part that stays, as it does for a
file in a snapshot. A restore relies on that to undo appends. It can't do so if, at the backup, a
NameNode was Hadoop's or none was active, or if no backup has reached all NameNodes. Nor can it if
it stops before an earlier restore, or before more than 100 truncations that preceded the first
backup.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import TxId
from hdfsd.base.storage.upgrade_states import ARRIVING, CURRENT, WENT_BACK
from hdfsd.journal.editlog import ops
from hdfsd.namenode.history.ways_back import SKIPPED, TRUNCATED_MAX, WayBack
from hdfsd.tools.backup.history import Read, transactions
from hdfsd.tools.backup.manifest import SavedNamespace

HARMLESS = ("in_use.lock", "lost+found", "edits.sync", ARRIVING, WENT_BACK)
PARTIAL = f"{CURRENT}.partial-"


def data_among(names: Iterable[str]) -> list[str]:
    """Returns the entries of a daemon's directory that may hold data."""
    return sorted(one for one in names if one not in HARMLESS and not one.startswith(PARTIAL))


def places_to_fill[Place](
    obstacles: Mapping[Place, str], is_done: Callable[[Place], bool]
) -> list[Place]:
    """Returns the places without an obstacle. Raises HdfsdError if there are others, unless an
    interrupted run of the same restore has filled those."""
    free = [place for place, obstacle in obstacles.items() if not obstacle]
    if found := [why for place, why in obstacles.items() if why and not (free and is_done(place))]:
        raise HdfsdError(
            f"{'; '.join(found)}. A restore overwrites nothing, because that may be the only copy"
            " of newer data: move it away, and keep it until the cluster works again"
        )
    return free


def way_back(saved: SavedNamespace, read: Read, last_txid: TxId) -> WayBack:
    """Describes a restore, with the same result on every machine.

    After the backup, truncations have copied their blocks. The backup's own edits show what has
    happened between the restored transaction and the backup.
    """
    end, truncated, allocated = saved.appends_end, set[int](), 0
    for op, txid in transactions(saved, read) if end and last_txid < saved.last_txid else ():
        if txid <= last_txid:
            continue
        if op == SKIPPED:
            end = 0  # Nothing is known about the history that this earlier way back has discarded.
        elif isinstance(op, ops.AllocateBlockIdOp):
            allocated = op.block_id
        elif isinstance(op, ops.TruncateOp) and (block := op.truncate_block) is not None:
            # A truncation that has copied its block to a new id has left the old bytes unchanged.
            if block.block_id != allocated:
                truncated.add(block.block_id)
    if not end or len(truncated) > TRUNCATED_MAX:
        return WayBack(last_txid, saved.taken_ms)
    return WayBack(last_txid, saved.taken_ms, end, sorted(truncated))
