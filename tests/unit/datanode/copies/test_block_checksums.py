"""The checksums of block groups, over real data ports."""

from __future__ import annotations

import hashlib
from collections.abc import Sequence
from typing import Any

import google_crc32c
import pytest

from hdfsd.datanode.namenodes.messages import extended_block_message
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, Status, operation
from tests.support.fakes.stored_group import Store, StoredGroup, store
from tests.support.fakes.token_cluster import POOL
from tests.support.real.units import encode

__all__ = ["store"]
both_modes = pytest.mark.parametrize("mode", [hdfs.MD5CRC, hdfs.COMPOSITE_CRC])
ALL = (4, 3, 2, 1, 0)


def request_for(group: StoredGroup, mode: Any, live: Sequence[int], length: int = 0) -> Any:
    sign = group.worker.peers.token
    request = data_transfer.OpBlockGroupChecksumProto(
        blockTokens=[sign(group.layout.unit(group.block, i), AccessMode.READ) for i in live],
        ecPolicy=group.policy,
        blockIndices=live,
        requestedNumBytes=length or group.block.num_bytes,
    )
    request.datanodes.datanodes.extend(group.nodes[index].target for index in live)
    request.header.block.CopyFrom(extended_block_message(group.block, POOL))
    request.header.token.CopyFrom(sign(group.block, AccessMode.READ))
    request.blockChecksumOptions.blockChecksumType = mode
    return request


def ask(group: StoredGroup, request: Any) -> Any:
    stream = group.worker.connect()
    stream.send(operation(Op.BLOCK_GROUP_CHECKSUM, request))
    return stream.message(data_transfer.BlockOpResponseProto)


def crc(data: bytes) -> bytes:
    return int(google_crc32c.value(data)).to_bytes(4, "big")


def expected(group: StoredGroup, mode: Any, length: int | None = None) -> bytes:
    data = group.data[:length]
    if mode == hdfs.COMPOSITE_CRC:
        return crc(data)
    units = filter(None, encode(group.layout, data)[:3])
    crcs = [b"".join(crc(unit[at : at + 512]) for at in range(0, len(unit), 512)) for unit in units]
    digests = b"".join(hashlib.md5(each).digest() for each in crcs)
    return hashlib.md5(digests.ljust(64 if len(crcs) == 3 else 32, b"\0")).digest()


@both_modes
@pytest.mark.parametrize("size", [100, 30_000])
def test_every_prefix_is_the_same_with_missing_units(store: Store, mode: Any, size: int) -> None:
    group = store(size)
    stored = group.layout.stored_indices(size)
    for length in (n for n in (1, 100, 4096, 4097, 12_288, 12_289, 24_575, 30_000) if n <= size):
        for lost in ((), (0,), (1, 3), (0, 2)):
            live = [index for index in reversed(stored) if index not in lost]
            answer = ask(group, request_for(group, mode, live, length)).checksumResponse
            assert answer.blockChecksum == expected(group, mode, length), (length, lost)
            assert (answer.bytesPerCrc, answer.crcType) == (512, hdfs.CHECKSUM_CRC32C)
            assert answer.blockChecksumOptions.blockChecksumType == mode


@both_modes
def test_a_failed_decoding_is_an_error_and_not_a_checksum(store: Store, mode: Any) -> None:
    """HDFS-15795."""
    group = store(lost=[0])
    group.flip(3, 10_000)
    reply = ask(group, request_for(group, mode, [1, 2, 3]))
    assert (reply.status, "only 2 can be read" in reply.message) == (Status.ERROR, True)
    reply = ask(group, request_for(group, mode, [1, 2, 3, 4]))
    assert reply.checksumResponse.blockChecksum == expected(group, mode)
    group.flip(3, 10_000)
    group.check(absent=[0])


@both_modes
def test_a_unit_that_has_failed_is_no_source(store: Store, mode: Any) -> None:
    """HDFS-17970. Unit 0 is too short, and the DataNode of unit 1 is frozen."""
    group = store(lost=[0], checksum_ms=1000 if mode == hdfs.MD5CRC else 60_000)
    group.put(0, bytes(8192), group.worker)
    request = request_for(group, mode, ALL)
    request.datanodes.datanodes[ALL.index(0)].CopyFrom(group.worker.target)
    if mode == hdfs.MD5CRC:
        request.datanodes.datanodes[ALL.index(1)].CopyFrom(group.frozen())
    assert ask(group, request).checksumResponse.blockChecksum == expected(group, mode)
    assert group.count("ReadBlockOp") == 0
    group.check(absent=[0])


def test_the_client_needs_its_own_token_for_each_unit(store: Store) -> None:
    group = store()
    request = request_for(group, hdfs.MD5CRC, ALL)
    for token in request.blockTokens:
        token.CopyFrom(request.header.token)
    assert ask(group, request).status == Status.ERROR_ACCESS_TOKEN


def test_lists_of_different_lengths_are_refused(store: Store) -> None:
    group = store()
    request = request_for(group, hdfs.MD5CRC, ALL)
    del request.blockTokens[0]
    assert "5 indices, but 5 nodes and 4 tokens" in ask(group, request).message
