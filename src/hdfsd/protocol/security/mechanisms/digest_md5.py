"""Core. The SASL mechanism DIGEST-MD5 (RFC 2831), with which the holder of a token logs in.

The server sends a challenge, the client a response that proves its password, and the server a
final message that proves that it knows the password too.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from types import MappingProxyType

from hdfsd.base.config.protection.security import RPC_PROTECTION_KEY, Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.security.mechanisms.digest_layers import CIPHERS, DigestLayer
from hdfsd.protocol.security.mechanisms.levels import SecurityLayer, strongest_common

NONCE_BYTES = 30
MESSAGE_BYTES_MAX = 16_384
FIRST_USE = b"00000001"
QOPS: Mapping[Protection, bytes] = MappingProxyType(
    {
        Protection.AUTHENTICATION: b"auth",
        Protection.INTEGRITY: b"auth-int",
        Protection.PRIVACY: b"auth-conf",
    }
)
_DIRECTIVE = re.compile(
    rb"""[\s,]*+ ([\w-]++) \s*+ = \s*+
         (?: "((?:[^"\\]|\\.)*+)" | ([^\s,"]*+) ) \s*+ (?:,[\s,]*+|\Z)""",
    re.VERBOSE | re.DOTALL,
)


@dataclass(frozen=True, slots=True)
class Service:
    """The names that both ends include in their proofs, and the key that sets their levels."""

    realm: bytes
    uri: bytes
    levels_key: str


RPC = Service(b"default", b"/default", RPC_PROTECTION_KEY)
DATA_PORT = Service(b"0", b"hdfs/0", "dfs.data.transfer.protection")


def directives(message: bytes) -> dict[bytes, bytes]:
    """Parses `name=value,name="value"`. Raises SaslFailed, also for a repeated name."""
    if len(message) > MESSAGE_BYTES_MAX:
        raise SaslFailed(f"DIGEST-MD5: a message has more than {MESSAGE_BYTES_MAX} bytes")
    found: dict[bytes, bytes] = {}
    position = 0
    while position < len(message):
        match = _DIRECTIVE.match(message, position)
        if match is None or (name := match[1].lower()) in found:
            raise SaslFailed(f"DIGEST-MD5: a message is malformed at byte {position}")
        quoted = match[2]
        found[name] = match[3] if quoted is None else re.sub(rb"(?s)\\(.)", rb"\1", quoted)
        position = match.end()
    return found


def _quoted(value: bytes) -> bytes:
    return b'"%s"' % re.sub(rb'(["\\])', rb"\\\1", value)


def _required(found: Mapping[bytes, bytes], name: bytes) -> bytes:
    if not found.get(name):
        raise SaslFailed(f"DIGEST-MD5: a message has no {name.decode()}")
    return found[name]


def _items(value: bytes) -> list[bytes]:
    return [item.strip().lower() for item in value.split(b",")]


def _levels_of(found: Mapping[bytes, bytes]) -> list[Protection]:
    names = _items(found.get(b"qop", b"auth"))
    return [level for level, name in QOPS.items() if name in names]


def _md5(*parts: bytes) -> bytes:
    """Raises SaslFailed where MD5 may not protect anything, as in FIPS mode."""
    try:
        return hashlib.md5(b":".join(parts)).digest()
    except ValueError:
        raise SaslFailed(
            "DIGEST-MD5: a machine forbids MD5, as in FIPS mode, but Hadoop's logins with tokens"
            " and protected block transfers need it. Allow MD5 in OpenSSL's policy for hdfsd"
        ) from None


def _hex_md5(*parts: bytes) -> bytes:
    return _md5(*parts).hex().encode()


class _Session:
    """The secret of one authentication, computed from the fields of the client's response."""

    def __init__(self, fields: Mapping[bytes, bytes], password: bytes, level: Protection) -> None:
        secret = _md5(fields[b"username"], fields.get(b"realm", b""), password)
        parts = [secret, fields[b"nonce"], fields[b"cnonce"]]
        if b"authzid" in fields:
            parts.append(fields[b"authzid"])
        self._key = _md5(*parts)
        self._fields = fields
        self.level = level

    def proof(self, *, of_client: bool) -> bytes:
        fields = self._fields
        target = [b"AUTHENTICATE" if of_client else b"", fields[b"digest-uri"]]
        if self.level is not Protection.AUTHENTICATION:
            target.append(b"0" * 32)
        key, nonces = self._key.hex().encode(), (fields[b"nonce"], FIRST_USE, fields[b"cnonce"])
        return _hex_md5(key, *nonces, QOPS[self.level], _hex_md5(*target))

    def layer(self, *, is_client: bool) -> DigestLayer | None:
        if self.level is Protection.AUTHENTICATION:
            return None
        cipher = None
        if self.level is Protection.PRIVACY:
            cipher = self._fields.get(b"cipher", b"").decode("latin-1").lower()
            if cipher not in CIPHERS:
                raise SaslFailed(f"DIGEST-MD5: the cipher must be one of {', '.join(CIPHERS)}")
        return DigestLayer(self._key, cipher, is_client=is_client)


