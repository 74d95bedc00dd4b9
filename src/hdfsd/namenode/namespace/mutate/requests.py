"""Data. The arguments and results of the functions in `namespace.mutate`."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.protocol.erasure.layout import Layout

CREATE, OVERWRITE, APPEND, LAZY_PERSIST, NEW_BLOCK, SHOULD_REPLICATE = 1, 2, 4, 0x10, 0x20, 0x80
"""Bits of CreateFlagProto."""
XATTR_CREATE, XATTR_REPLACE = 1, 2
"""Bits of XAttrSetFlagProto."""


class RequestInfo(NamedTuple):
    """The caller, the time and the ids of a call. Ops store `client_id` and `call_id`, so that
    another NameNode can recognise a retry of the call."""

    who: Principal
    now_ms: int
    """Wall-clock time, for the times of inodes."""
    client_id: bytes = b""
    call_id: int = -2
    lease_ms: int = 0
    """Monotonic time for leases: a clock that is set forward must not expire them."""
    cleared: object = None
    """The result of the permission check of a large tree, which `delete` or `rename` has asked for
    in an earlier attempt of this call."""


class BlockStates(Protocol):
    """The questions about blocks that the namespace can't answer. The block manager implements
    them."""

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
    """A block recovery to start after the ops of its plan are applied. Its id is a new generation
    stamp."""

    inode_id: InodeId
    block: Block
    recovery_id: GenStamp
    new_length: int | None = None
    """The length to which a truncation cuts the block. None means the replicas' common length."""


class EditPlan(NamedTuple):
    """The steps that the caller must take in this order: commit `ops`, start `recovery`, and raise
    `failure`. Each step is optional.

    `again` means that the ops only release an expired lease, and that the caller must then ask for
    a new plan. `result` is the reply of a call that returns a boolean.
    """

    ops: Sequence[EditOp] = ()
    recovery: Recovery | None = None
    failure: RemoteFault | None = None
    again: bool = False
    result: bool = True


class NewFile(NamedTuple):
    """The arguments of ClientProtocol.create. `mode` has the client's umask applied, and `flags`
    has the bits of CreateFlagProto."""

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
    """A function that takes the name of a zone's key and returns an unused key for a new file, or
    None if none is in stock."""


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
