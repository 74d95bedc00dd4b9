"""Core. Hadoop features that hdfsd does not have, and what happens to images and edits with them.

All of them are kept without effect. The functions remain for programs that were written for earlier
releases, which refused some features.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.ids import Block, GenStamp
from hdfsd.editlog.ops import EditOp, XAttr


class Treatment(Enum):
    REFUSED = "no image or edit with it is taken in"
    KEPT = "kept in memory and images, without effect"


@dataclass(frozen=True, slots=True)
class Feature:
    name: str
    treatment: Treatment
    reason: str
    """How an active hdfsd would damage the feature's data, or why it would not."""
    remedy: str = ""
    """How an operator removes the feature, using Hadoop's NameNode."""


FEATURES = (
    Feature(
        "provided storage",
        Treatment.KEPT,
        "DataNodes never delete from it; files there can't be read without Hadoop's alias map",
    ),
    Feature(
        "ordered deletion of snapshots",
        Treatment.KEPT,
        "a deleted snapshot disappears at once, instead of after all older ones",
    ),
)


def of_xattrs(xattrs: Iterable[XAttr]) -> None:
    """Returns None, because no xattr marks a refused feature."""


def of_file(policy_id: int, blocks: Iterable[Block], legacy_limit: GenStamp) -> None:
    """Returns None, because no kind of file is refused."""


def refuse(op: EditOp, legacy_limit: GenStamp) -> None:
    """Returns None, because no op is refused."""
