"""Adapter. The parsers that see a stranger's bytes in secure mode: SASL, tokens and cookies.

The first byte of an input chooses the parser. It must raise only our own errors, and whatever it
accepts must name the user whose secret the seeds contain.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Iterator
from contextlib import suppress

from hdfsd.base.config.protection.block_tokens import BlockTokenSettings
from hdfsd.base.config.protection.security import Protection, SecuritySettings
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import ConfigError, RemoteFault
from hdfsd.base.tokens import Token
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection
from hdfsd.protocol.rpc.connection import ServerConnection
from hdfsd.protocol.rpc.frames import SASL_OPENING
from hdfsd.protocol.rpc.sasl_frames import SaslFrames
from hdfsd.protocol.security import sasl
from hdfsd.protocol.security.jaas import parse_jaas
from hdfsd.protocol.security.mechanisms.digest_md5 import RPC, DigestClient, DigestServer, new_nonce
from hdfsd.protocol.security.signed_cookie import CookieSigner
from hdfsd.protocol.security.spnego import negotiate_token, without_secrets
from hdfsd.protocol.security.tokens import encoding, token_files
from hdfsd.protocol.security.tokens.block_keys import DataNodeKeys, NameNodeKeys, key_ids
from hdfsd.protocol.security.tokens.block_tokens import AccessMode, BlockTokenIdentifier
from hdfsd.protocol.security.tokens.delegation import MemoryIssuer, TokenLifetimes, TokenRules
from hdfsd.protocol.transfer.handshake import (
    ClientHandshake,
    Credentials,
    SaslMessage,
    ServerHandshake,
)
from hdfsd.protocol.wire.framing import FRAME_BYTES_MAX, read_delimited
from hdfsd.protocol.wire.messages import DecodeError
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.support.fakes.kerberos import FakeLogin, kerberos_handshake, wrapped

LEVELS = tuple(Protection)
LOGIN = FakeLogin(settings=SecuritySettings(kerberos=True, rpc_protection=LEVELS))
ISSUER = MemoryIssuer(encoding.HDFS_KIND, TokenLifetimes(), bytes)
TOKEN = ISSUER.issue("alice", "bob", 0)
RULES = TokenRules(ISSUER.state, TokenLifetimes(), encoding.HDFS_KIND)
NAMENODE_KEYS = NameNodeKeys(BlockTokenSettings(enabled=True), key_ids(0, 1), bytes, now_ms=0)
DATANODE_KEYS = DataNodeKeys(BlockTokenSettings(enabled=True))
DATANODE_KEYS.merge("nn", "BP-1", NAMENODE_KEYS.exported(), now_ms=0)
BLOCK_TOKEN = NAMENODE_KEYS.signer("BP-1").token("alice", 1, AccessMode.READ, now_ms=0)
DATA_KEY = NAMENODE_KEYS.signer("BP-1").encryption_key(bytes, now_ms=0)
DATA_PORTS = DataPortSecurity(levels=LEVELS, aes_key_bytes=16), DataPortSecurity(encrypts=True)
SIGNER = CookieSigner(b"secret", validity_ms=1000, kind="kerberos")


def _text(data: bytes) -> str:
    return data.decode(errors="surrogateescape")


def _rpc_connection(data: bytes) -> None:
    server = ServerConnection("", login=LOGIN, verify_token=lambda one: RULES.owner_of(one, 0))
    middle = len(data) // 2
    server.receive(SASL_OPENING + data[:middle])
    server.receive(data[middle:])
    if server.caller is not None:
        assert server.caller.identity is not None
        assert server.caller.auth == "KERBEROS" or server.caller.user == "alice"


def _data_port(data: bytes) -> None:
    try:
        message = SaslMessage.FromString(data)
    except DecodeError:
        return
    for settings in DATA_PORTS:
        with suppress(RemoteFault):
            ServerHandshake(settings, DATANODE_KEYS, bytes, now_ms=0).finish(message)
    client = ClientHandshake(Credentials.of_token(BLOCK_TOKEN, LEVELS), bytes)
    client.respond(message)
    client.finish(message)


def _delegation_token(data: bytes) -> None:
    token = encoding.from_url_string(base64.urlsafe_b64encode(data).decode())
    with suppress(RemoteFault):
        RULES.renewal(token, "bob", 0)
    with suppress(RemoteFault):
        RULES.cancellation(token, "alice", "alice")
    assert RULES.verify(token, 0).name == "alice"


def _headers(data: bytes) -> None:
    text = _text(data)
    assert SIGNER.user_of(text, 0) in (None, "alice")
    without_secrets(text)
    with suppress(RemoteFault):
        negotiate_token(text)
    encoding.from_url_string(text)


PARSERS: tuple[Callable[[bytes], object], ...] = (
    _rpc_connection,
    _data_port,
    _delegation_token,
    token_files.parse_token_file,
    lambda data: str(BlockTokenIdentifier.decode(data)),
    _headers,
    lambda data: parse_jaas(_text(data)),
)


def run(data: bytes) -> None:
    if data:
        with suppress(RemoteFault, ConfigError):
            PARSERS[data[0] % len(PARSERS)](data[1:])


def _token_login(token: Token, level: Protection) -> bytes:
    """Returns all that a client sends to log in and make a call. The server's nonce is fixed."""
    server = DigestServer(RPC, LEVELS, new_nonce(bytes), lambda _: base64.b64encode(token.password))
    secrets = map(base64.b64encode, (token.identifier, token.password))
    client = DigestClient(RPC, [level], b"cnonce", *secrets)
    response = client.step(server.challenge())
    client.step(server.step(response))
    frames = SaslFrames(FRAME_BYTES_MAX, is_client=True)
    frames.layer = client.layer
    method = sasl.SaslMessage.SaslAuth(method="TOKEN", mechanism="DIGEST-MD5")
    first = frames.frame_of(sasl.SaslMessage(state="INITIATE", auths=[method], token=response))
    return first + (_first_call() if client.layer is None else frames.wrap(_first_call()))