class DigestServer:
    """The server's end. It sends `challenge()`, and then the result of one `step`."""

    def __init__(
        self,
        service: Service,
        levels: Collection[Protection],
        nonce: bytes,
        password_of: Callable[[bytes], bytes],
        ciphers: Collection[str] = CIPHERS,
    ) -> None:
        """`nonce` comes from `new_nonce`. `password_of` takes the user name, and raises RemoteFault
        for an unknown one."""
        self.protection: Protection | None = None
        self.layer: SecurityLayer | None = None
        self._service = service
        self._levels = levels
        self._nonce = nonce
        self._password_of = password_of
        self._ciphers = ciphers

    def challenge(self) -> bytes:
        """Returns the first message. Its values are quoted, as the Go client requires."""
        qops = b",".join(QOPS[level] for level in self._levels)
        parts = [b"realm=" + _quoted(self._service.realm), b"nonce=" + _quoted(self._nonce)]
        parts += [b"qop=" + _quoted(qops), b"charset=utf-8"]
        if Protection.PRIVACY in self._levels:
            parts.append(b"cipher=" + _quoted(",".join(self._ciphers).encode()))
        return b",".join((*parts, b"algorithm=md5-sess"))

    def step(self, token: bytes) -> bytes:
        fields, service = directives(token), self._service
        user, _ = _required(fields, b"username"), _required(fields, b"cnonce")
        expected = {b"nonce": self._nonce, b"nc": FIRST_USE, b"realm": service.realm}
        for name, value in {**expected, b"digest-uri": service.uri}.items():
            if _required(fields, name) != value:
                raise SaslFailed(f"DIGEST-MD5: the response has the wrong {name.decode()}")
        if fields.get(b"authzid", user) != user:
            raise SaslFailed("DIGEST-MD5: a user can't authenticate as another one")
        level = strongest_common(_levels_of(fields), self._levels, service.levels_key)
        cipher = fields.get(b"cipher", b"").decode("latin-1").lower()
        if level is Protection.PRIVACY and cipher not in self._ciphers:
            raise SaslFailed(f"DIGEST-MD5: the cipher must be one of {', '.join(self._ciphers)}")
        session = _Session(fields, self._password_of(user), level)
        if not hmac.compare_digest(session.proof(of_client=True), _required(fields, b"response")):
            raise SaslFailed("DIGEST-MD5: digest response format violation. Mismatched response.")
        self.protection, self.layer = level, session.layer(is_client=False)
        return b"rspauth=" + session.proof(of_client=False)


class DigestClient:
    """The client's end. Its first `step` takes the challenge, and its second the final message."""

    def __init__(
        self,
        service: Service,
        levels: Collection[Protection],
        nonce: bytes,
        user: bytes,
        password: bytes,
        *,
        ciphers: Collection[str] = CIPHERS,
    ) -> None:
        self._ciphers = ciphers
        self.protection: Protection | None = None
        self.layer: SecurityLayer | None = None
        self._service = service
        self._levels = levels
        self._nonce = nonce
        self._user = user
        self._password = password
        self._session: _Session | None = None

    def step(self, token: bytes) -> bytes:
        if self._session is None:
            return self._respond(directives(token))
        proof = _required(directives(token), b"rspauth")
        if not hmac.compare_digest(self._session.proof(of_client=False), proof):
            raise SaslFailed("DIGEST-MD5: the server does not know the password of the token")
        self.protection, self.layer = self._session.level, self._session.layer(is_client=True)
        return b""

    def _respond(self, challenge: Mapping[bytes, bytes]) -> bytes:
        level = strongest_common(self._levels, _levels_of(challenge), self._service.levels_key)
        fields = {
            b"username": self._user,
            b"realm": self._service.realm,
            b"nonce": _required(challenge, b"nonce"),
            b"cnonce": self._nonce,
            b"digest-uri": self._service.uri,
        }
        if level is Protection.PRIVACY:
            offered = _items(challenge.get(b"cipher", b""))
            common = [name.encode() for name in self._ciphers if name.encode() in offered]
            if not common:
                wanted = ", ".join(self._ciphers)
                raise SaslFailed(f"DIGEST-MD5: the server offers none of {wanted}")
            fields[b"cipher"] = common[0]
        self._session = _Session(fields, self._password, level)
        parts = [b"%s=%s" % (name, _quoted(value)) for name, value in fields.items()]
        proof = self._session.proof(of_client=True)
        parts += [b"nc=" + FIRST_USE, b"qop=" + QOPS[level], b"response=" + proof]
        return b",".join((b"charset=utf-8", *parts))


def new_nonce(random: Callable[[int], bytes]) -> bytes:
    """Returns a nonce for either end. `random` returns bytes that nobody can guess."""
    return base64.b64encode(random(NONCE_BYTES))
