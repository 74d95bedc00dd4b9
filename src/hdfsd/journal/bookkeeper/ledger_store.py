"""Driver. Keeps the journal's ledgers, segments and writer in ZooKeeper. Enforces P2.

Below the path of the journal there are `version`, `ledgers` with a znode for each segment, and
`CurrentInprogress`, which names the writer; sometimes also `moved` and `previous`. A writer changes
segments only together with `CurrentInprogress`, and only if nobody else has changed that since
(D18). So once a new writer has put its name there, the former writer can neither open nor close a
segment.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from hdfsd.base.errors import CorruptData, OutcomeUnknown, QuorumLost, StorageError
from hdfsd.base.ids import Epoch, NamespaceInfo, TxId
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.ports.znodes import Create, Delete, Replace, Step, Znode, Znodes
from hdfsd.base.storage.long_lists import select
from hdfsd.journal.bookkeeper import ledgers, segments
from hdfsd.journal.bookkeeper.ledgers import Ledger, Metadata
from hdfsd.journal.bookkeeper.segments import BeforeUpgrade, Segment
from hdfsd.journal.rules.journal_content import check_namespace

log = logging.getLogger(__name__)

READS_AT_ONCE = 256
"""The number of znodes that are requested together. Thousands would time out in the queue."""
ATTEMPTS = 10
"""How often a change is tried while others change the same znodes."""
FACTORY = "org.apache.bookkeeper.meta.HierarchicalLedgerManagerFactory"
LONG_IDS = 2**62

VERSION, MOVED, PREVIOUS = "version", "moved", "previous"
"""The names of the znodes with the journal's namespace, the place to which its edits were moved,
and its state before an upgrade (segments.BeforeUpgrade)."""

Open = tuple[Segment, Ledger]


class LedgerMissing(CorruptData):
    """The error that the ledger of a segment does not exist."""


class LedgerStore:
    """The journal's znodes. `name` identifies this NameNode in the errors of a writer that it
    replaces."""

    def __init__(
        self, path: str, ledgers_root: str, *, znodes: Znodes, dice: Dice, name: str
    ) -> None:
        self.path = path
        self._root = ledgers_root
        self._znodes = znodes
        self._dice = dice
        self._name = name
        self._segments = f"{path}/ledgers"
        self._version = f"{path}/{VERSION}"
        self._writer = f"{path}/CurrentInprogress"
        self._claim = Znode(b"", -1)
        """The content and version of the znode `_writer` after our last change."""
        self._identity = self._in_progress = ""
        self._changing = asyncio.Lock()
        self._closed: dict[str, Segment] = {}
        self._parent = ""
        """A znode that is known to exist, and has ledgers below it."""

    @property
    def epoch(self) -> Epoch:
        """This writer's epoch, which is higher than that of every earlier writer; 0 before
        `claim`."""
        return Epoch(max(self._claim.version, 0))

    # The journal

    async def check(self, namespace: NamespaceInfo) -> None:
        """Raises StorageError unless the journal is formatted for this namespace."""
        znode = await self._znodes.get(self._version)
        if znode is None:
            raise StorageError(
                f"{self.path} is not formatted: run `hdfsd namenode -initializeSharedEdits`"
            )
        found = segments.decode_version(znode.data, self._version)
        check_namespace(self.path, found, namespace)

    async def content(self, name: str) -> bytes | None:
        """Returns the content of the journal's znode with this name, or None if it does not
        exist."""
        znode = await self._znodes.get(f"{self.path}/{name}")
        return None if znode is None else znode.data

    async def set_content(self, **contents: bytes | None) -> None:
        """Sets the content of znodes by name, in one transaction; None deletes a znode. Raises
        QuorumLost if there is another writer."""
        steps: list[Step] = []
        for name, data in contents.items():
            path = f"{self.path}/{name}"
            found = await self._znodes.get(path)
            if found is None and data is not None:
                steps.append(Create(path, data))
            elif found is not None:
                steps.append(Delete(path) if data is None else Replace(path, data, found.version))
        if not await self._change(steps):
            raise StorageError(f"{self.path} was changed by another process: try again")

    async def remove(self, name: str) -> None:
        """Deletes a znode, whoever the writer is."""
        path = f"{self.path}/{name}"
        for _ in range(ATTEMPTS):
            if await self._znodes.get(path) is None:
                return
            with suppress(OutcomeUnknown):
                await self._znodes.commit([Delete(path)])
        raise StorageError(f"{path} can't be deleted: try again")

    async def before_upgrade(self) -> BeforeUpgrade | None:
        """Returns the state before an upgrade, or None if there is none. An upgrade that has only
        begun does not count: it was undone, or will be."""
        previous = await self.content(PREVIOUS)
        if previous is None:
            return None
        before = BeforeUpgrade.decode(previous, f"{self.path}/{PREVIOUS}")
        return None if before.version == await self.content(VERSION) else before

    async def has_data(self) -> bool:
        return (await self._znodes.get(self._version)) is not None or bool(
            await self._znodes.children(self._segments)
        )

    async def format(self, namespace: NamespaceInfo) -> None:
        """Formats the journal: replaces any earlier writer, then deletes all segments."""
        await self._check_layout()
        await self._znodes.ensure(self._segments)
        await self.claim()
        await self.set_content(**{VERSION: None, MOVED: None, PREVIOUS: None})
        await self.delete(await self.segments())
        await self.set_content(**{VERSION: segments.encode_version(namespace)})

    async def _check_layout(self) -> None:
        path = f"{self._root}/LAYOUT"
        znode = await self._znodes.get(path)
        if znode is None:
            raise StorageError(
                f"there is no BookKeeper at {self._root}: start its bookies, or check"
                " dfs.namenode.bookkeeperjournal.zk.availablebookies"
            )
        if FACTORY.encode() not in znode.data:
            layout = znode.data.decode(errors="replace").replace("\n", " ")
            raise StorageError(f"{path} is {layout!r}: hdfsd can only use {FACTORY}")

    # The writer

    async def claim(self) -> None:
        """Makes this process the writer."""
        if await self._znodes.get(self._writer) is None:
            await self._znodes.ensure(self._writer)
        self._identity = f"{self._name}/{self._dice.token(8).hex()}"
        data = segments.encode_writer("", self._identity)
        for _ in range(ATTEMPTS):
            found = await self._znodes.get(self._writer)
            if found is None:
                break
            if found.data == data:
                self._claim = found
                return
            try:
                if await self._znodes.commit([Replace(self._writer, data, found.version)]):
                    self._claim = Znode(data, found.version + 1)
                    return
            except OutcomeUnknown as error:
                log.info("%s; checking whether the change took effect", error)
        raise QuorumLost(
            "becoming the writer", {self.path: "other clients keep changing the journal"}
        )

    async def _change(self, steps: Sequence[Step], in_progress: str | None = None) -> bool:
        """Carries out the steps as the writer. Returns False if their conditions do not hold.
        Raises QuorumLost if there is another writer. `in_progress` names the open segment, if the
        steps change it."""
        async with self._changing:
            if in_progress is None:
                in_progress = self._in_progress
            data = segments.encode_writer(in_progress, self._identity)
            wanted = Znode(data, self._claim.version + 1)
            for _ in range(ATTEMPTS):
                is_known = True
                try:
                    done = await self._znodes.commit(
                        [Replace(self._writer, data, self._claim.version), *steps]
                    )
                except OutcomeUnknown as error:
                    log.info("%s; checking whether the change took effect", error)
                    done = is_known = False
                if not done:
                    found = await self._znodes.get(self._writer)
                    if found not in (wanted, self._claim):
                        raise self._replaced(found)
                    done = found == wanted
                if done:
                    self._claim, self._in_progress = wanted, in_progress
                if done or is_known:
                    return done
            raise QuorumLost("a change in ZooKeeper", {self.path: "its outcome stays unknown"})

    def _replaced(self, found: Znode | None) -> QuorumLost:
        other = segments.writer_in(found.data).partition("/")[0] if found is not None else ""
        reason = f"{other or 'another process'} has become the writer after {self._name}"
        return QuorumLost("check of the writer", {self.path: reason})

    # Segments

    async def segments(self, since_txid: int = 0, closed_max: int | None = None) -> list[Segment]:
        """Returns the segments that `segments.names_from` chooses, sorted by first txid."""
        names = await self._znodes.children(self._segments)
        choose = partial(segments.names_from, since_txid=since_txid, closed_max=closed_max)
        return await self._named(choose(await select(names, choose)))

    async def ending_between(self, after_txid: int, before_txid: int) -> list[Segment]:
        """Returns the closed segments that end between two txids, sorted by first txid."""
        names = await self._znodes.children(self._segments)
        return await self._named(
            await select(names, lambda some: segments.names_between(some, after_txid, before_txid))
        )

    async def is_open(self, segment: Segment) -> bool:
        """Returns whether a segment is still open, without listing all segments."""
        return segment.last_txid is None and await self._segment(segment.name) == segment

    async def _named(self, names: Sequence[str]) -> list[Segment]:
        found = {name: self._closed[name] for name in names if name in self._closed}
        new = [name for name in names if name not in found]
        for start in range(0, len(new), READS_AT_ONCE):
            some = new[start : start + READS_AT_ONCE]
            read = await asyncio.gather(*map(self._segment, some))
            found |= {name: one for name, one in zip(some, read, strict=True) if one is not None}
        self._closed = {name: known for name, known in found.items() if known.last_txid is not None}
        return sorted(found.values(), key=lambda segment: segment.first_txid)

    async def _segment(self, name: str) -> Segment | None:
        """Reads a segment's znode. Returns None if the segment was closed or deleted meanwhile."""
        path = f"{self._segments}/{name}"
        znode = await self._znodes.get(path)
        return None if znode is None else segments.decode(znode.data, path)

    async def begin(self, first_txid: TxId, layout_version: int, metadata: Metadata) -> Open:
        """Creates a ledger and its segment. Raises QuorumLost."""
        ledger_id = await self._new_id()
        segment = Segment(first_txid, None, ledger_id, layout_version)
        path, name = ledgers.path_of(self._root, ledger_id), f"{self._segments}/{segment.name}"
        steps = [Create(path, ledgers.encode(metadata)), Create(name, segment.encode())]
        for _ in range(2):
            await self._ensure_parent(path)
            if await self._change(steps, name):
                return segment, Ledger(ledger_id, metadata, 0)
            self._parent = ""  # Other users of BookKeeper delete a parent with its last ledger.
        raise QuorumLost(f"start of the segment at {first_txid}", {name: "it exists already"})

    async def _ensure_parent(self, path: str) -> None:
        """Creates the parent znode of a ledger. 10,000 ledgers share a parent, so this rarely needs
        a request."""
        parent = path.rpartition("/")[0]
        if parent != self._parent:
            await self._znodes.ensure(parent)
            self._parent = parent

    async def _new_id(self) -> int:
        number = await self._znodes.number(f"{self._root}/idgen/ID-")
        if 0 <= number < ledgers.SHORT_ID_END:
            return number
        # ZooKeeper's counter is used up. Any other id will do (BookKeeper's createLedgerAdv).
        return ledgers.SHORT_ID_END + self._dice.below(LONG_IDS)

    async def end(self, segment: Segment, last_txid: TxId | None, ledger: Ledger) -> bool:
        """Gives the segment its final name and stores the metadata in `ledger`. A segment without
        transactions is deleted. Returns False if the ledger was changed since `ledger.version`."""
        path = ledgers.path_of(self._root, ledger.ledger_id)
        old = Delete(f"{self._segments}/{segment.name}")
        if last_txid is None:
            return await self._change([Delete(path), old], "")
        final = replace(segment, last_txid=last_txid)
        new = Create(f"{self._segments}/{final.name}", final.encode())
        stored = Replace(path, ledgers.encode(ledger.metadata), ledger.version)
        return await self._change([stored, new, old], "")

    async def delete(self, unwanted: Sequence[Segment]) -> None:
        """Deletes segments and their ledgers; the bookies free the space later."""
        for segment in unwanted:
            steps: list[Step] = [Delete(f"{self._segments}/{segment.name}")]
            path = ledgers.path_of(self._root, segment.ledger_id)
            if await self._znodes.get(path) is not None:
                steps.append(Delete(path))
            if not await self._change(steps):
                log.info("segment %s was deleted by another process", segment.name)

    # Ledgers

    async def ledger(self, ledger_id: int) -> Ledger:
        """Reads a ledger's metadata. Raises LedgerMissing if the ledger was deleted."""
        path = ledgers.path_of(self._root, ledger_id)
        znode = await self._znodes.get(path)
        if znode is None:
            raise LedgerMissing(path, None, f"ledger {ledger_id} of the edit log was deleted")
        self._parent = path.rpartition("/")[0]
        return Ledger(ledger_id, ledgers.decode(znode.data, path), znode.version)

    async def change(self, ledger: Ledger, change: Callable[[Metadata], Metadata]) -> Ledger:
        """Applies `change` to a ledger's metadata and stores the result. If the ledger has entered
        another state meanwhile, returns it unchanged."""
        state, path = ledger.metadata.state, ledgers.path_of(self._root, ledger.ledger_id)
        for _ in range(ATTEMPTS):
            changed = change(ledger.metadata)
            step = Replace(path, ledgers.encode(changed), ledger.version)
            try:
                if await self._znodes.commit([step]):
                    return Ledger(ledger.ledger_id, changed, ledger.version + 1)
            except OutcomeUnknown as error:
                log.info("%s; checking whether the change took effect", error)
            ledger = await self.ledger(ledger.ledger_id)
            if ledger.metadata == changed or ledger.metadata.state != state:
                return ledger
        raise QuorumLost("a change in ZooKeeper", {path: "other clients keep changing it"})
