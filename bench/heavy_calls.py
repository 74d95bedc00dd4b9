"""Adapter. Calls that have much to look at: `python bench/heavy_calls.py`.

A million files, and a client that writes all the time. For each call: after what time it was
answered and all was done, the longest time between two acknowledged writes meanwhile, and the
longest time that the event loop of either NameNode did not come round, with the name of what held
it up. What is printed goes into docs/BENCHMARKS-failover.md.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import sys
from time import monotonic, time
from urllib.request import urlopen

from full_namespace import Laden, stand_ins
from hdfsd.base.ids import Address
from hdfsd.minicluster.record import ClusterRecord
from hdfsd.wire.messages import Message, acl, hdfs
from hdfsd.wire.messages import client_namenode as c
from many_files import PER_DIRECTORY, ManyFiles
from namenode_client import CLIENT_METHODS, Connection
from outage import outage_s

PATIENCE_S = 900.0
STRANGER = "stranger"
"""A user who is no superuser."""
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
CALLS: tuple[tuple[str, str | None, Calls], ...] = (
    ("a quota", None, (quota("/bench"),)),
    ("a quota by storage type", None, (quota("/bench", storageType=hdfs.SSD),)),
    (
        "a storage policy",
        None,
        (("setStoragePolicy", c.SetStoragePolicyRequestProto(src="/bench", policyName="ALL_SSD")),),
    ),
    ("a rename to where another quota counts", None, (rename("/bench", "/other/bench"),)),
    ("and back", None, (rename("/other/bench", "/bench"),)),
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
        "the deletion of all, by no superuser, shown by a snapshot",
        STRANGER,
        (("delete", c.DeleteRequestProto(src="/bench", recursive=True)),),
    ),
    ("the content summary with a snapshot", None, (summary("/"),)),
    ("the difference, all deleted", None, (difference("/"),)),
    (
        "the deletion of the snapshot",
        None,
        (("deleteSnapshot", c.DeleteSnapshotRequestProto(snapshotRoot="/", snapshotName="s")),),
    ),
)


def prepare(active: Address, files: int) -> None:
    """Sets a quota elsewhere, allows snapshots, and gives all users access to the directories."""
    directories = ["/", "/bench", *(f"/bench/d{n}" for n in range(-(-files // PER_DIRECTORY)))]
    calls: list[tuple[str, Message]] = [
        ("mkdirs", c.MkdirsRequestProto(src="/other", masked=FULL, createParent=True)),
        quota("/other"),
        ("allowSnapshot", c.AllowSnapshotRequestProto(snapshotRoot="/")),
    ]
    for path in directories:
        request = c.SetPermissionRequestProto(src=path, permission=FULL)
        calls.append(("setPermission", request))
    asyncio.run(ask_as(active, None, *calls))


def worst_stall(laden: Laden, since_ms: float) -> tuple[int, str]:
    """The longest stall of either NameNode since then: milliseconds of CPU, and the work's name."""
    record = ClusterRecord.load(laden.directory)
    assert record is not None
    worst = 0, "-"
    for daemon in record.plan.of_role("namenode"):
        url = f"http://{daemon.address('http')}/jmx?qry=hdfsd:service=NameNode,name=EventLoop"
        with urlopen(url, timeout=30) as answer:
            for stall in json.load(answer)["beans"][0]["Last"]:
                if stall["WallMillis"] >= since_ms:
                    worst = max(worst, (stall["CpuMillis"], f"{daemon.id}: {stall['Name']}"))
    return worst


def measure(laden: Laden, what: str, user: str | None, calls: Calls) -> None:
    active = laden.cluster.active()
    moments: list[float] = []

    def call() -> None:
        began = monotonic()
        asyncio.run(ask_as(active, user, *calls))
        moments.append(monotonic() - began)
        asyncio.run(ask_as(active, None, SETTLED))
        moments.append(monotonic() - began)

    since_ms = time() * 1000
    longest = asyncio.run(
        outage_s(laden.cluster.namenodes, active, call, disturbs=False, patience_s=PATIENCE_S)
    )
    stall_ms, name = worst_stall(laden, since_ms)
    print(
        f"| {what} | {moments[0]:.3f} | {moments[1]:.1f} | {longest:.3f} | {stall_ms} | {name} |",
        flush=True,
    )


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--files", type=int, default=1_000_000)
    asked = parser.parse_args()
    laden = Laden(early=False)
    try:
        laden.fill(ManyFiles(asked.files))
        with stand_ins(laden, asked.files):
            laden.wait_ready()
            prepare(laden.cluster.active(), asked.files)
            print("| what | answered (s) | done (s) | writes (s) | loop (ms) | at |")
            for what, user, calls in CALLS:
                measure(laden, what, user, calls)
    finally:
        laden.cluster.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())
