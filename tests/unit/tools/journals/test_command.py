"""hdfsd journal: directories, live JournalNodes and exit codes; it changes nothing."""

from __future__ import annotations

import asyncio
import json
import re
import shutil
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import QuorumSettings
from hdfsd.base.ids import Address, NamespaceInfo, StorageInfo, TxId
from hdfsd.daemons.journalnode import JournalNodeDaemon
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.small_files import BYTES_MAX
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.codec import encode
from hdfsd.journal.node import layout
from hdfsd.journal.quorum.channels import JournalChannels
from hdfsd.journal.quorum.journal import QuorumJournal
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.tools.journals.command import main, parse, sources_of
from hdfsd.tools.journals.journal_sources import LiveJournal
from tests.support.edit_frames import deletions
from tests.support.real.commands import run_hdfsd

NAMESPACE = NamespaceInfo(StorageInfo(-67, 4711, 1700000000000, "CID-a"), "BP-1-127.0.0.1-1")
SETTINGS = QuorumSettings.from_configuration(Configuration.parse([], {}))


async def started(root: Path) -> list[JournalNodeDaemon]:
    nodes = []
    for index in range(3):
        keys = {
            "dfs.journalnode.rpc-address": "127.0.0.1:0",
            "dfs.journalnode.http-address": "127.0.0.1:0",
            "dfs.journalnode.edits.dir": f"{root}/jn{index}",
        }
        settings = JournalNodeSettings.from_configuration(Configuration.parse([], keys))
        node = JournalNodeDaemon(settings, RealPorts())
        await node.startup()
        nodes.append(node)
    return nodes


async def written(addresses: list[Address]) -> None:
    """Writes txids 1 to 5, finalized, and 6 to 9 in the open segment of a writer that died."""
    world = RealPorts()
    journal = QuorumJournal(
        JournalChannels(
            addresses,
            "ns1",
            NAMESPACE,
            network=world.network,
            clock=world.clock,
            dice=world.dice,
            user="hdfs",
            settings=SETTINGS,
        ),
        world.http_client,
    )
    try:
        await journal.format(NAMESPACE)
        await journal.recover()
        await journal.start_segment(TxId(1))
        await journal.write(TxId(1), 5, deletions(1, 5))
        await journal.finalize_segment(TxId(1), TxId(5))
        await journal.start_segment(TxId(6))
        await journal.write(TxId(6), 4, deletions(6, 9))
        for _ in range(2000):
            if all(row.acked_txid == 9 for row in journal.health()):
                return
            await asyncio.sleep(0.01)
        raise TimeoutError("a journal never had it all")
    finally:
        await journal.close()
        await world.http_client.close()


While = Callable[[list[str]], Awaitable[None]]


def with_quorum(root: Path, look: While | None = None) -> list[str]:
    """Writes to a quorum and returns its directories. `look` gets the addresses while it runs."""

    async def scenario() -> list[str]:
        nodes = await started(root)
        try:
            addresses = [node.rpc.address for node in nodes]
            await written(addresses)
            if look is not None:
                await look([str(address) for address in addresses])
        finally:
            for node in nodes:
                await node.shutdown()
        return [f"{root}/jn{index}/ns1" for index in range(3)]

    return asyncio.run(scenario())


@pytest.fixture(scope="module")
def made(tmp_path_factory: pytest.TempPathFactory) -> Path:
    root = tmp_path_factory.mktemp("quorum")
    with_quorum(root)
    return root


@pytest.fixture
def journals(made: Path, tmp_path: Path) -> list[str]:
    """Three journal directories that a test may damage."""
    for index in range(3):
        shutil.copytree(made / f"jn{index}", tmp_path / f"jn{index}")
    return [f"{tmp_path}/jn{index}/ns1" for index in range(3)]


def everything(directories: list[str]) -> dict[str, tuple[bytes, int]]:
    """Path → content and modification time of every file."""
    return {
        str(path): (path.read_bytes(), path.stat().st_mtime_ns)
        for directory in directories
        for path in sorted(Path(directory).rglob("*"))
        if path.is_file()
    }


def run(capsys: pytest.CaptureFixture[str], *words: str) -> tuple[int, str]:
    code = main(words)
    return code, capsys.readouterr().out


