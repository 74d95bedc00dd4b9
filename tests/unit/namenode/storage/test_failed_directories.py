"""A name directory vanishes and returns: it gets what it missed, whatever happens meanwhile."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from hdfsd.base.storage.mount_points import Mounts
from simulator.ports.file_pages import File
from tests.support.fakes.single_namenode import SingleNameNode
from tests.support.waiting import until

BOTH = "/second,/name"
"""The one that fails is read first."""
BEFORE, AFTER = ("/a", "/b", "/c"), ("/d", "/e")


def play(story: Callable[[SingleNameNode], Awaitable[None]], **keys: str) -> None:
    cluster = SingleNameNode(dfs__namenode__name__dir=BOTH, **keys)

    async def run() -> None:
        await lose_second(cluster)
        await story(cluster)

    cluster.play(run)


async def lose_second(cluster: SingleNameNode) -> None:
    """The mount is away for more than a whole segment."""
    entries = cluster.nn.platter.root.entries
    await cluster.mkdirs("/a")
    mounted, entries["second"] = entries["second"], File()  # Nothing can be created there.
    await images(cluster).roll_edits()
    await cluster.mkdirs("/b")
    await images(cluster).roll_edits()
    await cluster.mkdirs("/c")
    assert list(storage(cluster).failed_dirs) == ["/second"]
    entries["second"] = mounted


def images(cluster: SingleNameNode) -> Any:
    assert cluster.server is not None
    return cluster.server.lifecycle.images


def storage(cluster: SingleNameNode) -> Any:
    assert cluster.server is not None
    return cluster.server._storage


def names(cluster: SingleNameNode, directory: str) -> list[str]:
    return sorted(cluster.nn.platter.directory(f"{directory}/current").entries)


async def restored(cluster: SingleNameNode) -> None:
    directories = images(cluster).failed_directories
    directories.restore = True
    directories.retry()
    await until(lambda: not directories._is_running)


def check_namespace(cluster: SingleNameNode, *paths: str) -> None:
    assert cluster.server is not None
    assert cluster.server.state is not None
    namespace = cluster.server.state.namespace
    assert [path for path in paths if namespace.lookup(path) < 0] == []


def test_it_gets_everything_that_it_missed() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await restored(cluster)
        assert storage(cluster).failed_dirs == {}
        await cluster.mkdirs("/d")
        await images(cluster).save_namespace()
        await cluster.mkdirs("/e")
        assert names(cluster, "/second") == names(cluster, "/name")
        assert cluster.namenode is not None
        cluster.namenode.kill()
        # The other one is lost for good: this one is enough.
        entries = cluster.nn.platter.root.entries
        entries["name"] = entries.pop("second")
        alone = SingleNameNode()
        cluster.settings = alone.settings
        await cluster.start()
        check_namespace(cluster, *BEFORE, *AFTER)

    play(story)


def test_a_new_disk_is_filled() -> None:
    async def story(cluster: SingleNameNode) -> None:
        cluster.nn.platter.directory("/second").entries.clear()
        await restored(cluster)
        assert names(cluster, "/second") == names(cluster, "/name")

    play(story)


def test_it_returns_by_itself_with_the_next_segment_if_configured() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await images(cluster).roll_edits()
        await until(lambda: not images(cluster).failed_directories._is_running)
        assert storage(cluster).failed_dirs == {}
        assert names(cluster, "/second") == names(cluster, "/name")

    play(story, dfs__namenode__name__dir__restore="true")


def test_nothing_is_tried_unless_it_is_wanted() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await images(cluster).save_namespace()
        assert list(storage(cluster).failed_dirs) == ["/second"]

    play(story)


def test_a_directory_that_still_fails_stays_out(caplog: pytest.LogCaptureFixture) -> None:
    async def story(cluster: SingleNameNode) -> None:
        platter = cluster.nn.platter
        platter.capacity_bytes = 0
        with caplog.at_level("INFO"):
            await restored(cluster)
        assert list(storage(cluster).failed_dirs) == ["/second"]
        assert "/second still can't be used: [Errno 28]" in caplog.text
        platter.capacity_bytes = 1 << 40
        version = platter.file("/second/current/VERSION")
        version.data[:] = version.data.replace(b"namespaceID=77", b"namespaceID=78")
        with caplog.at_level("INFO"):
            await restored(cluster)
        assert "it belongs to another namespace" in caplog.text

    play(story)


@pytest.mark.slow
def test_the_namenode_starts_after_a_crash_at_each_step() -> None:
    steps = [0]

    async def count(cluster: SingleNameNode) -> None:
        cluster.nn.platter.on_operation = lambda moment, _: note(moment)
        await restored(cluster)
        cluster.nn.platter.on_operation = None

    def note(moment: str) -> None:
        steps[0] += moment == "before"

    play(count)
    assert steps[0] > 10
    for half_done in (0.0, 1.0):
        for number in range(steps[0]):
            play(crashing_at(number, half_done))


def crashing_at(number: int, half_done: float) -> Callable[[SingleNameNode], Awaitable[None]]:
    async def story(cluster: SingleNameNode) -> None:
        platter, loop, seen = cluster.nn.platter, cluster.world.loop, [0]
        platter.half_done = half_done
        namenode = cluster.namenode
        assert namenode is not None

        def strike(moment: str, _: str) -> None:
            seen[0] += moment == "before"
            if seen[0] == number + 1 and namenode.running:
                loop.call_soon(namenode.kill, context=loop.world.context)

        platter.on_operation = strike
        directories = images(cluster).failed_directories
        directories.restore = True
        directories.retry()
        await namenode.ended
        platter.on_operation = None
        for path in AFTER:
            # The first start already wrote to both directories.
            await cluster.start()
            await cluster.mkdirs(path)
            check_namespace(cluster, *BEFORE, path)
            assert cluster.namenode is not None
            cluster.namenode.kill()

    return story


def test_a_start_gives_an_outdated_directory_what_it_has_missed() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await images(cluster).save_namespace()
        await cluster.mkdirs("/d")
        assert cluster.namenode is not None
        cluster.namenode.kill()
        await cluster.start()
        assert set(names(cluster, "/name")) - set(names(cluster, "/second")) <= {"hdfsd-outlived"}
        await cluster.mkdirs("/e")
        cluster.namenode.kill()
        cluster.nn.platter.directory("/name").entries.clear()
        await cluster.start()
        check_namespace(cluster, *BEFORE, *AFTER)

    play(story)


def test_one_request_restores_a_directory_that_the_open_segment_still_used() -> None:
    async def story(cluster: SingleNameNode) -> None:
        await restored(cluster)
        storage(cluster).set_aside("/second", "its check has failed")
        await restored(cluster)
        assert storage(cluster).failed_dirs == {}
        assert names(cluster, "/second") == names(cluster, "/name")

    play(story)


def test_the_mount_point_of_a_missing_disk_is_not_filled() -> None:
    async def story(cluster: SingleNameNode) -> None:
        cluster.nn.platter.directory("/second").entries.clear()
        storage(cluster)._mounts = Mounts(lambda directory, others: "/second")
        await restored(cluster)
        assert storage(cluster).failed_dirs == {"/second": "its disk is not mounted on /second"}
        assert cluster.nn.platter.directory("/second").entries == {}

    play(story)


def test_without_a_shared_journal_no_start_leaves_out_a_directory() -> None:
    async def story(cluster: SingleNameNode) -> None:
        assert cluster.namenode is not None
        cluster.namenode.kill()
        cluster.nn.platter.root.entries["second"] = File()
        with pytest.raises(AssertionError, match=r"refused; /second .* may have newer edits"):
            await cluster.start()

    play(story)


def test_a_start_asks_no_operator_to_restore_an_empty_directory(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def story(cluster: SingleNameNode) -> None:
        assert cluster.namenode is not None
        cluster.namenode.kill()
        cluster.nn.platter.directory("/second").entries.clear()
        caplog.clear()
        await cluster.start()
        await until(lambda: not storage(cluster).failed_dirs)
        assert "/second is empty, and is filled from the others" in caplog.text
        assert "restoreFailedStorage" not in caplog.text

    play(story)
