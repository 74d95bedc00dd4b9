"""Adapter. Runs a NameNode with chosen features, three DataNodes and a directory of small files."""

from __future__ import annotations

import asyncio
import tempfile
from collections.abc import Collection, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from bench.clients.load import CREATE
from bench.clients.namenode_client import ask
from bench.servers.clusters import Installed
from bench.servers.twin_cluster import BLOCK_TOKENS, GROUP, GROUPS, audit_variables, plan_racks
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from tests.interop import hadoop
from tests.interop.clusters import SingleCluster
from tests.support.real.kms import Kms

TOP = "/bench/site"
LISTED, WORK = f"{TOP}/listed", f"{TOP}/work"
TRASH = f"/user/bench/.Trash/Current{WORK}"
SNAPSHOT = "s0"
FILES, OPEN_FILES = 100, 10
POLICY = "XOR-2-1-1024k"
SETTINGS = {
    "dfs.replication": "3",
    "dfs.heartbeat.interval": "3",
    "dfs.namenode.handler.count": "32",
    "dfs.namenode.redundancy.considerLoad": "false",
}
BEFORE_FILES = {
    "acls": [
        f"dfs -chmod 750 {TOP}",
        f"dfs -setfacl -m group:{GROUP}:rwx,default:group:{GROUP}:rwx {TOP}",
    ],
    "quotas": [f"dfsadmin -setQuota 100000000 {TOP}", f"dfsadmin -setSpaceQuota 1p {TOP}"],
    "policy": [f"storagepolicies -setStoragePolicy -path {TOP} -policy HOT"],
    "zone": ["key create bench", f"crypto -createZone -keyName bench -path {TOP}"],
    "striped": [
        f"ec -enablePolicy -policy {POLICY}",
        f"ec -setPolicy -path {TOP} -policy {POLICY}",
    ],
    "trash": [f"dfs -mkdir -p {TRASH}"],
}
"""The commands of each feature that precede the writing of the files."""
_SNAPSHOT_AND_CHANGES = [
    f"dfsadmin -allowSnapshot {TOP}",
    f"dfs -createSnapshot {TOP} {SNAPSHOT}",
    f"dfs -put -f files/f0 files/f1 {LISTED}",
    f"dfs -chmod 654 {LISTED}/f2 {LISTED}/f3",
]
AFTER_FILES = {
    "users": [f"dfs -chmod 777 {WORK}"],
    "snapshots": _SNAPSHOT_AND_CHANGES,
    "snapshot-paths": _SNAPSHOT_AND_CHANGES,
}


def creation(path: str) -> Message:
    """Returns a request for a new file, which an encryption zone accepts too."""
    request = client_namenode.CreateRequestProto(
        src=path, unmasked={"perm": 0o666}, cryptoProtocolVersion=[hdfs.ENCRYPTION_ZONES]
    )
    request.MergeFrom(CREATE)
    return request


@contextmanager
def featured_cluster(features: Collection[str], kind: str) -> Iterator[SingleCluster]:
    """Only the NameNode has this kind. The DataNodes are always hdfsd's."""
    kinds = {"nn": kind} | dict.fromkeys(("dn0", "dn1", "dn2"), hadoop.HDFSD)
    with ExitStack() as stack:
        root = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hdfsd-bench-")))
        lib = hadoop.jars()
        programs = Installed(lib, root) if lib else hadoop.without_jars(root)
        cluster = stack.enter_context(SingleCluster(programs, kinds, SETTINGS))
        if "zone" in features:
            kms = stack.enter_context(Kms(root / "kms"))
            cluster.core_site["hadoop.security.key.provider.path"] = kms.uri
        _configure(cluster, features)
        cluster.prepare("nn", "-format", *hadoop.UNATTENDED, kind=hadoop.HDFSD)
        cluster.forks = True
        cluster.start("nn")
        cluster.start(*cluster.named("dn"))
        cluster.wait_until_writable("nn")
        _fill(cluster, features)
        yield cluster


def _configure(cluster: SingleCluster, features: Collection[str]) -> None:
    cluster.core_site |= GROUPS
    if "tokens" in features:
        cluster.hdfs_site |= BLOCK_TOKENS
    if "racks" in features:
        plan_racks(cluster)
    if "audit" in features:
        cluster.environments["nn"] |= audit_variables(cluster.root / "audit")
    if "trash" in features:
        cluster.core_site["fs.trash.interval"] = "1440"
    if "fair-queue" in features:
        key = f"ipc.{cluster.address('nn').port}.callqueue.impl"
        cluster.core_site[key] = "org.apache.hadoop.ipc.FairCallQueue"
    cluster.conf_of("client")


def _fill(cluster: SingleCluster, features: Collection[str]) -> None:
    closed = FILES - OPEN_FILES if "open" in features else FILES
    (cluster.local / "files").mkdir()
    for number in range(closed):
        (cluster.local / f"files/f{number}").write_bytes(bytes(4096))
    for command in (
        f"dfs -mkdir -p {TOP}",
        *(command for name in features for command in BEFORE_FILES.get(name, ())),
        f"dfs -mkdir {WORK}",
        f"dfs -put -d -t 8 files {LISTED}",
        *(command for name in features for command in AFTER_FILES.get(name, ())),
    ):
        cluster.shell_of(hadoop.HDFSD).must(*command.split())
    for number in range(closed, FILES):
        path = f"{LISTED}/f{number}"
        block = client_namenode.AddBlockRequestProto(src=path, clientName=CREATE.clientName)
        asyncio.run(ask(cluster.address("nn"), "create", creation(path)))
        asyncio.run(ask(cluster.address("nn"), "addBlock", block))
