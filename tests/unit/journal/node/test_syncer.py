"""JournalNodes on real sockets that fetch missing segments from each other."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.errors import IOFault, NoSuchMethod, RemoteFault
from hdfsd.base.ids import Address, Epoch, StorageInfo, TxId
from hdfsd.daemons.journalnode import JournalNodeDaemon
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.clock import RealClock
from hdfsd.io.files.disk import RealDisk
from hdfsd.journal.editlog import segment
from hdfsd.journal.node.effects import (
    Append,
    CloseSegment,
    Effect,
    FinalizeSegment,
    Format,
    NoteCommitted,
    OpenSegment,
    PersistPromise,
)
from hdfsd.journal.node.peers import Peer
from hdfsd.journal.node.state import Segment
from hdfsd.journal.node.store import JournalStore
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL
from tests.support.edit_frames import frames
from tests.support.real.ports import free_ports
from tests.support.sizes import SetSizes
from tests.support.waiting import until

STORAGE = StorageInfo(-67, 4711, 1700000000000, "CID-a")
DEADLINE_S = 90
NO_PEER = "all addresses in dfs.namenode.shared.edits.dir belong to this"


def written(first: int, last: int, *, finalize: bool = True) -> list[Effect]:
    effects: list[Effect] = [
        OpenSegment(TxId(first), -67),
        Append(TxId(first), TxId(last), frames(first, last)),
        CloseSegment(TxId(first), trim=finalize),
    ]
    return [*effects, FinalizeSegment(TxId(first), TxId(last))] if finalize else effects


def dotted(name: str) -> str:
    """Converts an argument's name to a key: `__` becomes a hyphen, `_` a dot."""
    return name.replace("__", "-").replace("_", ".")


