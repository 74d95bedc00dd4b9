"""Keys of the NameNode change the same answers in Hadoop's NameNode and in ours."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.protocol.wire.messages import acl
from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.snapshot_side import QUOTA_DONT_SET, UNSIGNED, Marks, Side
from tests.interop.snapshot_steps import Step

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(900)]

SWITCHES = (
    "dfs.namenode.snapshot.capture.openfiles",
    "dfs.namenode.snapshot.skip.capture.accesstime-only-change",
    "dfs.namenode.snapshotdiff.allow.snap-root-descendant",
    "dfs.namenode.snapshot.trashroot.enabled",
    "dfs.namenode.posix.acl.inheritance.enabled",
    "dfs.permissions.allow.owner.set.quota",
    "dfs.permissions.ContentSummary.subAccess",
)
NAMES = ("open", "read")
LIMITS = {"dfs.namenode.max.objects": "20", "dfs.namenode.list.openfiles.num.responses": "2"}


def mode(bits: int) -> acl.FsPermissionProto:
    return acl.FsPermissionProto(perm=bits)


async def steps(side: Side, *lines: tuple[Any, ...]) -> None:
    for verb, *arguments in lines:
        assert (await side.do(Step(verb, tuple(arguments)))).startswith("ok"), verb


async def answer(side: Side, method: str, user: str = "", **fields: Any) -> str:
    async def ask() -> str:
        await side.call(method, user, **fields)
        return "ok"

    return await side.told(ask())


async def snapshots(side: Side) -> list[object]:
    await steps(
        side,
        ("mkdirs", "@/d/sub", True),
        ("create", "@/d/read", 0, False),
        ("setTimes", "@/d/read", 1, 1),
        ("create", "@/d/open", 100, False),
        ("allowSnapshot", "@/d"),
    )
    with side.appending("/k/d/open") as writer:
        await steps(side, ("createSnapshot", "@/d", "s"))
        writer.write(bytes(2000))
    await side.call("setTimes", src="/k/d/read", mtime=UNSIGNED, atime=2)
    kept = [(await side.call("getFileInfo", src=f"/k/d/.snapshot/s/{n}")).fs for n in NAMES]
    return [
        f"length {kept[0].length}, access time {kept[1].access_time}",
        await side.content("@/d/.snapshot/s/open"),
        await side.difference("@/d", "s", ""),
        await side.difference("@/d/sub", "s", ""),
        (await side.call("getServerDefaults")).serverDefaults.snapshotTrashRootEnabled,
    ]


async def permissions(side: Side) -> list[object]:
    await steps(
        side,
        ("mkdirs", "@/team/a", True),
        ("setPermission", "@/team", 0o1777),
        ("mkdirs", "@/acl", False),
        ("modifyAclEntries", "@/acl", "d:u:ann:rwx"),
    )
    await side.call("setOwner", src="/k/team", username="ann")
    modes = {"masked": mode(0o700), "unmasked": mode(0o777)}
    await side.call("mkdirs", src="/k/acl/sub", createParent=False, **modes)
    quotas = {"namespaceQuota": 7, "storagespaceQuota": QUOTA_DONT_SET}
    return [
        await answer(side, "setQuota", "ann", path="/k/team/a", **quotas),
        await answer(side, "setQuota", "bob", path="/k/team/a", **quotas),
        await answer(side, "setQuota", "ann", path="/k/team", **quotas),
        await answer(side, "getContentSummary", "bob", path="/k/team"),
        await answer(side, "getContentSummary", "bob", path="/k/acl"),
        (await side.call("getFileInfo", src="/k/acl/sub")).fs.permission.perm & 0o777,
    ]


async def limits(side: Side) -> list[object]:
    opened = [await side.do(Step("open", (f"@/f{number}",))) for number in range(10)]
    page = await side.call("listOpenFiles", id=0, path="/", types=["ALL_OPEN_FILES"])
    return [*opened, len(page.entries), page.hasMore]


@pytest.mark.parametrize("value", ["true", "false"])
def test_both_answer_alike(new_hadoop: NewHadoop, value: str) -> None:
    async def story(side: Side) -> list[object]:
        try:
            await side.prepare()
            return [*await snapshots(side), *await permissions(side), *await limits(side)]
        finally:
            await side.close()

    found = {}
    for kind in (HADOOP, HDFSD):
        with running_server(new_hadoop(), kind, dict.fromkeys(SWITCHES, value) | LIMITS) as cluster:
            found[kind] = asyncio.run(story(Side(kind, cluster.conf, "/k", Marks())))
    assert found[HDFSD] == found[HADOOP]
    captured = "length 100, access time 2" if value == "true" else "length 2100, access time 1"
    assert found[HADOOP][0] == captured
    assert any("Exceeded the configured number" in str(one) for one in found[HADOOP])
