"""Adapter. Runs the DataNode's end of the SASL handshake on a new connection to the data port."""

from __future__ import annotations

import secrets
from contextlib import suppress

from hdfsd.base.errors import DeadlineExceeded, LinkError, PeerError, RemoteFault, SaslFailed
from hdfsd.datanode.transfer.peers import Peers, wall_ms
from hdfsd.datanode.transfer.stream import ReplicaStream
from hdfsd.protocol.security.tokens.block_keys import KeyChecks
from hdfsd.protocol.security.tokens.block_tokens import excerpt
from hdfsd.protocol.transfer.handshake import (
    MAGIC,
    SaslMessage,
    ServerHandshake,
    Wrapping,
    missing_magic,
    refusal,
)


def authenticate(stream: ReplicaStream, peers: Peers, keys: KeyChecks | None = None) -> Wrapping:
    """Returns the protection of the rest of the connection. `keys` replace those of `peers`. Raises
    LinkError, and SaslFailed after the peer has been sent the reason."""
    settings = peers.settings.security
    reply = b""
    try:
        if (start := stream.take(len(MAGIC))) != MAGIC:
            failure, reply = missing_magic(start, settings)
            raise failure
        handshake = ServerHandshake(
            settings, keys or peers.keys, secrets.token_bytes, now_ms=wall_ms()
        )
        stream.send(handshake.challenge(stream.message(SaslMessage)))
        last, wrapping = handshake.finish(stream.message(SaslMessage))
    except (RemoteFault, PeerError, DeadlineExceeded) as error:
        refuse(stream, reply or refusal(error))
        raise SaslFailed(excerpt(f"the handshake failed: {error}")) from error
    stream.send(last)
    return wrapping


def refuse(stream: ReplicaStream, reply: bytes) -> None:
    """Sends the last message of a connection, and waits until the peer has read it."""
    with suppress(LinkError):
        stream.send(reply)
        stream.discard_until_closed()
