"""Driver. Each kind of change has a story, which makes it and lets the rival undo it.

A story ends in a state in which a second execution of its call would be noticed. A test ties
`STORIES` to wire.methods.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any

from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.wire.messages import acl, encryption, xattr
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.cluster import USER
from simulator.repeats.trial import BLOCK_BYTES, WRITER, Trial, View, creation
from simulator.workload import MODE
from simulator.zone_client import KEY

Story = Callable[[Trial], Awaitable[None]]
Step = tuple[str, dict[str, Any]]
"""A method and the fields of its request."""

MAY_FAIL = ("addBlock", "append")
"""The calls whose replies describe an open file, and can't be given once their writer has gone
on."""
UNSET, MINUS_ONE = (1 << 63) - 1, (1 << 64) - 1
_ENTRY = acl.AclEntryProto
_ANN = _ENTRY(type=_ENTRY.USER, scope=_ENTRY.ACCESS, permissions=_ENTRY.PERM_ALL, name="ann")
_DEFAULT = _ENTRY(type=_ENTRY.USER, scope=_ENTRY.DEFAULT, permissions=_ENTRY.PERM_ALL, name="ann")
_BASE = [
    _ENTRY(type=kind, scope=_ENTRY.ACCESS, permissions=_ENTRY.READ_EXECUTE)
    for kind in (_ENTRY.USER, _ENTRY.GROUP, _ENTRY.OTHER)
]
_COLOR = xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name="color", value=b"red")


def _toggles(t: Trial) -> list[tuple[Step, Step, View | None]]:
    """Returns pairs of calls that undo each other, each with the view that shows them. The trial's
    directory has an empty file, a subdirectory and a cache pool of its own."""
    f, d, pool = t.file, f"{t.directory}/d", {"poolName": f"pool{t.number}"}
    acls, other = t.seen_by("getAclStatus", src=d), f"{t.directory}/other"
    policy = {"ecPolicyName": _layout(t).name}
    new_pool = {"poolName": f"new{t.number}"}
    pools = t.seen_by("listCachePools", prevPoolName="")

    def call(method: str, **fields: Any) -> Step:
        return method, fields

    def quota(names: int) -> Step:
        return call("setQuota", path=d, namespaceQuota=names, storagespaceQuota=UNSET)

    def mode(bits: int) -> Step:
        return call("setPermission", src=f, permission=acl.FsPermissionProto(perm=bits))

    def times(mtime_ms: int) -> Step:
        return call("setTimes", src=f, mtime=mtime_ms, atime=MINUS_ONE)

    gone, with_ann = call("delete", src=other, recursive=True), [*_BASE, _ANN]
    return [
        (call("mkdirs", src=other, masked=MODE, createParent=False), gone, None),
        (call("create", **creation(other)), gone, None),
        (
            call("rename", src=f, dst=other),
            call("rename2", src=other, dst=f, overwriteDest=False),
            None,
        ),
        (mode(0o666), mode(0o600), None),
        (call("setOwner", src=f, username="ann"), call("setOwner", src=f, username=USER), None),
        (times(5), times(6), None),
        (
            call("setReplication", src=f, replication=2),
            call("setReplication", src=f, replication=1),
            None,
        ),
        (quota(5), quota(MINUS_ONE), t.seen_by("getQuotaUsage", path=d)),
        (
            call("setStoragePolicy", src=d, policyName="WARM"),
            call("unsetStoragePolicy", src=d),
            None,
        ),
        (
            call("modifyAclEntries", src=d, aclSpec=[_ANN]),
            call("removeAclEntries", src=d, aclSpec=[_ANN]),
            acls,
        ),
        (
            call("modifyAclEntries", src=d, aclSpec=[_DEFAULT]),
            call("removeDefaultAcl", src=d),
            acls,
        ),
        (call("setAcl", src=d, aclSpec=with_ann), call("removeAcl", src=d), acls),
        (
            call("setXAttr", src=f, xAttr=_COLOR, flag=xattr.XATTR_CREATE),
            call("removeXAttr", src=f, xAttr=_COLOR),
            t.seen_by("listXAttrs", src=f),
        ),
        (call("allowSnapshot", snapshotRoot=d), call("disallowSnapshot", snapshotRoot=d), None),
        (
            call("append", src=f, clientName=WRITER),
            call("complete", src=f, clientName=WRITER),
            t.seen_by("isFileClosed", src=f),
        ),
        (
            call("append", src=f, clientName=WRITER),
            call("recoverLease", src=f, clientName="another"),
            t.seen_by("isFileClosed", src=f),
        ),
        (call("setErasureCodingPolicy", src=d), call("unsetErasureCodingPolicy", src=d), None),
        (
            call("enableErasureCodingPolicy", **policy),
            call("disableErasureCodingPolicy", **policy),
            t.seen_by("getErasureCodingPolicies"),
        ),
        (
            call("enableErasureCodingPolicy", **policy),
            call("removeErasureCodingPolicy", **policy),
            t.seen_by("getErasureCodingPolicies"),
        ),
        (call("addCachePool", info=_pool(**new_pool)), call("removeCachePool", **new_pool), pools),
        (
            call("modifyCachePool", info=_pool(**pool, limit=5)),
            call("modifyCachePool", info=_pool(**pool, limit=6)),
            pools,
        ),
    ]


def _pool(**fields: Any) -> pb.CachePoolInfoProto:
    return pb.CachePoolInfoProto(groupName="staff", **fields)


def _layout(t: Trial) -> Layout:
    return Layout("xor", 2, 1, 1024 * (t.number + 1))


async def _toggle(t: Trial) -> None:
    """The story of every call in `_toggles`."""
    pairs = [pair for pair in _toggles(t) if t.method in (pair[0][0], pair[1][0])]
    own, undoing, view = t.dice.pick(pairs)
    await t.create(t.file)
    await t.ask("mkdirs", src=f"{t.directory}/d", masked=MODE, createParent=False)
    if "Pool" in t.method:
        await t.ask("addCachePool", info=_pool(poolName=f"pool{t.number}"))
    if "ecPolicyName" in own[1]:
        await t.ask("addErasureCodingPolicies", ecPolicies=[described(0, _layout(t))])
    if own[0] != t.method:
        await t.ask(own[0], **own[1])
        own, undoing = undoing, own
    await t.change(own[0], view, **own[1])
    await t.ask(undoing[0], **undoing[1])


async def _truncate(t: Trial) -> None:
    await t.create(t.file)
    await t.append(t.file, BLOCK_BYTES + 100)
    length = t.dice.pick((0, 50, BLOCK_BYTES))
    await t.change("truncate", t.closed_listing, src=t.file, newLength=length, clientName=WRITER)
    await t.closed_listing()
    await t.append(t.file, 10)


async def _concat(t: Trial) -> None:
    async def write(path: str) -> None:
        await t.create(path)
        await t.append(path, 10)

    source = f"{t.directory}/source"
    await write(t.file)
    await write(source)
    await t.change("concat", trg=t.file, srcs=[source])
    await write(source)


async def _create_symlink(t: Trial) -> None:
    await t.reply_to("createSymlink", target="/", link=t.file, dirPerm=MODE, createParent=True)


async def _satisfy_storage_policy(t: Trial) -> None:
    view = t.seen_by("listXAttrs", src=t.directory)
    await t.reply_to("satisfyStoragePolicy", view, src=t.directory)
    (mark,) = (await t.ask("listXAttrs", src=t.directory)).xAttrs
    await t.ask("removeXAttr", src=t.directory, xAttr=mark)


async def _block(t: Trial) -> None:
    """The story of a writer's calls about a block to which nothing is written."""

    async def view() -> object:
        located = await t.ask("getBlockLocations", src=t.file, offset=0, length=BLOCK_BYTES)
        last = located.locations.lastBlock.b
        # A NameNode that knows no replica of an empty block shows a length of 1.
        return last.blockId, last.generationStamp, max(1, last.numBytes)

    writer = {"src": t.file, "clientName": WRITER}
    await t.create(t.file, closes=False)
    if t.method == "addBlock":
        block = (await t.reply_to("addBlock", view, **writer)).block
        await t.ask("abandonBlock", b=block.b, src=t.file, holder=WRITER)
        return
    block = (await t.ask("addBlock", **writer)).block
    if t.method == "abandonBlock":
        await t.change("abandonBlock", view, b=block.b, src=t.file, holder=WRITER)
        await t.ask("addBlock", **writer)
    elif t.method == "fsync":
        await t.change("fsync", view, src=t.file, client=WRITER, lastBlockLength=10)
        await t.ask("fsync", src=t.file, client=WRITER, lastBlockLength=20)
    else:
        newer = (await t.ask("updateBlockForPipeline", block=block.b, clientName=WRITER)).block.b
        nodes = {"newNodes": [node.id for node in block.locs], "storageIDs": block.storageIDs}
        await t.reply_to(
            t.method, view, clientName=WRITER, oldBlock=block.b, newBlock=newer, **nodes
        )


