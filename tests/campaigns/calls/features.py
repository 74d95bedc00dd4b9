"""Short sequences of calls for the features that single random calls would seldom set up."""

from __future__ import annotations

from contextlib import closing, suppress
from itertools import islice

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import NAMENODE_LAYOUT_VERSION
from hdfsd.daemons.web.namenode.beans import snapshot_lists
from hdfsd.journal.editlog import codec
from hdfsd.namenode.fsck.options import options_of
from hdfsd.namenode.fsck.report import Report
from hdfsd.namenode.namespace.mutate.satisfier import take_request
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.query.inotify_events import events_of
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.namenode.namespace.state.tables.storage_policy import asks_satisfier
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.messages import encryption
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.paths import joined
from tests.campaigns.calls.writers import fill_a_directory, write_file
from tests.support.random_calls import XOR


async def _fill(cluster: Cluster, directory: str) -> None:
    cluster.focus = directory
    await fill_a_directory(cluster)
    cluster.focus = "/"


async def encrypt_a_directory(cluster: Cluster) -> None:
    """Fills a new zone, and starts its re-encryption, which goes on beside later calls."""
    zone, key = joined(cluster.requests.paths.existing(DIRECTORY), "zone"), cluster.dice.pick("kn")
    await cluster.call("mkdirs", src=zone)
    await cluster.call("createEncryptionZone", "hdfs", src=zone, keyName=key)
    await _fill(cluster, zone)
    cluster.site.kms.roll(key)
    await cluster.call(
        "reencryptEncryptionZone", "hdfs", zone=zone, action=encryption.START_REENCRYPT
    )


async def copy_a_zone(cluster: Cluster) -> None:
    """Sets the attributes of a zone and of its file, as distcp does below /.reserved/raw."""
    zone = f"/.reserved/raw{cluster.requests.paths.new()}"
    await cluster.call("mkdirs", src=zone)
    await write_file(cluster, f"{zone}/file", 1)
    for _ in range(4):
        path, attribute = cluster.dice.pick((zone, f"{zone}/file")), cluster.requests.raw_xattr()
        await cluster.call("setXAttr", "hdfs", src=path, xAttr=attribute, flag=3)
    await cluster.call("append", src=f"{zone}/file".removeprefix("/.reserved/raw"))


async def stripe_a_directory(cluster: Cluster) -> None:
    directory = cluster.requests.paths.new()
    await cluster.call("mkdirs", src=directory)
    await cluster.call("setErasureCodingPolicy", src=directory, ecPolicyName=XOR.name)
    await _fill(cluster, directory)


async def cache_a_directory(cluster: Cluster) -> None:
    await cluster.call("addCachePool", "hdfs")
    for method in ("addCacheDirective", "addCacheDirective", "modifyCacheDirective"):
        await cluster.call(method)
    await cluster.wait(1.0)
    cluster.datanodes.cache_blocks(cluster.active)


async def satisfy_a_policy(cluster: Cluster) -> None:
    """Asks for a request as a satisfier does, which must get only an inode that has asked."""
    await cluster.call("satisfyStoragePolicy")
    ns = cluster.active.ns
    if ns.limits.policies.has_satisfier and ns.limits.policies.enabled:
        inode_id = take_request(ns, cluster.dice.pick((b"first", b"second")))
        assert inode_id is None or asks_satisfier(ns.xattrs[ns.row_of(inode_id)])


def list_for_webhdfs(cluster: Cluster) -> None:
    """Compares the shortcut that WebHDFS takes with the ordinary listing."""
    request, ns = cluster.requests.make("getListing"), cluster.active.ns
    try:
        found = status.listed_rows(ns, None, request.src, request.startAfter)
    except RemoteFault:
        return
    if found is not None:
        listing = status.listing(cluster.plain.ns, None, request.src, request.startAfter)
        assert [ns.ids[row] for row in found.rows] == [one.fileId for one in listing.statuses]
        for row, expected in zip(found.rows, listing.statuses, strict=True):
            assert status.unnamed_status(ns, row, found.policy_id).length == expected.length


def follow_events(cluster: Cluster) -> None:
    """Translates the last edits for inotify. Every event must be one that a client can parse."""
    journal = cluster.site.journal
    for op, _ in codec.iter_ops(journal.after(journal.last_txid - 40), NAMENODE_LAYOUT_VERSION, 0):
        assert all(event.IsInitialized() and event.contents for event in events_of(op)), op


async def list_in_batches(cluster: Cluster) -> None:
    request, user = cluster.requests.make("getBatchedListing", needLocation=False), cluster.user()
    while True:
        page = await (await cluster.read("getBatchedListing", request, user)).reply
        if isinstance(page, RemoteFault) or not page.hasMore:
            return
        request = c.GetBatchedListingRequestProto(
            paths=request.paths, startAfter=page.startAfter, needLocation=False
        )


async def read_a_page(cluster: Cluster) -> None:
    """Runs the work of /fsck or of the list of snapshots, with a change in each of its pauses."""
    state, dice = cluster.active.state, cluster.dice
    query = dict.fromkeys(("includeSnapshots", dice.pick(("files", "listcorruptfileblocks"))), "1")
    report = Report(state.namespace, state.blocks, state.info, options_of(query), 0)
    who = cluster.active.context.who(Caller(cluster.user(), None, ""))
    steps = dice.pick((report.body(who, ""), snapshot_lists.attributes(state.namespace)))
    with suppress(RemoteFault), closing(steps):
        for _ in islice(steps, 10):
            await cluster.call(dice.pick(("delete", "rename2", "deleteSnapshot", "mkdirs")), "hdfs")
            cluster.active.clean_up_a_little()
