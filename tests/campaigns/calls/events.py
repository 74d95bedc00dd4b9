"""The kinds of events of a seed, with their weights."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial

from hdfsd.base.errors import RemoteFault
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.protocol.wire.methods import Category
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from tests.campaigns.calls import features, foreign_edits, writers
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.paths import joined
from tests.support.fakes.served_namenode import METHODS

Event = Callable[[Cluster], Awaitable[object] | None]
_INODES_MAX = 100
_LAST_PAGE = hdfs.SnapshotDiffReportCursorProto(startPath=b"", index=-1)
_WRITERS_CALLS = {
    *("addBlock", "complete", "fsync", "abandonBlock", "getAdditionalDatanode"),
    *("updateBlockForPipeline", "updatePipeline"),
}
_NEED_OTHER_PARTS = {
    *("getDelegationToken", "renewDelegationToken", "cancelDelegationToken", "rollingUpgrade"),
    *("getCurrentEditLogTxid", "getEditsFromTxid"),
}
"""These calls need Kerberos or a real journal. `foreign_edits` makes their edits instead."""
_METHODS = [
    name
    for name, method in METHODS.items()
    if method.facts.category in (Category.READ, Category.WRITE) or "ECTopology" in name
    if name not in _WRITERS_CALLS | _NEED_OTHER_PARTS
]
_SHAPING = [
    *("mkdirs", "delete", "rename", "rename2", "getContentSummary", "getSnapshotDiffReport"),
    *("allowSnapshot", "disallowSnapshot", "createSnapshot", "deleteSnapshot"),
]
_WALKING = (
    *("getSnapshotDiffReport",) * 4,
    *("getContentSummary",) * 3,
    *("getQuotaUsage", "getSnapshotDiffReportListing", "delete", "delete", "getListing"),
    *("getBlockLocations", "listOpenFiles"),
)
_DISTURBING = (
    *("rename2", "rename2", "delete", "delete", "deleteSnapshot", "createSnapshot", "mkdirs"),
    *("setOwner", "setPermission", "truncate", "create"),
)
_FREQUENT = {
    **dict.fromkeys(("delete", "rename", "rename2", "createSnapshot", "deleteSnapshot"), 10),
    **dict.fromkeys(("create", "mkdirs", "append", "truncate", "allowSnapshot"), 5),
    **dict.fromkeys(("concat", "setReplication", "setStoragePolicy", "setQuota"), 3),
    **dict.fromkeys(("setPermission", "setOwner", "createEncryptionZone"), 3),
    **dict.fromkeys(("getContentSummary", "getSnapshotDiffReport"), 12),
    **dict.fromkeys(("getQuotaUsage", "getSnapshotDiffReportListing", "getListing"), 5),
}


def draw_events(dice: SimDice) -> list[Event]:
    """Returns the kinds of events of a seed, each as often as its weight says. A third of the seeds
    only change the shape of the tree, where the cleanup has most of its work."""
    events: dict[Event, int] = {
        _fill: 10,
        _change_many: 6,
        _nest: 3,
        _remove_project: 3,
        _disturb: 15,
        _count_a_deleted_tree: 3,
        Cluster.replay_some: 6,
        Cluster.restart: 3,
        Cluster.fail_over: 2,
    }
    methods = _SHAPING
    if dice.chance(2 / 3):
        methods = _METHODS
        events |= _features()
    events |= {any_call(name): _FREQUENT.get(name, 1) for name in methods}
    return [event for event, weight in some_kinds(events, dice).items() for _ in range(weight)]


def any_call(method: str) -> Callable[[Cluster], Awaitable[object]]:
    is_change = METHODS[method].facts.category is Category.WRITE
    return partial(Cluster.call_aside if is_change else _read, method=method)


def _features() -> dict[Event, int]:
    actions = {"add_block": 6, "complete": 6, "fsync": 3, "abandon_block": 2, "replace_datanode": 2}
    return {
        **{partial(writers.continue_a_file, action=one): n for one, n in actions.items()},
        **{partial(foreign_edits.log, make=make): n for make, n in foreign_edits.MAKERS.items()},
        _recover_blocks: 6,
        _pass_time: 3,
        _start_job: 5,
        _move_to_trash: 2,
        _repeat_a_call: 3,
        _send_odd_requests: 3,
        _lengthen_a_path: 1,
        **dict.fromkeys((features.encrypt_a_directory, features.stripe_a_directory), 2),
        **dict.fromkeys((features.cache_a_directory, features.satisfy_a_policy), 2),
        **dict.fromkeys(
            (features.list_for_webhdfs, features.list_in_batches, features.read_a_page), 2
        ),
        **dict.fromkeys((features.follow_events, foreign_edits.replay_another_history), 1),
        **dict.fromkeys((features.copy_a_zone, foreign_edits.go_back_in_time), 1),
    }


async def _read(cluster: Cluster, method: str) -> None:
    request, user = cluster.requests.make(method), cluster.user()
    if cluster.dice.chance(0.2):
        await cluster.read_from_follower(method, request, user)
        return
    reply = (await cluster.read(method, request, user)).reply
    while method == "getSnapshotDiffReportListing" and reply.done():
        page = reply.result()
        if isinstance(page, RemoteFault) or page.diffReport.cursor == _LAST_PAGE:
            return
        request = type(request).FromString(request.SerializeToString())
        request.cursor.CopyFrom(page.diffReport.cursor)
        reply = (await cluster.read(method, request, user)).reply


async def _disturb(cluster: Cluster) -> None:
    """Starts a call that walks a tree, and changes that tree in each of the call's pauses."""
    dice, (root, names) = cluster.dice, cluster.requests.paths.snapshot_root()
    method, cluster.focus, given = dice.pick(_WALKING), root, {}
    if "Diff" in method and names:
        await _change_many(cluster)
        await cluster.call("createSnapshot", "hdfs", snapshotRoot=root, snapshotName="last")
        given = {"snapshotRoot": root, "fromSnapshot": names[0]}
        given["toSnapshot"] = dice.pick((names[-1], "last", "last", ""))
    if method == "delete":
        reply = await cluster.call_aside(method, dice.pick(("ann", "bob")))
    else:
        request = cluster.requests.make(method, **given)
        reply = (await cluster.read(method, request, cluster.user())).reply
    changes = [dice.pick(_DISTURBING) for _ in range(3)]
    for _ in range(12):
        if reply.done():
            break
        await cluster.call(dice.pick(changes), "hdfs")
        await asyncio.sleep(0)
        await cluster.advance()
    cluster.focus = "/"
    if given and dice.chance(0.7):
        await cluster.call("deleteSnapshot", "hdfs", snapshotRoot=root, snapshotName="last")


