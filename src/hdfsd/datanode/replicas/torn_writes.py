"""Core. Tells a replica that an interrupted write has torn from one that its disk has damaged (R1).

Replicas only grow, so a sector that missed a write ends in zeros. The only value that is ever
overwritten is the checksum of an incomplete last chunk. If that chunk has synced bytes, its new
data is synced before its new checksum is written (`ReplicaFiles.write`).
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from hdfsd.base.ids import Block
from hdfsd.datanode.replicas.replica import Replica
from hdfsd.protocol.wire.checksum import CRC_BYTES, META_HEADER_BYTES, ChunkChecksum
from hdfsd.protocol.wire.replica_state import ReplicaState

SECTOR_BYTES = 512
"""The largest piece that every disk writes atomically."""


@dataclass(frozen=True, slots=True)
class VerifiedPrefix:
    """The start of a replica whose checksums are right."""

    length: int
    damage: str = ""
    """The description of the damage after the prefix. It is empty for a whole or torn replica."""
    split_chunks: tuple[int, ...] = ()
    """The offsets of the chunks whose checksums reached only one of their two sectors."""
    is_whole: bool = False
    """Whether both files end with the prefix."""


def is_unwritten(first_sector: bytes) -> bool:
    """Returns whether the header of a meta file may never have reached the disk."""
    return len(first_sector) < META_HEADER_BYTES or not any(first_sector)


def judge_chunk(
    checksum: ChunkChecksum, offset: int, chunk: bytes, stored: bytes
) -> VerifiedPrefix:
    """Judges a chunk that does not match its stored checksum, when all earlier chunks are good.

    The checksum may stem from an earlier flush and cover just the start of the chunk. Those bytes
    were acknowledged, so they are kept, whereas Hadoop drops the whole chunk
    (BlockPoolSlice.validateIntegrityAndSetLength).
    """
    # After the header of 7 bytes, one checksum in 128 has its first byte in another sector.
    first = int(checksum.crc_offset(offset) % SECTOR_BYTES > SECTOR_BYTES - CRC_BYTES)
    prefixes = list(enumerate(checksum.prefix_crcs(chunk), offset + 1))
    if ends := [end for end, crc in prefixes if crc == stored]:
        return VerifiedPrefix(ends[-1])
    if not any(stored[first:]):
        return VerifiedPrefix(offset)
    flipped = checksum.flipped_byte(chunk, stored)
    if flipped is None or flipped >= len(chunk):
        ends = [end for end, crc in prefixes if crc[first:] == stored[first:]]
    if ends:
        return VerifiedPrefix(ends[-1], split_chunks=(offset,))
    if flipped is None:
        sector_ends = chunk[-(offset + 1) % SECTOR_BYTES :: SECTOR_BYTES] + chunk[-1:]
        is_torn = len(chunk) < checksum.bytes_per_checksum or 0 in sector_ends
    else:
        rest_of_sector = chunk[flipped:][: SECTOR_BYTES - (offset + flipped) % SECTOR_BYTES]
        is_torn = flipped < len(chunk) and not any(rest_of_sector)
    damage = "" if is_torn else f"the checksum of the chunk at offset {offset} is wrong"
    return VerifiedPrefix(offset, damage)


def is_cut_short(replica: Replica, block: Block) -> bool:
    """Returns whether a finalized replica lacks bytes that the NameNode knows of, as half a copy
    does. Its checksums may be right, but it must not set the length of a recovery (R2). The units
    of a block group have other lengths than their group, and are left out."""
    is_final = replica.base_state is ReplicaState.FINALIZED and block.block_id > 0
    return is_final and replica.gen_stamp == block.gen_stamp and replica.on_disk < block.num_bytes


def damage_of(
    replica: Replica,
    prefix: VerifiedPrefix,
    known_bytes: int,
    *,
    sync_on_close: bool,
    has_failed_sync: bool = False,
) -> str:
    """Returns why a replica must stay out of a recovery, or "" if it may offer its prefix (R2).
    `known_bytes` is the length that the NameNode has for the block."""
    state = replica.base_state
    if state is ReplicaState.FINALIZED and not (sync_on_close or prefix.is_whole or prefix.damage):
        # The replica may never have been synced, but a file must not shrink once it was closed.
        required = known_bytes
    elif has_failed_sync and state is not ReplicaState.FINALIZED:
        return prefix.damage  # The sync has dropped pages, as a power failure does (R6).
    elif replica.corrupt:
        return replica.corrupt
    elif state is ReplicaState.RBW:
        # No power failure has hit this replica. Its unacknowledged bytes may have arrived damaged,
        # because only the last DataNode of a pipeline verifies them.
        required = replica.acked
    else:
        required = replica.on_disk
    if prefix.length >= required:
        return ""
    return prefix.damage or f"only {prefix.length} of {required} bytes match their checksums"


def shortened(replica: Replica, length: int) -> Replica:
    """Returns a replica under recovery with its verified length. If it may have lost acknowledged
    bytes, it becomes RWR, because in its former state it would shorten the others (R2)."""
    has_lost = replica.original is ReplicaState.FINALIZED or length < replica.acked
    original = ReplicaState.RWR if has_lost else replica.original
    acked = min(replica.acked, length)
    return replace(replica, on_disk=length, acked=acked, corrupt="", original=original)
