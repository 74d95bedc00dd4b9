"""Many calls of one feature in one small directory, so that each meets the results of the others.

Among calls of all features, a call rarely finds the ACL, the directive or the policy of another.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from itertools import batched
from unittest.mock import patch

from hdfsd.namenode.state import native_changes, retry_cache, state
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.campaigns.calls import features, writers
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.events import any_call
from tests.campaigns.calls.paths import joined
from tests.support.random_calls import XOR

_CALLS = 60
_DIRECTORY = "/drill"
_OPEN = acl.FsPermissionProto(perm=0o777)
_FEATURES: tuple[dict[str, int], ...] = (
    {"setAcl": 3, "modifyAclEntries": 4, "removeAclEntries": 2, "checkAccess": 8, "setOwner": 1},
    {"setXAttr": 6, "removeXAttr": 2, "getXAttrs": 1, "getBlockLocations": 2, "setQuota": 1},
    {"addCachePool": 2, "modifyCachePool": 2, "listCachePools": 1, "removeCachePool": 1}
    | {"addCacheDirective": 8, "modifyCacheDirective": 5, "listCacheDirectives": 4},
    {"addErasureCodingPolicies": 2, "enableErasureCodingPolicy": 2, "setErasureCodingPolicy": 2}
    | {"unsetErasureCodingPolicy": 1, "createEncryptionZone": 1, "satisfyStoragePolicy": 2},
    {"concat": 6, "truncate": 3, "append": 2, "recoverLease": 2, "rename2": 1},
)
"""The methods of each feature, with their weights."""


@contextmanager
def small_caches() -> Iterator[None]:
    """Lets the caches overflow that no setting limits."""
    with (
        patch.object(native_changes, "_CACHED_MAX", 2),
        patch.object(retry_cache, "CLIENTS_MAX", 0),
        patch.object(state, "RETRY_ENTRIES_MAX", 100),
    ):
        yield


async def count_without_policies(cluster: Cluster) -> None:
    """Counts a snapshot of many files before any of them has a storage policy, as at most sites."""
    await _make_directory(cluster)
    for number in range(30):
        await _write(cluster, f"plain{number}", 0)
    await cluster.call("allowSnapshot", "hdfs", snapshotRoot=_DIRECTORY)
    snapshot = {"snapshotRoot": _DIRECTORY, "snapshotName": "plain"}
    await cluster.call("createSnapshot", "hdfs", **snapshot)
    await _summarise(cluster, f"{_DIRECTORY}/.snapshot/plain")
    await cluster.call("deleteSnapshot", "hdfs", **snapshot)
    await cluster.call("delete", "hdfs", src=_DIRECTORY, recursive=True)


async def drill(cluster: Cluster) -> None:
    """Makes the calls of two features as all users, in a directory with each kind of inode."""
    dice = cluster.dice
    cluster.oddness, cluster.users = 0.0, ("hdfs", "ann", "bob")
    await _make_directory(cluster)
    await _write(cluster, "closed", 1)
    await _write(cluster, "longer", 2)
    await _write(cluster, "striped", 1, XOR.name)
    await _write(cluster, "open", 1)
    await cluster.call("append", "hdfs", src=f"{_DIRECTORY}/open", flag=c.APPEND)
    await cluster.call("createSymlink", "hdfs", link=f"{_DIRECTORY}/link")
    await _inherit_an_acl(cluster)
    cluster.focus = _DIRECTORY
    await _cache_all(cluster)
    for weights in dice.pick(_FEATURES), dice.pick(_FEATURES):
        cluster.oddness = dice.pick((0.05, 0.2))
        methods = [method for method, weight in weights.items() for _ in range(weight)]
        for _ in range(_CALLS):
            await any_call(dice.pick(methods))(cluster)
            await cluster.advance()
    await features.cache_a_directory(cluster)
    cluster.focus, cluster.oddness = "/", 0.0
    await _count_during_the_cleanup(cluster)
    cluster.site.clock.ms += cluster.active.state.retry.life_ms
    await cluster.active.expire_calls()
    assert not len(cluster.active.state.retry)
    cluster.check()


async def _count_during_the_cleanup(cluster: Cluster) -> None:
    """Asks for a summary right after the deletion of the only snapshot that has the former
    blocks and replication of some files."""
    root, _ = cluster.requests.paths.snapshot_root()
    paths = [joined(root, f"cleaned{number}") for number in range(8)]
    for path in paths:
        await writers.write_file(cluster, path, 1, replication=3, ecPolicyName=None)
    await cluster.call("createSnapshot", "hdfs", snapshotRoot=root, snapshotName="with")
    for truncated, thinned in batched(paths, 2, strict=True):
        await cluster.call("truncate", "hdfs", src=truncated, newLength=0)
        await cluster.call("setReplication", "hdfs", src=thinned, replication=1)
    await cluster.call("createSnapshot", "hdfs", snapshotRoot=root, snapshotName="without")
    await cluster.call("deleteSnapshot", "hdfs", snapshotRoot=root, snapshotName="with")
    await _summarise(cluster, root)


async def _summarise(cluster: Cluster, path: str) -> None:
    request = c.GetContentSummaryRequestProto(path=path)
    await (await cluster.read("getContentSummary", request, "hdfs")).reply


async def _make_directory(cluster: Cluster) -> None:
    await cluster.call("mkdirs", "hdfs", src=_DIRECTORY, masked=_OPEN, unmasked=None)


async def _write(cluster: Cluster, name: str, blocks: int, coding: str | None = None) -> None:
    await writers.write_file(
        cluster,
        f"{_DIRECTORY}/{name}",
        blocks,
        masked=_OPEN,
        createFlag=c.CREATE,
        storagePolicy=None,
        ecPolicyName=coding,
    )


async def _inherit_an_acl(cluster: Cluster) -> None:
    parent = f"{_DIRECTORY}/directory"
    entry = acl.AclEntryProto(type="GROUP", name="ann-group", scope="DEFAULT", permissions=5)
    await cluster.call("mkdirs", "hdfs", src=parent)
    await cluster.call("modifyAclEntries", "hdfs", src=parent, aclSpec=[entry])
    for name in "aba":
        await cluster.call("mkdirs", "hdfs", src=f"{parent}/{name}")


async def _cache_all(cluster: Cluster) -> None:
    await cluster.call("addCachePool", "hdfs", info=c.CachePoolInfoProto(poolName="p"))
    for path in _DIRECTORY, f"{_DIRECTORY}/link":
        directive = c.CacheDirectiveInfoProto(path=path, pool="p")
        await cluster.call("addCacheDirective", "hdfs", info=directive)
    await cluster.wait(1.0)