def _first_call() -> bytes:
    client, msync = ClientConnection(bytes(16)), PROTOCOLS[CLIENT_PROTOCOL].methods["msync"]
    return client.context(CLIENT_PROTOCOL, None, None) + client.request(msync, b"", call_id=1)


def _data_port_messages(settings: DataPortSecurity, credentials: Credentials) -> Iterator[bytes]:
    server = ServerHandshake(settings, DATANODE_KEYS, bytes, now_ms=0)
    challenge = read_delimited(server.challenge(SaslMessage(status="SUCCESS")), 0)[0]
    response = ClientHandshake(credentials, bytes).respond(SaslMessage.FromString(challenge))
    yield from (challenge, read_delimited(response, 0)[0])


def seeds() -> Iterator[bytes]:
    """Yields valid inputs for each parser."""
    identifier = BlockTokenIdentifier.decode(BLOCK_TOKEN.identifier)
    kerberos = kerberos_handshake().removeprefix(SASL_OPENING) + wrapped(_first_call())
    inputs = (
        [kerberos, *(_token_login(TOKEN, level) for level in LEVELS)],
        [
            *_data_port_messages(DATA_PORTS[0], Credentials.of_token(BLOCK_TOKEN, LEVELS)),
            *_data_port_messages(DATA_PORTS[1], Credentials.of_key(DATA_KEY)),
        ],
        [encoding.write_token(TOKEN)],
        [token_files.token_file({"a": TOKEN}, form) for form in (b"\0", b"\1")],
        [identifier.encode(), identifier.encode(protobuf=True)],
        [SIGNER.cookie("alice", 0).encode(), b"Negotiate YWJj", b"/a?op=OPEN&delegation=AAAA&b"],
        [b'Client { /* a */ a.Krb5LoginModule required useKeyTab=true keyTab="/k"; };'],
    )
    for number, (_, valid) in enumerate(zip(PARSERS, inputs, strict=True)):
        yield from (bytes((number,)) + data for data in valid)
