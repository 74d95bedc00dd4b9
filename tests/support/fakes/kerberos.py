"""A login whose Kerberos is readable text, for tests of the cores around it."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.errors import KerberosFailed
from hdfsd.base.ids import Address
from hdfsd.base.tokens import Token
from hdfsd.protocol.rpc.frames import SASL_OPENING
from hdfsd.protocol.rpc.sasl_frames import SaslFrames
from hdfsd.protocol.security.kerberos.names import NameRules
from hdfsd.protocol.security.sasl import SaslMessage
from hdfsd.protocol.wire.framing import FRAME_BYTES_MAX

REALM = "TEST"
TICKET, REPLY = b"ticket of ", b"reply"


@dataclass
class FakeContext:
    """One end of a context. A ticket is `ticket of NAME`, and a wrapped message begins with E if it
    is encrypted and with S if it is signed."""

    is_server: bool
    is_mutual: bool = True
    is_complete: bool = False
    peer: str = ""

    def step(self, token: bytes) -> bytes:
        if not token.startswith(TICKET if self.is_server else REPLY):
            raise KerberosFailed("the token is defective")
        self.is_complete, self.peer = True, token.removeprefix(TICKET).decode(errors="replace")
        return REPLY if self.is_server and self.is_mutual else b""

    def wrap(self, data: bytes, *, encrypt: bool) -> bytes:
        return (b"E" if encrypt else b"S") + data

    def native_privacy(self, sent: bytes, received: bytes) -> None:
        return None

    def unwrap(self, token: bytes) -> tuple[bytes, bool]:
        if token[:1] not in (b"E", b"S"):
            raise KerberosFailed("the message was altered")
        return token[1:], token[:1] == b"E"


@dataclass
class FakeLogin:
    principal: str = f"nn/host@{REALM}"
    settings: SecuritySettings = field(default_factory=lambda: SecuritySettings(kerberos=True))
    host_names: Collection[str] = ()
    real_user: str | None = None

    @property
    def user(self) -> str:
        return self.short_name(self.principal)

    def short_name(self, principal: str) -> str:
        return NameRules("DEFAULT").short_name(principal, REALM)

    def random(self, count: int) -> bytes:
        return bytes(count)

    def token_for(self, address: Address) -> Token | None:
        return None

    def replaces_ticket(self, refused: object) -> bool:
        return False

    def realm_of(self, host: str) -> str:
        return ""

    async def source_address(self) -> str:
        return ""

    async def names_of(self, host: str) -> Collection[str]:
        return self.host_names

    async def initiate(self, service: str, *, spnego: bool = False) -> tuple[FakeContext, bytes]:
        return FakeContext(is_server=False), TICKET + self.principal.encode()

    def accept(self) -> FakeContext:
        return FakeContext(is_server=True)


_FRAMES = SaslFrames(FRAME_BYTES_MAX, is_client=True)


def kerberos_handshake(principal: str = f"alice@{REALM}") -> bytes:
    """Returns everything that a client sends until it has chosen privacy."""
    method = SaslMessage.SaslAuth(method="KERBEROS", mechanism="GSSAPI")
    messages = (
        SaslMessage(state=SaslMessage.NEGOTIATE),
        SaslMessage(state=SaslMessage.INITIATE, auths=[method], token=TICKET + principal.encode()),
        SaslMessage(state=SaslMessage.RESPONSE, token=b""),
        SaslMessage(state=SaslMessage.RESPONSE, token=b"S\x04\x01\x00\x00"),
    )
    return SASL_OPENING + b"".join(map(_FRAMES.frame_of, messages))


def wrapped(data: bytes) -> bytes:
    """Returns the frame in which that client sends the data."""
    return _FRAMES.frame_of(SaslMessage(state=SaslMessage.WRAP, token=b"E" + data))
