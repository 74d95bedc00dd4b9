"""Core. Applies durable transactions of the journal in order, a few at a time. Enforces P4, P7."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, NotBuilt
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION, TxId
from hdfsd.journal.editlog import codec
from hdfsd.journal.editlog.ops import EditOp

Apply = Callable[[EditOp, TxId], bool | None]
"""A function that applies one op. It returns True to end the step, if the caller has something to
do before the next transaction."""


class Edits(NamedTuple):
    """Encoded ops of the current layout, of which at most `count_max` may be applied."""

    data: bytes
    offset: int
    first_txid: int
    count_max: int


ApplyRun = Callable[[Edits], tuple[int, int]]
"""A function that applies as many of the first edits as it can, and stops before a damaged or
unusual one. It returns the offset after them, and their number."""


def replay(
    data: bytes,
    layout_version: int,
    *,
    next_txid: int,
    where: str,
    apply: Apply,
    apply_run: ApplyRun | None = None,
    offset: int = 0,
    last_txid: TxId | None = None,
    sizes: Sizes = ORDINARY,
) -> Iterator[None]:
    """Applies the ops of `data`, which begin at `offset`, from `next_txid` on, in steps.

    Transactions before `next_txid` are skipped. Raises CorruptData when a transaction is missing or
    the bytes are not ops, and NotBuilt for the layout of a newer Hadoop.
    """
    if layout_version < NAMENODE_LAYOUT_VERSION:
        raise NotBuilt(
            f"{where} have the layout version {layout_version} of a newer Hadoop; hdfsd reads"
            f" {NAMENODE_LAYOUT_VERSION}"
        )
    codec.check_layout(layout_version, where)
    if layout_version != NAMENODE_LAYOUT_VERSION:
        apply_run = None
    txid: int | None = None  # The txid of the last op that was read.
    step = sizes.replayed_txns_step
    step_end, run_txid, pause = next_txid + step, next_txid, 1
    while (txid is None or txid != last_txid) and not codec.at_clean_end(data, offset):
        ends_step: bool | None = False
        if apply_run is not None and next_txid >= run_txid and txid in (None, next_txid - 1):
            end_txid = step_end if last_txid is None else min(step_end, last_txid + 1)
            offset, count = apply_run(Edits(data, offset, next_txid, end_txid - next_txid))
            next_txid += count
            if count:
                txid, pause = next_txid - 1, 1
            if next_txid != end_txid or not count:
                run_txid, pause = next_txid + pause, min(2 * pause, sizes.declined_txns)
        else:
            op, txid, offset = codec.next_op(data, offset, layout_version, where, txid)
            if txid < next_txid:
                continue
            if txid != next_txid:
                raise CorruptData(where, None, f"transaction {next_txid} is missing before {txid}")
            ends_step = apply(op, TxId(txid))
            next_txid += 1
        if ends_step or next_txid == step_end:
            step_end = next_txid + step
            yield
