"""Core. Reads keys and certificates from Java's own key stores, JKS and JCEKS.

`keytool` wrote JKS by default before Java 9. The format is that of Java's JavaKeyStore and
JceKeyStore; the way in which JKS encrypts a private key is that of its KeyProtector.
"""

from __future__ import annotations

import hmac
import struct
from dataclasses import dataclass
from hashlib import sha1

from hdfsd.protocol.security.keystores import der
from hdfsd.protocol.security.keystores.jceks import (
    DIGEST_BYTES,
    WHITENER,
    BadStore,
    Reader,
    check,
    unseal,
)

MAGICS = (b"\xfe\xed\xfe\xed", b"\xce\xce\xce\xce")
"""The first bytes of JKS and JCEKS."""
VERSIONS = (1, 2)
PRIVATE_KEY, CERTIFICATE, SECRET_KEY = 1, 2, 3
"""The kinds of entries."""
JKS_PROTECTION = bytes.fromhex("2b060104012a02110101")
JCEKS_PROTECTION = bytes.fromhex("2b060104012a021301")
"""The object ids 1.3.6.1.4.1.42.2.17.1.1 and 1.3.6.1.4.1.42.2.19.1 in DER form."""
SALT_BYTES = 20


@dataclass(frozen=True, slots=True)
class KeyEntry:
    """A private key, still encrypted, and its certificate chain in DER form, starting with the
    key's own certificate."""

    alias: str
    sealed: bytes
    chain: tuple[bytes, ...]


@dataclass(frozen=True, slots=True)
class Content:
    keys: tuple[KeyEntry, ...]
    """The keys that have a certificate. TLS has no use for other keys."""
    certificates: tuple[bytes, ...]
    """The trusted certificates, in DER form."""


def content_of(store: bytes, password: str) -> Content:
    """Parses a key store. Without a password, its integrity is not checked, as in Java. Raises
    BadStore."""
    if password:
        check(store, password)
    reader = Reader(store[:-DIGEST_BYTES], len(MAGICS[0]))
    version, count = reader.unpack(">ii")
    if version not in VERSIONS:
        raise BadStore(f"version {version} is not supported")
    keys: list[KeyEntry] = []
    certificates: list[bytes] = []
    for _ in range(count):
        (kind,) = reader.unpack(">i")
        alias, _made_ms = reader.text(), reader.unpack(">q")
        if kind == PRIVATE_KEY:
            sealed = _counted(reader)
            (length,) = reader.unpack(">i")
            chain = tuple(_certificate(reader, version) for _ in range(length))
            if chain:
                keys.append(KeyEntry(alias, sealed, chain))
        elif kind == CERTIFICATE:
            certificates.append(_certificate(reader, version))
        elif kind == SECRET_KEY:
            reader.value_of_stream()
        else:
            raise BadStore(f"entry {alias!r} is of the unknown kind {kind}")
    return Content(tuple(keys), tuple(certificates))


def trust_store(certificate: bytes, password: str) -> bytes:
    """Returns a JKS file that trusts one certificate, which is given in DER form."""
    entry = struct.pack(">iH2sqH5si", CERTIFICATE, 2, b"ca", 0, 5, b"X.509", len(certificate))
    body = MAGICS[0] + struct.pack(">ii", VERSIONS[-1], 1) + entry + certificate
    digest = sha1(password.encode("utf-16-be") + WHITENER + body, usedforsecurity=False)
    return body + digest.digest()


def _counted(reader: Reader) -> bytes:
    (length,) = reader.unpack(">i")
    return reader.take(length)


def _certificate(reader: Reader, version: int) -> bytes:
    if version > 1:
        reader.text()  # Skips the certificate's type, X.509.
    return _counted(reader)


def private_key(entry: KeyEntry, password: str) -> bytes:
    """Returns the private key in PKCS #8 form. Raises BadStore."""
    parts = der.members(entry.sealed)
    algorithm = der.members(parts[0]) if len(parts) == 2 else []
    if not algorithm:
        raise BadStore(f"the key {entry.alias!r} is damaged")
    (protection, *parameters), data = algorithm, parts[1]
    if der.value(protection) == JKS_PROTECTION:
        return _unprotected(der.value(data), password)
    if der.value(protection) == JCEKS_PROTECTION and parameters:
        return unseal(der.value(data), parameters[0], password)
    raise BadStore(f"the key {entry.alias!r} is encrypted in an unknown way")


def _unprotected(data: bytes, password: str) -> bytes:
    """Decrypts a private key of JKS. Each block of the key stream is the digest of the password and
    the block before it."""
    secret = password.encode("utf-16-be")
    block, sealed = data[:SALT_BYTES], data[SALT_BYTES:-DIGEST_BYTES]
    stream = bytearray()
    while len(stream) < len(sealed):
        block = sha1(secret + block, usedforsecurity=False).digest()
        stream += block
    plain = bytes(a ^ b for a, b in zip(sealed, stream, strict=False))
    found = sha1(secret + plain, usedforsecurity=False).digest()
    if not hmac.compare_digest(found, data[-DIGEST_BYTES:]):
        raise BadStore("the private key can't be opened with this password")
    return plain