class Rig:
    """Three JournalNodes that are configured as peers."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.hosts = ["127.0.0.1"] * 3
        self.ports = free_ports(6)
        self.nodes: dict[int, JournalNodeDaemon] = {}
        self.scan_period = "0"

    async def furnish(self, index: int, *effects: Effect) -> None:
        http: Any = None
        store = JournalStore(
            f"{self.root}/jn{index}/ns1", disk=RealDisk(), http=http, clock=RealClock()
        )
        for effect in (Format(STORAGE), *effects):
            await store.execute(effect)
        store.close()

    def settings(self, index: int, **other: str) -> JournalNodeSettings:
        peers = ";".join(
            f"{host}:{port}" for host, port in zip(self.hosts, self.ports, strict=False)
        )
        keys = {
            "dfs.nameservices": "ns1",
            "dfs.namenode.shared.edits.dir": f"qjournal://{peers}/ns1",
            "dfs.journalnode.rpc-address": f"{self.hosts[index]}:{self.ports[index]}",
            "dfs.journalnode.http-address": f"{self.hosts[index]}:{self.ports[3 + index]}",
            "dfs.journalnode.edits.dir": f"{self.root}/jn{index}",
            "dfs.journalnode.sync.interval": "50",
            "hdfsd.metadata.scan.period": self.scan_period,
            **{f"dfs.journalnode.{dotted(key)}": value for key, value in other.items()},
        }
        return JournalNodeSettings.from_configuration(Configuration.parse([], keys))

    async def start(self, index: int, **other: str) -> None:
        self.nodes[index] = JournalNodeDaemon(self.settings(index, **other), RealPorts())
        await self.nodes[index].startup()

    async def stop(self) -> None:
        for node in self.nodes.values():
            await node.shutdown()

    def current(self, index: int) -> Path:
        return self.root / f"jn{index}/ns1/current"

    def segments(self, index: int) -> dict[str, bytes]:
        return {p.name: p.read_bytes() for p in self.current(index).glob("edits_*")}

    def has_fetched_one(self, index: int) -> bool:
        """Whether it has fetched one segment and deleted the temporary directory."""
        fetched = self.root / f"jn{index}/ns1/edits.sync"
        return self.journal(index).sync_status.segments_synced == 1 and not fetched.exists()

    def journal(self, index: int) -> Any:
        return self.nodes[index].node.journal("ns1")

    async def ask(self, index: int, method: str, request: Any) -> Any:
        world = RealPorts()
        address = Address(self.hosts[index], self.ports[index])
        client = RpcClient(world.network, address, QJOURNAL_PROTOCOL, user="t", dice=world.dice)
        try:
            return await client.call(method, request, deadline_ms=20_000)
        finally:
            await client.close()


def play(root: Path, story: Callable[[Rig], Awaitable[None]]) -> None:
    async def run() -> None:
        rig = Rig(root)
        try:
            await story(rig)
        finally:
            await rig.stop()

    asyncio.run(run())


def new_epoch(epoch: int) -> qjournal.NewEpochRequestProto:
    return qjournal.NewEpochRequestProto(
        jid={"identifier": "ns1"},
        epoch=epoch,
        nsInfo={
            "buildVersion": "",
            "unused": 0,
            "blockPoolID": "BP",
            "softwareVersion": "3.4.1",
            "storageInfo": {
                "layoutVersion": 4294967229,
                "namespceID": 4711,
                "clusterID": "CID-a",
                "cTime": 1700000000000,
            },
        },
    )


def test_missed_segments_are_fetched_and_replace_stale_copies(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0, *written(1, 5), *written(6, 9), *written(10, 12, finalize=False))
        await rig.furnish(1, *written(1, 5))
        await rig.furnish(2, *written(1, 5), *written(6, 7, finalize=False))
        for index in range(3):
            await rig.start(index)
        name = "edits_0000000000000000006-0000000000000000009"
        await until(lambda: all(rig.has_fetched_one(index) for index in (1, 2)))
        for index in (1, 2):
            segments = rig.segments(index)
            assert segments[name] == rig.segments(0)[name]
            assert "edits_inprogress_0000000000000000006" not in segments
            assert rig.journal(index).acceptor.state.segments[6] == Segment(TxId(6), TxId(9), True)
            # Segments in progress on a peer are not decided yet: recovery handles them.
            assert 10 not in rig.journal(index).acceptor.state.segments
        assert "edits_inprogress_0000000000000000006.stale" in rig.segments(2)

    play(tmp_path, story)


def test_a_damaged_copy_is_refused_and_another_one_taken(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        for index in (0, 1):
            await rig.furnish(index, *written(1, 5))
        await rig.furnish(2)
        name = "edits_0000000000000000001-0000000000000000005"
        whole = rig.segments(1)[name]
        (rig.current(0) / name).write_bytes(whole[:40] + b"\0" + whole[41:])
        for index in range(3):
            await rig.start(index)
        await until(lambda: rig.journal(2).sync_status.segments_synced == 1)
        assert rig.segments(2)[name] == whole

    play(tmp_path, story)


def test_damaged_segments_are_never_installed(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        for index in (0, 1):
            await rig.furnish(index, *written(1, 5))
            name = "edits_0000000000000000001-0000000000000000005"
            whole = rig.segments(index)[name]
            damaged = whole[:-1] if index else whole[:-7] + b"garbage"
            (rig.current(index) / name).write_bytes(damaged)
        await rig.furnish(2)
        for index in range(3):
            await rig.start(index)
        await until(lambda: rig.journal(2).sync_status.rounds >= 2)
        assert rig.segments(2) == {}
        assert rig.journal(2).acceptor.state.segments == {}

    play(tmp_path, story)


@pytest.mark.parametrize("kind", ["flipped", "short", "deleted"])
def test_the_scanner_finds_damage_and_a_peer_heals_it(tmp_path: Path, kind: str) -> None:
    async def story(rig: Rig) -> None:
        rig.scan_period = "50ms"
        for index in (0, 1):
            await rig.furnish(index, *written(1, 5), *written(6, 9))
        await rig.start(0)
        path = rig.current(0) / "edits_0000000000000000001-0000000000000000005"
        whole, journal = path.read_bytes(), rig.journal(0)
        await until(lambda: journal.sync_status.segments_verified >= 2)
        assert not journal.acceptor.state.damaged
        if kind == "deleted":
            path.unlink()
        else:
            short = whole.removesuffix(frames(5, 5))
            path.write_bytes(short if kind == "short" else whole[:-1] + bytes([whole[-1] ^ 1]))
        await until(lambda: journal.acceptor.state.damaged)
        assert str(path) in journal.acceptor.state.damaged[0].damage
        await rig.start(1)
        await until(lambda: journal.sync_status.segments_repaired == 1)
        assert rig.segments(0) == rig.segments(1)
        assert not journal.acceptor.state.damaged

    play(tmp_path, story)


def test_two_peers_refute_a_wrong_committed_txid(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        for index, committed in enumerate((1 << 32, 4, 5)):
            await rig.furnish(index, *written(1, 5), NoteCommitted(TxId(committed)))
        for index in (0, 1):
            await rig.start(index)
        await until(lambda: rig.journal(0).sync_status.rounds >= 3)
        assert rig.journal(0).acceptor.state.committed == 1 << 32
        await rig.start(2)
        await until(lambda: not any(rig.journal(index).lag_txns for index in range(3)))
        assert (rig.current(0) / "committed-txid").read_bytes() == (5).to_bytes(8)

    play(tmp_path, story)


def test_sync_can_be_switched_off(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0, *written(1, 5))
        await rig.furnish(1)
        await rig.start(0)
        await rig.start(1, enable_sync="false")
        await until(lambda: rig.journal(0).sync_status.rounds >= 2)
        assert rig.journal(1).sync_status.rounds == 0
        assert rig.segments(1) == {}

    play(tmp_path, story)


def test_an_empty_journal_formats_itself_and_votes_when_it_has_caught_up(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0, PersistPromise(Epoch(7)), *written(1, 5))
        await rig.furnish(
            1, PersistPromise(Epoch(6)), *written(1, 5), *written(6, 8, finalize=False)
        )
        await rig.start(2, enable_sync_format="true")
        await rig.start(0)
        # One of the two peers is not enough: the other may have newer transactions.
        await asyncio.sleep(0.3)
        assert not rig.current(2).exists()
        await rig.start(1)
        await until(lambda: bool(rig.current(2).exists() and rig.segments(2)))
        assert rig.segments(2) == rig.segments(0)
        state = rig.journal(2).acceptor.state
        assert state.storage == STORAGE
        assert state.promised == 7
        assert (rig.current(2) / "last-promised-epoch").read_bytes() == b"7\n"
        # 6..8 may be committed, with an acknowledgement that this journal has lost.
        with pytest.raises(IOFault, match="takes no part in recoveries"):
            await rig.ask(2, "newEpoch", new_epoch(8))
        assert (rig.current(2) / "last-promised-epoch").read_bytes() == b"7\n"
        for index in (0, 1):
            await rig.ask(index, "newEpoch", new_epoch(8))
        await _finish_6_to_8(rig)
        await until(lambda: not (rig.current(2) / "learning-until").exists())
        assert state.learn_until is None
        await rig.ask(2, "newEpoch", new_epoch(9))

    async def _finish_6_to_8(rig: Rig) -> None:
        info = {"journalId": {"identifier": "ns1"}, "epoch": 8}
        accept = qjournal.AcceptRecoveryRequestProto(
            reqInfo={**info, "ipcSerialNumber": 1},
            stateToAccept={"startTxId": 6, "endTxId": 8, "isInProgress": True},
            fromURL=f"http://127.0.0.1:{rig.ports[4]}/getJournal?jid=ns1&segmentTxId=6",
        )
        finish = qjournal.FinalizeLogSegmentRequestProto(
            reqInfo={**info, "ipcSerialNumber": 2}, startTxId=6, endTxId=8
        )
        for index in (0, 1):
            await rig.ask(index, "acceptRecovery", accept)
            await rig.ask(index, "finalizeLogSegment", finish)

    play(tmp_path, story)


def test_peers_on_the_same_port_of_other_addresses_are_peers(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async def story(rig: Rig) -> None:
        rig.hosts = [f"127.0.0.{number}" for number in (1, 2, 3)]
        rig.ports = [rig.ports[0]] * 3 + [rig.ports[3]] * 3
        for index in (0, 1):
            await rig.furnish(index, *written(1, 5))
            await rig.start(index)
        await rig.start(2, enable_sync_format="true")
        await until(lambda: rig.current(2).exists() and rig.segments(2) == rig.segments(0))
        # A recovery URL of a peer is not mistaken for this journal's own either.
        segment = f":{rig.ports[3]}/getJournal?jid=ns1&segmentTxId=6"
        own = [rig.journal(2).is_own_url(f"http://{host}{segment}") for host in rig.hosts]
        assert own == [False, False, True]

    play(tmp_path, story)
    assert NO_PEER not in caplog.text


def test_a_journalnode_on_all_local_addresses_warns_that_it_has_no_peer(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async def story(rig: Rig) -> None:
        rig.hosts = [f"127.0.0.{number}" for number in (1, 2, 3)]
        rig.ports = [rig.ports[0]] * 3 + [rig.ports[3]] * 3
        await rig.start(0, rpc__bind__host="0.0.0.0")

    play(tmp_path, story)
    (warning,) = [record for record in caplog.records if record.name == "hdfsd.journal.node.server"]
    assert NO_PEER in warning.getMessage()


def test_a_journalnode_without_configured_peers_warns(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    async def story(rig: Rig) -> None:
        node = JournalNodeDaemon(replace(rig.settings(0), journals=()), RealPorts())
        await node.startup()
        await node.shutdown()

    play(tmp_path, story)
    (warning,) = [record for record in caplog.records if record.name == "hdfsd.journal.node.server"]
    assert "dfs.namenode.shared.edits.dir names no JournalNodes" in warning.getMessage()


def test_learning_survives_a_restart(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0)
        store_root = tmp_path / "jn2/ns1"
        http: Any = None
        store = JournalStore(str(store_root), disk=RealDisk(), http=http, clock=RealClock())
        await store.execute(Format(STORAGE, Epoch(4), TxId(9)))
        store.close()
        await rig.start(2)
        with pytest.raises(IOFault, match="up to txid 9"):
            await rig.ask(2, "newEpoch", new_epoch(5))

    play(tmp_path, story)


def test_without_the_key_an_empty_journal_waits_for_a_namenode(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        for index in (0, 1):
            await rig.furnish(index, *written(1, 5))
            await rig.start(index)
        await rig.start(2)
        await until(lambda: rig.journal(0).sync_status.rounds >= 3)
        assert not rig.current(2).exists()

    play(tmp_path, story)


def test_a_journal_of_another_namespace_is_not_copied(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0, *written(1, 5))
        await rig.furnish(1, Format(StorageInfo(-67, 99, 1, "CID-b")))
        await rig.start(0)
        await rig.start(1)
        await until(lambda: rig.journal(1).sync_status.rounds >= 2)
        assert rig.segments(1) == {}

    play(tmp_path, story)


def test_divergence_is_reported(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(0, *written(1, 5))
        await rig.furnish(1, *written(1, 6))
        await rig.start(0)
        await rig.start(1)
        await until(lambda: bool(rig.journal(1).sync_status.divergent))
        (cause,) = rig.journal(1).sync_status.divergent
        assert f"1..5 on 127.0.0.1:{rig.ports[0]} overlaps the local segment 1..6" in cause

    play(tmp_path, story)


def test_the_identity_of_a_peer_without_get_storage_info(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Hadoop before 3.5 reveals it when it refuses a foreign namespace; so does hdfsd."""

    async def story(rig: Rig) -> None:
        await rig.furnish(0, PersistPromise(Epoch(3)), *written(1, 5))
        await rig.start(0)
        world = RealPorts()
        peer = Peer(
            Address("127.0.0.1", rig.ports[0]),
            "ns1",
            network=world.network,
            http=world.http_client,
            dice=world.dice,
            user="t",
            timeout_ms=20_000,
        )
        known = await peer.identify()
        assert (known.storage, known.promised, known.highest_txid) == (STORAGE, 3, 5)

        async def not_there(method: str, *_: Any, **more: Any) -> Any:
            if method == "getStorageInfo":
                raise NoSuchMethod("Unknown method getStorageInfo")
            return await call(method, *_, **more)

        call = peer._inter.call
        monkeypatch.setattr(peer._inter, "call", not_there)
        assert await peer.identify() == known
        await peer.close()
        await world.http_client.close()

    play(tmp_path, story)


