"""Core. The result of `hdfsd migrate check`, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field

from hdfsd.base.control_characters import one_line
from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.rollback import steps_of_rollback
from hdfsd.tools.migration.steps import (
    HADOOP,
    HADOOP_2,
    Nameservice,
    Step,
    keep_ports,
    steps_in,
    steps_out,
)

REPAIRS_MAX = 100
"""The number of repairs that a report lists. It only counts the others."""
REMEDY = "Let the running NameNode save a new image, or try an older one with --image"
_VERDICTS = {
    True: "hdfsd can take over this cluster.",
    False: "hdfsd can't take over this cluster yet. Correct what it would refuse, and check again.",
    None: "The start was not rehearsed, so it is unknown whether hdfsd loads this namespace.",
}


@dataclass(slots=True)
class Rehearsal:
    """The result of loading the image and replaying the edits after it."""

    failure: str = ""
    """The error that would end the NameNode's start."""
    seconds: float = 0
    cpu_seconds: float = 0
    memory_bytes: int = 0
    """The growth of the process when everything was loaded."""
    peak_bytes: int = 0
    """The largest growth on the way."""
    transactions: int = 0
    last_txid: int = 0
    obstacle: str = ""
    """The reason why edits after `last_txid` may exist that were not replayed."""
    has_gap: bool = False
    """Whether edits are missing in the directories of a NameNode that has no shared journal."""
    repair_count: int = 0
    repairs: list[str] = field(default_factory=list)

    def add_repair(self, text: str) -> None:
        self.repair_count += 1
        if len(self.repairs) < REPAIRS_MAX:
            self.repairs.append(text)


@dataclass(slots=True)
class Report:
    refused: list[str] = field(default_factory=list)
    different: list[str] = field(default_factory=list)
    not_checked: list[str] = field(default_factory=list)
    services: Sequence[Nameservice] = ()
    image_path: str = ""
    image: Survey | None = None
    rehearsal: Rehearsal | None = None
    """The rehearsal, if it has succeeded."""
    kept_ports: dict[str, str] = field(default_factory=dict)
    """The settings that the site must add to keep the ports of Hadoop 2."""

    @property
    def can_take_over(self) -> bool | None:
        """The verdict, which is None if nothing is refused but the start was not rehearsed."""
        return False if self.refused else True if self.rehearsal else None

    def add_rehearsal(self, found: Rehearsal, *, is_newest_image: bool) -> None:
        """Records a rehearsal. The edits after an older image may have been purged, so a gap
        prevents the start only after the newest one."""
        if found.failure or (found.has_gap and is_newest_image):
            self.refused.append(f"{found.failure or found.obstacle}. {REMEDY}")
            return
        self.rehearsal = found
        if found.obstacle:
            self.not_checked.append(f"edits after transaction {found.last_txid}: {found.obstacle}")
        if found.repair_count:
            self.different.append(
                "the image or the edits have records that contradict each other. Hadoop tolerates"
                " them, and hdfsd repairs them at its start"
            )

    def _memory(self, image: Survey) -> tuple[int, int]:
        """Returns a NameNode's memory at rest, and while its child loads a new image."""
        if self.rehearsal is None:
            return image.memory_bytes, 2 * image.memory_bytes
        at_rest = self.rehearsal.memory_bytes + image.replica_bytes
        return at_rest, at_rest + self.rehearsal.peak_bytes

    def steps(self) -> tuple[list[Step], list[Step]]:
        """Returns the steps in and out. There are none while hdfsd would refuse something."""
        if self.refused or self.image is None:
            return [], []
        first = [keep_ports(self.kept_ports)] if self.kept_ports else []
        way_in = steps_in(self.services, upgrades=self.image.is_older, hadoop=_program(self.image))
        return first + way_in, steps_out(self.services)

    def rollback(self) -> list[Step]:
        """Returns the steps back to an older Hadoop, if the way in is an upgrade."""
        if self.refused or self.image is None or not self.image.is_older:
            return []
        return steps_of_rollback(self.services, _program(self.image))

    def as_json(self) -> dict[str, object]:
        image, (way_in, way_out) = self.image, self.steps()
        return {
            "canTakeOver": self.can_take_over,
            "refused": self.refused,
            "different": self.different,
            "notChecked": self.not_checked,
            "image": image
            and {
                "path": self.image_path,
                "layoutVersion": image.layout_version,
                "inodes": image.inodes,
                "blocks": image.blocks,
                "replicas": image.replicas,
                "stripedFiles": image.striped_files,
            },
            "memory": image
            and dict(zip(("namespaceBytes", "peakBytes"), self._memory(image), strict=True)),
            "rehearsal": self.rehearsal and _rehearsal_as_json(self.rehearsal),
            "stepsIn": list(map(_step_as_json, way_in)),
            "stepsOut": list(map(_step_as_json, way_out)),
            "stepsRollback": list(map(_step_as_json, self.rollback())),
        }

    def as_text(self) -> Iterator[str]:
        if self.can_take_over and self.rehearsal and self.rehearsal.obstacle:
            yield (
                f"hdfsd can take over this cluster as of transaction {self.rehearsal.last_txid}."
                " Later edits were not rehearsed."
            )
        else:
            yield _VERDICTS[self.can_take_over]
        for title, texts in (
            ("Refused", self.refused),
            ("Treated differently", self.different),
            ("Not checked", self.not_checked),
        ):
            if texts:
                yield from ("", f"{title}:", *(f"  - {one_line(text)}" for text in texts))
        if image := self.image:
            at_rest, peak = map(_size, self._memory(image))
            yield from (
                "",
                f"Image {self.image_path}:",
                f"  {image.inodes:,} inodes, {image.blocks:,} blocks, {image.replicas:,} replicas",
                f"  Each NameNode needs about {at_rest} more than an empty one,"
                f" and up to {peak} while it saves or checks an image.",
            )
            if self.rehearsal is None:
                yield "  This is an estimate. Long names, attributes and snapshots need more."
            else:
                yield from _rehearsal_as_text(self.rehearsal)
        way_in, way_out = self.steps()
        for title, steps in (
            ("Steps in", way_in),
            ("Steps of a rollback, until the upgrade is finalized", self.rollback()),
            ("Steps out", way_out),
        ):
            if steps:
                yield from ("", f"{title} (repeat each check until it passes):")
            for number, step in enumerate(steps, 1):
                yield from _step_as_text(number, step)


