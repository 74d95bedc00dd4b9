"""Core. The SASL handshake at the start of a connection to a data port, for both ends.

The client sends MAGIC and an empty message, and the DataNode a challenge. The client answers and
asks for AES; the DataNode's last message has its own proof and the AES keys.

With `dfs.encrypt.data.transfer`, the user is the key id, the pool and the nonce, and the password
is the data encryption key. Otherwise they are a block token's identifier and password. AES gives
one CTR stream in each direction, without frames or a MAC; `in` is the direction from the client.
Integrity, 3DES and RC4 use frames of an i32 length and a wrapped token.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.config.replicas.data_port import (
    ENCRYPT_KEY,
    PROTECTION_KEY,
    DataPortSecurity,
    Handshake,
)
from hdfsd.base.errors import (
    HdfsdError,
    InvalidEncryptionKey,
    InvalidToken,
    RemoteFault,
    SaslFailed,
)
from hdfsd.base.tokens import Token
from hdfsd.protocol.security.mechanisms.digest_layers import CIPHERS
from hdfsd.protocol.security.mechanisms.digest_md5 import (
    DATA_PORT,
    DigestClient,
    DigestServer,
    new_nonce,
)
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import TRANSFER_VERSION, Status, delimited

if TYPE_CHECKING:
    from hdfsd.protocol.security.tokens.block_keys import KeyChecks

MAGIC = bytes.fromhex("deadbeef")
AES_IV_BYTES = 16
AES_KEY_BYTES = (16, 24, 32)
STALE_CREDENTIALS = (InvalidToken, InvalidEncryptionKey)
"""The refusals that a new token or key from the NameNode may cure."""
_KEY_USER = re.compile(rb"(-?\d{1,10}) ([!-~]+) (\S+)")

SaslMessage = data_transfer.DataTransferEncryptorMessageProto
Random = Callable[[int], bytes]


@dataclass(frozen=True, slots=True, repr=False)
class AesKeys:
    """The keys and first counters of the two directions, as one end sees them."""

    send_key: bytes
    send_iv: bytes
    receive_key: bytes
    receive_iv: bytes


Wrapping = AesKeys | SecurityLayer | None
"""The protection of all bytes after the handshake."""


@dataclass(frozen=True, slots=True)
class Credentials:
    """The secret of a client, and the protection that it accepts."""

    user: bytes = field(repr=False)
    password: bytes = field(repr=False)
    levels: tuple[Protection, ...]
    ciphers: tuple[str, ...] = CIPHERS

    @classmethod
    def of_token(
        cls, token: Token | security.TokenProto, levels: tuple[Protection, ...]
    ) -> Credentials:
        return cls(base64.b64encode(token.identifier), base64.b64encode(token.password), levels)

    @classmethod
    def of_key(cls, key: hdfs.DataEncryptionKeyProto) -> Credentials:
        """Returns the credentials of a data encryption key. Raises SaslFailed."""
        user = f"{int32(key.keyId)} {key.blockPoolId} ".encode() + base64.b64encode(key.nonce)
        cipher = key.encryptionAlgorithm.lower()
        if cipher and cipher not in CIPHERS:
            raise SaslFailed(
                f"{ENCRYPT_KEY}.algorithm is {cipher!r}, which is none of {', '.join(CIPHERS)}"
            )
        password = base64.b64encode(key.encryptionKey)
        return cls(user, password, (Protection.PRIVACY,), (cipher,) if cipher else CIPHERS)


def credentials_for(
    settings: DataPortSecurity,
    port: int,
    token: Token | security.TokenProto,
    key: hdfs.DataEncryptionKeyProto | None,
) -> Credentials | None:
    """Returns the credentials for a DataNode's port, or None if it has no handshake. `key` is None
    unless the cluster encrypts transfers. Raises SaslFailed."""
    if key is not None:
        return Credentials.of_key(key)
    if settings.handshake_at(port) is Handshake.NONE:
        return None
    if token.identifier:
        return Credentials.of_token(token, settings.levels)
    raise SaslFailed(f"{PROTECTION_KEY} is set, but the NameNode gives no block tokens")


class ClientHandshake:
    """The end that connects. It sends `opening()` and the result of `respond`, and then calls
    `finish`. Methods raise SaslFailed or one of STALE_CREDENTIALS."""

    def __init__(self, credentials: Credentials, random: Random) -> None:
        self._digest = DigestClient(
            DATA_PORT,
            credentials.levels,
            new_nonce(random),
            credentials.user,
            credentials.password,
            ciphers=credentials.ciphers,
        )
        self._wants_aes = Protection.PRIVACY in credentials.levels

    def opening(self) -> bytes:
        return MAGIC + delimited(SaslMessage(status=SaslMessage.SUCCESS, payload=b""))

    def respond(self, challenge: SaslMessage) -> bytes:
        """Returns the response. It always asks for AES with privacy; the DataNode decides."""
        payload = self._digest.step(_payload(challenge))
        response = SaslMessage(status=SaslMessage.SUCCESS, payload=payload)
        if self._wants_aes:
            response.cipherOption.add(suite=hdfs.AES_CTR_NOPADDING)
        return delimited(response)

    def finish(self, last: SaslMessage) -> Wrapping:
        self._digest.step(_payload(last))
        layer = self._digest.layer
        if not last.cipherOption or self._digest.protection is not Protection.PRIVACY:
            return layer
        assert layer is not None
        option = last.cipherOption[0]
        if option.suite != hdfs.AES_CTR_NOPADDING:
            raise SaslFailed("The DataNode chose another cipher suite than AES")
        up, down = layer.unwrap(option.inKey), layer.unwrap(option.outKey)
        has_key_sizes = len(up) in AES_KEY_BYTES and len(down) in AES_KEY_BYTES
        if not (has_key_sizes and len(option.inIv) == len(option.outIv) == AES_IV_BYTES):
            raise SaslFailed("The DataNode sent an AES key or IV of an impossible length")
        return AesKeys(up, option.inIv, down, option.outIv)


def _payload(message: SaslMessage) -> bytes:
    """Returns the mechanism's token, or raises the error that the peer reports instead."""
    if not message.HasField("status"):
        raise SaslFailed("A message of the SASL handshake has no known status")
    if message.status == SaslMessage.SUCCESS:
        return message.payload
    reason = str(message.message) or "The peer refused the SASL handshake"
    if message.status == SaslMessage.ERROR_UNKNOWN_KEY:
        raise InvalidEncryptionKey(reason)
    raise InvalidToken(reason) if message.accessTokenError else SaslFailed(reason)


