"""The calls of inotify clients to a NameNode with and without a shared journal."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.errors import AccessControl, Unsupported
from hdfsd.base.ids import TxId
from hdfsd.namenode.edits.inotify_reader import EventReader
from hdfsd.namenode.edits.local_reader import LocalReader
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.messages import inotify
from tests.support.fakes.small_namenode import (
    HandlerRig,
    LivingNameNode,
    call,
    durable,
    mkdirs,
    on_virtual_time,
)


def paths(answer: inotify.EventsListProto) -> list[str]:
    events = [event for batch in answer.batch for event in batch.events]
    return [inotify.CreateEventProto.FromString(event.contents).path for event in events]


@pytest.mark.parametrize("ha", [True, False])
def test_a_client_follows_the_namespace(*, ha: bool) -> None:
    async def story(made: LivingNameNode) -> None:
        await made.lifecycle.start()
        committer = made.lifecycle.committer
        if committer is None:
            await made.lifecycle.become_active()
            committer = made.lifecycle.committer
        assert committer is not None
        content = made.content
        source = content.open if content else lambda: LocalReader(made.ports.disk, made.storage)
        events = EventReader(source, 3, lambda: committer.durable_txid)
        next_txid, seen = TxId(committer.last_txid + 1), []
        for number in range(4):
            mkdirs(made, f"/{number}")
        await made.lifecycle.images.roll_edits()
        for number in range(4, 8):
            mkdirs(made, f"/{number}")
        await durable(made)
        while next_txid <= committer.durable_txid:
            answer = await events.read(next_txid)
            assert answer.firstTxid == next_txid
            next_txid = TxId(answer.lastTxid + 1)
            seen += paths(answer)
        assert seen == [f"/{number}" for number in range(8)]
        assert (await events.read(next_txid)).lastTxid == -1
        await events.close()

    on_virtual_time(story, ha=ha)


def test_only_superusers_get_events() -> None:
    rig = HandlerRig()
    request = c.GetEditsFromTxidRequestProto(txid=1)
    with pytest.raises(AccessControl, match="getEditsFromTxid"):
        asyncio.run(rig.client.get_edits_from_txid(request, call("getEditsFromTxid", "eve")))


def test_a_backup_node_refers_to_its_namenode() -> None:
    request = c.GetEditsFromTxidRequestProto(txid=1)
    with pytest.raises(Unsupported, match="ask its NameNode"):
        asyncio.run(HandlerRig().client.get_edits_from_txid(request, call("getEditsFromTxid")))
