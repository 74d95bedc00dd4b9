"""Core. Checks the blocks of a file, and writes the lines about it.

Source of the checks and texts: NamenodeFsck.collectFileSummary and collectBlocksSummary.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Iterable, Sequence
from dataclasses import dataclass, field

from hdfsd.base.ids import Block, BlockId
from hdfsd.namenode.blocks.blockmap import NO_ROW
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.blocks.rack_copies import copy_to_another_rack
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.namenode.fsck.replicas import Replicas, ReplicaStates, storage_type_name
from hdfsd.namenode.fsck.totals import Totals
from hdfsd.namenode.fsck.tree_walk import Found
from hdfsd.namenode.namespace.state.attributes import default_policy, striping
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    HOT_ID,
    ORDINAL_OF_TYPE,
    STORAGE_TYPE_NAMES,
    STRIPING_POLICY_IDS,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.storage_policies import POLICIES, POLICY_BY_ID, BlockStoragePolicy

FILE_WORK, QUICK_BLOCK_WORK, BLOCK_WORK, UNIT_WORK = 5, 2, 25, 10
LEVELS_PER_WORK = 8
FILES_PER_DOT = 100


@dataclass(slots=True)
class _Findings:
    """The findings about the blocks of one file."""

    totals: Totals
    """The sums of the file's kind: replicated or erasure-coded."""
    missing: int = 0
    missing_size: int = 0
    corrupt: int = 0
    corrupt_size: int = 0
    under_replicated: int = 0
    misplaced: list[BlockId] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)
    """One line for each block, which -files -blocks shows after the other lines."""


