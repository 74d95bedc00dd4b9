"""Adapter. Computes the checksum of a file from the checksums that DataNodes calculate for its
blocks.

Equal contents have equal MD5MD5CRC checksums only if the block size and the chunk checksums are
equal too; COMPOSITE_CRC depends on the contents alone. Source: Hadoop's FileChecksumHelper.
"""

from __future__ import annotations

import hashlib
import struct
import time
from dataclasses import dataclass

from hdfsd.base.errors import IOFault, LinkError, PeerError, RemoteFault
from hdfsd.client.datanodes import DataNodes, located_again, name_of
from hdfsd.client.file_reader import shown_bytes
from hdfsd.client.pipeline import reason_of
from hdfsd.protocol.transfer.handshake import STALE_CREDENTIALS
from hdfsd.protocol.transfer.replica_reads import require_success
from hdfsd.protocol.transfer.stream import Stream
from hdfsd.protocol.wire.checksum import ChecksumType, appended_crc
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.protocol.wire.messages import Message, data_transfer, hdfs
from hdfsd.protocol.wire.packets import Op, operation

MD5_BYTES = 16
BUFFER_BYTES_MIN = 32
"""Hadoop hashes its whole buffer of block checksums, which doubles from this size on. The unused
end contains zeros."""


@dataclass(frozen=True, slots=True)
class FileChecksum:
    algorithm: str
    """The name of the algorithm, such as `MD5-of-0MD5-of-512CRC32C`."""
    value: bytes


def file_checksum(
    datanodes: DataNodes, path: str, located: hdfs.LocatedBlocksProto, *, composite: bool = False
) -> FileChecksum | None:
    """Returns the checksum, or None if the blocks have none. Raises IOFault if a file is being
    written, or if no DataNode answers for a block. `composite` asks for COMPOSITE_CRC, whatever
    the settings say. Raises Unsupported if a DataNode is too old for that."""
    if located.underConstruction:
        raise IOFault(f"Fail to get checksum, since file {path} is under construction.")
    if not located.blocks:
        return _md5_checksum(0, 0, ChecksumType.CRC32, b"")
    composite = composite or datanodes.settings.checksum_combine_mode == "COMPOSITE_CRC"
    answers = [_ask(datanodes, path, located, block, composite) for block in located.blocks]
    first = answers[0]
    kinds = {ChecksumType(answer.crcType) for answer in answers}
    kind = kinds.pop()
    if composite:
        if kinds:
            raise IOFault(f"`{path}': its blocks have different kinds of checksums")
        crc = 0
        for block, answer in zip(located.blocks, answers, strict=True):
            crc = appended_crc(kind, crc, answer.blockChecksum, shown_bytes(located, block))
        return FileChecksum(f"COMPOSITE-{kind.name}", crc.to_bytes(4, "big"))
    sizes = {answer.bytesPerCrc for answer in answers}
    if len(sizes) > 1:
        raise IOFault(f"`{path}': its blocks have checksums for {sorted(sizes)} bytes each")
    if kinds or kind is ChecksumType.NULL:
        return None
    crcs_per_block = first.crcPerBlock if len(answers) > 1 else 0
    digests = b"".join(answer.blockChecksum for answer in answers)
    return _md5_checksum(first.bytesPerCrc, crcs_per_block, kind, digests)


def _md5_checksum(
    bytes_per_crc: int, crcs_per_block: int, kind: ChecksumType, digests: bytes
) -> FileChecksum:
    size = BUFFER_BYTES_MIN
    while size < len(digests):
        size *= 2
    md5 = hashlib.md5(digests.ljust(size, b"\0"), usedforsecurity=False).digest()
    return FileChecksum(
        f"MD5-of-{crcs_per_block}MD5-of-{bytes_per_crc}{kind.name}",
        struct.pack(">iq", bytes_per_crc, crcs_per_block) + md5,
    )


def _ask(
    datanodes: DataNodes,
    path: str,
    located: hdfs.LocatedBlocksProto,
    block: hdfs.LocatedBlockProto,
    composite: bool,
) -> data_transfer.OpBlockChecksumResponseProto:
    """Returns the reply of the first DataNode that can supply the checksum of a block."""
    if not located.HasField("ecPolicy"):
        # A group keeps its length, from which the lengths of its units follow.
        block.b.numBytes = shown_bytes(located, block)
    renewals_s = iter(datanodes.renewal_delays_s)
    while True:
        request, reasons, is_refused = _request(datanodes, located, block, composite), [], False
        nodes = datanodes.failed_last(block.locs)
        for index, node in enumerate(nodes):
            watch = datanodes.watch((node,), nodes[index + 1 :].copy)
            try:
                with datanodes.asked(
                    node, request, len(nodes), token=block.blockToken, watch=watch
                ) as stream:
                    answer = _answer(stream)
            except (LinkError, PeerError, RemoteFault) as error:
                reasons.append(reason_of(node, error))
                if isinstance(error, STALE_CREDENTIALS):
                    is_refused = True
                else:
                    datanodes.doubt(node)
            else:
                # An old DataNode ignores the option, and answers with an MD5.
                if composite and len(answer.blockChecksum) == MD5_BYTES:
                    raise too_old("COMPOSITE_CRC", "BlockChecksumTypeProto.COMPOSITE_CRC")
                return answer
        pause_s = next(renewals_s, None)
        if not is_refused or pause_s is None or datanodes.namenode is None:
            causes = "; ".join(reasons) or "no DataNode has it"
            raise IOFault(f"`{path}': Fail to get block MD5 for {name_of(block.b)} ({causes})")
        time.sleep(pause_s)
        block = located_again(datanodes.namenode, path, block)


def _request(
    datanodes: DataNodes,
    located: hdfs.LocatedBlocksProto,
    block: hdfs.LocatedBlockProto,
    composite: bool,
) -> bytes:
    kind = hdfs.COMPOSITE_CRC if composite else hdfs.MD5CRC
    options = hdfs.BlockChecksumOptionsProto(blockChecksumType=kind)
    request: Message
    if located.HasField("ecPolicy"):
        code, request = Op.BLOCK_GROUP_CHECKSUM, _group_request(located, block, options)
    else:
        code = Op.BLOCK_CHECKSUM
        request = data_transfer.OpBlockChecksumProto(blockChecksumOptions=options)
    request.header.CopyFrom(datanodes.header(block).baseHeader)
    return operation(code, request)


def _group_request(
    located: hdfs.LocatedBlocksProto,
    block: hdfs.LocatedBlockProto,
    options: hdfs.BlockChecksumOptionsProto,
) -> data_transfer.OpBlockGroupChecksumProto:
    return data_transfer.OpBlockGroupChecksumProto(
        datanodes=hdfs.DatanodeInfosProto(datanodes=block.locs),
        blockTokens=block.blockTokens,
        ecPolicy=located.ecPolicy,
        blockIndices=block.blockIndices,
        requestedNumBytes=shown_bytes(located, block),
        blockChecksumOptions=options,
    )


def _answer(stream: Stream) -> data_transfer.OpBlockChecksumResponseProto:
    reply = stream.message(data_transfer.BlockOpResponseProto)
    require_success(reply)
    return reply.checksumResponse
