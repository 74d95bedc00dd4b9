"""Rolling upgrades: prepared, followed by a standby, finalized and rolled back, in virtual time."""

from __future__ import annotations

import asyncio
import fnmatch
import json
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import (
    IllegalArgument,
    InconsistentStorage,
    IOFault,
    SafeModeFault,
    StorageError,
)
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.journal.editlog import segment
from hdfsd.journal.editlog.ops import RollingUpgradeFinalizeOp
from hdfsd.namenode.image.load import load
from hdfsd.namenode.state.state import new_namespace
from hdfsd.namenode.upgrade import rolling_rollback
from hdfsd.namenode.upgrade.rolling_rollback import MARKER, RollingRollback
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.small_namenode import (
    INFO,
    LivingNameNode,
    call,
    durable,
    exists,
    files,
    mkdirs,
    on_virtual_time,
    on_virtual_time_with_two,
)
from tests.support.waiting import until

CATCH_UP_SOON = {"dfs__ha__tail_edits__period": "100ms"}


class Crash(Exception):
    """The process ends here."""


async def ask(made: LivingNameNode, action: Any) -> Any:
    request = c.RollingUpgradeRequestProto(action=action)
    answer = await made.client.rolling_upgrade(request, call("rollingUpgrade"))
    return answer.rollingUpgradeInfo if answer.HasField("rollingUpgradeInfo") else None


def kept(made: LivingNameNode) -> list[str]:
    return [name for name in files(made) if "rollback" in name]


def test_a_standby_saves_the_image_where_the_segment_ends() -> None:
    async def story(one: LivingNameNode, two: LivingNameNode) -> None:
        await one.lifecycle.become_active()
        mkdirs(one, "/before")
        assert await ask(one, c.QUERY) is None
        started = await ask(one, c.START)
        assert (started.createdRollbackImages, started.finalizeTime) == (False, 0)
        assert (await ask(one, c.START)).startTime == started.startTime
        await until(lambda: two.lifecycle.rolling_upgrade.has_image)
        txid = int(kept(two)[0].rpartition("_")[2])
        segments = one.content.segments if one.content is not None else []
        assert txid in {segment.last_txid for segment in segments if not segment.in_progress}
        assert two.lifecycle.rolling_upgrade.info().startTime == started.startTime
        mkdirs(one, "/after")
        ended = await ask(one, c.FINALIZE)
        assert ended.status.finalized
        assert await ask(one, c.FINALIZE) is None
        await until(lambda: not kept(two))
        assert f"fsimage_{txid:019d}" in files(two)

    on_virtual_time_with_two(story, **CATCH_UP_SOON)


def test_a_second_upgrade_gets_an_image_of_its_own() -> None:
    async def story(one: LivingNameNode, two: LivingNameNode) -> None:
        await one.lifecycle.become_active()
        await ask(one, c.START)
        await until(lambda: two.lifecycle.rolling_upgrade.has_image)
        first = kept(two)
        await ask(one, c.FINALIZE)
        await until(lambda: not kept(two))
        await ask(one, c.START)
        await until(lambda: two.lifecycle.rolling_upgrade.has_image)
        assert kept(two) > first

    on_virtual_time_with_two(story, **CATCH_UP_SOON)


def test_an_image_that_precedes_the_standbys_is_kept_for_a_rollback() -> None:
    async def story(one: LivingNameNode, two: LivingNameNode) -> None:
        async def save() -> None:
            await one.client.save_namespace(c.SaveNamespaceRequestProto(), call("saveNamespace"))

        await one.lifecycle.become_active()
        await save()
        assert not kept(one)
        await ask(one, c.START)
        await save()
        first = kept(one)
        assert (await ask(one, c.QUERY)).createdRollbackImages
        assert not two.lifecycle.rolling_upgrade.has_image
        await save()
        await until(lambda: two.lifecycle.rolling_upgrade.has_image)
        assert kept(one) == first
        await ask(one, c.FINALIZE)
        await until(lambda: not kept(one) + kept(two))

    on_virtual_time_with_two(story, dfs__ha__tail_edits__period="2s")


def test_a_checkpoint_of_the_same_transaction_does_not_prevent_the_rollback_image() -> None:
    async def story(made: LivingNameNode) -> None:
        images, upgrade = made.lifecycle.images, made.lifecycle.rolling_upgrade
        saved = await images.save()
        checkpoint = asyncio.ensure_future(images.save())
        upgrade.keep(saved)
        await checkpoint
        await until(lambda: upgrade.has_image)

    on_virtual_time(story)


