"""The handlers of zones with a KMS that is slow, dead or refuses, and across failovers."""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.config.settings.namenode import TrashSettings
from hdfsd.base.errors import AccessControl, IOFault, StandbyError
from hdfsd.base.ports.key_provider import KmsUnreachable
from hdfsd.namenode.background.trash_emptier import TrashEmptier
from hdfsd.protocol.wire.messages import client_namenode, encryption
from simulator.ports.key_provider import SimKeyProvider
from tests.support.fakes.zones import ZoneRig, play

ONE_KEY = {"hadoop.security.kms.client.encrypted.key.cache.size": "1"}
BATCHES = {"dfs.namenode.reencrypt.batch.size": "2"}


def test_refused_zones() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        with pytest.raises(AccessControl, match="required for operation createEncryptionZone"):
            await rig.zone("/z", user="bob")
        assert kms.calls == 0
        with pytest.raises(IOFault, match="Must specify a key name"):
            await rig.zone("/z", "")
        with pytest.raises(IOFault, match="Key other doesn't exist"):
            await rig.zone("/z", "other")

    play(story)


def test_a_namenode_without_a_kms_creates_no_plain_file_in_a_zone() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        other = ZoneRig(None, active=False)
        rig.replay_into(other)
        other.activate()
        with pytest.raises(IOFault, match=r"set hadoop\.security\.key\.provider\.path"):
            await other.create("/z/f", call_id=1)
        with pytest.raises(IOFault, match="since no key provider is available"):
            await other.zone("/y", call_id=2)
        await other.step_down()

    play(story)


def test_keys_are_fetched_ahead_and_a_dead_kms_stops_only_new_files_in_zones() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        kms.delay_s, kms.failure = lambda: 60, lambda: KmsUnreachable("no answer")
        began_s = asyncio.get_running_loop().time()
        keys = {(await rig.create(f"/z/{n}")).fileEncryptionInfo.key for n in range(150)}
        waiting = [asyncio.create_task(rig.create(f"/z/late{n}")) for n in range(3)]
        await asyncio.sleep(0)
        await rig.create("/plain")
        assert (len(keys), asyncio.get_running_loop().time()) == (150, began_s)
        failures = await asyncio.gather(*waiting, return_exceptions=True)
        assert [type(failure) for failure in failures] == [KmsUnreachable] * 3
        assert (kms.calls, rig.state.namespace.lookup("/z/late0")) == (3, -1)
        kms.failure = lambda: None
        assert (await rig.create("/z/late0")).HasField("fileEncryptionInfo")

    play(story)


def test_the_first_keys_are_asked_for_only_so_often() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        await rig.step_down()
        other = ZoneRig(kms, active=False, **{"dfs.namenode.edekcacheloader.max-retries": "2"})
        rig.replay_into(other)
        kms.calls, kms.failure = 0, lambda: KmsUnreachable("no answer")
        other.activate()
        await asyncio.sleep(60)
        assert kms.calls == 3
        await other.step_down()

    play(story)


def test_a_create_that_waited_checks_everything_again() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        await rig.zone("/next", "n")
        kms.delay_s = lambda: 5
        await rig.create("/z/first")
        attempts = [asyncio.create_task(rig.create("/z/f", call_id=7)) for _ in range(2)]
        await asyncio.sleep(1)
        await rig.does("delete", client_namenode.DeleteRequestProto(src="/z", recursive=True))
        await rig.does("rename", client_namenode.RenameRequestProto(src="/next", dst="/z"))
        first, retry = await asyncio.gather(*attempts)
        assert (first.fileEncryptionInfo.keyName, retry) == ("n", first)

        late = asyncio.create_task(rig.create("/z/late"))
        await asyncio.sleep(1)
        await rig.step_down()
        with pytest.raises(StandbyError):
            await late

    play(story, **ONE_KEY)


def test_retries_at_another_namenode_get_the_same_replies() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z", call_id=1)
        created = await rig.create("/z/f", call_id=2)
        await rig.reencrypt("/z", call_id=3)
        other = ZoneRig(kms, active=False)
        rig.replay_into(other)
        other.activate()
        await other.zone("/z", call_id=1)
        await other.reencrypt("/z", call_id=3)
        assert await other.create("/z/f", call_id=2) == created
        assert other.log.frames == []
        rig.recall_into(other)
        assert await other.create("/z/f", call_id=2) == created
        await other.step_down()

    play(story)