def _program(image: Survey) -> str:
    """Returns the program that starts and stops the daemons of the Hadoop that wrote the image."""
    return HADOOP_2 if image.is_of_hadoop_2 else HADOOP


def _size(size_bytes: int) -> str:
    mib = size_bytes / 2**20
    return f"{mib / 1024:.1f} GiB" if mib >= 1024 else f"{max(mib, 1):.0f} MiB"


def _rehearsal_as_json(found: Rehearsal) -> dict[str, object]:
    return {
        "seconds": round(found.seconds, 3),
        "cpuSeconds": round(found.cpu_seconds, 3),
        "memoryBytes": found.memory_bytes,
        "peakBytes": found.peak_bytes,
        "transactions": found.transactions,
        "lastTxId": found.last_txid,
        "repairCount": found.repair_count,
        "repairs": found.repairs,
    }


def _rehearsal_as_text(found: Rehearsal) -> Iterator[str]:
    yield from (
        "",
        "Rehearsal of the start, without the reports of DataNodes:",
        f"  It loaded the image and {found.transactions:,} edits, up to transaction"
        f" {found.last_txid}, in {found.seconds:.1f} s ({found.cpu_seconds:.1f} s of CPU time).",
        f"  It took {_size(found.memory_bytes)}, and {_size(found.peak_bytes)} at its peak.",
        f"  Repairs: {found.repair_count:,}",
        *(f"  - {one_line(text)}" for text in found.repairs),
    )
    if more := found.repair_count - len(found.repairs):
        yield f"  - and {more:,} more"


def _step_as_json(step: Step) -> dict[str, object]:
    fields = asdict(step)
    fields["whileFailing"] = fields.pop("while_failing")
    return fields


def _step_as_text(number: int, step: Step) -> Iterator[str]:
    yield f"{number:4}. {step.title}."
    for command in step.commands:
        yield f"      {f'on {step.host}' if step.host else 'run'}: {command}"
    for check in step.checks:
        lacks = f', and not "{check.lacks}"' if check.lacks else ""
        yield f'      check: `{check.command}` prints "{check.prints}"{lacks}'
    if step.while_failing:
        yield f"      while the check fails: {step.while_failing}"
