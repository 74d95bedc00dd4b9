"""NameNodes of a simulated cluster with damaged files (R7) and disks that hang (R8)."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from fnmatch import fnmatch

import pytest

from hdfsd.namenode.storage.damage import Damage
from simulator.ports.file_pages import File
from simulator.ports.world import Process
from simulator.workload import first_write
from tests.support.fakes.small_cluster import SmallCluster

QUIET = {
    "dfs.namenode.checkpoint.txns": "1000000",
    "dfs.namenode.checkpoint.period": "1h",
    "dfs.ha.log-roll.period": "1h",
    "dfs.ha.tail-edits.period": "500ms",
    "dfs.ha.fencing.methods": "shell(true)",
    "dfs.qjournal.write-txns.timeout.ms": "20000",
    "hdfsd.metadata.scan.period": "500ms",
}
IMAGE, FINALIZED = "fsimage_*0", "edits_0*"
Harm = Callable[[File], None]


def unreadable(file: File) -> None:
    file.bad_sectors.add(0)


def zeroed(file: File) -> None:
    file.overwrite(0, bytes(min(512, len(file.data))))


def flipped(file: File) -> None:
    at = min(20, len(file.data) - 2)
    file.overwrite(at, bytes([file.data[at] ^ 1]))


def cluster_with(keys: dict[str, str]) -> SmallCluster:
    return SmallCluster(**(QUIET | keys))  # type: ignore[arg-type]


def stored(small: SmallCluster, name: str, pattern: str) -> File:
    platter = small.cluster.machines[name].platter
    found = min(n for n in platter.directory("/name/current").entries if fnmatch(n, pattern))
    return platter.file(f"/name/current/{found}")


def damage_of(small: SmallCluster, name: str) -> Damage:
    return small.cluster.namenodes[name]._storage.damage


@pytest.mark.parametrize("directories", ["/name", "/name,/second"])
@pytest.mark.parametrize("harm", [unreadable, zeroed, flipped])
@pytest.mark.parametrize("pattern", [IMAGE, "*.md5", "edits_inprogress_*", "VERSION", "seen_txid"])
def test_one_damaged_file_stops_no_start(pattern: str, harm: Harm, directories: str) -> None:
    small = cluster_with({"dfs.namenode.name.dir": directories})

    async def scenario(process: Process) -> None:
        name = small.active
        node = small.cluster.nodes[f"{name}/namenode"]
        assert node.process is not None
        node.process.kill()
        harm(stored(small, name, pattern))
        await asyncio.sleep(0.1)
        restarted = node.process
        await asyncio.sleep(3)
        assert restarted.running, restarted.outcome
        assert small.cluster.namenodes[name].lifecycle.not_ready is None
        assert not damage_of(small, name).remaining

    small.play(scenario)


@pytest.mark.parametrize("directories", ["/name", "/name,/second"])
@pytest.mark.parametrize("harm", [unreadable, flipped])
@pytest.mark.parametrize("pattern", [IMAGE, "*.md5", FINALIZED, "VERSION"])
def test_the_scan_replaces_a_damaged_file(pattern: str, harm: Harm, directories: str) -> None:
    small = cluster_with({"dfs.namenode.name.dir": directories})

    async def scenario(process: Process) -> None:
        name = small.active
        await small.cluster.namenodes[name].lifecycle.images.roll_edits()
        before = bytes(stored(small, name, pattern).data)
        harm(stored(small, name, pattern))
        await asyncio.sleep(4)
        damage, after = damage_of(small, name), stored(small, name, pattern).read(0, 1 << 20, "")
        assert (damage.found, damage.repaired) == (1, 1)
        assert after.replace(b"#repaired", b"#") == before

    small.play(scenario)


def test_the_scan_finds_a_flipped_layout_version() -> None:
    test_the_scan_replaces_a_damaged_file(FINALIZED, lambda f: f.overwrite(3, b"\xbf"), "/name")


def test_a_checkpoint_replaces_an_image_of_which_no_good_copy_is_left() -> None:
    small = cluster_with({})

    async def scenario(process: Process) -> None:
        for name in small.cluster.namenodes:
            flipped(stored(small, name, IMAGE))
        await asyncio.sleep(5)
        for name, server in small.cluster.namenodes.items():
            assert damage_of(small, name).repaired == 1
            (image,) = server._storage.images()
            assert server._storage.read_image(image)

    small.play(scenario)


@pytest.mark.parametrize(("hang_s", "fails_over"), [(2, False), (60, True)])
def test_a_disk_that_replies_wait_for_may_be_busy_but_not_hang(
    hang_s: int, fails_over: bool
) -> None:
    small = cluster_with({"hdfsd.namenode.edits.local-sync.delay": "0"})

    async def scenario(process: Process) -> None:
        name = small.active
        small.cluster.machines[name].platter.hang(hang_s)
        async with asyncio.timeout(10):
            await first_write(small.cluster, process, "/during")
        assert (small.active != name) is fails_over

    small.play(scenario)


def test_a_namenode_steps_down_without_its_hanging_disk() -> None:
    small = cluster_with(
        {
            "hdfsd.namenode.edits.local-sync.delay": "100",
            "hdfsd.namenode.edits.local-roll.timeout": "1s",
        }
    )

    async def scenario(process: Process) -> None:
        lifecycle = small.cluster.namenodes[small.active].lifecycle
        small.cluster.machines[small.active].platter.hang(60)
        await asyncio.sleep(7)
        assert not lifecycle.disk_hang
        async with asyncio.timeout(2):
            await lifecycle.become_standby()
        assert lifecycle.disk_hang

    small.play(scenario)


@pytest.mark.parametrize("check_interval", ["1h", "1s"], ids=["at a checkpoint", "by the check"])
def test_a_standby_leaves_an_edits_directory_that_has_vanished(check_interval: str) -> None:
    keys = {
        "dfs.namenode.edits.dir": "/edits,/name",
        "dfs.namenode.resource.check.interval": check_interval,
    }
    small = cluster_with(keys)

    async def scenario(process: Process) -> None:
        name = next(one for one in small.cluster.namenodes if one != small.active)
        server = small.cluster.namenodes[name]
        small.cluster.machines[name].platter.directory("/edits").entries.clear()
        await asyncio.sleep(2)
        assert bool(server._storage.failed_dirs) is (check_interval == "1s")
        await small.cluster.namenodes[small.active].lifecycle.images.roll_edits()
        await asyncio.sleep(2)
        assert (await server.lifecycle.images.save()).txid > 0
        assert list(server._storage.failed_dirs) == ["/edits"]

    small.play(scenario)


def test_a_directory_without_its_version_stops_no_start() -> None:
    """An interrupted filling leaves such a directory."""
    small = cluster_with({"dfs.namenode.name.dir": "/name,/second"})

    async def scenario(process: Process) -> None:
        name = small.active
        node = small.cluster.nodes[f"{name}/namenode"]
        assert node.process is not None
        node.process.kill()
        del small.cluster.machines[name].platter.directory("/name/current").entries["VERSION"]
        await asyncio.sleep(3)
        server = small.cluster.namenodes[name]
        assert server._storage.failed_dirs == {"/name": "it has no current/VERSION"}
        assert server.lifecycle.not_ready is None

    small.play(scenario)
