"""Core. Decides whether a standby could serve at once, which an early takeover requires (F7).

The active NameNode may be back in a moment, so a standby that would keep clients waiting must not
replace it. Such a standby still gets the lock when the holder's session ends.
"""

from __future__ import annotations

from hdfsd.namenode.blocks.manager import BlockManager

LAG_TXNS_MAX = 100_000
"""The most transactions that a standby may have left to replay."""


def obstacle_to_serving(blocks: BlockManager, lag_txns: int | None, now_ms: int) -> str:
    """Returns why clients would have to wait, or "". `lag_txns` is None if no majority of the
    JournalNodes has answered."""
    datanodes = blocks.datanodes
    if blocks.safe_mode.active:
        return "it is in safe mode"
    if lag_txns is None:
        return "it reaches no majority of the JournalNodes"
    if lag_txns > LAG_TXNS_MAX:
        return f"it is {lag_txns} transactions behind"
    # Safe mode does not cover open blocks, a single block, or DataNodes that fall silent later.
    if len(blocks.blocks) and not any(
        node.has_reported and not datanodes.is_stale(node, now_ms) for node in datanodes.live()
    ):
        return "no DataNode reports to it"
    return ""
