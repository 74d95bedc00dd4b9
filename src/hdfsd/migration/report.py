"""Core. The result of `hdfsd migrate check`, as text and as JSON."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, field

from hdfsd.migration.image_survey import Survey
from hdfsd.migration.steps import Nameservice, Step, steps_in, steps_out


@dataclass(slots=True)
class Report:
    refused: list[str] = field(default_factory=list)
    different: list[str] = field(default_factory=list)
    not_checked: list[str] = field(default_factory=list)
    services: Sequence[Nameservice] = ()
    image_path: str = ""
    image: Survey | None = None

    def steps(self) -> tuple[list[Step], list[Step]]:
        """Returns the steps in and out. There are none while hdfsd would refuse something."""
        if self.refused or self.image is None:
            return [], []
        return steps_in(self.services, upgrades=self.image.is_older), steps_out(self.services)

    def as_json(self) -> dict[str, object]:
        image, (way_in, way_out) = self.image, self.steps()
        return {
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
            and {"namespaceBytes": image.memory_bytes, "peakBytes": 2 * image.memory_bytes},
            "stepsIn": list(map(_step_as_json, way_in)),
            "stepsOut": list(map(_step_as_json, way_out)),
        }

    def as_text(self) -> Iterator[str]:
        yield (
            "hdfsd can't take over this cluster yet. Correct what it would refuse, and check again."
            if self.refused
            else "hdfsd can take over this cluster."
        )
        for title, texts in (
            ("Refused", self.refused),
            ("Treated differently", self.different),
            ("Not checked", self.not_checked),
        ):
            if texts:
                yield from ("", f"{title}:", *(f"  - {text}" for text in texts))
        if image := self.image:
            yield from (
                "",
                f"Image {self.image_path}:",
                f"  {image.inodes:,} inodes, {image.blocks:,} blocks, {image.replicas:,} replicas",
                f"  Each NameNode needs about {_size(image.memory_bytes)} more than an empty one,"
                f" and up to {_size(2 * image.memory_bytes)} while it saves or checks an image.",
            )
        for title, steps in zip(("Steps in", "Steps out"), self.steps(), strict=True):
            if steps:
                yield from ("", f"{title} (repeat each check until it passes):")
            for number, step in enumerate(steps, 1):
                yield from _step_as_text(number, step)


def _size(size_bytes: int) -> str:
    mib = size_bytes / 2**20
    return f"{mib / 1024:.1f} GiB" if mib >= 1024 else f"{max(mib, 1):.0f} MiB"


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
