"""Which files a directive is about; tests/unit/namenode/services/test_client_caching.py has the
numbers."""

from __future__ import annotations

from collections.abc import Generator

import pytest

from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace.apply import apply
from hdfsd.namenode.state.cache_scan import length_at, scan
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.sizes import SetSizes
from tests.unit.namenode.services.test_client_caching import CachingRig

c = client_namenode


def run[T](work: Generator[None, None, T]) -> tuple[T, int]:
    """The result and the number of pauses."""
    pauses = 0
    while True:
        try:
            next(work)
        except StopIteration as done:
            return done.value, pauses
        pauses += 1


@pytest.fixture
def rig() -> CachingRig:
    made = CachingRig()
    made.add_nodes("d1")
    for path, length in (("/d/a", 1), ("/d/b", 2), ("/d/é", 4), ("/d/sub/c", 8)):
        made.write(path, length, "d1")
    return made


@pytest.mark.parametrize(
    ("path", "length"), [("/d/b", 2), ("/d", 7), ("/d/sub", 8), ("/", 0), ("/none", 0), ("d", 0)]
)
def test_a_directory_stands_for_the_files_in_it(rig: CachingRig, path: str, length: int) -> None:
    assert run(length_at(rig.state.namespace, path)) == (length, 0)


def test_a_large_directory_is_read_in_steps(rig: CachingRig, set_sizes: SetSizes) -> None:
    set_sizes(cached_files_step=2)
    assert run(length_at(rig.state.namespace, "/d")) == (7, 2)


def test_a_directory_may_disappear_between_the_steps(rig: CachingRig, set_sizes: SetSizes) -> None:
    set_sizes(cached_files_step=2)
    work = length_at(rig.state.namespace, "/d")
    next(work)
    rig.does("delete", c.DeleteRequestProto(src="/d", recursive=True))
    assert run(work) == (5, 0), "é and a"


def test_the_largest_replication_counts(rig: CachingRig) -> None:
    rig.add_pool()
    for path, replication in (("/d/a", 3), ("/d", 1)):
        rig.add(path, replication=replication)
    blocks = rig.state.blocks
    result, _ = run(scan(rig.state.namespace, blocks.blocks, blocks.cached, rig.clock.wall_ms()))
    assert sorted(result.wanted.values()) == [1, 1, 3]
    assert [use.bytes_needed for use in result.use.values()] == [3, 7]
    assert [use.files_needed for use in result.use.values()] == [1, 3]


def test_a_file_that_is_being_written_counts_without_its_last_block(rig: CachingRig) -> None:
    rig.add_pool()
    rig.add("/d/b")
    rig.does("append", c.AppendRequestProto(src="/d/b", clientName="c1"))
    rig.scan()
    (entry,) = rig.directives().elements
    assert (entry.stats.bytesNeeded, entry.stats.filesNeeded) == (0, 1)


def test_the_files_of_small_directories_count_in_a_step(
    rig: CachingRig, set_sizes: SetSizes
) -> None:
    set_sizes(cache_directives_step=5)
    state = rig.state
    apply(state.namespace, ops.AddCachePoolOp(ops.CachePool("p", *[None] * 6)))
    for number in range(1, 4):
        directive = ops.CacheDirective(number, "/d", 1, "p", None)
        apply(state.namespace, ops.AddCacheDirectiveInfoOp(directive))
    assert run(scan(state.namespace, state.blocks.blocks, state.blocks.cached, 0))[1] == 1
