"""Core. The sums of a check, and the summary at its end (NamenodeFsck.Result).

Replicated files and files with erasure coding are summed up separately, with the same figures under
other names.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from hdfsd.base.java.numbers import java_ratio

_FRAME = "\n  ********************************"


@dataclass(slots=True)
class Totals:
    """The sums of one check. Files that are being written count in `open_*` only, unless they are
    checked too."""

    files: int = 0
    size: int = 0
    blocks: int = 0
    open_files: int = 0
    open_size: int = 0
    open_blocks: int = 0
    corrupt_files: int = 0
    missing_blocks: int = 0
    missing_size: int = 0
    corrupt_blocks: int = 0
    corrupt_size: int = 0
    below_minimum: int = 0
    """Blocks with fewer replicas than dfs.namenode.replication.min."""
    minimum: int = 0
    """Blocks with at least dfs.namenode.replication.min replicas."""
    over_replicated: int = 0
    under_replicated: int = 0
    misplaced: int = 0
    """Blocks in too few racks or upgrade domains."""
    replicas: int = 0
    expected_replicas: int = 0
    missing_replicas: int = 0
    decommissioned: int = 0
    decommissioning: int = 0
    entering_maintenance: int = 0
    in_maintenance: int = 0
    queued: int = 0
    """Blocks that will be copied to another rack."""

    @property
    def is_healthy(self) -> bool:
        return not self.missing_blocks and not self.corrupt_blocks


@dataclass(frozen=True, slots=True)
class _Names:
    blocks: str
    average: str
    open_blocks: str
    below_minimum: str
    missing: str
    corrupt: str
    minimum: str
    over: str
    under: str
    misplaced: str
    replication: str
    missing_total: str
    corrupt_total: str
    missing_replicas: str
    decommissioned: str
    decommissioning: str


_REPLICATED = _Names(
    blocks="Total blocks (validated):\t",
    average="avg. block size",
    open_blocks="Total open file blocks (not validated)",
    below_minimum="UNDER MIN REPL'D BLOCKS:\t",
    missing="MISSING BLOCKS:\t",
    corrupt="CORRUPT BLOCKS: \t",
    minimum="Minimally replicated blocks:\t",
    over="Over-replicated blocks:\t",
    under="Under-replicated blocks:\t",
    misplaced="Mis-replicated blocks:\t\t",
    replication="Average block replication:\t",
    missing_total="Missing blocks:\t\t",
    corrupt_total="Corrupt blocks:\t\t",
    missing_replicas="Missing replicas:\t\t",
    decommissioned="DecommissionedReplicas:\t",
    decommissioning="DecommissioningReplicas:\t",
)
_ERASURE_CODED = _Names(
    blocks="Total block groups (validated):\t",
    average="avg. block group size",
    open_blocks="Total open file block groups (not validated)",
    below_minimum="UNRECOVERABLE BLOCK GROUPS:\t",
    missing="MISSING BLOCK GROUPS:\t",
    corrupt="CORRUPT BLOCK GROUPS: \t",
    minimum="Minimally erasure-coded block groups:\t",
    over="Over-erasure-coded block groups:\t",
    under="Under-erasure-coded block groups:\t",
    misplaced="Unsatisfactory placement block groups:\t",
    replication="Average block group size:\t",
    missing_total="Missing block groups:\t\t",
    corrupt_total="Corrupt block groups:\t\t",
    missing_replicas="Missing internal blocks:\t",
    decommissioned="Decommissioned internal blocks:\t",
    decommissioning="Decommissioning internal blocks:\t",
)


def replicated_summary(totals: Totals, *, default_replication: int, replication_min: int) -> str:
    """Returns the figures of replicated files."""
    return "".join(_lines(totals, _REPLICATED, (default_replication, replication_min)))


def erasure_coded_summary(totals: Totals) -> str:
    """Returns the figures of files with erasure coding."""
    return "".join(_lines(totals, _ERASURE_CODED, None))


def _lines(totals: Totals, names: _Names, replication: tuple[int, int] | None) -> Iterator[str]:
    """Yields the pieces of a summary. `replication` holds the default and the minimum
    replication."""
    yield f" Total size:\t{totals.size} B"
    yield _if(totals.open_size, f" (Total open files size: {totals.open_size} B)")
    yield f"\n Total files:\t{totals.files}"
    yield _if(totals.open_files, f" (Files currently being written: {totals.open_files})")
    yield f"\n {names.blocks}{totals.blocks}"
    if totals.blocks:
        yield f" ({names.average} {totals.size // totals.blocks} B)"
    yield _if(totals.open_blocks, f" ({names.open_blocks}: {totals.open_blocks})")
    yield from _damage(totals, names, replication)
    for name, count in (
        (names.minimum, totals.minimum),
        (names.over, totals.over_replicated),
        (names.under, totals.under_replicated),
        (names.misplaced, totals.misplaced),
    ):
        yield f"\n {name}{count}{_share(count, totals.blocks)}"
    if replication is not None:
        yield f"\n Default replication factor:\t{replication[0]}"
    average = java_ratio(totals.replicas, totals.blocks) if totals.blocks else "0.0"
    yield f"\n {names.replication}{average}"
    yield f"\n {names.missing_total}{totals.missing_blocks}"
    yield f"\n {names.corrupt_total}{totals.corrupt_blocks}"
    yield f"\n {names.missing_replicas}{totals.missing_replicas}"
    yield _if(totals.replicas, _share(totals.missing_replicas, totals.expected_replicas))
    for name, count in (
        (names.decommissioned, totals.decommissioned),
        (names.decommissioning, totals.decommissioning),
        ("EnteringMaintenanceReplicas:\t", totals.entering_maintenance),
        ("InMaintenanceReplicas:\t", totals.in_maintenance),
    ):
        yield _if(count, f"\n {name}{count}")
    yield f"\n Blocks queued for replication:\t{totals.queued}"


def _damage(totals: Totals, names: _Names, replication: tuple[int, int] | None) -> Iterator[str]:
    if not totals.corrupt_files and not totals.below_minimum:
        return
    yield _FRAME
    if totals.below_minimum:
        share = _share(totals.below_minimum, totals.blocks)
        yield f"\n  {names.below_minimum}{totals.below_minimum}{share}"
        if replication is not None:
            yield f"\n  MINIMAL BLOCK REPLICATION:\t{replication[1]}"
    if totals.corrupt_files:
        yield f"\n  CORRUPT FILES:\t{totals.corrupt_files}"
        if totals.missing_size:
            yield f"\n  {names.missing}{totals.missing_blocks}"
            yield f"\n  MISSING SIZE:\t\t{totals.missing_size} B"
        if totals.corrupt_blocks:
            yield f"\n  {names.corrupt}{totals.corrupt_blocks}"
            yield f"\n  CORRUPT SIZE:\t\t{totals.corrupt_size} B"
    yield _FRAME


def _if(count: int, text: str) -> str:
    return text if count else ""


def _share(part: int, whole: int) -> str:
    return f" ({java_ratio(part * 100, whole)} %)" if whole else ""
