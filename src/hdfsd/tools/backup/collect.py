"""Adapter. Fetches the image and the edits of one nameservice from a running cluster.

Where the shared journal can't be read, as with Kerberos and no daemon's keytab, the edits come from
the active NameNode, with a warning. That fails if its copy has a gap, which can happen between a
failover and the next checkpoint.
"""

from __future__ import annotations

import asyncio
import hashlib
import os
from collections.abc import AsyncGenerator, AsyncIterator, Sequence
from contextlib import AsyncExitStack, aclosing, suppress
from dataclasses import dataclass, replace

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import JournalAddress, SharedDirectory, namenode_ids, namenodes
from hdfsd.base.config.protection.security import Role
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import (
    CorruptData,
    HdfsdError,
    LinkError,
    QuorumLost,
    RemoteFault,
    SafeModeFault,
)
from hdfsd.base.ids import Address, NamespaceInfo, TxId
from hdfsd.base.ports.journal import EditsChunk, JournalReader
from hdfsd.base.ports.process import ProcessPorts
from hdfsd.base.storage.name_version import VERSION
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.real_ports import RealPorts, journal_reader_login, ports_of
from hdfsd.io.security.login import keytab_login
from hdfsd.journal.editlog import segment
from hdfsd.journal.editlog.frames import FrameScanner, offset_of
from hdfsd.namenode.edits.shared_journal import open_journal
from hdfsd.namenode.history.image_history import history_in
from hdfsd.namenode.history.same_history import require_history_of
from hdfsd.namenode.secondary.primary import PrimaryNameNode, image_query, segment_query
from hdfsd.namenode.secondary.signature import Segment
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.extension_ids import COPY_ON_TRUNCATE
from hdfsd.protocol.wire.messages import generic_refresh
from hdfsd.protocol.wire.services import GENERIC_REFRESH_PROTOCOL
from hdfsd.tools.backup.folder import BackupWriter
from hdfsd.tools.backup.manifest import SavedNamespace

CALL_MS = 20_000
FILE_BYTES = 32 << 20
"""The size after which the edits continue in another file."""
END_POLLS, END_POLL_S = 50, 0.2
"""How often and at which interval the journal is asked for the NameNode's last transactions."""


@dataclass(frozen=True, slots=True)
class _Source:
    """A NameNode that has answered."""

    node: PrimaryNameNode
    info: NamespaceInfo
    image_txid: TxId
    last_txid: TxId


async def collect(
    conf: Configuration, nameservice: str, writer: BackupWriter, image_txid: TxId | None
) -> tuple[SavedNamespace, list[str]]:
    """Adds a nameservice to a backup, and returns its description and notes. Without `image_txid`
    it takes the newest image. Raises HdfsdError or OSError."""
    settings = NameNodeSettings.of_namenode(conf, nameservice, namenode_ids(conf, nameservice)[0])
    ports, notes = ports_of(conf, keytab_login(conf, Role.NAMENODE)), []
    taken_ms = ports.clock.wall_ms()
    addresses = [one.for_servers for one in namenodes(conf, nameservice)]
    appends_end = await ask_for_promise(addresses, ports, ports.user)
    async with AsyncExitStack() as stack:
        stack.push_async_callback(ports.http_client.close)
        sources = await _sources(conf, settings, ports, stack)
        info, goal = sources[0].info, max(source.last_txid for source in sources)
        image_txid, image = await _image(sources, image_txid)
        journal_id = (
            settings.journal.journal_id if isinstance(settings.journal, JournalAddress) else ""
        )
        saved = SavedNamespace(nameservice, info, image_txid, (), taken_ms, journal_id, appends_end)
        writer.add(saved.image_file, image)
        history = history_in(image, saved.image_file)
        del image
        login = journal_reader_login(conf) if journal_id else None
        barrier = _barrier(settings, lacks_login=ports.is_secure and login is None)
        if settings.journal is None or barrier:
            chunks = _from_namenode(sources, image_txid, barrier)
        else:
            own = ports_of(conf, login)
            stack.push_async_callback(own.http_client.close)
            journal = open_journal(settings, info, own, own.user)
            stack.push_async_callback(journal.close)
            await require_history_of(journal, history, image_txid)
            chunks = _from_journal(journal, sources, image_txid, goal)
        if barrier:
            notes.append(
                f"the edits of {saved.label} are the active NameNode's copy, because {barrier}"
            )
        async with aclosing(chunks):
            return await _store(saved, chunks, writer), notes