async def _snapshot(t: Trial) -> None:
    root = {"snapshotRoot": t.directory}
    named, view = {**root, "snapshotName": "s"}, t.seen_by("getSnapshotListing", **root)
    await t.ask("allowSnapshot", **root)
    if t.method == "createSnapshot":
        await t.change("createSnapshot", view, **named)
        await t.ask("deleteSnapshot", **named)
        return
    await t.ask("createSnapshot", **named)
    if t.method == "deleteSnapshot":
        await t.change("deleteSnapshot", view, **named)
        await t.ask("createSnapshot", **named)
    else:
        await t.change("renameSnapshot", view, **root, snapshotOldName="s", snapshotNewName="t")
        await t.ask("renameSnapshot", **root, snapshotOldName="t", snapshotNewName="s")


async def _directive(t: Trial) -> None:
    info, pool = pb.CacheDirectiveInfoProto, f"pool{t.number}"
    view = t.seen_by("listCacheDirectives", prevId=0, filter=info(pool=pool))
    await t.ask("addCachePool", info=_pool(poolName=pool))
    if t.method == "addCacheDirective":
        added = await t.reply_to(t.method, view, info=info(path=t.file, pool=pool))
        await t.ask("removeCacheDirective", id=added.id)
        return
    number = (await t.ask("addCacheDirective", info=info(path=t.file, pool=pool))).id
    if t.method == "removeCacheDirective":
        await t.change(t.method, view, id=number)
    else:
        await t.change(t.method, view, info=info(id=number, replication=2))
        await t.ask(t.method, info=info(id=number, replication=1))


