"""Core. What the SASL mechanisms share: the choice of a protection level, and its layer."""

from __future__ import annotations

from collections.abc import Collection
from typing import Protocol

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import SaslFailed


class SecurityLayer(Protocol):
    """The signing or encryption of the messages of one connection, in their order."""

    def wrap(self, data: bytes) -> bytes: ...

    def unwrap(self, token: bytes) -> bytes:
        """Raises SaslFailed for a token that was altered, repeated or sent out of order."""
        ...


class Mechanism(Protocol):
    """One end of an authentication."""

    protection: Protection | None
    """The agreed level; None until this end has completed the authentication."""
    layer: SecurityLayer | None
    """The layer for integrity or privacy, if one of them was agreed."""

    def step(self, token: bytes) -> bytes:
        """Takes the peer's token and returns the answer. Raises RemoteFault."""
        ...


def strongest_common(
    client: Collection[Protection], server: Collection[Protection], key: str
) -> Protection:
    """Returns the strongest level of both ends. Raises SaslFailed, which names the key."""
    common = set(client) & set(server)
    if not common:
        client_text, server_text = (",".join(map(str, side)) or "none" for side in (client, server))
        raise SaslFailed(
            f"No common protection layer between client and server: the client has {client_text}"
            f" and the server {server_text}; give {key} a common value"
        )
    return max(common)
