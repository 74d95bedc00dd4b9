"""Driver. The client's side of the SASL negotiation of an RPC connection."""

from __future__ import annotations

import asyncio
import base64
from collections.abc import Callable
from dataclasses import dataclass

from hdfsd.base.config.protection.security import FALLBACK_KEY
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    KerberosFailed,
    PeerError,
    RemoteFault,
    SaslFailed,
)
from hdfsd.base.ids import Address
from hdfsd.base.ports.login import Login
from hdfsd.base.tokens import Token
from hdfsd.protocol.rpc.access.protocol_principals import (
    needs_host_names,
    principal_in_realm,
    server_principal,
)
from hdfsd.protocol.rpc.calling.client_connection import Refused, parse_response
from hdfsd.protocol.rpc.frames import SASL_OPENING, Disconnect
from hdfsd.protocol.rpc.sasl_frames import SaslFrames
from hdfsd.protocol.security.kerberos.names import PrincipalName
from hdfsd.protocol.security.mechanisms.digest_md5 import RPC, DigestClient, new_nonce
from hdfsd.protocol.security.mechanisms.gssapi import GssapiClient
from hdfsd.protocol.security.mechanisms.levels import Mechanism
from hdfsd.protocol.security.sasl import AuthMethod, SaslMessage
from hdfsd.protocol.wire.messages import DecodeError
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

STEPS_MAX = 8
"""The number of challenges after which a client gives up. Kerberos needs two."""


@dataclass(frozen=True, slots=True)
class Claim:
    """The user as whom a client calls one protocol of one server, and its means of proof."""

    login: Login
    address: Address
    protocol: str
    user: str
    real_user: str | None
    token: Token | None

    def chosen_token(self) -> Token | None:
        """Returns the given token, or else the process's own if the client calls as its owner."""
        if self.token is not None or self.protocol != CLIENT_PROTOCOL:
            return self.token
        token = self.login.token_for(self.address)
        return token if token is not None and self.user == self.login.user else None

    @property
    def needs_sasl(self) -> bool:
        return self.login.settings.kerberos or self.chosen_token() is not None


class ClientHandshake:
    """One negotiation. Afterwards, `frames` protects the connection if it has a layer."""

    def __init__(self, claim: Claim, frame_bytes_max: int, write: Callable[[bytes], None]) -> None:
        self.frames = SaslFrames(frame_bytes_max, is_client=True)
        self.has_fallen_back = False
        """Whether the server has no security, so that the client only names its user."""
        self.has_new_ticket = False
        """Whether the server has refused a cached ticket, and the next attempt gets a new one."""
        self._claim = claim
        self._write = write
        self._received = asyncio.Event()

    def feed(self, data: bytes) -> None:
        self.frames.feed(data)
        self._received.set()

    async def run(self) -> tuple[str | None, str | None]:
        """Authenticates, and returns the effective and the real user for the connection context.
        Raises RemoteFault, PeerError, or ConnectFailed if the KDC can't be reached."""
        claim, login = self._claim, self._claim.login
        self._write(SASL_OPENING + self.frames.frame_of(SaslMessage(state=SaslMessage.NEGOTIATE)))
        first = await self._next_message()
        offers = {offer.method: offer for offer in first.auths}
        token = claim.chosen_token()
        if token is not None and AuthMethod.TOKEN in offers:
            await self._use_token(offers[AuthMethod.TOKEN], token)
            return None, None
        if AuthMethod.KERBEROS in offers and login.settings.kerberos and claim.token is None:
            await self._use_kerberos(offers[AuthMethod.KERBEROS])
            # Any other user makes this a proxy request, so a daemon never lends its own rights.
            is_own = claim.user == login.user and claim.real_user is None
            return (login.principal if is_own else claim.user), None
        if first.state == SaslMessage.NEGOTIATE and AuthMethod.SIMPLE not in offers:
            raise AccessControl(f"Client cannot authenticate via:[{', '.join(map(str, offers))}]")
        if login.settings.kerberos and not login.settings.falls_back:
            raise AccessControl(
                "Server asks us to fall back to SIMPLE auth, but this client is configured to only"
                f" allow secure connections. To allow it, set {FALLBACK_KEY}=true"
            )
        if first.state == SaslMessage.NEGOTIATE:
            self._initiate(offers[AuthMethod.SIMPLE], None)
        self.has_fallen_back = True
        return claim.user, claim.real_user

    async def _use_token(self, offer: SaslMessage.SaslAuth, token: Token) -> None:
        login = self._claim.login
        user, password = base64.b64encode(token.identifier), base64.b64encode(token.password)
        levels = login.settings.rpc_protection
        mechanism = DigestClient(RPC, levels, new_nonce(login.random), user, password)
        self._initiate(offer, mechanism.step(offer.challenge) if offer.challenge else b"")
        await self._complete(mechanism)

    async def _use_kerberos(self, offer: SaslMessage.SaslAuth) -> None:
        claim, login = self._claim, self._claim.login
        offered = PrincipalName(str(offer.protocol), str(offer.serverId))
        realm = login.realm_of(offered.host) if offered.host else ""
        mapped = principal_in_realm(login.settings, claim.protocol, offered, realm)
        try:
            context, token = await login.initiate(mapped or await self._configured(offered))
        except (KerberosFailed, ConnectFailed) as error:
            # The realm in the site files may be right although krb5.conf names another.
            try:
                if mapped is None or (configured := await self._configured(offered)) == mapped:
                    raise
                context, token = await login.initiate(configured)
            except KerberosFailed, ConnectFailed:
                raise error from None
        self._initiate(offer, token)
        try:
            await self._complete(GssapiClient(context, login.settings.rpc_protection))
        except RemoteFault:
            self.has_new_ticket = not context.is_complete and login.replaces_ticket(context)
            raise

    async def _configured(self, offered: PrincipalName) -> str:
        """Returns the server's principal according to the site files. Raises KerberosFailed."""
        claim, settings = self._claim, self._claim.login.settings
        host_names = {claim.address.host.lower()}
        if offered.host not in host_names and needs_host_names(settings, claim.protocol, offered):
            host_names.update(await claim.login.names_of(claim.address.host))
        return server_principal(settings, claim.protocol, offered, host_names)

    def _initiate(self, offer: SaslMessage.SaslAuth, token: bytes | None) -> None:
        offer.ClearField("challenge")
        message = SaslMessage(state=SaslMessage.INITIATE, auths=[offer], token=token)
        self._write(self.frames.frame_of(message))

    async def _complete(self, mechanism: Mechanism) -> None:
        for _ in range(STEPS_MAX):
            message = await self._next_message()
            if message.state != SaslMessage.CHALLENGE or mechanism.protection is not None:
                break
            answer = SaslMessage(state=SaslMessage.RESPONSE, token=mechanism.step(message.token))
            self._write(self.frames.frame_of(answer))
        if message.state == SaslMessage.SUCCESS and message.token and mechanism.protection is None:
            mechanism.step(message.token)
        if message.state != SaslMessage.SUCCESS or mechanism.protection is None:
            raise SaslFailed("The server has not completed the authentication")
        self.frames.layer = mechanism.layer

    async def _next_message(self) -> SaslMessage:
        while (body := self.frames.next_frame()) is None:
            self._received.clear()
            await self._received.wait()
        event = parse_response(body)
        if isinstance(event, Disconnect):
            raise PeerError(event.reason)
        if isinstance(event, Refused):
            raise event.fault
        if event.fault is not None:
            raise event.fault
        try:
            return SaslMessage.FromString(event.payload)
        except DecodeError as error:
            raise PeerError(f"a SASL message can't be read: {error}") from None