def _barrier(settings: NameNodeSettings, *, lacks_login: bool) -> str:
    """Returns why this process can't read the shared journal, or "" if it can."""
    journal = settings.journal
    if isinstance(journal, JournalAddress) and lacks_login:
        return "JournalNodes answer only to the keytab of a NameNode or a JournalNode"
    if isinstance(journal, SharedDirectory):
        if not os.access(f"{journal.path}/{CURRENT}/{VERSION}", os.R_OK):
            return f"the shared directory {journal.path} can't be read on this machine"
    return ""


async def _sources(
    conf: Configuration, settings: NameNodeSettings, ports: RealPorts, stack: AsyncExitStack
) -> list[_Source]:
    """Returns the NameNodes that answer, the one with the newest image first."""
    found, reasons = [], []
    for addresses in namenodes(conf, settings.nameservice):
        node = PrimaryNameNode.at(
            addresses,
            ports,
            ports.user,
            call_timeout_ms=CALL_MS,
            transfer_timeout_ms=settings.checkpoint.transfer_timeout_ms,
        )
        stack.push_async_callback(node.rpc.close)
        try:
            info, image_txid = await node.namespace(), await node.image_txid()
            found.append(_Source(node, info, image_txid, await node.last_txid()))
        except (LinkError, RemoteFault) as error:
            reasons.append(f"{addresses.for_servers}: {error}")
    if not found:
        raise HdfsdError(f"no NameNode answered: {'; '.join(reasons)}")
    if len({source.info.block_pool_id for source in found}) > 1:
        raise HdfsdError("the NameNodes have different namespaces: run `hdfsd doctor`")
    return sorted(found, key=lambda source: -source.image_txid)


async def _image(sources: list[_Source], wanted: TxId | None) -> tuple[TxId, bytes]:
    reasons = []
    for source in sources:
        txid = source.image_txid if wanted is None else wanted
        try:
            return txid, await _download(source, image_query(txid))
        except HdfsdError as error:
            reasons.append(str(error))
    raise HdfsdError(f"no NameNode supplied the image: {'; '.join(reasons)}")


async def _download(source: _Source, query: dict[str, str]) -> bytes:
    async with source.node.download(source.info.storage, query) as (offered, content):
        data = b"".join([piece async for piece in content])
    digest = hashlib.md5(data, usedforsecurity=False).hexdigest()
    if len(data) != offered.size or offered.md5_hex not in (None, digest):
        raise CorruptData(str(source.node.http_address), None, "a file arrived damaged")
    return data


async def _roll(sources: list[_Source]) -> tuple[_Source, TxId]:
    """Makes the active NameNode end its segment. Returns that NameNode, and the txid up to which
    its finalized segments must reach."""
    reasons = []
    for source in sources:
        try:
            signature = await source.node.roll_edits()
            return source, TxId(signature.segment_txid - 1)
        except SafeModeFault:
            # Hadoop does not roll in safe mode. The first transaction of a segment changes nothing.
            return source, TxId(source.last_txid - 1)
        except (LinkError, RemoteFault) as error:
            reasons.append(str(error))
    raise HdfsdError(f"no NameNode rolled its edit log: {'; '.join(reasons)}")


async def _from_journal(
    journal: JournalReader, sources: list[_Source], txid: TxId, goal: TxId
) -> AsyncGenerator[EditsChunk]:
    """Yields the durable edits after `txid`, at least up to `goal`."""
    goal, polls = max(goal, await journal.newest_txid()), 0
    while txid < goal:
        chunk = await journal.edits(TxId(txid + 1))
        if chunk.count:
            txid = chunk.last_txid
            yield chunk
            continue
        polls += 1
        if polls > END_POLLS:
            raise QuorumLost(f"the journal ends with txid {txid}, but a NameNode has {goal}", {})
        if polls == 2:  # The open segment is readable only if a majority has it, so finalize it.
            with suppress(HdfsdError):
                await _roll(sources)
        await asyncio.sleep(END_POLL_S)


