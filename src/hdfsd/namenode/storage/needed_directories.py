"""Core. Decides whether a NameNode can continue without some of its directories."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from hdfsd.base.config.settings.namenode import NameNodeSettings


@dataclass(frozen=True, slots=True)
class Needs:
    edits_dirs_min: int = 1
    volumes_min: int = 1
    required: Collection[str] = ()

    @classmethod
    def of(cls, settings: NameNodeSettings) -> Needs:
        return cls(
            max(1, settings.edits_dirs_min),
            settings.resources.volumes_min,
            settings.required_edits_dirs,
        )

    def are_met_without(
        self, lost: Collection[str], *, image_dirs: Collection[str], edits_dirs: Collection[str]
    ) -> bool:
        for_images, for_edits = set(image_dirs).difference(lost), set(edits_dirs).difference(lost)
        return (
            bool(for_images)
            and len(for_edits) >= self.edits_dirs_min
            and len(for_images | for_edits) >= self.volumes_min
            and set(lost).isdisjoint(self.required)
        )
