"""Adapter. The checksum of a replica (operation 85), and that of a block group (operation 90).

A group's checksum is made of those of its data units. A unit that does not supply one is decoded.
Source: Hadoop's BlockChecksumHelper.

MD5CRC (the default) is the MD5 over the chunk CRCs of the block; the checksum of a file is the MD5
over those of its blocks. COMPOSITE_CRC is the CRC of the data itself. For a group, MD5CRC is
the MD5 over the units' MD5s, padded with zeros to a power of two of at least 32 bytes. For
COMPOSITE_CRC, each unit returns one CRC per cell (`stripeLength`).
"""

from __future__ import annotations

import functools
import logging
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import replace

from hdfsd.base.errors import HdfsdError, InvalidToken, IOFault
from hdfsd.base.ids import Block
from hdfsd.datanode.copies.unit_reader import Source, UnitDecoder
from hdfsd.datanode.namenodes.messages import extended_block_of
from hdfsd.datanode.transfer.peers import Peers
from hdfsd.datanode.volumes.store import ReplicaSnapshot
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.erasure.reconstruction import source_order
from hdfsd.protocol.wire.checksum import (
    CRC_BYTES,
    ChecksumType,
    ChunkChecksum,
    block_md5,
    padded_md5,
)
from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import Op, Status, operation

log = logging.getLogger(__name__)
Answer = data_transfer.OpBlockChecksumResponseProto
Options = hdfs.BlockChecksumOptionsProto
MD5_BYTES = 16


def replica_checksum(snapshot: ReplicaSnapshot, wanted: int, options: Options) -> Answer:
    """Returns the checksum of the first `wanted` bytes, or of the whole replica if it has no
    more. Raises ValueError for options that don't suit the replica."""
    files, checksum = snapshot.files, snapshot.files.checksum
    length = snapshot.replica.visible
    if 0 < wanted < length:
        length = wanted
    whole = checksum.chunk_start(length)
    crcs = files.crcs(0, whole)
    if whole < length:
        chunk = min(checksum.bytes_per_checksum, snapshot.replica.on_disk - whole)
        crcs += checksum.crcs(files.read(whole, chunk)[: length - whole])
    return _answer_of(checksum, crcs, length, options)


def _answer_of(checksum: ChunkChecksum, crcs: bytes, length: int, options: Options) -> Answer:
    is_composite = options.blockChecksumType == hdfs.COMPOSITE_CRC
    return Answer(
        bytesPerCrc=checksum.bytes_per_checksum,
        crcPerBlock=len(crcs) // CRC_BYTES,
        blockChecksum=(
            checksum.cell_crcs(crcs, length, options.stripeLength)
            if is_composite
            else block_md5(crcs)
        ),
        crcType=int(checksum.kind),  # type: ignore[arg-type]
        blockChecksumOptions=Options(
            blockChecksumType=options.blockChecksumType, stripeLength=options.stripeLength or None
        ),
    )


def group_checksum(
    peers: Peers, request: data_transfer.OpBlockGroupChecksumProto, check: Callable[[], None]
) -> Answer:
    """Returns the checksum of the first `requestedNumBytes` of a group. `check` is called
    regularly, and ends the work by raising an error. Raises HdfsdError or ValueError."""
    layout, group = layout_of(request.ecPolicy), extended_block_of(request.header.block)
    length = min(request.requestedNumBytes, group.num_bytes)
    sources = _sources(layout, group, request)
    options = Options(blockChecksumType=request.blockChecksumOptions.blockChecksumType)
    if options.blockChecksumType == hdfs.COMPOSITE_CRC:
        options.stripeLength = layout.cell_bytes
    lengths = [layout.unit_bytes(length, i) for i in range(layout.used_data_units(length))]
    if not lengths:
        return _answer_of(ChunkChecksum(), b"", 0, request.blockChecksumOptions)
    answers: dict[int, Answer] = {}
    for source in list(sources):
        if source.index < len(lengths) and source.index not in answers:
            check()
            try:
                answers[source.index] = _ask(peers, source, lengths[source.index], options)
            except InvalidToken:
                raise
            except HdfsdError as error:
                log.warning("no checksum of %s: %s", source, error)
                sources.remove(source)
    if missing := {i: size for i, size in enumerate(lengths) if i not in answers}:
        with closing(UnitDecoder(peers, layout, group, sources, max(missing.values()))) as decoder:
            step_bytes = peers.settings.erasure.step_bytes
            answers |= _decoded(decoder, missing, options, step_bytes, check)
    return _joined(layout, length, [answers[index] for index in range(len(lengths))])