async def _from_namenode(
    sources: list[_Source], txid: TxId, barrier: str
) -> AsyncGenerator[EditsChunk]:
    """Yields the edits after `txid` from the active NameNode's own directories."""
    source, goal = await _roll(sources)
    finalized = await source.node.segments(TxId(txid + 1))
    for one in finalized:
        if one.first_txid > txid + 1:
            break
        if one.last_txid > txid:
            async with aclosing(_from_segment(source, one, txid)) as chunks:
                async for chunk in chunks:
                    yield chunk
            txid = one.last_txid
    if txid < goal:
        has_gap = any(one.last_txid > txid for one in finalized)
        raise HdfsdError(
            f"the active NameNode has no finalized copy of transaction {txid + 1}"
            f"{f', and {barrier}' if barrier else ''}: try again"
            f" {'after the next checkpoint' if has_gap else 'outside of safe mode'}"
        )


async def _from_segment(source: _Source, one: Segment, txid: TxId) -> AsyncGenerator[EditsChunk]:
    """Yields a segment's edits after `txid` while they arrive. Raises CorruptData."""
    scanner = FrameScanner(f"segment {one.first_txid}")
    async with source.node.download(source.info.storage, segment_query(one)) as (_, content):
        async for piece in content:
            run = scanner.feed(piece)
            if run is None or scanner.first_txid != one.first_txid:
                continue
            if (last := min(run.last_txid, one.last_txid)) > txid:
                begin, end = (offset_of(run.data, run.first_txid, n + 1) for n in (txid, last))
                layout_version = scanner.layout_version or 0
                yield EditsChunk(TxId(txid + 1), last - txid, run.data[begin:end], layout_version)
                txid = last
    if txid < one.last_txid:
        raise scanner.damage or CorruptData(scanner.where, None, "it is incomplete")


async def _store(
    saved: SavedNamespace, chunks: AsyncIterator[EditsChunk], writer: BackupWriter
) -> SavedNamespace:
    """Writes the edits into files of bounded size and of one layout each."""
    segments: list[tuple[TxId, TxId]] = []
    waiting: list[EditsChunk] = []
    size = 0

    def flush() -> None:
        segments.append((waiting[0].first_txid, waiting[-1].last_txid))
        pieces = [segment.header(waiting[0].layout_version), *(one.data for one in waiting)]
        writer.add(saved.segment_file(*segments[-1]), b"".join(pieces))
        waiting.clear()

    async for chunk in chunks:
        if waiting and (size > FILE_BYTES or chunk.layout_version != waiting[0].layout_version):
            flush()
            size = 0
        waiting.append(chunk)
        size += len(chunk.data)
    if waiting:
        flush()
    return replace(saved, segments=tuple(segments))


# --- the NameNodes' promise that the blocks of a backup only grow from now on ---


async def ask_for_promise(namenodes: Sequence[Address], ports: ProcessPorts, user: str) -> int:
    """Returns the backup's `appends_end`, which is 0 if a NameNode may truncate in place. Only the
    first promise needs an answer from every NameNode."""

    async def ask_all(*words: str) -> list[int]:
        answers = [await _ask(address, words, ports, user) for address in namenodes]
        return [answer for answer in answers if answer is not None]

    try:
        answers = await ask_all()
        if len(answers) == len(namenodes) and not any(answers):
            answers = await ask_all("begin")
    except RemoteFault:
        return 0
    return max(answers, default=0)


async def _ask(
    address: Address, words: Sequence[str], ports: ProcessPorts, user: str
) -> int | None:
    """Returns None for a NameNode that is down. Raises RemoteFault for Hadoop's or an older one."""
    request = generic_refresh.GenericRefreshRequestProto(identifier=COPY_ON_TRUNCATE, args=words)
    client = RpcClient(ports.network, address, GENERIC_REFRESH_PROTOCOL, user=user, dice=ports.dice)
    try:
        (answer,) = (await client.call("refresh", request, deadline_ms=CALL_MS)).responses
    except LinkError:
        return None
    finally:
        await client.close()
    if answer.exitStatus:
        raise RemoteFault(answer.userMessage)
    return int(answer.userMessage)
