"""What a killed process leaves in a storage directory."""

from __future__ import annotations

from hdfsd.namenode.storage.leftovers import remove_leftovers
from simulator.ports.world import SimWorld
from tests.support.fakes.small_namenode import Ports

KEPT = [
    "VERSION",
    "edits_0000000000000000001-0000000000000000002",
    "edits_inprogress_0000000000000000003",
    "fsimage_0000000000000000002",
    "fsimage_0000000000000000002.md5",
    "seen_txid",
]
LEFT = [
    "VERSION.tmp",
    "edits_tmp_0000000000000000001-0000000000000000002_1700000000000",
    "fsimage.ckpt_0000000000000000009",
    "fsimage_0000000000000000007.md5",
    "fsimage_0000000000000000002.md5.tmp",
    "seen_txid.tmp",
]


def test_only_what_is_unfinished_is_deleted() -> None:
    world = SimWorld("leftovers")

    async def story() -> None:
        disk = Ports(world).disk
        disk.make_dirs("/name/current")
        for name in KEPT + LEFT:
            await disk.write_atomic(f"/name/current/{name}", b"x")
        await remove_leftovers(disk, ["/name", "/missing"])
        assert disk.list("/name/current") == sorted(KEPT)

    world.run(story())
