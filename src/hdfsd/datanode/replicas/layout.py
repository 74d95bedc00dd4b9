"""Data. Names of files and directories of a DataNode volume, and what they mean.

Source: docs/reference/protocol.md#datanode-volumes; Hadoop's DatanodeUtil.idToBlockDir and
BlockPoolSlice (layout version -57).

A finalized replica is in `subdirA/subdirB`, where A is `(id >> 16) & 31` and B is `(id >> 8) & 31`.
After a restart, the replicas in `rbw` are RWR: waiting to be recovered. A replica stays RBW if the
file `rbw/.blk_ID.restart` has a time in the future, in decimal milliseconds since 1970.

A `.meta` file has a u16 version (1), a u8 checksum type, an i32 chunk size, and one CRC per chunk.
"""

from __future__ import annotations

import re

from hdfsd.base.ids import BlockId, GenStamp

CURRENT = "current"
VERSION = "VERSION"
FINALIZED = "finalized"
RBW = "rbw"
LAZY_PERSIST = "lazypersist"
TMP = "tmp"
SAVED_LIST = "hdfsd-replicas"
TRASH = "trash"
SUBDIR = "subdir"
SUBDIRS = frozenset(f"{SUBDIR}{number}" for number in range(32))
"""The directories of each level below `finalized`. No replica can be served from any other, such as
those of the 256 x 256 that Hadoop had before 2.8."""
PREVIOUS = "previous"
FINALIZED_TMP = "finalized.tmp"
ROLLING_UPGRADE_MARKER = "RollingUpgradeInProgress"
HADOOP_CACHES = ("replicas", "dfsUsed")
"""Files in a pool's `current` from which Hadoop's DataNode takes its replicas and their size."""
_RESTART = re.compile(r"\.blk_(-?\d+)\.restart")
_BLOCK = re.compile(r"blk_(-?\d+)")
_META = re.compile(r"blk_(-?\d+)_(\d+)\.meta")


def block_name(block_id: BlockId) -> str:
    return f"blk_{block_id}"


def meta_name(block_id: BlockId, gen_stamp: GenStamp) -> str:
    return f"blk_{block_id}_{gen_stamp}.meta"


def restart_name(block_id: BlockId) -> str:
    """Returns the name of the marker that keeps a replica writable through a restart."""
    return f".blk_{block_id}.restart"


def parse_restart_name(name: str) -> BlockId | None:
    """Returns the block id in the name of a restart marker, or None for any other name."""
    match = _RESTART.fullmatch(name)
    return BlockId(int(match[1])) if match else None


def parse_block_name(name: str) -> BlockId | None:
    """Returns the block id in the name of a data file, or None for any other name."""
    match = _BLOCK.fullmatch(name)
    return BlockId(int(match[1])) if match else None


def parse_meta_name(name: str) -> tuple[BlockId, GenStamp] | None:
    """Returns the block id and the stamp in the name of a meta file, or None for any other name."""
    match = _META.fullmatch(name)
    return (BlockId(int(match[1])), GenStamp(int(match[2]))) if match else None


def directory_key(block_id: int) -> int:
    """Returns a number that two blocks share if they have the same `subdirs`."""
    return block_id & 0x1F1F00


def subdirs(block_id: BlockId) -> str:
    """Returns the directory `subdirD1/subdirD2` below `finalized`, one of 32 x 32."""
    return f"{SUBDIR}{(block_id >> 16) & 0x1F}/{SUBDIR}{(block_id >> 8) & 0x1F}"
