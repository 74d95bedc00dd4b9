"""Adapter. Measures how calls on a large tree delay other calls: `make bench-heavy-calls`.

The tree has a million files, and a client writes all the time. For each call, the program prints
when it was answered and when its work was complete, the longest time between two acknowledged
writes, the longest health check of either NameNode, and the longest stall of their event loops with
its cause.
"""

from __future__ import annotations

import argparse
import asyncio
import sys
from contextlib import closing
from time import monotonic, time

from bench.clients.namenode_client import CLIENT_METHODS, Connection
from bench.clients.outage import outage_s
from bench.experiments.full_namespace import LargeCluster, stand_ins
from bench.servers.many_files import PER_DIRECTORY, ManyFiles
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import Message, acl, hdfs
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.services import HA_SERVICE_PROTOCOL, PROTOCOLS

PATIENCE_S = 900.0
HEALTH_PAUSE_S = 0.01
STRANGER = "stranger"
"""A user who is not the superuser."""
UNLIMITED = (1 << 63) - 1
FULL = acl.FsPermissionProto(perm=0o777)

Calls = tuple[tuple[str, Message], ...]


async def ask_as(address: Address, user: str | None, *calls: tuple[str, Message]) -> None:
    """Executes the calls one after another. Raises OSError, TimeoutError, Refused."""
    connection = await Connection.open(address, user=user)
    try:
        for method, request in calls:
            await connection.call(CLIENT_METHODS[method], request, PATIENCE_S)
    finally:
        connection.close()


def quota(path: str, **more: object) -> tuple[str, Message]:
    fields = {"namespaceQuota": UNLIMITED, "storagespaceQuota": 1 << 60, **more}
    return "setQuota", c.SetQuotaRequestProto(path=path, **fields)


def rename(source: str, target: str) -> tuple[str, Message]:
    return "rename2", c.Rename2RequestProto(src=source, dst=target, overwriteDest=False)


def summary(path: str) -> tuple[str, Message]:
    return "getContentSummary", c.GetContentSummaryRequestProto(path=path)


def difference(path: str) -> tuple[str, Message]:
    request = c.GetSnapshotDiffReportRequestProto(
        snapshotRoot=path, fromSnapshot="s", toSnapshot=""
    )
    return "getSnapshotDiffReport", request


SETTLED = "getQuotaUsage", c.GetQuotaUsageRequestProto(path="/")
"""This call is answered after the NameNode has processed what snapshots show of deleted files."""
DELETE = "delete", c.DeleteRequestProto(src="/bench", recursive=True)
LISTING = "getListing", c.GetListingRequestProto(src="/bench/d0", startAfter=b"", needLocation=True)
CALLS: tuple[tuple[str, str | None, Calls], ...] = (
    ("a page of a listing, with locations", None, (LISTING,)),
    ("a quota", None, (quota("/bench"),)),
    ("a quota by storage type", None, (quota("/bench", storageType=hdfs.SSD),)),
    (
        "a storage policy",
        None,
        (("setStoragePolicy", c.SetStoragePolicyRequestProto(src="/bench", policyName="ALL_SSD")),),
    ),
    ("a rename to a directory with another quota", None, (rename("/bench", "/other/bench"),)),
    ("the rename back", None, (rename("/other/bench", "/bench"),)),
    ("the content summary", None, (summary("/"),)),
    (
        "open files below a directory",
        None,
        (("listOpenFiles", c.ListOpenFilesRequestProto(id=0, path="/bench/d0")),),
    ),
    (
        "a snapshot",
        None,
        (("createSnapshot", c.CreateSnapshotRequestProto(snapshotRoot="/", snapshotName="s")),),
    ),
    ("the difference to a snapshot", None, (difference("/"),)),
    (
        "the deletion of all under a snapshot, not by the superuser",
        STRANGER,
        (DELETE,),
    ),
    ("the content summary with a snapshot", None, (summary("/"),)),
    ("the difference, all deleted", None, (difference("/"),)),
    (
        "the deletion of the snapshot",
        None,
        (("deleteSnapshot", c.DeleteSnapshotRequestProto(snapshotRoot="/", snapshotName="s")),),
    ),
)


