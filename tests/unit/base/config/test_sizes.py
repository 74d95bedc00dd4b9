from __future__ import annotations

from dataclasses import asdict

from hdfsd.base.config.sizes import OFF, ORDINARY
from tests.support.fakes.small_namenode import settings


def test_without_batches_only_the_batch_paths_are_off() -> None:
    plain = asdict(ORDINARY.without_batches())
    changed = {name for name, value in asdict(ORDINARY).items() if plain[name] != value}
    assert {"columns_from", "freeing_batch_from", "block_columns_from"} <= changed
    assert all(name.endswith("_from") and plain[name] == OFF for name in changed)


def test_the_namespace_and_the_blocks_get_the_same_sizes() -> None:
    chosen = settings().with_sizes(plain := ORDINARY.without_batches())
    assert chosen.sizes == chosen.limits.sizes == chosen.blocks.sizes == plain