async def _count_a_deleted_tree(cluster: Cluster) -> None:
    """Deletes snapshots while a summary counts a tree that only snapshots contain."""
    dice, (root, names) = cluster.dice, cluster.requests.paths.snapshot_root()
    for name in ("older", "newer"):
        cluster.focus = root
        await _change_many(cluster)
        await cluster.call("createSnapshot", "hdfs", snapshotRoot=root, snapshotName=name)
    cluster.focus = "/"
    await cluster.call(
        "delete", "hdfs", src=dice.pick(cluster.requests.paths.children(root) or [root])
    )
    cluster.active.clean_up()
    request = cluster.requests.make("getContentSummary", path=root)
    reply = (await cluster.read("getContentSummary", request, "hdfs")).reply
    for name in ("newer", "older", *names[:1]):
        for _ in range(0 if reply.done() else dice.below(dice.pick((4, 30)))):
            await asyncio.sleep(0)
        await cluster.call("deleteSnapshot", "hdfs", snapshotRoot=root, snapshotName=name)
        cluster.active.clean_up()


async def delete_counted_trees(cluster: Cluster) -> None:
    """Deletes a tree of a snapshot in each pause of a summary, which then meets directories whose
    children still await their deletion. Random events do that too rarely."""
    root, _ = cluster.requests.paths.snapshot_root()
    tops = [joined(root, f"counted{number}") for number in range(16)]
    for top in tops:
        await cluster.call("mkdirs", "hdfs", src=f"{top}/d/d", createParent=True)
    await cluster.call("createSnapshot", "hdfs", snapshotRoot=root, snapshotName="counted")
    await cluster.call("delete", "hdfs", src=tops.pop(), recursive=True)
    request = cluster.requests.make("getContentSummary", path=root)
    reply = (await cluster.read("getContentSummary", request, "hdfs")).reply
    while tops and not reply.done():
        await cluster.call("delete", "hdfs", src=tops.pop(), recursive=True)
        for _ in range(cluster.dice.below(8)):
            await asyncio.sleep(0)


