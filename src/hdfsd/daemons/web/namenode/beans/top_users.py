"""Core. Who calls a NameNode most: the attribute TopUserOpCounts (Hadoop's TopMetrics)."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Generator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any

from hdfsd.protocol.rpc.call_counts import STEP_COUNTS, CallCounts
from hdfsd.protocol.wire.services import declared_methods

WINDOWS_MS = (60_000, 300_000, 1_500_000)
"""The default of dfs.namenode.top.windows.minutes."""
USERS_MAX = 10
"""The default of dfs.namenode.top.num.users."""
ANY_OP = "*"
OP_TYPES: Mapping[str, str] = {
    method.name: method.operation
    for method in declared_methods()
    if method.facts.audit is not None and method.facts.audit.is_ranked
}
"""The ranked methods, each with its name in the audit log."""


def top_users(
    servers: Sequence[CallCounts], now_ms: int, wall_ms: int
) -> Generator[None, None, str]:
    """Summarises the calls of the last minutes as JSON, working in steps."""
    windows = []
    for window_ms in WINDOWS_MS:
        ops: dict[str, Counter[str]] = {ANY_OP: Counter()}
        for counts in servers:
            recent = yield from counts.recent(now_ms, window_ms)
            for number, ((user, method), count) in enumerate(recent.items(), 1):
                if method in OP_TYPES:
                    ops[ANY_OP][user] += count
                    ops.setdefault(OP_TYPES[method], Counter())[user] += count
                if number % STEP_COUNTS == 0:
                    yield
            yield
        rows = [_row(op, users) for op, users in ops.items() if users]
        windows.append({"windowLenMs": window_ms, "ops": rows})
    moment = datetime.fromtimestamp(wall_ms / 1000, UTC).strftime("%Y-%m-%dT%H:%M:%S%z")
    return json.dumps({"timestamp": moment, "windows": windows}, separators=(",", ":"))


def _row(op: str, users: Counter[str]) -> dict[str, Any]:
    top = [{"user": user, "count": count} for user, count in users.most_common(USERS_MAX)]
    return {"opType": op, "totalCount": users.total(), "topUsers": top}