@pytest.mark.parametrize(
    ("own", "peers_status", "goes_on"),
    [
        ("nothing", None, False),
        ("nothing", {"createdRollbackImages": False}, False),
        ("nothing", {"createdRollbackImages": True}, True),
        ("rollback image", None, True),
        ("old layout", None, True),
        ("new upgrade", None, True),
    ],
)
def test_an_upgrade_without_any_rollback_image_was_rolled_back(
    own: str, peers_status: object, goes_on: bool
) -> None:
    """After Hadoop's rollback, the newest image still records the upgrade."""
    beans: list[object] = []

    async def jmx(_: HttpRequest) -> HttpResponse:
        return HttpResponse(200, body=json.dumps({"beans": beans}).encode())

    async def story(made: LivingNameNode) -> None:
        upgrade = made.lifecycle.rolling_upgrade
        made.state.namespace.retained.rolling_upgrade_start_ms = 1
        if own == "rollback image":
            await made.ports.disk.write_atomic(f"/name/{CURRENT}/fsimage_rollback_{0:019d}", b"")
        if own == "old layout":
            await as_of_hadoop_3_3(made)
        await made.lifecycle.start()
        await asyncio.sleep(10)
        await made.ports.http_server.serve(made.settings.peers[0].http, jmx)
        await asyncio.sleep(100)
        assert upgrade.in_progress, "the other NameNode has been absent, and is now starting"
        if own == "new upgrade":
            await made.lifecycle.become_active()
            await ask(made, c.FINALIZE)
            await ask(made, c.START)
        beans.append({"RollingUpgradeStatus": peers_status})
        await asyncio.sleep(100)
        assert upgrade.in_progress == goes_on

    on_virtual_time(story, dfs__namenode__http_address__ns1__nn2="nn1:9871")


def test_no_upgrade_begins_in_safe_mode_or_during_another_one() -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        await made.lifecycle.become_active()
        made.state.blocks.safe_mode.enter()
        with pytest.raises(SafeModeFault, match="Failed to start rolling upgrade"):
            await ask(made, c.START)
        made.state.blocks.lifecycle.leave_safe_mode(0, force=True)
        made.ports.disk.make_dirs("/name/previous")
        with pytest.raises(InconsistentStorage, match="Finalize or rollback first"):
            await ask(made, c.START)

    on_virtual_time(story)


class Rollback:
    """Rolls the directories of a stopped NameNode back, as its next start would."""

    def __init__(self, made: LivingNameNode, monkeypatch: pytest.MonkeyPatch) -> None:
        content: Any = made.content
        monkeypatch.setattr(
            rolling_rollback, "open_journal", lambda *_: content.open() if content else None
        )
        self.made = made
        self.work = RollingRollback(made.settings, made.ports, made.storage, made.writer, "hdfs")

    async def run(self) -> None:
        await self.made.lifecycle.stop()
        await self.work.run()
        self.made.load()


