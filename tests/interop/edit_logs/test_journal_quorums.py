"""Quorums of Hadoop's JournalNodes and ours, with Hadoop's writer and ours, through crashes.

Whichever implementation writes, recovers and tails: both readers return every acknowledged
transaction as it was written, and none that was not acknowledged in its place.
"""

from __future__ import annotations

import itertools
import re
import signal
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from hdfsd.base.errors import QuorumLost
from hdfsd.journal.editlog.files import finalized_name, inprogress_name
from hdfsd.journal.editlog.segment import header
from tests.interop.hadoop import Hadoop
from tests.interop.journals import (
    ANSWER_SECONDS,
    HADOOP,
    HDFSD,
    JavaWriter,
    JournalJvm,
    JournalNodes,
    OurWriter,
    RawWriter,
    Refused,
    Writer,
    frames_of,
    journal_nodes,
    paths_of,
)

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

FINALIZED = re.compile(r"edits_\d{19}-\d{19}")

QUORUMS = {
    "3 ours": ("o1", "o2", "o3"),
    "2 ours, 1 Hadoop's": ("o1", "h1", "o2"),
    "1 ours, 2 Hadoop's": ("h1", "o1", "h2"),
    "3 Hadoop's": ("h1", "h2", "h3"),
}
KINDS = {
    name: HADOOP if name.startswith("h") else HDFSD for name in ("h1", "h2", "h3", "o1", "o2", "o3")
}
IN_THE_GATE = {
    "2 ours, 1 Hadoop's: hadoop, hdfsd, without o2",
    "1 ours, 2 Hadoop's: hdfsd, hadoop, without o1",
    "2 ours, 1 Hadoop's: hdfsd, hadoop, hdfsd",
    "Hadoop fetches our torn copy",
}
"""The gate runs these scenarios, and the release check all others."""


@dataclass
class Peers:
    """JournalNodes of both implementations; each scenario has its own journal on three of them."""

    nodes: JournalNodes
    jvm: JournalJvm
    _numbers: Iterator[int] = field(default_factory=itertools.count)

    def new_id(self) -> str:
        return f"journal{next(self._numbers)}"

    def writer(self, kind: str, names: Sequence[str], journal_id: str) -> Writer:
        addresses = self.nodes.addresses(names)
        if kind == HADOOP:
            return self.jvm.writer(addresses, journal_id)
        return OurWriter(addresses, journal_id)

    @contextmanager
    def frozen(self, *names: str) -> Iterator[None]:
        """The JournalNodes accept connections and requests, but reply only afterwards."""
        for name in names:
            self.nodes.signal(name, signal.SIGSTOP)
        try:
            yield
        finally:
            for name in names:
                self.nodes.signal(name, signal.SIGCONT)

    def successor(self, kind: str, names: Sequence[str], journal_id: str, *late: str) -> Writer:
        """A writer that has recovered the journal on every running JournalNode. Two would be enough
        for it; but while the third has an unacknowledged transaction, Hadoop's reader may show it.
        `late` ones take no part in the decision and only receive it."""
        writer = self.writer(kind, names, journal_id)
        with self.frozen(*late):
            writer.recover()
        running = [name for name in names if self.nodes.is_running(name)]
        end = time.monotonic() + ANSWER_SECONDS
        while len({newest_finalized(self.nodes.current(n, journal_id)) for n in running}) > 1:
            assert time.monotonic() < end, "a journal lacks the segment that was recovered"
            writer.go_on(0.05)
        return writer

    def read(self, names: Sequence[str], journal_id: str, first: int = 1) -> dict[int, str]:
        """What a NameNode reads when it takes over; Hadoop's reader and ours must agree.

        This holds when every transaction was acknowledged. Hadoop's standby applies only a part: it
        relies on the newest committed txid that the writer has sent, while ours compares the
        journals.
        """
        theirs, ours = self.writer(HADOOP, names, journal_id), self.writer(HDFSD, names, journal_id)
        found = dict(ours.read(first))
        assert theirs.read(first, durable=False) == found
        told = theirs.read(first)
        assert told == {txid: path for txid, path in found.items() if txid in told}
        theirs.close()
        ours.close()
        return found

    def read_after_recovery(self, names: Sequence[str], journal_id: str) -> dict[int, str]:
        """What our reader returns before the successor has written anything.

        If a former writer's last transaction was not on every journal, Hadoop's reader may return
        one too many or one too few: its JournalNodes do not update their edit cache after a
        recovery, and it uses the first two replies. The next segment corrects this.
        """
        ours = self.writer(HDFSD, names, journal_id)
        found = ours.read()
        ours.close()
        return dict(found)