def test_appends_get_the_key_unless_they_are_raw() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        info = (await rig.create("/z/f")).fileEncryptionInfo
        for path, expected in (("/z/f", info.key), ("/.reserved/raw/z/f", b"")):
            await rig.does(
                "complete", client_namenode.CompleteRequestProto(src=path, clientName="c")
            )
            request = client_namenode.AppendRequestProto(src=path, clientName="c")
            assert (await rig.does("append", request)).stat.fileEncryptionInfo.key == expected

    play(story)


async def five_old_files(rig: ZoneRig, kms: SimKeyProvider) -> list[str]:
    await rig.zone("/z")
    paths = [f"/z/d{n // 2}/f{n}" for n in range(5)]
    for path in paths:
        await rig.create(path)
    kms.roll("k")
    kms.delay_s = lambda: 1
    await rig.reencrypt("/z")
    return paths


def test_a_reencryption_continues_after_a_failover_and_a_dead_kms() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        paths = await five_old_files(rig, kms)
        await asyncio.sleep(1.5)
        shown = rig.progress()
        assert (shown.state, shown.lastFile) == (encryption.PROCESSING, "/z/d0/f1")
        await rig.step_down()
        other = ZoneRig(kms, active=False, **BATCHES)
        rig.replay_into(other)
        kms.failure = lambda: KmsUnreachable("no answer")
        other.activate()
        await asyncio.sleep(30)
        assert (other.progress().state, other.progress().numFailures) == (encryption.SUBMITTED, 0)
        kms.failure = lambda: None
        await asyncio.sleep(60)
        assert (other.progress().state, other.progress().numReencrypted) == (
            encryption.COMPLETED,
            5,
        )
        assert {other.info(path).ezKeyVersionName for path in paths} == {"k@1"}
        await other.step_down()

    play(story, **BATCHES)


def test_a_cancelled_reencryption_stores_no_more_keys() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        paths = await five_old_files(rig, kms)
        await asyncio.sleep(1.5)
        await rig.reencrypt("/z", cancel=True)
        assert (await rig.create("/z/new")).fileEncryptionInfo.ezKeyVersionName == "k@1"
        await asyncio.sleep(10)
        assert [rig.info(path).ezKeyVersionName[-1] for path in paths] == list("11000")
        assert (rig.progress().canceled, rig.progress().numReencrypted) == (True, 2)

    play(story, **BATCHES)


def test_files_that_the_kms_refuses_count_as_failures() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await five_old_files(rig, kms)
        kms.failure = lambda: AccessControl("not allowed")
        await asyncio.sleep(10)
        assert (rig.progress().state, rig.progress().numFailures) == (encryption.COMPLETED, 5)

    play(story, **BATCHES)


def test_the_emptier_visits_the_trash_of_zones() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await rig.zone("/z")
        for name in ("Current/z/f", "200101000000/z/f"):
            await rig.create(f"/z/.Trash/bob/{name}")
        trash = TrashSettings(kept_ms=1000, checkpoint_ms=1000, clean=False, homes="/user")
        await TrashEmptier(rig.state, rig.clock, trash).empty_all()
        request = client_namenode.GetListingRequestProto(src="/z/.Trash/bob", startAfter=b"")
        (checkpoint,) = rig.ask("get_listing", request).dirList.partialListing
        assert checkpoint.path not in (b"Current", b"200101000000")

    play(story)


def test_a_throttled_reencryption_pauses_after_each_batch() -> None:
    async def story(rig: ZoneRig, kms: SimKeyProvider) -> None:
        await five_old_files(rig, kms)
        loop, commit = asyncio.get_running_loop(), rig.state.commit

        def slow_commit(ops: Any, now_ms: int) -> None:
            rig.clock.ms += 10_000
            commit(ops, now_ms)

        rig.state.commit = slow_commit  # type: ignore[method-assign]
        began_s, done = loop.time(), []
        for at_s in (20, 50, 80):
            await asyncio.sleep(began_s + at_s - loop.time())
            done.append(rig.progress().numReencrypted)
        assert done == [2, 4, 5]

    play(story, **BATCHES, **{"dfs.namenode.reencrypt.throttle.limit.updater.ratio": "0.25"})
