"""The formula for the space of a file gives the same results for numbers and for arrays."""

from __future__ import annotations

import numpy as np

from hdfsd.namenode.namespace.state.file_space import of_blocks, size_and_space
from hdfsd.protocol.erasure.layout import Layout

STRIPING = Layout("rs", 3, 2, 10)


def test_an_open_block_is_full_in_every_replica_or_unit() -> None:
    assert of_blocks([5, 7], 3, None, open_bytes=15) == (27, 81)
    assert of_blocks([35], 1, STRIPING, open_bytes=15) == (0, 35 + 2 * 15 + 5 * 15)


def test_a_replication_of_zero_counts_as_one() -> None:
    assert size_and_space(5, 0) == (5, 5)
    assert size_and_space(np.array([5, 5]), np.array([0, 3]))[1].tolist() == [5, 15]


def test_an_array_of_groups_counts_like_single_groups() -> None:
    sizes, spaces = size_and_space(STRIPING.stored_bytes(np.arange(70)), 1, is_striped=True)
    assert [*zip(sizes, spaces)] == [of_blocks([length], 1, STRIPING) for length in range(70)]
