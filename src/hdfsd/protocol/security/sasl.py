"""Core. The server's side of the SASL negotiation of an RPC connection.

NEGOTIATE is answered with the list of methods. The client chooses one with INITIATE; challenges and
responses follow until SUCCESS.

Each step is an RpcSaslProto with call id -33, and every refusal is FATAL. TOKEN is always offered
first: it is DIGEST-MD5 with a token's identifier and password in base64. KERBEROS is GSSAPI (RFC
4752). Both ends take their strongest common level. For SIMPLE, the context follows INITIATE at
once. With Kerberos, a context that names another user is the request of a proxy user. With a token,
it is refused.
"""

from __future__ import annotations

import base64
import binascii
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import StrEnum

from hdfsd.base.errors import AccessControl, InvalidToken, SaslFailed
from hdfsd.base.ports.login import Login
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.security.mechanisms.digest_md5 import RPC, DigestServer, new_nonce
from hdfsd.protocol.security.mechanisms.gssapi import GssapiServer
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer
from hdfsd.protocol.wire.messages import rpc_header

__all__ = [
    "SIMPLE",
    "AuthMethod",
    "Identity",
    "SaslFailed",
    "SaslMessage",
    "SaslNegotiation",
    "SaslStep",
    "TokenOwner",
    "TokenVerifier",
]

SaslMessage = rpc_header.RpcSaslProto


class AuthMethod(StrEnum):
    """The ways in which a caller proves its name."""

    SIMPLE = "SIMPLE"
    TOKEN = "TOKEN"
    KERBEROS = "KERBEROS"


SIMPLE = AuthMethod.SIMPLE


@dataclass(frozen=True, slots=True)
class TokenOwner:
    """The facts about a valid token, which its issuer derives from the identifier."""

    password: bytes = field(repr=False)
    name: str
    """The owner's name in the identifier, which may be a full principal."""
    real_name: str | None = None
    """The name of the proxy user who fetched the token for its owner, if any."""


TokenVerifier = Callable[[bytes], TokenOwner]
"""A function that takes a token's identifier. It raises InvalidToken, or StandbyError or
RetriableError if the client should try again."""


@dataclass(frozen=True, slots=True)
class Identity:
    """The proven identity of a client."""

    method: AuthMethod
    name: str
    real_name: str | None = None
    token: bytes = field(default=b"", repr=False)
    """The identifier of the token with which the client has logged in, if any."""


@dataclass(frozen=True, slots=True)
class SaslStep:
    reply: SaslMessage | None
    """The message to send, if any."""
    simple: bool
    """Whether the client has chosen SIMPLE, so that it only names itself."""
    identity: Identity | None = None
    """The client, if this step has completed its authentication."""
    layer: SecurityLayer | None = None
    """The layer that protects everything after `reply`, if one was agreed."""

    @property
    def is_last(self) -> bool:
        """Returns whether the connection context comes next."""
        return self.simple or self.identity is not None