SNAPSHOT_AT = next(at for at, (what, _, _) in enumerate(CALLS) if what == "a snapshot")
WITHOUT_SNAPSHOT = (
    *CALLS[:SNAPSHOT_AT],
    ("the deletion of all, not by the superuser", STRANGER, (DELETE,)),
)


def prepare(active: Address, many: ManyFiles) -> None:
    """Moves the empty files out of the tree, sets a quota elsewhere, allows snapshots, and gives
    all users access to the directories."""
    in_tree = -(-many.blocks // many.per_directory)
    directories = ["/", "/bench", *(f"/bench/d{n}" for n in range(in_tree))]
    calls: list[tuple[str, Message]] = [
        ("mkdirs", c.MkdirsRequestProto(src="/other", masked=FULL, createParent=True)),
        *(rename(f"/bench/d{n}", f"/other/d{n}") for n in range(in_tree, many.directories)),
        quota("/other"),
        ("allowSnapshot", c.AllowSnapshotRequestProto(snapshotRoot="/")),
    ]
    for path in directories:
        request = c.SetPermissionRequestProto(src=path, permission=FULL)
        calls.append(("setPermission", request))
    asyncio.run(ask_as(active, None, *calls))


async def longest_health_check_s(address: Address, work: asyncio.Future[float]) -> float:
    """Checks the NameNode's health until the work is done."""
    method = PROTOCOLS[HA_SERVICE_PROTOCOL].methods["monitorHealth"]
    longest = 0.0
    with closing(await Connection.open(address, HA_SERVICE_PROTOCOL)) as connection:
        while not work.done():
            began = monotonic()
            await connection.call(method, method.request(), PATIENCE_S)
            longest = max(longest, monotonic() - began)
            await asyncio.sleep(HEALTH_PAUSE_S)
    return longest


def worst_stall(large: LargeCluster, since_ms: float) -> tuple[int, str]:
    """Returns the CPU milliseconds and the cause of the longest recent stall of either NameNode."""
    worst = 0, "-"
    for node in large.cluster.namenodes:
        name = large.cluster.name_of(node)
        for stall in large.bean(node, "EventLoop")["Last"]:
            if stall["WallMillis"] >= since_ms:
                worst = max(worst, (stall["CpuMillis"], f"{name}: {stall['Name']}"))
    return worst


def measure(large: LargeCluster, what: str, user: str | None, calls: Calls) -> None:
    active = large.cluster.active()
    moments: list[float] = []

    def call() -> None:
        began = monotonic()
        asyncio.run(ask_as(active, user, *calls))
        moments.append(monotonic() - began)
        asyncio.run(ask_as(active, None, SETTLED))
        moments.append(monotonic() - began)

    async def watch() -> list[float]:
        nodes = large.cluster.namenodes
        writes = asyncio.ensure_future(
            outage_s(nodes, active, call, disturbs=False, patience_s=PATIENCE_S)
        )
        return await asyncio.gather(
            writes, *(longest_health_check_s(node, writes) for node in nodes)
        )

    since_ms = time() * 1000
    write_s, *health_s = asyncio.run(watch())
    seconds = " | ".join(f"{each:.3f}" for each in (*moments, write_s, max(health_s)))
    stall_ms, name = worst_stall(large, since_ms)
    print(f"| {what} | {seconds} | {stall_ms} | {name} |", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--per-directory", type=int, default=PER_DIRECTORY)
    parser.add_argument("--others", type=int, default=0, help="empty files outside of the tree")
    parser.add_argument("--no-snapshot", action="store_true")
    asked = parser.parse_args()
    many = ManyFiles(asked.files + asked.others, 0, asked.per_directory, asked.others)
    large = LargeCluster(early=False)
    try:
        large.fill(many)
        with stand_ins(large, asked.files):
            large.wait_ready()
            prepare(large.cluster.active(), many)
            print("| what | answered (s) | done (s) | writes (s) | health (s) | loop (ms) | at |")
            for what, user, calls in WITHOUT_SNAPSHOT if asked.no_snapshot else CALLS:
                measure(large, what, user, calls)
    finally:
        large.cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())
