"""Data. Arguments and results of `mutate`, apart from ops and errors."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.editlog.ops import EditOp
from hdfsd.erasure.layout import Layout
from hdfsd.namespace.checks.permission import Principal
from hdfsd.ports.key_provider import EncryptedKey

CREATE, OVERWRITE, APPEND, LAZY_PERSIST, NEW_BLOCK, SHOULD_REPLICATE = 1, 2, 4, 0x10, 0x20, 0x80
"""Bits of CreateFlagProto."""
XATTR_CREATE, XATTR_REPLACE = 1, 2
"""Bits of XAttrSetFlagProto."""


class RequestInfo(NamedTuple):
    """The caller, the time, and the RPC (the op contains the key of the retry cache)."""

    who: Principal
    now_ms: int
    """Wall-clock time, for the times of inodes."""
    client_id: bytes = b""
    call_id: int = -2
    lease_ms: int = 0
    """Monotonic time for leases: a clock that is set forward must not expire them."""
    cleared: object = None
    """Result of a permission check in steps, when the call is repeated (`mutate.delete`)."""


class BlockStates(Protocol):
    """What some decisions need from the block map (implemented by the service)."""

    def is_complete(self, block_id: BlockId) -> bool: ...
    def is_committed(self, block_id: BlockId) -> bool: ...
    def is_under_recovery(self, block_id: BlockId) -> bool: ...
    def truncating_to(self, block_id: BlockId) -> int | None:
        """Returns the length to which a running or pending truncation cuts the block."""
        ...

    def stored(self, block_id: BlockId) -> Block | None:
        """Returns the block with the length that its writer has committed, which may not be in any
        edit yet."""
        ...

    def has_minimum_replicas(self, block_id: BlockId) -> bool: ...
    def is_sufficiently_replicated(self, block_id: BlockId) -> bool: ...
    def location_count(self, block_id: BlockId) -> int:
        """Returns the number of expected locations of a block under construction."""
        ...

    def is_unwritten(self, block_id: BlockId) -> bool:
        """Returns whether it is certain that no DataNode has a replica of a block under
        construction."""
        ...

    def can_recover(self, block_id: BlockId) -> bool:
        """Returns whether a recovery can start now: none is running, and a DataNode with a replica
        is available."""
        ...


class OpenFile(NamedTuple):
    """A file that the caller has open for writing, after its lease was checked."""

    inode_id: InodeId
    path: str
    blocks: tuple[Block, ...]
    replication: int
    block_size: int
    storage_policy_id: int
    client_name: str
    client_machine: str
    striping: Layout | None = None
    """The layout of the file's block groups, or None if the file is replicated."""


class Recovery(NamedTuple):
    """Block recovery to start after `ops` are applied. Its id is a new generation stamp."""

    inode_id: InodeId
    block: Block
    recovery_id: GenStamp
    new_length: int | None = None
    """The length to which a truncation cuts the block. None means the replicas' common length."""


class EditPlan(NamedTuple):
    """Ops to apply and log, then a `recovery` to start, then a `failure` to raise; all are
    optional.

    With `again`, the caller must call the same function again after applying the ops (an expired
    lease was released).
    """

    ops: Sequence[EditOp] = ()
    recovery: Recovery | None = None
    failure: RemoteFault | None = None
    again: bool = False
    result: bool = True


class NewFile(NamedTuple):
    """Arguments of ClientProtocol.create. `mode` is the masked mode of the request; `flags` the
    bits of CreateFlagProto: 1 CREATE, 2 OVERWRITE, 4 APPEND, 0x10 LAZY_PERSIST, 0x20 NEW_BLOCK,
    0x80 SHOULD_REPLICATE."""

    path: str
    mode: int
    client_name: str
    client_machine: str
    flags: int
    create_parent: bool
    replication: int
    block_size: int
    unmasked_mode: int | None = None
    ec_policy: str = ""
    storage_policy: str = ""
    crypto_versions: Sequence[int] = ()
    """The values of CryptoProtocolVersionProto that the client supports."""
    take_key: Callable[[str], EncryptedKey | None] | None = None
    """A function that returns an unused key for a file in a zone with this key name, if it has
    one."""


class NewBlock(NamedTuple):
    file: OpenFile
    ops: Sequence[EditOp]
    block: Block
    """The block to write. With `retry` it is already in the file."""
    offset: int
    """Offset of the block in the file."""
    retry: bool
    """Whether the client repeats a request. The reply then has the block's known locations, if
    there are any."""