@pytest.mark.parametrize("ha", [False, True])
def test_a_rollback_returns_to_the_beginning(ha: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        if ha:
            await made.lifecycle.become_active()
        mkdirs(made, "/before")
        if ha:
            await ask(made, c.START)
            await made.lifecycle.become_standby()
            saved = await made.lifecycle.images.save()
            made.lifecycle.rolling_upgrade.keep(saved)
            await until(lambda: made.lifecycle.rolling_upgrade.has_image)
            await made.lifecycle.become_active()
        else:
            with pytest.raises(IOFault, match="Safe mode should be turned ON"):
                await ask(made, c.START)
            made.state.blocks.safe_mode.enter()
            assert (await ask(made, c.START)).createdRollbackImages
            assert not made.state.blocks.safe_mode.active
        mkdirs(made, "/after")
        await durable(made)
        await made.lifecycle.images.save_namespace()
        rollback = Rollback(made, monkeypatch)
        await rollback.run()
        assert kept(made) == []
        assert not rollback.work.was_interrupted
        assert not made.lifecycle.rolling_upgrade.in_progress
        await made.lifecycle.start()
        if ha:
            await made.lifecycle.become_active()
        assert (exists(made, "/before"), exists(made, "/after")) == (True, False)
        mkdirs(made, "/again")
        await durable(made)

    on_virtual_time(story, ha=ha)


def test_an_interrupted_rollback_is_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    """After each of its steps."""

    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        mkdirs(made, "/before")
        made.state.blocks.safe_mode.enter()
        await ask(made, c.START)
        mkdirs(made, "/after")
        await durable(made)
        rollback = Rollback(made, monkeypatch)
        await made.lifecycle.stop()
        disk, calls, limit = made.ports.disk, 0, 0
        changing = {n: getattr(disk, n) for n in ("rename", "remove", "write_atomic")}

        def interrupted(name: str) -> Any:
            async def act(*words: Any) -> None:
                nonlocal calls
                calls += 1
                if calls > limit:
                    raise Crash
                await changing[name](*words)

            return act

        for name in changing:
            monkeypatch.setattr(disk, name, interrupted(name), raising=False)
        while True:
            limit, calls = limit + 1, 0
            made.storage.image_dirs, made.storage.edits_dirs = ["/name"], ["/name"]
            try:
                await rollback.work.run()
            except Crash, StorageError:
                assert rollback.work.was_interrupted or limit == 1
            else:
                break
        assert limit > 5
        made.storage.image_dirs, made.storage.edits_dirs = ["/name"], ["/name"]
        made.load()
        await made.lifecycle.start()
        assert (exists(made, "/before"), exists(made, "/after")) == (True, False)

    on_virtual_time(story, ha=False)


def test_there_is_nothing_to_roll_back_to(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(made: LivingNameNode) -> None:
        before = files(made)
        with pytest.raises(StorageError, match="no rolling upgrade was prepared"):
            await Rollback(made, monkeypatch).work.run()
        assert files(made) == before
        await made.ports.disk.write_atomic(f"/name/{CURRENT}/{MARKER}", b"7\n")
        await Rollback(made, monkeypatch).work.run()
        assert files(made) == before

    on_virtual_time(story)


async def as_of_hadoop_3_3(*namenodes: LivingNameNode) -> None:
    for made in namenodes:
        made.state.info = replace(INFO, storage=replace(INFO.storage, layout_version=-66))
        await made.storage.write_info(made.state.info, "a date")


def layout_of(made: LivingNameNode, pattern: str) -> int:
    """Returns the layout version in the newest name file that matches."""
    name = max(fnmatch.filter(files(made), pattern))
    data = made.ports.disk.read(f"/name/{CURRENT}/{name}", limit=1 << 24)
    if name.startswith("edits"):
        return segment.read_header(data, name)[0]
    return load(data, new_namespace(made.settings, "hdfs", 0), name).layout_version


def test_the_layout_of_hadoop_3_3_is_written_until_the_upgrade_is_finalized() -> None:
    nvdimm = c.SetStoragePolicyRequestProto(src="/", policyName="ALL_NVDIMM")

    async def story(one: LivingNameNode, two: LivingNameNode) -> None:
        await as_of_hadoop_3_3(one, two)
        await one.lifecycle.become_active()
        await ask(one, c.START)
        await until(lambda: two.lifecycle.rolling_upgrade.has_image)
        assert (layout_of(one, "edits_inprogress*"), layout_of(two, "fsimage_0*[0-9][0-9]")) == (
            -66,
            -66,
        )
        with pytest.raises(IllegalArgument, match=r"NVDIMM_SUPPORT unsupported at .* version -66"):
            one.client.set_storage_policy(nvdimm, call("setStoragePolicy"))
        await ask(one, c.FINALIZE)
        await until(lambda: not kept(two))
        assert [made.storage.read_info() for made in (one, two)] == [INFO, INFO]
        assert (layout_of(one, "edits_inprogress*"), two.state.info) == (-67, INFO)
        one.client.set_storage_policy(nvdimm, call("setStoragePolicy"))

    on_virtual_time_with_two(story, **CATCH_UP_SOON)


def test_the_end_of_an_earlier_upgrade_leaves_the_rollback_image() -> None:
    """A NameNode that starts may replay that edit, because its newest ordinary image is older."""

    async def story(made: LivingNameNode) -> None:
        image = f"fsimage_rollback_{9:019d}"
        await made.ports.disk.write_atomic(f"/name/{CURRENT}/{image}", b"")
        await as_of_hadoop_3_3(made)
        made.lifecycle.rolling_upgrade.replayed(RollingUpgradeFinalizeOp(1))
        await asyncio.sleep(60)
        assert (kept(made), made.state.info.storage.layout_version) == ([image], -66)

    on_virtual_time(story)