class SaslNegotiation:
    """One negotiation. `step` raises RemoteFault, which ends the connection."""

    __slots__ = ("_digest", "_identity", "_login", "_mechanism", "_negotiated", "_verify_token")

    def __init__(
        self, login: Login | None = None, verify_token: TokenVerifier | None = None
    ) -> None:
        """Creates a negotiation. It offers only SIMPLE if there is no login, and offers tokens only
        if `verify_token` is given."""
        self._login = login
        self._verify_token = verify_token
        self._negotiated = False
        self._digest: DigestServer | None = None
        self._mechanism: DigestServer | GssapiServer | None = None
        self._identity: Identity | None = None

    @property
    def methods(self) -> list[AuthMethod]:
        """Returns the offered methods. TOKEN comes first, because some clients take the first."""
        if self._login is None:
            return [SIMPLE]
        last = AuthMethod.KERBEROS if self._login.settings.kerberos else SIMPLE
        return [last] if self._verify_token is None else [AuthMethod.TOKEN, last]

    def not_enabled(self, method: str) -> AccessControl:
        """Returns the refusal of a method that is not offered."""
        offered = ", ".join(self.methods)
        return AccessControl(f"{method[:32]} authentication is not enabled.  Available:[{offered}]")

    def step(self, message: SaslMessage) -> SaslStep:
        """Handles one message from the client."""
        if message.state == SaslMessage.NEGOTIATE:
            return self._negotiate()
        if message.state == SaslMessage.INITIATE:
            return self._initiate(message)
        if message.state == SaslMessage.RESPONSE:
            return self._evaluate(message.token)
        state = SaslMessage.SaslState.Name(message.state)
        raise SaslFailed(f"Client sent unsupported state {state}")

    def _negotiate(self) -> SaslStep:
        if self._negotiated or self._mechanism is not None:
            raise AccessControl("Client already attempted negotiation")
        self._negotiated = True
        offers = [self._offer(method) for method in self.methods]
        return SaslStep(SaslMessage(state=SaslMessage.NEGOTIATE, auths=offers), simple=False)

    def _offer(self, method: AuthMethod) -> SaslMessage.SaslAuth:
        offer = SaslMessage.SaslAuth(method=method, mechanism="")
        if self._login is not None and method is AuthMethod.KERBEROS:
            offer.protocol, offer.serverId, _ = PrincipalName.parse(self._login.principal)
            offer.mechanism = "GSSAPI"
        elif self._login is not None and method is AuthMethod.TOKEN:
            offer.mechanism, offer.protocol, offer.serverId = "DIGEST-MD5", "", RPC.realm.decode()
            offer.challenge = self._digest_server(self._login).challenge()
        return offer

    def _digest_server(self, login: Login) -> DigestServer:
        if self._digest is None:
            levels = login.settings.rpc_protection
            self._digest = DigestServer(RPC, levels, new_nonce(login.random), self._password_of)
        return self._digest

    def _initiate(self, message: SaslMessage) -> SaslStep:
        if len(message.auths) != 1:
            raise SaslFailed("Client mechanism is malformed")
        if self._mechanism is not None:
            raise SaslFailed("Client has already chosen an authentication method")
        method, login = message.auths[0].method, self._login
        if method not in self.methods:
            raise self.not_enabled(str(method))
        if login is None or method == SIMPLE:
            return SaslStep(None, simple=True)
        if method == AuthMethod.KERBEROS:
            self._mechanism = GssapiServer(login.accept(), login.settings.rpc_protection)
        else:
            self._mechanism = self._digest_server(login)
            if not message.token:  # This client does not use the challenge in the offer.
                return _challenge(self._mechanism.challenge())
        return self._evaluate(message.token)

    def _evaluate(self, token: bytes) -> SaslStep:
        mechanism = self._mechanism
        if mechanism is None:
            raise SaslFailed("Client sent a token before it chose an authentication method")
        answer = mechanism.step(token)
        if mechanism.protection is None:
            return _challenge(answer)
        if isinstance(mechanism, GssapiServer):
            self._identity = Identity(AuthMethod.KERBEROS, mechanism.context.peer)
        success = SaslMessage(state=SaslMessage.SUCCESS, token=answer or None)
        return SaslStep(success, simple=False, identity=self._identity, layer=mechanism.layer)

    def _password_of(self, user: bytes) -> bytes:
        assert self._verify_token is not None
        try:
            identifier = base64.b64decode(user, validate=True)
        except binascii.Error:
            raise InvalidToken("Can't de-serialize tokenIdentifier") from None
        owner = self._verify_token(identifier)
        self._identity = Identity(AuthMethod.TOKEN, owner.name, owner.real_name, identifier)
        return base64.b64encode(owner.password)


def _challenge(token: bytes) -> SaslStep:
    return SaslStep(SaslMessage(state=SaslMessage.CHALLENGE, token=token), simple=False)