class FileCheck:
    """The check of single files. It adds its findings to `totals` or `striped_totals`, and the
    lines about them to `text`."""

    def __init__(
        self,
        ns: Namespace,
        manager: BlockManager,
        replicas: Replicas,
        options: FsckOptions,
        pool: str,
    ) -> None:
        self._ns = ns
        self._manager = manager
        self._blocks = manager.blocks
        self._replicas = replicas
        self._options = options
        self._pool = pool
        self._minimum = manager.settings.replication_min
        self._shows_blocks = options.files and options.blocks
        self.totals = Totals()
        self.striped_totals = Totals()
        self.storage = StorageSummary() if options.storage_policies else None
        self.text: list[str] = []
        self.step = ns.sizes.fsck_step
        self.work = 0
        """The work since the last pause. The caller resets it."""
        self.is_damaged = False
        """Whether the last file is closed and has missing or corrupt blocks."""

    def path_of(self, found: Found) -> str:
        """Returns a path for the text, and counts the work of writing it."""
        self.work += found.directory.depth // LEVELS_PER_WORK
        return found.path

    def passes(self, found: Found) -> bool:
        """Counts a file and returns True if there is nothing to report about it. That is the case
        for almost all files, and this check is several times as fast as `run`."""
        ns, row = self._ns, found.row
        if self._options.files or self.storage is not None or row in ns.open_files:
            return False
        block_ids, size = ns.blocks.tail(row, 0)
        replication, _, _, ec_policy_id = ns.layouts[ns.layout_of[row]]
        count, replicas = len(block_ids), 0
        if count * QUICK_BLOCK_WORK > self.step or (
            replication < self._minimum and not ec_policy_id
        ):
            return False
        for block_id in block_ids:
            block_row = self._blocks.row(block_id)
            if ec_policy_id and block_row != NO_ROW:
                replication = self._blocks.replication(block_row)
            if not self._replicas.are_sound(block_row, replication):
                return False
            replicas += replication
        totals = self.striped_totals if ec_policy_id else self.totals
        self.work += QUICK_BLOCK_WORK * (replicas if ec_policy_id else count)
        totals.files += 1
        totals.size += size
        totals.blocks += count
        totals.minimum += count
        totals.replicas += replicas
        totals.expected_replicas += replicas
        if totals.files % FILES_PER_DOT == 0:
            self.text.append(".")
        return True

    def run(self, found: Found) -> Generator[None]:
        """Checks a file in steps."""
        self.is_damaged = False
        ns, options, layout = self._ns, self._options, striping(self._ns, found.row)
        totals = self.totals if layout is None else self.striped_totals
        size, blocks = ns.blocks.length(found.row), ns.blocks.of(found.row)
        is_open = not found.in_snapshot and found.row in ns.open_files
        written = self._written_block(blocks)
        if written is not None:
            blocks = _located(blocks, size)
        if is_open and not options.open_for_write:
            totals.open_files += 1
            totals.open_size += size
            totals.open_blocks += len(blocks)
            return
        totals.files += 1
        totals.size += size
        totals.blocks += len(blocks)
        replication = ns.layouts[ns.layout_of[found.row]].replication
        if is_open or options.files:
            kind = f"replicated: replication={replication}"
            if layout is not None:
                kind = f"erasure-coded: policy={layout.name}"
            self.text.append(
                f"{self.path_of(found)} {size} bytes, {kind},"
                f" {len(blocks)} block(s){', OPENFORWRITE' if is_open else ''}: "
            )
        elif totals.files % FILES_PER_DOT == 0:
            self.text.append(".")
        findings = _Findings(totals)
        for block in blocks:
            if block is not written:
                self._check(found, block, replication, findings)
            self.work += BLOCK_WORK if layout is None else UNIT_WORK * layout.units
            if self.work >= self.step:
                yield
        if written is not None and self._shows_blocks:
            self._describe_written(written, findings)
        self._conclude(found, findings)
        self.is_damaged = not is_open and bool(findings.missing or findings.corrupt)

    def _written_block(self, blocks: Sequence[Block]) -> Block | None:
        """Returns the last block, if it is still being written."""
        row = self._blocks.row(blocks[-1].block_id) if blocks else NO_ROW
        return None if row == NO_ROW or self._blocks.is_complete(row) else blocks[-1]

    # ---- one block

    def _check(self, found: Found, block: Block, replication: int, findings: _Findings) -> None:
        row = self._blocks.row(block.block_id)
        if row == NO_ROW:
            return  # The file was deleted during a pause.
        states = self._replicas.states(row)
        if states.units is not None:
            replication = self._blocks.replication(row)
        self._count(states, replication, findings.totals)
        self._judge(found, row, states, replication, findings)

    def _count(self, states: ReplicaStates, replication: int, totals: Totals) -> None:
        minimum = self._minimum if states.units is None else states.needed
        totals.expected_replicas += replication
        totals.decommissioned += states.decommissioned
        totals.decommissioning += states.decommissioning
        totals.entering_maintenance += states.entering_maintenance
        totals.in_maintenance += states.in_maintenance
        totals.replicas += states.readable
        totals.below_minimum += states.available < minimum
        totals.minimum += states.available >= minimum
        totals.over_replicated += states.live > replication

    def _judge(
        self, found: Found, row: int, states: ReplicaStates, replication: int, findings: _Findings
    ) -> None:
        """Writes a line for each thing that is wrong with a block."""
        block, totals, text = self._blocks.block(row), findings.totals, self.text
        is_striped = states.units is not None
        name = f"{self._pool}:{block}"
        storages, is_corrupt = self._replicas.readable_at(row)
        is_missing = states.is_lost and not is_corrupt
        if is_corrupt:
            findings.corrupt += 1
            findings.corrupt_size += block.num_bytes
            path = self.path_of(found)
            text.append(f"\n{path}: CORRUPT blockpool {self._pool} block {block.name}\n")
        elif is_missing:
            findings.missing += 1
            findings.missing_size += block.num_bytes
        if not states.is_lost and states.available < replication:
            totals.missing_replicas += replication - states.available
            totals.under_replicated += 1
            findings.under_replicated += 1
            start = "" if self._options.files else f"\n{self.path_of(found)}: "
            text.append(f"{start} Under replicated {name}. {self._shortage(states, replication)}\n")
        error = self._replicas.rack_error(storages, replication, striped=is_striped)
        if error is not None:
            start = "" if self._options.files else f"{self.path_of(found)}: "
            if start and not findings.under_replicated:
                start = f"\n{start}"
            text.append(f"{start} Replica placement policy is violated for {name}. {error}\n")
            findings.misplaced.append(block.block_id)
        if self.storage is not None:
            applies = not is_striped or found.policy_id in STRIPING_POLICY_IDS
            policy_id = (found.policy_id if applies else 0) or default_policy(self._ns).policy_id
            self.storage.add(map(storage_type_name, storages), policy_id)
        if self._shows_blocks:
            shown = " MISSING!" if is_missing else ""
            if is_striped or not is_missing:
                shown += f" Live_repl={states.live}{self._replicas.describe(row, self._options)}"
            findings.lines.append(f"{len(findings.lines)}. {name} len={block.num_bytes}{shown}\n")

    def _shortage(self, states: ReplicaStates, replication: int) -> str:
        maintenance = "."
        if self._options.maintenance:
            maintenance = (
                f"{states.entering_maintenance}, entering maintenance replica(s) and"
                f" {states.in_maintenance} in maintenance replica(s)."
            )
        return (
            f"Target Replicas is {replication} but found {states.live} live replica(s),"
            f" {states.decommissioned} decommissioned replica(s),"
            f" {states.decommissioning} decommissioning replica(s){maintenance}"
        )

    def _describe_written(self, block: Block, findings: _Findings) -> None:
        row = self._blocks.row(block.block_id)
        if row == NO_ROW or self._blocks.is_complete(row):
            return
        stored = self._blocks.block(row)
        findings.lines.append(
            f"\nUnder Construction Block:\n{len(findings.lines)}. {self._pool}:{stored}"
            f" len={stored.num_bytes} Expected_repl={len(self._replicas.expected_at(row))}"
            f"{self._replicas.describe(row, self._options)}"
        )

    # ---- the whole file

    def _conclude(self, found: Found, findings: _Findings) -> None:
        totals, text, shows_files = findings.totals, self.text, self._options.files
        totals.missing_blocks += findings.missing
        totals.missing_size += findings.missing_size
        totals.corrupt_blocks += findings.corrupt
        totals.corrupt_size += findings.corrupt_size
        totals.misplaced += len(findings.misplaced)
        for word, count, size in (
            ("MISSING", findings.missing, findings.missing_size),
            ("CORRUPT", findings.corrupt, findings.corrupt_size),
        ):
            if count:
                lost = f" {word} {count} blocks of total size {size} B"
                text.append(f"{lost}\n" if shows_files else f"\n{self.path_of(found)}:{lost}.")
        if findings.missing or findings.corrupt:
            totals.corrupt_files += 1
        elif shows_files and not findings.under_replicated and not findings.misplaced:
            text.append(" OK\n")
        if self._shows_blocks:
            text.append("".join(findings.lines) + "\n")
        if self._options.replicate:
            for block_id in findings.misplaced:
                totals.queued += copy_to_another_rack(self._manager, block_id)