async def _send_odd_requests(cluster: Cluster) -> None:
    """Makes several calls of any methods, most of which have a value that is refused."""
    usual, cluster.oddness = cluster.oddness, 0.4
    for _ in range(25):
        await any_call(cluster.dice.pick(_METHODS))(cluster)
    cluster.oddness = usual


async def _lengthen_a_path(cluster: Cluster) -> None:
    """Renames the ancestors of a file until its path does not fit into an edit."""
    top = cluster.requests.paths.new()
    path = top + "/d" * 10
    await cluster.call("create", src=f"{path}/file")
    file = f"/.reserved/.inodes/{cluster.plain.ns.last_inode_id}"
    if cluster.dice.chance(0.5):
        await cluster.call("recoverLease", src=file)
    while path != top:
        await cluster.call("rename2", src=path, dst=path + "n" * 7000)
        path = path.rpartition("/")[0]
    for method in ("append", "setPermission", "recoverLease", "truncate"):
        await cluster.call(method, src=file)


async def _repeat_a_call(cluster: Cluster) -> None:
    """Sends a call twice, with another change of the file or a failover in between."""
    method = cluster.dice.pick(("append", "truncate", "create", "delete", "rename2"))
    await cluster.call(method)
    await cluster.retry(cluster.dice.pick((Cluster.fail_over, _delete_open_files, None)))


async def _delete_open_files(cluster: Cluster) -> None:
    ns = cluster.plain.ns
    for path in [*map(ns.path_of_row, ns.open_files)][-2:]:
        await cluster.call("delete", src=path)


async def _fill(cluster: Cluster) -> None:
    if cluster.plain.ns.inode_count < _INODES_MAX:
        await writers.fill_a_directory(cluster)


async def _change_many(cluster: Cluster) -> None:
    """Makes the same call for most children of a directory."""
    dice, paths = cluster.dice, cluster.requests.paths
    method = dice.pick(("setOwner", "setReplication", "delete", "truncate", "rename2", "setTimes"))
    target = paths.existing(DIRECTORY)
    for path in paths.children(paths.existing().rpartition("/")[0]):
        if dice.chance(0.7):
            await cluster.call(method, src=path, dst=joined(target, path.rpartition("/")[2]))


async def _nest(cluster: Cluster) -> None:
    if cluster.plain.ns.inode_count < _INODES_MAX:
        path = cluster.requests.paths.new() + "/d" * cluster.dice.pick((3, 8, 20))
        await cluster.call("mkdirs", src=path)


async def _remove_project(cluster: Cluster) -> None:
    """Deletes the contents of a snapshottable directory, then its snapshots, then itself."""
    dice, paths = cluster.dice, cluster.requests.paths
    root, names = paths.snapshot_root()
    dice.shuffle(names)
    calls = [("delete", {"src": path}) for path in paths.children(root) if dice.chance(0.7)]
    calls += [("deleteSnapshot", {"snapshotRoot": root, "snapshotName": name}) for name in names]
    for method, given in [*calls, ("delete", {"src": root})]:
        await cluster.call(method, "hdfs", **given)
        await cluster.advance()


async def _move_to_trash(cluster: Cluster) -> None:
    trash = "/user/ann/.Trash/Current"
    await cluster.call("mkdirs", src=trash)
    await cluster.call("rename2", dst=joined(trash, cluster.dice.pick("abc")), moveToTrash=True)


def _recover_blocks(cluster: Cluster) -> None:
    cluster.datanodes.send_heartbeats(cluster.active)


async def _pass_time(cluster: Cluster) -> None:
    """Lets leases, tokens and trash expire, and the jobs that wait for a timer continue."""
    cluster.site.clock.ms += cluster.dice.pick((1000, 100_000, 2_000_000))
    for namenode in cluster.namenodes:
        cluster.datanodes.send_heartbeats(namenode)
    await cluster.wait(cluster.dice.pick((0.0, 1.0)))


def _start_job(cluster: Cluster) -> None:
    active, monitors = cluster.active, cluster.active.monitors
    jobs = (*(monitors.check_leases, monitors.trash.empty_all) * 2, active.expire_calls)
    active.start_job(cluster.dice.pick(jobs))
