"""Core. The right that each operation of the data port needs, and the refusal of a block token.

Source: Hadoop's DataXceiver.checkAccess.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import Any

from hdfsd.base.errors import InvalidToken
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import Message, data_transfer
from hdfsd.protocol.wire.packets import Op, Status


@dataclass(frozen=True, slots=True)
class Right:
    """The request of an operation, and the mode that the token in it must have."""

    request: type[Message]
    mode: AccessMode


RIGHTS: Mapping[int, Right | None] = MappingProxyType(
    {
        Op.WRITE_BLOCK: Right(data_transfer.OpWriteBlockProto, AccessMode.WRITE),
        Op.READ_BLOCK: Right(data_transfer.OpReadBlockProto, AccessMode.READ),
        Op.READ_METADATA: None,
        Op.REPLACE_BLOCK: Right(data_transfer.OpReplaceBlockProto, AccessMode.REPLACE),
        Op.COPY_BLOCK: Right(data_transfer.OpCopyBlockProto, AccessMode.COPY),
        Op.BLOCK_CHECKSUM: Right(data_transfer.OpBlockChecksumProto, AccessMode.READ),
        Op.TRANSFER_BLOCK: Right(data_transfer.OpTransferBlockProto, AccessMode.COPY),
        Op.REQUEST_SHORT_CIRCUIT_FDS: Right(
            data_transfer.OpRequestShortCircuitAccessProto, AccessMode.READ
        ),
        Op.RELEASE_SHORT_CIRCUIT_FDS: None,
        Op.REQUEST_SHORT_CIRCUIT_SHM: None,
        Op.BLOCK_GROUP_CHECKSUM: Right(data_transfer.OpBlockGroupChecksumProto, AccessMode.READ),
        Op.CUSTOM: None,
    }
)
"""The right of each operation. An operation with None is refused to everybody, except the two
for shared memory, which have no token and give no access to a block."""


def base_header(request: Any) -> data_transfer.BaseHeaderProto:
    """Returns the part of any request that has its block and its token."""
    header: data_transfer.BaseHeaderProto = getattr(request.header, "baseHeader", request.header)
    return header


@restated_in("datanode::write_requests::is_allowed", "datanode::read_runs::decide")
def check_request(keys: DataNodeKeys, op: int, request: Message, *, now_ms: int) -> None:
    """Raises InvalidToken unless the token of a request allows it, or no tokens are required."""
    right, header = RIGHTS[op], base_header(request)
    assert right is not None
    types, ids = _storages(request)
    keys.check_access(
        header.token, header.block, right.mode, now_ms=now_ms, storage_types=types, storage_ids=ids
    )


@restated_in("datanode::write_requests::is_allowed")
def _storages(request: Message) -> tuple[Sequence[int], Sequence[str]]:
    """Returns the types and the ids of the storages that a request wants to write to."""
    if isinstance(request, data_transfer.OpWriteBlockProto):
        types = [request.storageType, *request.targetStorageTypes]
        return types, [request.storageId, *request.targetStorageIds]
    if isinstance(request, data_transfer.OpTransferBlockProto):
        return request.targetStorageTypes, request.targetStorageIds
    if isinstance(request, data_transfer.OpReplaceBlockProto):
        return [request.storageType], [request.storageId]
    return (), ()


def token_refusal(
    op: int, error: InvalidToken, own_link: str
) -> data_transfer.BlockOpResponseProto:
    """Returns the reply to a refused token. A writer learns from it which node has refused."""
    reply = data_transfer.BlockOpResponseProto(
        status=Status.ERROR_ACCESS_TOKEN, message=error.message
    )
    if op == Op.WRITE_BLOCK:
        reply.firstBadLink = own_link
    return reply
