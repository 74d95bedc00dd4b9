"""A peer's answers are checked before a journal relies on them."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import nullcontext
from itertools import product

import pytest

from hdfsd.base.errors import IOFault, JournalNotFormatted, NoSuchMethod
from hdfsd.base.ids import Address, StorageInfo
from hdfsd.journal.node import peers
from hdfsd.protocol.wire.messages import Message, qjournal
from hdfsd.protocol.wire.storage_info import storage_message


class Remote:
    """The RPC and the HTTP side of a JournalNode whose answers a test chooses."""

    peer, reason, status, page = "jn1", "", 403, b""

    def __init__(self) -> None:
        self.listing = qjournal.GetEditLogManifestResponseProto(httpPort=8480)
        self.answers: dict[str, Message] = {
            "getEditLogManifestFromJournal": self.listing,
            "getJournalState": qjournal.GetJournalStateResponseProto(),
            "getJournalCTime": qjournal.GetJournalCTimeResponseProto(resultCTime=7),
        }

    async def call(self, method: str, *_: object, **__: object) -> Message:
        if method not in self.answers:
            raise NoSuchMethod(method)
        return self.answers[method]

    async def request(self, *_: object, **__: object) -> Remote:
        return self

    async def chunks(self) -> AsyncIterator[bytes]:
        yield self.page[:-9]
        yield self.page[-9:]

    async def close(self) -> None:
        pass

    def client(self) -> peers.Peer:
        return peers.Peer(
            Address("jn1", 1), "ns", network=None, http=self, dice=None, user="u", timeout_ms=1
        )


@pytest.fixture
def remote(monkeypatch: pytest.MonkeyPatch) -> Remote:
    remote = Remote()
    monkeypatch.setattr(peers, "RpcClient", lambda *_, **__: remote)
    return remote


def test_a_segment_must_have_valid_txids(remote: Remote) -> None:
    row = remote.listing.manifest.logs.add()
    for row.startTxId, row.endTxId in product(range(3), repeat=2):
        is_valid = (row.startTxId, row.endTxId) in [(1, 1), (1, 2), (2, 2)]
        with nullcontext() if is_valid else pytest.raises(IOFault, match="invalid txids"):
            asyncio.run(remote.client().read_segments())


def test_a_manifest_is_bounded(remote: Remote, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(peers, "MANIFEST_SEGMENTS_MAX", 2)
    for count in range(5):
        with nullcontext() if count <= 2 else pytest.raises(IOFault, match="too many"):
            assert asyncio.run(remote.client().read_segments()).highest_txid == count
        remote.listing.manifest.logs.add(startTxId=count + 1, endTxId=count + 1)


def test_a_peer_chooses_the_scheme_and_the_port_but_not_the_host(remote: Remote) -> None:
    for announced, used in [("", "http://jn1:8480"), ("https://other:9", "https://jn1:9")]:
        remote.listing.fromURL = announced
        assert asyncio.run(remote.client().read_segments()).http_url == used
    remote.listing.fromURL = "http://jn1:x"
    with pytest.raises(IOFault, match="fromURL"):
        asyncio.run(remote.client().read_segments())


@pytest.mark.parametrize(("namespace_id", "is_old"), [(-1, True), *product((0, 1), (True, False))])
def test_only_the_namespace_id_zero_means_unformatted(
    remote: Remote, namespace_id: int, is_old: bool
) -> None:
    storage = StorageInfo(-67, namespace_id, 7, "C")
    remote.page = b"This node has namespaceId '%d and clusterId 'C'" % namespace_id
    if not is_old:
        remote.answers["getStorageInfo"] = storage_message(storage)
    with nullcontext() if namespace_id else pytest.raises(JournalNotFormatted):
        assert asyncio.run(remote.client().identify()).storage == storage


@pytest.mark.parametrize(("status", "offset"), [(403, 60_000), (403, 70_000), (200, 0), (500, 0)])
def test_the_identity_counts_only_near_the_start_of_a_refusal(
    remote: Remote, status: int, offset: int
) -> None:
    remote.status = status
    remote.page = b" " * offset + b"This node has namespaceId '5 and clusterId 'C'"
    with (
        nullcontext() if offset == 60_000 else pytest.raises(IOFault, match="without the identity")
    ):
        asyncio.run(remote.client().identify())
