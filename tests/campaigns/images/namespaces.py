"""Makes a namespace and its image, either by random calls or from one of Hadoop's images."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from hdfsd.namenode.namespace.apply import free_next
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from tests.campaigns.images.unusual_edits import KINDS, UnusualEdits
from tests.support.contradictions import loaded, saved
from tests.support.random_features import FeatureWalk
from tests.support.random_snapshots import Walk
from tests.support.varied_files import VariedWalk

GOLDEN = Path(__file__).resolve().parents[2] / "golden/data"
HADOOPS_IMAGES = sorted(path for path in GOLDEN.glob("fsimage_*") if not path.suffix)


@dataclass(frozen=True, slots=True)
class Sample:
    ns: Namespace
    """Deleted trees may wait to be freed until `loads.check_round_trip` has run."""
    image: bytes
    earlier_image: bytes
    """An image from before the last edits."""


def weighted[T](weights: dict[T, int], dice: SimDice) -> T:
    return dice.pick([kind for kind, weight in weights.items() for _ in range(weight)])


def draw_sample(dice: SimDice) -> Sample:
    if dice.chance(0.2):
        earlier = dice.pick(HADOOPS_IMAGES).read_bytes()
        ns = loaded(earlier)
        if dice.chance(0.5):
            return Sample(ns, earlier, dice.pick(HADOOPS_IMAGES).read_bytes())
    else:
        ns = _walked(dice)
        earlier = _image_of(ns)
    ns.limits = replace(ns.limits, deletion_step=dice.pick((1, 1000)))
    edits, kinds = UnusualEdits(ns, dice), some_kinds(KINDS, dice)
    for _ in range(dice.pick((0, 10, 30, 50))):
        weighted(kinds, dice)(edits)
    if dice.chance(0.2):
        edits.delete_tree()
    return Sample(ns, _image_of(ns), earlier)


def _walked(dice: SimDice) -> Namespace:
    walk = dice.pick((Walk, Walk, VariedWalk, FeatureWalk))(dice.below(1 << 30))
    if isinstance(walk, VariedWalk):
        walk.is_striped = False  # Its striped files have replications that no NameNode allows.
    has_renames = isinstance(walk, Walk) and dice.chance(0.5)
    for _ in range(dice.pick((10, 30, 60)) * (2 if isinstance(walk, FeatureWalk) else 1)):
        walk.step()
        if has_renames:
            dice.pick((*[walk.step_rename] * 4, walk.step_mkdir, walk.step_snapshot))()
    return walk.ns if isinstance(walk, Walk) else walk.rig.state.namespace


def _image_of(ns: Namespace) -> bytes:
    while removal.is_snapshot_cleanup_waiting(ns):
        free_next(ns)
    return saved(ns)