def test_an_unformatted_peer_says_so(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.start(0)
        world = RealPorts()
        peer = Peer(
            Address("127.0.0.1", rig.ports[0]),
            "ns1",
            network=world.network,
            http=world.http_client,
            dice=world.dice,
            user="t",
            timeout_ms=20_000,
        )
        with pytest.raises(RemoteFault, match="not formatted"):
            await peer.identify()
        await peer.close()
        await world.http_client.close()

    play(tmp_path, story)


async def start_segment(rig: Rig, index: int, first: int) -> None:
    info = qjournal.RequestInfoProto(
        journalId=qjournal.JournalIdProto(identifier="ns1"), epoch=1, ipcSerialNumber=first
    )
    request = qjournal.StartLogSegmentRequestProto(reqInfo=info, txid=first, layoutVersion=-67)
    await rig.ask(index, "startLogSegment", request)


def test_a_segment_that_was_open_at_the_restart_is_fetched_when_the_next_one_starts(
    tmp_path: Path,
) -> None:
    async def story(rig: Rig) -> None:
        for index, last in enumerate((9, 9, 6)):
            await rig.furnish(index, *written(1, 5), *written(6, last, finalize=False))
            await rig.start(index, sync_interval="3600000")
        await until(lambda: rig.journal(2).sync_status.rounds == 1)
        for index in (0, 1):
            await rig.nodes[index].shutdown()
            unfinished = rig.current(index) / "edits_inprogress_0000000000000000006"
            unfinished.unlink()
            finalized = unfinished.with_name("edits_0000000000000000006-0000000000000000009")
            finalized.write_bytes(segment.header() + frames(6, 9))
            await rig.start(index, sync_interval="3600000")
        await start_segment(rig, 2, 10)
        await until(lambda: rig.has_fetched_one(2))
        assert rig.segments(0).items() <= rig.segments(2).items()
        assert rig.journal(2).lag_txns == 0

    play(tmp_path, story)


def test_a_missed_segment_is_lag_while_no_peer_supplies_it(tmp_path: Path) -> None:
    async def story(rig: Rig) -> None:
        await rig.furnish(2, *written(1, 5), *written(10, 12))
        await rig.start(2)
        await until(lambda: rig.journal(2).sync_status.rounds >= 1)
        assert rig.journal(2).lag_txns == 4
        await rig.furnish(0, *written(1, 5), *written(6, 9), *written(10, 12))
        await rig.start(0)
        await until(lambda: rig.journal(2).lag_txns == 0)
        assert rig.segments(2) == rig.segments(0)

    play(tmp_path, story)


def test_old_segments_are_compared_again_only_after_a_reload(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, set_sizes: SetSizes
) -> None:
    asked: list[int] = []
    read_segments = Peer.read_segments

    async def noted(peer: Peer, since_txid: int, known: Any) -> Any:
        asked.append(since_txid)
        return await read_segments(peer, since_txid, known)

    async def story(rig: Rig) -> None:
        for index in range(3):
            await rig.furnish(index, *written(1, 2), *written(3, 4), *written(5, 6))
            await rig.start(index, enable_sync=str(index == 2).lower())
        await until(lambda: len(asked) >= 4)
        assert asked[:4] == [0, 0, 6, 6]
        (rig.current(2) / f"edits_{3:019}-{4:019}").unlink()
        rig.journal(2)._discard_state()
        await until(lambda: rig.has_fetched_one(2))
        assert rig.segments(2) == rig.segments(0)
        assert rig.journal(2).lag_txns == 0

    monkeypatch.setattr(Peer, "read_segments", noted)
    set_sizes(compared_segments=1)
    set_sizes(listed_names_step=2)
    play(tmp_path, story)
