"""The trash of all users, in virtual time."""

from __future__ import annotations

import asyncio
from datetime import datetime

import pytest

from hdfsd.journal.editlog.ops import DeleteOp, EditOp, RenameOp
from hdfsd.namenode.background.trash_emptier import TrashEmptier
from hdfsd.protocol.wire.messages import acl, client_namenode
from tests.support.fakes.small_namenode import LivingNameNode, call, on_virtual_time, settings

c = client_namenode
MINUTE_S = 60
TRASH = {"fs__trash__interval": "10", "fs__trash__checkpoint__interval": "4"}
ALICE, BOB = "/user/alice/.Trash", "/user/bob/.Trash"


async def active(made: LivingNameNode, *paths: str) -> None:
    """Makes the NameNode active at a multiple of 20 minutes, with these directories."""
    await made.lifecycle.start()
    await made.lifecycle.become_active()
    await asyncio.sleep(20 * MINUTE_S - made.ports.clock.wall_ms() / 1000 % (20 * MINUTE_S))
    make(made, *paths)


def make(made: LivingNameNode, *paths: str) -> None:
    for path in paths:
        mode = acl.FsPermissionProto(perm=0o700)
        request = c.MkdirsRequestProto(src=path, masked=mode, createParent=True)
        made.client.mkdirs(request, call("mkdirs"))


def names(made: LivingNameNode, directory: str) -> list[str]:
    ns = made.state.namespace
    return sorted(ns.names[row].decode() for row in ns.children.rows.get(ns.lookup(directory), ()))


def moment(made: LivingNameNode) -> str:
    return datetime.fromtimestamp(made.ports.clock.wall_ms() // 1000).strftime("%y%m%d%H%M%S")


async def logged(made: LivingNameNode) -> list[EditOp]:
    assert made.lifecycle.committer is not None
    assert made.content is not None
    await made.lifecycle.committer.durable()
    return [op for op, _ in made.content.ops() if isinstance(op, DeleteOp | RenameOp)]


def test_checkpoints_come_and_go() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(
            made, f"{ALICE}/Current/a", f"{BOB}/Current/b", "/user/carol", "/x/.Trash/Current"
        )
        await asyncio.sleep(3 * MINUTE_S)
        assert names(made, ALICE) == ["Current"]
        await asyncio.sleep(MINUTE_S)
        first = moment(made)
        assert (names(made, ALICE), names(made, BOB)) == ([first], [first])
        assert names(made, f"{ALICE}/{first}") == ["a"]
        make(made, f"{ALICE}/Current/later")
        await asyncio.sleep(4 * MINUTE_S)
        assert names(made, ALICE) == [first, moment(made)]
        await asyncio.sleep(4 * MINUTE_S)
        assert first in names(made, BOB), "it is eight minutes old"
        await asyncio.sleep(4 * MINUTE_S)
        assert (len(names(made, ALICE)), names(made, BOB)) == (1, [])
        await asyncio.sleep(4 * MINUTE_S)
        assert names(made, ALICE) == []
        assert names(made, "/x/.Trash") == ["Current"]
        changes = await logged(made)
        assert [type(op) for op in changes] == [RenameOp] * 3 + [DeleteOp] * 3

    on_virtual_time(story, **TRASH)


@pytest.mark.parametrize("keys", [{}, {"fs__trash__checkpoint__interval": "4"}])
def test_no_trash_no_emptier(keys: dict[str, str]) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/Current")
        await asyncio.sleep(3600)
        assert names(made, ALICE) == ["Current"]

    on_virtual_time(story, **keys)


def test_only_the_active_does_it() -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/Current")
        await made.lifecycle.become_standby()
        await asyncio.sleep(3600)
        assert names(made, ALICE) == ["Current"]
        await made.lifecycle.become_active()
        await asyncio.sleep(5 * MINUTE_S)
        assert names(made, ALICE) != ["Current"]

    on_virtual_time(story, **TRASH)


def test_not_in_safe_mode(caplog: pytest.LogCaptureFixture) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/Current")
        made.state.blocks.safe_mode.enter()
        await asyncio.sleep(5 * MINUTE_S)
        assert names(made, ALICE) == ["Current"]
        assert "not emptying the trash: the NameNode is in safe mode" in caplog.text

    on_virtual_time(story, **TRASH)


@pytest.mark.parametrize("clean", ["false", "true"])
def test_what_is_no_checkpoint(caplog: pytest.LogCaptureFixture, clean: str) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/notes", f"{ALICE}/notes/x", f"{ALICE}/200101000000")
        await asyncio.sleep(5 * MINUTE_S)
        assert names(made, ALICE) == ([] if clean == "true" else ["notes"])
        assert f"Unexpected item in trash: {ALICE}/notes" in caplog.text

    on_virtual_time(story, fs__trash__clean__trashroot__enable=clean, **TRASH)


def test_what_is_protected_stays_and_others_go_on(caplog: pytest.LogCaptureFixture) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/200101000000/x", f"{BOB}/200101000000/x")
        await asyncio.sleep(5 * MINUTE_S)
        assert (names(made, ALICE), names(made, BOB)) == (["200101000000"], [])
        assert f"can't empty the rest of {ALICE}" in caplog.text

    on_virtual_time(story, fs__protected__directories=f"{ALICE}/200101000000", **TRASH)


def test_a_wide_trash_is_listed_in_steps(caplog: pytest.LogCaptureFixture) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, f"{ALICE}/Current", *(f"{ALICE}/x{number}" for number in range(1200)))
        emptier = TrashEmptier(made.state, made.ports.clock, settings(**TRASH).trash)
        emptying, seen = asyncio.ensure_future(emptier.empty_all()), set()
        while not emptying.done():
            seen.add(sum("Unexpected item" in record.message for record in caplog.records))
            await asyncio.sleep(0)
        assert seen == {0, 499, 999, 1200}
        assert moment(made) in names(made, ALICE)

    on_virtual_time(story)


@pytest.mark.parametrize("enabled", [True, False])
def test_snapshottable_directories_get_a_trash_that_is_emptied(enabled: bool) -> None:
    async def story(made: LivingNameNode) -> None:
        await active(made, "/old/.Trash/ann/Current/a", "/new")
        for root in ("/old", "/new"):
            request = c.AllowSnapshotRequestProto(snapshotRoot=root)
            made.client.allow_snapshot(request, call("allowSnapshot"))
        await made.lifecycle.become_standby()
        await made.lifecycle.become_active()
        await asyncio.sleep(4 * MINUTE_S + 1)
        assert (names(made, "/old/.Trash/ann") != ["Current"]) == enabled
        ns = made.state.namespace
        assert names(made, "/new") == [".Trash"] * enabled
        if enabled:
            assert ns.permissions[ns.perms[ns.lookup("/new/.Trash")]] == (
                "hdfs",
                "supergroup",
                0o1777,
            )
        reply = made.client.get_server_defaults(c.GetServerDefaultsRequestProto(), call())
        assert reply.serverDefaults.snapshotTrashRootEnabled == enabled

    on_virtual_time(story, **TRASH, dfs__namenode__snapshot__trashroot__enabled=str(enabled))