def newest_finalized(current: Path) -> str:
    names = (path.name for path in current.iterdir())
    return max((name for name in names if FINALIZED.fullmatch(name)), default="")


@pytest.fixture(scope="module")
def peers(hadoop_lib: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Peers]:
    root = tmp_path_factory.mktemp("journals")
    jvm = JournalJvm(Hadoop(hadoop_lib, root))
    try:
        with journal_nodes(root, hadoop_lib, KINDS) as nodes:
            yield Peers(nodes, jvm)
    finally:
        jvm.kill()


@pytest.fixture(autouse=True)
def _all_are_up(peers: Peers) -> None:
    """Restarts the JournalNodes that an earlier test left down."""
    peers.nodes.start_stopped(*KINDS)


def case(title: str, *values: object) -> object:
    return pytest.param(*values, id=title, marks=() if title in IN_THE_GATE else pytest.mark.soak)


def scenarios() -> list[object]:
    """(quorum, writer, successor, lost JournalNode)."""
    found: list[object] = []
    for (title, names), first, second in itertools.product(
        QUORUMS.items(), (HADOOP, HDFSD), (HADOOP, HDFSD)
    ):
        if title == "3 Hadoop's" and second == HADOOP:
            continue  # This would test Hadoop with itself.
        mixed = len({name[0] for name in names}) == 2
        # In a mixed quorum: the single one, and one of the two of the same implementation.
        for lost in (names[1], names[2]) if mixed else names[:1]:
            title_of = f"{title}: {first}, {second}, without {lost}"
            found.append(case(title_of, names, first, second, lost))
    return found


@pytest.mark.parametrize(("names", "first", "second", "lost"), scenarios())
def test_written_crashed_recovered_and_tailed(
    peers: Peers, names: tuple[str, ...], first: str, second: str, lost: str
) -> None:
    journal_id = peers.new_id()
    writer = peers.writer(first, names, journal_id)
    writer.format()
    assert writer.has_data()
    writer.recover()
    writer.start(1)
    writer.write("a", 1, 20)
    assert peers.read(names, journal_id) == paths_of("a", 1, 20)
    writer.finalize(1, 20)
    writer.start(21)
    writer.write("a", 21, 20)
    peers.nodes.kill(lost)
    writer.write("a", 41, 10)
    writer.close()
    peers.nodes.start(lost)

    successor = peers.successor(second, names, journal_id)
    assert peers.read(names, journal_id) == paths_of("a", 1, 50)
    successor.start(51)
    successor.write("b", 51, 10)
    expected = paths_of("a", 1, 50) | paths_of("b", 51, 60)
    assert peers.read(names, journal_id) == expected
    # Another JournalNode fails within a segment: what both readers return is still durable.
    other = next(name for name in names if name != lost)
    peers.nodes.kill(other)
    successor.write("b", 61, 5)
    expected |= paths_of("b", 61, 65)
    recent = {txid: path for txid, path in expected.items() if txid > 20}
    assert peers.read(names, journal_id, 21) == recent
    successor.finalize(51, 65)
    successor.start(66)
    # Hadoop's reader fails on an open segment that is empty on Hadoop's JournalNodes.
    successor.write("b", 66, 1)
    recent |= paths_of("b", 66, 66)
    successor.purge(21)
    successor.close()
    peers.nodes.start(other)
    assert peers.read(names, journal_id, 21) == recent
    for segment in ((21, 50), (51, 65)):
        assert_same_bytes_on_a_majority(peers, names, journal_id, finalized_name(*segment))