class ServerHandshake:
    """The DataNode's end, after MAGIC. It sends the results of `challenge` and `finish`, or the
    `refusal` of the RemoteFault that they raise."""

    def __init__(
        self, settings: DataPortSecurity, keys: KeyChecks, random: Random, *, now_ms: int
    ) -> None:
        self._settings = settings
        self._keys = keys
        self._random = random
        self._now_ms = now_ms
        levels = (Protection.PRIVACY,) if settings.encrypts else settings.levels
        self._digest = DigestServer(DATA_PORT, levels, new_nonce(random), self._password_of)

    def challenge(self, opening: SaslMessage) -> bytes:
        """Returns the challenge. Hadoop lets a client's handshakeSecret replace the levels that the
        DataNode offers; here the field has no effect."""
        if opening.status != SaslMessage.SUCCESS or not opening.HasField("status"):
            raise SaslFailed("The first message of the SASL handshake reports no success")
        return delimited(SaslMessage(status=SaslMessage.SUCCESS, payload=self._digest.challenge()))

    def finish(self, response: SaslMessage) -> tuple[bytes, Wrapping]:
        """Returns the last message, and the protection of all that follows it."""
        if response.status != SaslMessage.SUCCESS:
            raise SaslFailed(f"The client gave up the SASL handshake: {response.message[:200]!r}")
        last = SaslMessage(status=SaslMessage.SUCCESS, payload=self._digest.step(response.payload))
        layer, key_bytes = self._digest.layer, self._settings.aes_key_bytes
        wants_aes = any(one.suite == hdfs.AES_CTR_NOPADDING for one in response.cipherOption)
        if not (key_bytes and wants_aes and self._digest.protection is Protection.PRIVACY):
            return delimited(last), layer
        assert layer is not None
        keys = AesKeys(*map(self._random, (key_bytes, AES_IV_BYTES, key_bytes, AES_IV_BYTES)))
        in_key, out_key = layer.wrap(keys.receive_key), layer.wrap(keys.send_key)
        last.cipherOption.add(
            suite=hdfs.AES_CTR_NOPADDING,
            inKey=in_key,
            inIv=keys.receive_iv,
            outKey=out_key,
            outIv=keys.send_iv,
        )
        return delimited(last), keys

    def _password_of(self, user: bytes) -> bytes:
        if not self._settings.encrypts:
            identifier = _decoded(user, f"a block token, as {PROTECTION_KEY} requires")
            return base64.b64encode(self._keys.verify(identifier, now_ms=self._now_ms)[1])
        wanted = f"a data encryption key, as {ENCRYPT_KEY} requires"
        if (parts := _KEY_USER.fullmatch(user)) is None:
            raise SaslFailed(f"The client's user name is not that of {wanted}")
        key_id, pool_id, nonce = int32(int(parts[1]) & 0xFFFFFFFF), parts[2].decode(), parts[3]
        key = self._keys.encryption_key(
            pool_id, key_id, _decoded(nonce, wanted), now_ms=self._now_ms
        )
        return base64.b64encode(key)


def _decoded(text: bytes, wanted: str) -> bytes:
    try:
        return base64.b64decode(text, validate=True)
    except ValueError:
        raise SaslFailed(f"The client's user name is not that of {wanted}") from None


def refusal(error: HdfsdError) -> bytes:
    """Returns the message that ends a failed handshake."""
    reason = error.message if isinstance(error, RemoteFault) else str(error)
    message = SaslMessage(status=SaslMessage.ERROR, message=reason)
    if isinstance(error, InvalidEncryptionKey):
        message.status = SaslMessage.ERROR_UNKNOWN_KEY
    elif isinstance(error, InvalidToken):
        message.accessTokenError = True
    return delimited(message)


def missing_magic(start: bytes, settings: DataPortSecurity) -> tuple[SaslFailed, bytes]:
    """Returns the error for a connection that does not begin with MAGIC, and its reply. A client
    that has sent an operation gets the reply in the form that it expects."""
    key = ENCRYPT_KEY if settings.encrypts else PROTECTION_KEY
    error = SaslFailed(
        f"Received {start.hex()} instead of {MAGIC.hex()} from client: this DataNode requires a"
        f" SASL handshake, so {key} must be set for its clients and NameNodes too"
    )
    if int.from_bytes(start[:2], "big") != TRANSFER_VERSION:
        return error, refusal(error)
    reply = data_transfer.BlockOpResponseProto(status=Status.ERROR, message=error.message)
    return error, delimited(reply)


def unexpected_magic() -> SaslFailed:
    """Returns the error for a client that begins a handshake with a DataNode that has none."""
    return SaslFailed(
        f"This DataNode has no SASL handshake: {PROTECTION_KEY} and {ENCRYPT_KEY} must be the same"
        " for DataNodes, NameNodes and clients"
    )
