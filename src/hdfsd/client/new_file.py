"""Data. How a client creates a file, with the flags of Hadoop's CreateFlag."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from types import MappingProxyType

from hdfsd.protocol.wire.checksum import ChunkChecksum

FLAGS: Mapping[str, int] = MappingProxyType(
    {
        "CREATE": 0x01,
        "OVERWRITE": 0x02,
        "APPEND": 0x04,
        "SYNC_BLOCK": 0x08,
        "LAZY_PERSIST": 0x10,
        "NEW_BLOCK": 0x20,
        "NO_LOCAL_WRITE": 0x40,
        "SHOULD_REPLICATE": 0x80,
        "IGNORE_CLIENT_LOCALITY": 0x100,
        "NO_LOCAL_RACK": 0x200,
    }
)
RPC_FLAGS = 0x01 | 0x02 | 0x04 | 0x10 | 0x20 | 0x80
"""The flags that CreateFlagProto has. The others affect only the client."""
PLACEMENT: Mapping[str, int] = MappingProxyType({"NO_LOCAL_WRITE": 1, "IGNORE_CLIENT_LOCALITY": 2})
"""Flags that each new block is requested with, as AddBlockFlagProto."""


@dataclass(frozen=True, slots=True)
class NewFile:
    flags: int
    """Bits of FLAGS."""
    mode: int
    unmasked_mode: int
    """The mode before the umask. It is used in directories with a default ACL, which replaces the
    umask."""
    create_parent: bool = True
    replication: int | None = None
    """The replication; None for dfs.replication."""
    block_size: int | None = None
    """The block size; None for dfs.blocksize."""
    favored_nodes: tuple[str, ...] = ()
    """The data addresses, as HOST:PORT, of the DataNodes that should get and keep the blocks."""
    erasure_coding: str | None = None
    """The name of the erasure coding policy; None for that of the directory."""
    checksum: ChunkChecksum | None = None
    """The checksums that a copy keeps from its source; None for dfs.checksum.type."""
    keeps_access: bool = False
    """Whether the mode is only a default, so that `client.replacement` gives the file the mode, the
    ACL and, where it may, the owner and group of a file that it replaces."""

    @property
    def placement(self) -> tuple[int, ...]:
        return tuple(value for name, value in PLACEMENT.items() if self.flags & FLAGS[name])
