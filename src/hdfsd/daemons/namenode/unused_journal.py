"""Adapter. Recognises a shared journal that holds only the work of an interrupted format."""

from __future__ import annotations

import asyncio

from hdfsd.base.config.nameservices import JournalAddress, SharedDirectory
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import HdfsdError, JournalNotFormatted
from hdfsd.base.ids import Address
from hdfsd.base.storage.upgrade_states import CURRENT
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.journal.contact.seat_search import SeatSearch
from hdfsd.namenode.storage.name_directories import NameStorage, is_blank
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire.messages import qjournal
from hdfsd.protocol.wire.services import QJOURNAL_PROTOCOL

ANSWER_MS = 5_000


async def is_left_by_format(
    settings: NameNodeSettings, storage: NameStorage, ports: RealPorts
) -> bool:
    """Returns whether these name directories were being filled, and the journal has never had a
    writer. Such a journal may be formatted again. In case of doubt, the answer is False."""
    journal = settings.journal
    if not storage.is_unfinished():
        return False
    if isinstance(journal, SharedDirectory):
        return is_blank(ports.disk, f"{journal.path}/{CURRENT}")
    if not isinstance(journal, JournalAddress):
        return False
    nodes = await SeatSearch(journal, ports.network, ports.dice, ports.user).nodes()
    return all(await asyncio.gather(*(_had_no_writer(n, journal.journal_id, ports) for n in nodes)))


async def _had_no_writer(node: Address, journal_id: str, ports: RealPorts) -> bool:
    rpc = RpcClient(ports.network, node, QJOURNAL_PROTOCOL, user=ports.user, dice=ports.dice)
    request = qjournal.GetJournalStateRequestProto(
        jid=qjournal.JournalIdProto(identifier=journal_id)
    )
    try:
        reply = await rpc.call("getJournalState", request, deadline_ms=ANSWER_MS)
        return not reply.lastPromisedEpoch
    except JournalNotFormatted:
        return True
    except HdfsdError:
        return False
    finally:
        await rpc.close()
