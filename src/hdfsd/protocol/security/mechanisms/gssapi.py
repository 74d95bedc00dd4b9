"""Core. The SASL mechanism GSSAPI (RFC 4752): a Kerberos context, then the choice of a level."""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base import native
from hdfsd.base.config.protection.security import RPC_PROTECTION_KEY, Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.base.ports.login import KerberosContext
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer, strongest_common

BUFFER_SIZE = (1 << 16).to_bytes(3, "big")
"""The announced size of wrapped messages. Hadoop's servers and clients all ignore it."""


class _KerberosLayer:
    __slots__ = ("_context", "_encrypts")

    def __init__(self, context: KerberosContext, *, encrypts: bool) -> None:
        self._context = context
        self._encrypts = encrypts

    def wrap(self, data: bytes) -> bytes:
        return self._context.wrap(data, encrypt=self._encrypts)

    @restated_in("rpc::privacy::peek")
    def unwrap(self, token: bytes) -> bytes:
        data, was_encrypted = self._context.unwrap(token)
        if self._encrypts and not was_encrypted:
            raise SaslFailed("A message was not encrypted, although privacy was agreed")
        return data


class NativeLayer:
    """Privacy by the extension, which is several times as fast as MIT's library."""

    def __init__(self, privacy: native.extension.Privacy) -> None:
        self.privacy = privacy

    def wrap(self, data: bytes) -> bytes:
        return self.privacy.wrap(data)

    def unwrap(self, token: bytes) -> bytes:
        if (data := self.privacy.unwrap(token)) is None:
            raise SaslFailed("A message was altered, repeated, out of order or not encrypted")
        return data


class _End:
    def __init__(self, context: KerberosContext, levels: Collection[Protection]) -> None:
        self.context = context
        self.protection: Protection | None = None
        self.layer: SecurityLayer | None = None
        self._levels = levels

    def _announce(self, levels: Collection[Protection]) -> bytes:
        return self.context.wrap(bytes((sum(levels),)) + BUFFER_SIZE, encrypt=False)

    def _read_levels(self, token: bytes) -> tuple[list[Protection], bytes]:
        """Returns the levels that the peer announces, and the bytes after them."""
        data = self.context.unwrap(token)[0]
        if len(data) < 1 + len(BUFFER_SIZE):
            raise SaslFailed("The message with the protection level is too short")
        return [level for level in Protection if data[0] & level], data[1 + len(BUFFER_SIZE) :]

    def _agree(self, level: Protection, sent: bytes, received: bytes) -> None:
        """Ends the negotiation, whose last tokens were `sent` and `received`."""
        self.protection = level
        if level is Protection.PRIVACY and (privacy := self.context.native_privacy(sent, received)):
            self.layer = NativeLayer(privacy)
        elif level is not Protection.AUTHENTICATION:
            self.layer = _KerberosLayer(self.context, encrypts=level is Protection.PRIVACY)


class GssapiServer(_End):
    """The server's end. Once it is complete, `context.peer` is the client's principal."""

    _offer = b""

    def step(self, token: bytes) -> bytes:
        if not self.context.is_complete:
            # Without mutual authentication there is no answer, and the offer follows at once.
            if (answer := self.context.step(token)) or not self.context.is_complete:
                return answer
        if not self._offer:
            self._offer = self._announce(self._levels)
            return self._offer
        # The Go client returns the whole offer, and then expects the strongest level.
        chosen, acts_as = self._read_levels(token)
        if acts_as not in (b"", self.context.peer.encode()):
            raise SaslFailed(f"{self.context.peer} can't authenticate as another principal")
        self._agree(strongest_common(chosen, self._levels, RPC_PROTECTION_KEY), self._offer, token)
        return b""


class GssapiClient(_End):
    """The client's end, after it has sent the first token of its context."""

    def step(self, token: bytes) -> bytes:
        if not self.context.is_complete:
            return self.context.step(token)
        level = strongest_common(self._levels, self._read_levels(token)[0], RPC_PROTECTION_KEY)
        choice = self._announce([level])
        self._agree(level, choice, token)
        return choice
