"""Adapter. The operations of short-circuit reads as the data port answers them: with refusals."""

from __future__ import annotations

import logging

from hdfsd.datanode.data_port.authentication import refuse
from hdfsd.datanode.transfer.peers import op_reply
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.datanode.volumes.store import Store
from hdfsd.protocol.security.tokens.block_tokens import excerpt
from hdfsd.protocol.wire.messages import Message, data_transfer
from hdfsd.protocol.wire.packets import Status, delimited

log = logging.getLogger(__name__)


class LocalOperations:
    """The replies to one TCP connection. `short_circuit.operations` overrides them for a domain
    socket."""

    def __init__(self, stream: ReplicaStream) -> None:
        self._stream = stream

    def refuse_pool(self, pool_id: str) -> None:
        """Answers a request for a block pool that this DataNode does not serve. The connection ends
        afterwards."""
        reason = f"Not ready to serve the block pool, {excerpt(pool_id)}."
        log.warning("%s: %s", self._stream.peer, reason)
        refuse(self._stream, delimited(op_reply(Status.ERROR, reason)))

    def pass_descriptors(
        self, request: data_transfer.OpRequestShortCircuitAccessProto, store: Store
    ) -> None:
        """Answers a request whose block token has been accepted."""
        reason = "You cannot pass file descriptors over anything but a UNIX domain socket."
        self._reply(op_reply(Status.ERROR, reason))

    def share_memory(self) -> None:
        """Answers the request for a segment, which is the last operation of a connection."""
        reason = (
            f"Bad request from {self._stream.peer}: must request a shared memory segment over a"
            " UNIX domain socket."
        )
        self._reply(
            data_transfer.ShortCircuitShmResponseProto(status=Status.ERROR_INVALID, error=reason)
        )

    def release(self, request: data_transfer.ReleaseShortCircuitAccessRequestProto) -> bool:
        """Answers the request to free a slot, and returns whether there was such a slot."""
        reason = "slots are released over the UNIX domain socket"
        self._reply(
            data_transfer.ReleaseShortCircuitAccessResponseProto(
                status=Status.ERROR_INVALID, error=reason
            )
        )
        return False

    # -- the decisions alone, for the extension, which sends the replies

    def try_register(
        self, request: data_transfer.OpRequestShortCircuitAccessProto, store: Store
    ) -> bool:
        """Returns whether descriptors may be passed, and if so registers the request's slot. Raises
        InvalidRequest."""
        return False

    def abandon(self, request: data_transfer.OpRequestShortCircuitAccessProto) -> None:
        """Frees the slot of a request whose descriptors may not have arrived."""

    def try_release(self, request: data_transfer.ReleaseShortCircuitAccessRequestProto) -> bool:
        """Frees a slot, or returns False if this connection has none. Raises InvalidRequest."""
        return False

    def _reply(self, message: Message) -> None:
        self._stream.send(delimited(message))