def _sources(
    layout: Layout, group: Block, request: data_transfer.OpBlockGroupChecksumProto
) -> list[Source]:
    """Returns the units with the client's tokens. The client chooses the addresses and the ids, so
    this DataNode must not sign any."""
    nodes, tokens, indices = request.datanodes.datanodes, request.blockTokens, request.blockIndices
    if not len(nodes) == len(tokens) == len(indices):
        raise IOFault(f"{len(indices)} indices, but {len(nodes)} nodes and {len(tokens)} tokens")

    def token(position: int) -> security.TokenProto:
        return tokens[position]

    pool_id = request.header.block.poolId
    return [
        Source(index, layout.unit(group, index), pool_id, nodes[at], functools.partial(token, at))
        for at, index in source_order(layout, group.num_bytes, list(indices))
    ]


def _ask(peers: Peers, source: Source, length: int, options: Options) -> Answer:
    header = replace(source, unit=replace(source.unit, num_bytes=length)).header()
    request = data_transfer.OpBlockChecksumProto(header=header, blockChecksumOptions=options)
    timeout_ms = peers.settings.erasure.checksum_ms
    with closing(
        peers.connect(source.node, 0, token=header.token, timeout_ms=timeout_ms)
    ) as stream:
        stream.send(operation(Op.BLOCK_CHECKSUM, request))
        reply = stream.message(data_transfer.BlockOpResponseProto)
    if reply.status != Status.SUCCESS:
        error = InvalidToken if reply.status == Status.ERROR_ACCESS_TOKEN else IOFault
        raise error(reply.message or Status.Name(reply.status))
    answer, cell_bytes = reply.checksumResponse, options.stripeLength
    expected = -(-length // cell_bytes) * CRC_BYTES if cell_bytes else MD5_BYTES
    is_short = (
        answer.crcType != hdfs.CHECKSUM_NULL and answer.crcPerBlock * answer.bytesPerCrc < length
    )
    if is_short or len(answer.blockChecksum) != expected:
        raise IOFault(f"its checksum does not cover {length} bytes")
    return answer


def _decoded(
    decoder: UnitDecoder,
    lengths: Mapping[int, int],
    options: Options,
    step_bytes: int,
    check: Callable[[], None],
) -> dict[int, Answer]:
    """Returns the checksums of the first bytes of units, which it decodes."""
    checksum, at = decoder.checksum(), 0
    step_bytes = checksum.whole_chunks(step_bytes)
    crcs = {index: bytearray() for index in lengths}
    for decoded in decoder.steps(list(lengths), step_bytes):
        check()
        for index, data in zip(lengths, decoded):
            crcs[index] += checksum.crcs(memoryview(data)[: max(0, lengths[index] - at)])
        at += step_bytes
    return {i: _answer_of(checksum, bytes(crcs[i]), size, options) for i, size in lengths.items()}


def _joined(layout: Layout, length: int, units: Sequence[Answer]) -> Answer:
    answer = Answer()
    answer.CopyFrom(units[0])
    answer.blockChecksumOptions.ClearField("stripeLength")
    if len({(unit.bytesPerCrc, unit.crcType) for unit in units}) > 1:
        raise IOFault("the units have different types of checksums")
    digests = [unit.blockChecksum for unit in units]
    if answer.blockChecksumOptions.blockChecksumType == hdfs.COMPOSITE_CRC:
        starts = range(0, len(digests[0]), CRC_BYTES)
        in_order = b"".join(digest[at : at + CRC_BYTES] for at in starts for digest in digests)
        cells = ChunkChecksum(ChecksumType(answer.crcType), layout.cell_bytes)
        answer.blockChecksum = cells.cell_crcs(in_order, length)
    else:
        answer.blockChecksum = padded_md5(b"".join(digests))
    return answer
