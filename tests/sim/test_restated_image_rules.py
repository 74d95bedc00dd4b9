"""A rule for the single records of an image can't drift apart from its twin in `image.columns`."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.config.sizes import ORDINARY
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.ports.randomness import SimDice
from tests.campaigns.images.damaged_images import check_load
from tests.campaigns.images.loads import SINGLE_RECORDS, saved
from tests.campaigns.images.namespaces import draw_sample
from tests.support.image_ways import varied_namespace
from tests.support.rare_images import rare_damages, rare_namespace
from tests.support.restated_rules import unreached

pytestmark = pytest.mark.sim

SEEDS_MAX = 20
COLUMNS = replace(ORDINARY, columns_from=1, batch_rows=15)
EXEMPT = (
    # The bytecode tests whether the context manager has swallowed an error, which it never does.
    "with _described(records):",
    # The names differ only for an inode that was renamed and deleted, which no batch encodes.
    "if record.name != namespace.names[row]:",
)


def round_trip(ns: Namespace) -> bytes:
    """Saves and loads a namespace in both ways, and returns its image."""
    image = saved(ns, SINGLE_RECORDS)
    assert saved(ns, COLUMNS) == image, "image.columns.save_inodes writes another image"
    assert isinstance(check_load(image, COLUMNS, is_strict=True), dict)
    return image


def compare(seed: int) -> None:
    if seed == 0:
        round_trip(varied_namespace(seed))
        for image in rare_damages(round_trip(rare_namespace())):
            check_load(image, COLUMNS, is_strict=True)
            check_load(image, COLUMNS, is_strict=False)
    round_trip(draw_sample(SimDice(f"images {seed}")).ns)


def test_the_comparison_takes_every_branch_of_a_restated_rule() -> None:
    findings = unreached("image.columns", compare, SEEDS_MAX, EXEMPT)
    assert not findings, "\n".join(findings)