def segment(directory: str, name: str) -> Path:
    (path,) = Path(directory, "current").glob(name)
    return path


OPEN = "edits_inprogress_*6"
CLOSED = "edits_*1-*5"


def test_a_clean_quorum(journals: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    before = everything(journals)
    code, out = run(capsys, "verify", *journals)
    assert code == 0, out
    assert "On a majority (2 of 3): txids 1 to 9\n" in out
    assert out.endswith("\nclean\n")
    assert f"{journals[1]}: namespace 4711 of cluster CID-a; promised epoch 1" in out
    code, out = run(capsys, "recover", "--dry-run", *journals)
    assert code == 0
    assert "The segment would end at txid 9; txid 10 is next." in out
    assert out.endswith("Nothing was changed.\n")
    assert everything(journals) == before


def test_json(journals: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    code, out = run(capsys, "verify", "--json", *journals)
    found: dict[str, Any] = json.loads(out)
    assert (code, found["clean"], found["majority"]) == (0, True, 2)
    assert found["onMajority"] == [{"first": 1, "last": 9}]
    assert [s["inProgress"] for s in found["journals"][0]["segments"]] == [False, True]
    _, out = run(capsys, "recover", "--dry-run", "--json", *journals)
    forecast = json.loads(out)
    assert (forecast["epoch"], forecast["segment"], forecast["endTxId"]) == (2, 6, 9)
    assert set(forecast["journals"]) == set(journals)


def test_damage_is_found(journals: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    damaged = segment(journals[0], CLOSED)
    data = bytearray(damaged.read_bytes())
    data[60] ^= 4
    damaged.write_bytes(data)
    other = segment(journals[1], OPEN)
    other.write_bytes(other.read_bytes()[:8] + deletions(6, 7) + encode(ops.DeleteOp("/x", 1), 8))
    segment(journals[2], OPEN).unlink()
    code, out = run(capsys, "verify", *journals)
    assert code == 1
    assert f"PROBLEM: {journals[0]} {damaged.name} at offset" in out
    assert "wrong checksum of the op" in out
    assert f"txids 8 to 8 differ between {journals[0]} and {journals[1]}" in out
    assert f"NOTE: {journals[2]} lacks txids 6 to 7, which a majority holds" in out


def test_damage_of_small_files_and_other_namespaces(
    journals: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    Path(journals[0], "current/last-promised-epoch").write_text("many")
    version = Path(journals[1], "current/VERSION")
    version.write_text(version.read_text().replace("4711", "4712"))
    code, out = run(capsys, "verify", *journals)
    assert code == 1
    assert "last-promised-epoch at offset 0: b'many' is not a number" in out
    assert "the journals belong to different namespaces" in out


def test_a_half_done_recovery_is_read_as_the_journal_will(
    journals: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    # The journal persisted the decision and fetched the segment, then crashed before the rename.
    current = Path(journals[0], "current")
    path = segment(journals[0], OPEN)
    data = path.read_bytes()
    path.write_bytes(data[:8] + deletions(6, 7))
    (current / layout.fetched_name(6, 2)).write_bytes(data)
    state = qjournal.SegmentStateProto(startTxId=6, endTxId=9, isInProgress=True)
    accepted = qjournal.PersistedRecoveryPaxosData(segmentState=state, acceptedInEpoch=2)
    (current / "paxos").mkdir(exist_ok=True)
    (current / "paxos/6").write_bytes(layout.render_paxos(accepted))
    code, out = run(capsys, "verify", *journals)
    assert code == 0, out
    assert "accepted 6..9 in a recovery of epoch 2" in out
    _, out = run(capsys, "recover", "--dry-run", *journals)
    assert f"{journals[0]} has 6..9 in progress, writer epoch 1, accepted in epoch 2." in out


def test_live_journals(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    async def look(addresses: list[str]) -> None:
        uri = f"qjournal://{';'.join(addresses)}/ns1"
        before = everything([f"{tmp_path}/jn{index}" for index in range(3)])
        assert await asyncio.to_thread(main, ["verify", uri]) == 0
        mixed = ["verify", "--journal", "ns1", *addresses[:2], f"{tmp_path}/jn2/ns1"]
        assert await asyncio.to_thread(main, mixed) == 0
        assert await asyncio.to_thread(main, ["recover", "--dry-run", uri]) == 0
        assert everything([f"{tmp_path}/jn{index}" for index in range(3)]) == before
        wrong = ["verify", "--journal", "other", *addresses]
        assert await asyncio.to_thread(main, wrong) == 1

    with_quorum(tmp_path, look)
    out = capsys.readouterr().out
    assert out.count("On a majority (2 of 3): txids 1 to 9\n") == 2
    assert "promised epoch 1; last writer's epoch 1" in out
    assert "is only visible in its" in out
    assert "The segment would end at txid 9" in out
    assert "not formatted" in out


@pytest.mark.parametrize(
    ("words", "expected"), [(["verify"], ["6", "1"]), (["recover", "--dry-run"], ["6"])]
)
def test_segments_are_fetched_newest_first_and_only_if_needed(
    words: list[str], expected: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fetched, request = [], RealHttpClient.request

    async def recording(client: RealHttpClient, method: str, url: str, **options: Any) -> object:
        fetched.extend(re.findall(r"segmentTxId=(\d+)", url))
        return await request(client, method, url, **options)

    async def look(addresses: list[str]) -> None:
        monkeypatch.setattr(RealHttpClient, "request", recording)
        assert await asyncio.to_thread(main, [*words, "--journal", "ns1", addresses[0]]) == 0

    with_quorum(tmp_path, look)
    assert fetched == expected


def test_a_journal_that_is_down(journals: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    code, out = run(capsys, "verify", "--journal", "ns1", *journals[:2], "127.0.0.1:1")
    assert code == 1
    assert "PROBLEM: 127.0.0.1:1 can't be read: " in out
    code, out = run(
        capsys, "recover", "--dry-run", "--journal", "ns1", *journals[:2], "127.0.0.1:1"
    )
    assert code == 0
    assert "127.0.0.1:1 would not take part: it can't be read" in out


USAGES = [
    ([], "a command is missing"),
    (["mend"], "unknown command 'mend'"),
    (["verify", "--dry-run"], "unknown option '--dry-run'"),
    (["verify", "host:1"], "add --journal ID"),
    (["verify", "/no/such/dir"], "/no/such/dir is not a directory"),
    (["verify", "/usr"], "/usr is not a journal directory"),
    (["verify", "qjournal://h:1/"], "write qjournal://"),
    (["verify", "--journal", "j", "h:1", "h:1"], "a journal is named twice"),
    (["verify"], "no journals are named"),
    (["recover", "/usr"], "the NameNode recovers the journal when it becomes active"),
]


@pytest.mark.parametrize(("words", "text"), USAGES)
def test_usage(
    words: list[str],
    text: str,
    capsys: pytest.CaptureFixture[str],
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    assert main(words) == 2
    assert text in capsys.readouterr().err


def test_a_nameservice_of_a_federation_is_selected() -> None:
    keys = {"dfs.nameservices": "one,two"}
    for name, node in (("one", "j1"), ("two", "j2")):
        keys[f"dfs.namenode.shared.edits.dir.{name}"] = f"qjournal://{node}:1/of-{name}"
    conf = Configuration.parse([], keys)
    for words in (["-ns", "two"], ["--journal", "of-two"]):
        found = sources_of(parse(["verify", *words]), conf)
        assert found == [LiveJournal(Address("j2", 1), "of-two")]
    for words, error in (([], "with -ns: one, two"), (["-ns", "x"], "not in dfs.nameservices")):
        with pytest.raises(Exception, match=error):
            sources_of(parse(["verify", *words]), conf)


def test_salvage_reads_no_huge_version_file(tmp_path: Path) -> None:
    (version := tmp_path / "current/VERSION").parent.mkdir()
    with version.open("wb") as file:
        file.truncate(4 * BYTES_MAX)
    done = run_hdfsd("journal", "salvage", str(tmp_path))
    assert done.returncode != 0
    [message] = done.stderr.decode().splitlines()
    assert f"{version}: it has more than 16 MiB" in message