def assert_same_bytes_on_a_majority(
    peers: Peers, names: Sequence[str], journal_id: str, segment: str
) -> None:
    paths = [peers.nodes.current(name, journal_id) / segment for name in names]
    copies = [path.read_bytes() for path in paths if path.exists()]
    assert len(copies) >= 2
    assert len(set(copies)) == 1


@pytest.mark.parametrize(
    ("names", "first", "second", "third"),
    [
        case(f"{title}: {', '.join(kinds)}", names, *kinds)
        for title, names in QUORUMS.items()
        for kinds in ((HADOOP, HDFSD, HADOOP), (HDFSD, HADOOP, HDFSD))
    ],
)
def test_what_one_journal_alone_had_is_never_mixed_in(
    peers: Peers, names: tuple[str, ...], first: str, second: str, third: str
) -> None:
    """The last batch reaches only one journal; the others continue; then that one comes back."""
    journal_id = peers.new_id()
    alone, *rest = names
    writer = peers.writer(first, names, journal_id)
    writer.format()
    writer.recover()
    writer.start(1)
    writer.write("a", 1, 10)
    peers.nodes.kill(*rest)
    with pytest.raises((QuorumLost, Refused)):
        writer.write("a", 11, 7)
    writer.close()
    peers.nodes.kill(alone)

    peers.nodes.start(*rest)
    successor = peers.successor(second, names, journal_id)
    successor.start(11)
    successor.write("b", 11, 7)
    successor.close()

    peers.nodes.start(alone)
    last = peers.successor(third, names, journal_id)
    expected = paths_of("a", 1, 10) | paths_of("b", 11, 17)
    assert peers.read(names, journal_id) == expected
    last.start(18)
    last.write("c", 18, 1)
    expected |= paths_of("c", 18, 18)
    assert peers.read(names, journal_id) == expected
    last.finalize(18, 18)
    last.close()


@pytest.mark.parametrize("title", ["3 ours", "2 ours, 1 Hadoop's", "1 ours, 2 Hadoop's"])
def test_a_fenced_writer_of_the_other_kind_writes_no_more(peers: Peers, title: str) -> None:
    names, journal_id = QUORUMS[title], peers.new_id()
    old: Writer = peers.writer(HADOOP, names, journal_id)
    old.format()
    old.recover()
    old.start(1)
    old.write("a", 1, 3)
    new = peers.writer(HDFSD, names, journal_id)
    new.recover()
    with pytest.raises(Refused, match="is less than the last promised epoch"):
        old.write("a", 4, 1)
    old.close()
    new.start(4)
    new.write("b", 4, 2)
    newest = peers.writer(HADOOP, names, journal_id)
    newest.recover()
    with pytest.raises(QuorumLost, match="is less than the last promised epoch"):
        new.write("b", 6, 1)
    new.close()
    assert peers.read(names, journal_id) == paths_of("a", 1, 3) | paths_of("b", 4, 5)
    newest.close()


@pytest.mark.parametrize("title", ["3 ours", "2 ours, 1 Hadoop's", "1 ours, 2 Hadoop's"])
@pytest.mark.soak
def test_hadoops_writer_is_killed_in_full_flow(peers: Peers, hadoop_lib: Path, title: str) -> None:
    """The writer's process is killed: all transactions that were acknowledged to it are there."""
    names, journal_id = QUORUMS[title], peers.new_id()
    jvm = JournalJvm(Hadoop(hadoop_lib, peers.nodes.root), name=f"flood-{journal_id}")
    try:
        writer: JavaWriter = jvm.writer(peers.nodes.addresses(names), journal_id)
        writer.format()
        writer.recover()
        writer.start(1)
        jvm.say("flood", writer.name, "a", "1")
        acknowledged = 0
        while acknowledged < 300:
            word, txid = jvm.hear()
            assert word == "acknowledged"
            acknowledged = int(txid)
    finally:
        jvm.kill()
    successor = peers.successor(HDFSD, names, journal_id)
    recovered = peers.read_after_recovery(names, journal_id)
    last = len(recovered)
    assert last >= acknowledged
    assert recovered == paths_of("a", 1, last)
    assert newest_finalized(peers.nodes.current(names[0], journal_id)) == finalized_name(1, last)
    successor.start(last + 1)
    successor.write("b", last + 1, 1)
    assert peers.read(names, journal_id) == recovered | paths_of("b", last + 1, last + 1)
    successor.close()


