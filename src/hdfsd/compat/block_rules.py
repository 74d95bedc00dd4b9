"""Adapter. Classes of the block layer in earlier releases, which hdfsd itself no longer uses."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from hdfsd.base.ids import BlockId


@dataclass(slots=True)
class ReportRules:
    count_max: int
    may_add: bool
    stamp_max: int
    queued: Collection[BlockId]