def _located(blocks: tuple[Block, ...], size: int) -> tuple[Block, ...]:
    """Returns the blocks that getBlockLocations would return for a file of this recorded size,
    which excludes an empty block at the end (BlockManager.createLocatedBlockList)."""
    position = 0
    for count, block in enumerate(blocks, 1):
        position += block.num_bytes
        if position >= size:
            return blocks[:count]
    return blocks


# --- storage types ---
#
# Counts blocks by their storage types, and compares those with their storage policies
# (StoragePolicySummary).

_HEADER = "Storage Policy                  # of blocks       % of blocks\n"
_REFUSED_HEADER = (
    "Storage Policy                  Specified Storage Policy      # of blocks       % of blocks\n"
)


class StorageSummary:
    def __init__(self) -> None:
        self._counts: Counter[tuple[tuple[int, ...], int]] = Counter()
        """The number of blocks by the sorted storage types of their replicas and the wanted
        policy."""

    def add(self, storage_types: Iterable[str], policy_id: int) -> None:
        """Counts a block with replicas on these types of storage. `policy_id` is 0 if no policy is
        set."""
        types = tuple(sorted(map(STORAGE_TYPE_NAMES.index, storage_types)))
        self._counts[types, policy_id or HOT_ID] += 1

    def text(self) -> str:
        total = self._counts.total()
        satisfied, refused = [], []
        for (types, policy_id), count in self._counts.most_common():
            wanted, found = POLICY_BY_ID[policy_id], _policy_of(types)
            name = _allocation(types) + (f"({found.name})" if found is not None else "")
            share = f"{count / total * 100:.4f}%"
            if found is wanted:
                satisfied.append(f"{name:<25} {count:>10}  {share:>20}\n")
            else:
                refused.append(f"{name:<35} {wanted.name:<20} {count:>10}  {share:>20}\n")
        text = f"\nBlocks satisfying the specified storage policy:\n{_HEADER}{''.join(satisfied)}"
        if not refused:
            return f"{text}\nAll blocks satisfy specified storage policy.\n"
        title = "\nBlocks NOT satisfying the specified storage policy:\n"
        return f"{text}{title}{_REFUSED_HEADER}{''.join(refused)}"


def _policy_of(types: tuple[int, ...]) -> BlockStoragePolicy | None:
    """Returns the policy that would choose these storage types."""
    for policy in reversed(POLICIES):
        wanted = tuple(sorted(ORDINAL_OF_TYPE[each] for each in policy.storage_types))
        further = types[len(wanted) :]
        if types[: len(wanted)] == wanted and all(each == wanted[-1] for each in further):
            return policy
    return None


def _allocation(types: tuple[int, ...]) -> str:
    """Formats storage types with their counts, like `SSD:1,DISK:2`."""
    return ",".join(
        f"{STORAGE_TYPE_NAMES[kind]}:{count}" for kind, count in sorted(Counter(types).items())
    )