def one_has_more(peers: Peers, names: tuple[str, ...], journal_id: str, alone: str) -> None:
    """A writer ends after ten transactions on all journals and an eleventh only on `alone`."""
    writer = OurWriter(peers.nodes.addresses(names), journal_id)
    writer.format()
    writer.recover()
    writer.start(1)
    writer.write("a", 1, 10)
    writer.close()
    (address,) = peers.nodes.addresses([alone])
    last_words = RawWriter(address, journal_id, epoch=writer.journal.epoch)
    last_words.serial = 1000  # higher than the writer's serial numbers
    last_words.write(1, "a", 11, 11)


@pytest.mark.parametrize("kind", [HADOOP, HDFSD])
@pytest.mark.parametrize(
    ("alone", "last"),
    [pytest.param("h1", 11, id="brought by it"), pytest.param("h3", 10, id="taken back by it")],
)
def test_what_a_recovery_decided_is_read_whatever_memories_say(
    peers: Peers, kind: str, alone: str, last: int
) -> None:
    names, journal_id = QUORUMS["3 Hadoop's"], peers.new_id()
    one_has_more(peers, names, journal_id, alone)
    successor = peers.successor(kind, names, journal_id, "h3")
    assert newest_finalized(peers.nodes.current("h3", journal_id)) == finalized_name(1, last)
    with peers.frozen("h1"):  # The other two reply; their edit caches are wrong.
        recovered = peers.read_after_recovery(names, journal_id)
    assert recovered == paths_of("a", 1, last)
    successor.start(last + 1)
    successor.write("b", last + 1, 1)
    assert peers.read(names, journal_id) == recovered | paths_of("b", last + 1, last + 1)
    successor.close()


@pytest.mark.parametrize(
    ("kind", "pages"),
    [
        case("Hadoop fetches our torn copy", HADOOP, {"o1": (0, 1, 3), "h1": (0,), "o2": ()}),
        case("we fetch Hadoop's torn copy", HDFSD, {"h1": (0, 1), "o1": (0,), "o2": ()}),
        case("Hadoop counts ops behind a gap", HDFSD, {"h1": (0, 2), "o1": (0,), "o2": (0,)}),
    ],
)
def test_a_torn_batch(peers: Peers, kind: str, pages: dict[str, tuple[int, ...]]) -> None:
    """`pages` lists the pages of a batch that have reached each disk before a power cut."""
    names, journal_id = tuple(pages), peers.new_id()
    for address in peers.nodes.addresses(names):
        raw = RawWriter(address, journal_id)
        raw.format()
        raw.new_epoch(1)
        raw.start(1)
        raw.write(1, "a", 1, 5)
    peers.nodes.kill("o1", "o2")  # Hadoop's JournalNode reads its file again for each recovery.
    whole = header() + frames_of("a", 1, 400)
    for name in names:
        with (peers.nodes.current(name, journal_id) / inprogress_name(1)).open("r+b") as file:
            for page in pages[name]:
                file.seek(page * 4096)
                file.write(whole[page * 4096 :][:4096])
    peers.nodes.start("o1", "o2")
    peers.successor(kind, names, journal_id).close()
    found = peers.read_after_recovery(names, journal_id)
    assert len(found) > 5
    assert found == paths_of("a", 1, len(found))