async def _add_policy(t: Trial) -> None:
    view, layout = t.seen_by("getErasureCodingPolicies"), _layout(t)
    await t.change("addErasureCodingPolicies", view, ecPolicies=[described(0, layout)])
    await t.ask("removeErasureCodingPolicy", ecPolicyName=layout.name)


async def _zone(t: Trial) -> None:
    """The story of both calls. The rival replaces the zone by an ordinary directory."""
    zone = f"{t.directory}/zone"
    directory = {"src": zone, "masked": MODE, "createParent": False}
    await t.ask("mkdirs", **directory)
    if t.method == "createEncryptionZone":
        await t.change(t.method, src=zone, keyName=KEY)
    else:
        await t.ask("createEncryptionZone", src=zone, keyName=KEY)
        await t.reply_to(t.method, action=encryption.START_REENCRYPT, zone=zone)
    await t.ask("delete", src=zone, recursive=True)
    await t.ask("mkdirs", **directory)


async def _token(t: Trial) -> None:
    """No call lists tokens, but a second execution would have another outcome."""
    if t.method == "getDelegationToken":
        await t.reply_to(t.method, renewer=USER)
        return
    token = (await t.ask("getDelegationToken", renewer=USER)).token
    await t.reply_to(t.method, token=token)
    if t.method == "renewDelegationToken":
        await t.ask("cancelDelegationToken", token=token)


async def _rolling_upgrade(t: Trial) -> None:
    async def view() -> object:
        return (await t.ask(t.method, action=pb.QUERY)).rollingUpgradeInfo.startTime

    own, undoing = t.dice.pick(((pb.START, pb.FINALIZE), (pb.FINALIZE, pb.START)))
    await t.ask(t.method, action=undoing)
    await t.change(t.method, view, action=own)
    await t.ask(t.method, action=undoing)


STORIES: dict[str, Story] = {
    **dict.fromkeys(("mkdirs", "create", "delete", "rename", "rename2"), _toggle),
    **dict.fromkeys(("append", "complete", "recoverLease"), _toggle),
    **dict.fromkeys(("setPermission", "setOwner", "setTimes", "setReplication"), _toggle),
    **dict.fromkeys(("setQuota", "setStoragePolicy", "unsetStoragePolicy"), _toggle),
    **dict.fromkeys(("modifyAclEntries", "removeAclEntries", "removeDefaultAcl"), _toggle),
    **dict.fromkeys(("setAcl", "removeAcl", "setXAttr", "removeXAttr"), _toggle),
    **dict.fromkeys(("allowSnapshot", "disallowSnapshot"), _toggle),
    **dict.fromkeys(("setErasureCodingPolicy", "unsetErasureCodingPolicy"), _toggle),
    **dict.fromkeys(("enableErasureCodingPolicy", "disableErasureCodingPolicy"), _toggle),
    **dict.fromkeys(("addCachePool", "modifyCachePool", "removeCachePool"), _toggle),
    **dict.fromkeys(("addBlock", "abandonBlock", "fsync", "updatePipeline"), _block),
    **dict.fromkeys(("createSnapshot", "deleteSnapshot", "renameSnapshot"), _snapshot),
    **{f"{verb}CacheDirective": _directive for verb in ("add", "modify", "remove")},
    **{f"{verb}DelegationToken": _token for verb in ("get", "renew", "cancel")},
    **dict.fromkeys(("createEncryptionZone", "reencryptEncryptionZone"), _zone),
    "removeErasureCodingPolicy": _toggle,
    "addErasureCodingPolicies": _add_policy,
    "truncate": _truncate,
    "concat": _concat,
    "createSymlink": _create_symlink,
    "satisfyStoragePolicy": _satisfy_storage_policy,
    "rollingUpgrade": _rolling_upgrade,
}
"""The story of each method."""
WITH_BLOCKS = {method for method, story in STORIES.items() if story in (_block, _truncate, _concat)}
