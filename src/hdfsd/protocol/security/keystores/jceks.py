"""Core. Java's key stores of secrets (JCEKS), as `hadoop credential` and the KMS write them.

Each entry is a serialized Java object that contains another one, sealed with the store's password,
which contains the secret (Java's JceKeyStore, SealedObject and SecretKeySpec; the object stream is
that of the Java Object Serialization Specification, section 6.4). Only what these classes need is
supported.
"""

from __future__ import annotations

import hmac
import struct
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from hashlib import md5, sha1
from typing import Any

MAGIC = b"\xce\xce\xce\xce"
VERSION = 2
SECRET_KEY = 3
"""The kind of an entry with a secret; the others are private keys and certificates."""
DIGEST_BYTES = 20
WHITENER = b"Mighty Aphrodite"
"""A constant that Java adds to the digest of every store."""
STREAM_HEADER = b"\xac\xed\x00\x05"
NULL, REFERENCE, CLASS, OBJECT, STRING, ARRAY, END = 0x70, 0x71, 0x72, 0x73, 0x74, 0x75, 0x78
FIRST_HANDLE = 0x7E0000
SEALING = "PBEWithMD5AndTripleDES"
SALT_BYTES, HALF_BYTES, KEY_BYTES = 8, 4, 24
ITERATIONS_MAX = 5_000_000
"""The most iterations that Java accepts (JceKeyStore)."""
ITERATIONS = 10_000
"""The iterations of new entries, which is the least that Java can be told to write. More would not
slow down the guessing of passwords, because the store's digest tests a password in one step."""
SERIALIZABLE = 2
_STRING = "Ljava/lang/String;"
_ZERO = b"\xc0\x80"
SIZES = {"B": "b", "I": "i", "J": "q", "Z": "?"}


class BadStore(ValueError):
    """The data is not a key store of the expected kind, is damaged, or has another password."""


@dataclass(frozen=True, slots=True)
class Entry:
    made_ms: int
    sealed: bytes


@dataclass(frozen=True, slots=True)
class _Class:
    name: str
    fields: tuple[tuple[str, str], ...]
    """The (name, type) pairs in the order of the stream, with primitive types first."""
    parent: _Class | None


def secret(content: bytes, password: str, alias: str) -> str | None:
    """Returns the secret with the name `alias`, or None. Java stores every alias in lower case.
    Raises BadStore."""
    entry = entries(content, password).get(alias.lower())
    return None if entry is None else key_of(opened(entry, password)).decode("utf-8")


def check(content: bytes, password: str) -> None:
    """Compares a store with the digest at its end. Raises BadStore."""
    if not hmac.compare_digest(_digest(content[:-DIGEST_BYTES], password), content[-DIGEST_BYTES:]):
        raise BadStore("damaged, or the password is wrong")


def _digest(body: bytes, password: str) -> bytes:
    return sha1(password.encode("utf-16-be") + WHITENER + body, usedforsecurity=False).digest()


def entries(
    content: bytes, password: str, known: Mapping[str, Entry] | None = None
) -> dict[str, Entry]:
    """Returns the entries by alias. They are still sealed, because opening one takes time. Those
    that are the same as in `known` are not parsed again. Raises BadStore."""
    if content[: len(MAGIC)] != MAGIC:
        raise BadStore("not a JCEKS store")
    check(content, password)
    reader = Reader(content[:-DIGEST_BYTES], len(MAGIC))
    version, count = reader.unpack(">ii")
    if version != VERSION:
        raise BadStore(f"version {version} is not supported, only {VERSION}")
    found = {}
    for _ in range(count):
        (kind,) = reader.unpack(">i")
        alias, (made_ms,) = reader.text(), reader.unpack(">q")
        if kind != SECRET_KEY:
            raise BadStore(f"entry {alias!r} is a key or a certificate, not a password")
        start = reader.position
        if known and alias in known and content.startswith(known[alias].sealed, start):
            reader.take(len(known[alias].sealed))
        else:
            reader.value_of_stream()
        found[alias] = Entry(made_ms, content[start : reader.position])
    return found


def content_of(stored: Mapping[str, Entry], password: str) -> bytes:
    """Returns the content of a store with these entries."""
    body = MAGIC + struct.pack(">ii", VERSION, len(stored))
    body += b"".join(
        struct.pack(">i", SECRET_KEY) + text(alias) + struct.pack(">q", one.made_ms) + one.sealed
        for alias, one in stored.items()
    )
    return body + _digest(body, password)


def opened(entry: Entry, password: str) -> bytes:
    """Returns the serialized object in an entry. Raises BadStore."""
    found = Reader(entry.sealed, 0).value_of_stream()
    if not isinstance(found, dict) or found.get("sealAlg") != SEALING:
        raise BadStore(f"an entry is not sealed with {SEALING}")
    return unseal(found["encryptedContent"], found["encodedParams"], password)


def key_of(serialized: bytes) -> bytes:
    """Returns the bytes of a SecretKeySpec. Raises BadStore."""
    key = Reader(serialized, 0).value_of_stream()
    if not isinstance(key, dict) or not isinstance(key.get("key"), bytes):
        raise BadStore("an entry is not a password")
    return bytes(key["key"])


def serialized_key(algorithm: str, key: bytes) -> bytes:
    """Returns a serialized SecretKeySpec."""
    fields = (field("L", "algorithm", string(_STRING)), field("[", "key", string("[B")))
    described = class_of("javax.crypto.spec.SecretKeySpec", 0x5B470B66E230614D, fields)
    return object_of(described, string(algorithm), _BYTES, struct.pack(">i", len(key)), key)


def sealed(serialized: bytes, password: str, salt: bytes, made_ms: int) -> Entry:
    """Returns an entry with a serialized object. `salt` has SALT_BYTES random bytes."""
    from cryptography.hazmat.primitives.padding import PKCS7

    parameters = b"\x30\x0e\x04\x08" + salt + b"\x02\x02" + ITERATIONS.to_bytes(2)
    encryptor, padder = _cipher(parameters, password).encryptor(), PKCS7(64).padder()
    data = encryptor.update(padder.update(serialized) + padder.finalize()) + encryptor.finalize()
    # Handles 0 and 1 are the two classes, 2 and 3 the types of their fields, and 5 is byte[].
    fields = (
        field("[", "encodedParams", string("[B")),
        field("[", "encryptedContent", _reference(2)),
        field("L", "paramsAlg", string(_STRING)),
        field("L", "sealAlg", _reference(3)),
    )
    parent = class_of("javax.crypto.SealedObject", 0x3E363DA6C3B75470, fields)
    name = "com.sun.crypto.provider.SealedObjectForKeyProtector"
    values = (
        _BYTES + struct.pack(">i", len(parameters)) + parameters,
        bytes((ARRAY,)) + _reference(5) + struct.pack(">i", len(data)) + data,
        2 * string(SEALING),
    )
    return Entry(made_ms, object_of(class_of(name, 0xCD57CA59E730BB53, (), parent), *values))


def text(value: str) -> bytes:
    """Encodes text as Java's writeUTF does, which treats the two halves of a surrogate pair as
    characters."""
    units = struct.iter_unpack(">H", value.encode("utf-16-be"))
    data = "".join(chr(unit) for (unit,) in units).encode("utf-8", "surrogatepass")
    data = data.replace(b"\0", _ZERO)
    return struct.pack(">H", len(data)) + data


def string(value: str) -> bytes:
    return bytes((STRING,)) + text(value)


def field(kind: str, name: str, java_type: bytes) -> bytes:
    return kind.encode() + text(name) + java_type


def class_of(
    name: str,
    version: int,
    fields: Sequence[bytes],
    parent: bytes = bytes((NULL,)),
    flags: int = SERIALIZABLE,
) -> bytes:
    """Returns the description of a class. `version` is its serialVersionUID."""
    head = bytes((CLASS,)) + text(name) + struct.pack(">QBH", version, flags, len(fields))
    return head + b"".join(fields) + bytes((END,)) + parent


def object_of(described: bytes, *values: bytes) -> bytes:
    """Returns a stream with one object of the described class."""
    return STREAM_HEADER + bytes((OBJECT,)) + described + b"".join(values)


def _reference(handle: int) -> bytes:
    return struct.pack(">Bi", REFERENCE, FIRST_HANDLE + handle)


_BYTES = bytes((ARRAY,)) + class_of("[B", 0xACF317F8060854E0, ())
"""The beginning of the first byte array in a stream."""


def _cipher(parameters: bytes, password: str) -> Any:
    from cryptography.hazmat.decrepit.ciphers.algorithms import TripleDES
    from cryptography.hazmat.primitives.ciphers import Cipher, modes

    salt, iterations = _salt_and_iterations(parameters)
    derived = _derived(password.encode("ascii", "replace"), salt, iterations)
    return Cipher(TripleDES(derived[:KEY_BYTES]), modes.CBC(derived[KEY_BYTES:]))


def unseal(data: bytes, parameters: bytes, password: str) -> bytes:
    """Decrypts data that was encrypted with PBEWithMD5AndTripleDES. Raises BadStore."""
    from cryptography.hazmat.primitives.padding import PKCS7

    decryptor, unpadder = _cipher(parameters, password).decryptor(), PKCS7(64).unpadder()
    try:
        padded = decryptor.update(data) + decryptor.finalize()
        return unpadder.update(padded) + unpadder.finalize()
    except ValueError as error:
        raise BadStore("an entry can't be opened with the store's password") from error


def _salt_and_iterations(parameters: bytes) -> tuple[bytes, int]:
    """Parses the DER form: SEQUENCE of OCTET STRING and INTEGER (PKCS #5, PBEParameter)."""
    number_at = 4 + SALT_BYTES
    head = bytes((0x30, len(parameters) - 2, 0x04, SALT_BYTES))
    if parameters[:4] != head or parameters[number_at : number_at + 1] != b"\x02":
        raise BadStore("an entry is sealed in an unknown way")
    iterations = int.from_bytes(parameters[number_at + 2 :], "big")
    if not 0 < iterations <= ITERATIONS_MAX:
        raise BadStore(f"an entry is sealed with {iterations} iterations")
    return parameters[4:number_at], iterations


def _derived(password: bytes, salt: bytes, iterations: int) -> bytes:
    """Derives the key and the initialisation vector. Java has its own derivation for TripleDES
    (PBES1Core)."""
    halves = [salt[:HALF_BYTES], salt[HALF_BYTES:]]
    if halves[0] == halves[1]:
        a, b, _, d = halves[0]
        halves[0] = bytes((d, a, b, d))
    derived = b""
    for half in halves:
        for _ in range(iterations):
            half = md5(half + password, usedforsecurity=False).digest()
        derived += half
    return derived


class Reader:
    """A position in the data, and the objects that the stream there can refer back to."""

    def __init__(self, data: bytes, position: int) -> None:
        self._data = data
        self.position = position
        self._handles: list[Any] = []

    def take(self, count: int) -> bytes:
        start, self.position = self.position, self.position + count
        if count < 0 or self.position > len(self._data):
            raise BadStore("it ends within an entry")
        return self._data[start : self.position]

    def unpack(self, form: str) -> tuple[Any, ...]:
        return struct.unpack(form, self.take(struct.calcsize(form)))

    def text(self) -> str:
        (length,) = self.unpack(">H")
        try:
            halves = self.take(length).replace(_ZERO, b"\0").decode("utf-8", "surrogatepass")
            return halves.encode("utf-16", "surrogatepass").decode("utf-16")
        except UnicodeDecodeError as error:
            raise BadStore(f"a name is not readable: {error}") from error

    def value_of_stream(self) -> Any:
        """Returns the only object of the stream that begins here."""
        if self.take(len(STREAM_HEADER)) != STREAM_HEADER:
            raise BadStore("an entry is not a Java object")
        self._handles = []
        return self._value()

    def _value(self) -> Any:
        (mark,) = self.take(1)
        if mark == NULL:
            return None
        if mark == REFERENCE:
            (handle,) = self.unpack(">i")
            if not 0 <= handle - FIRST_HANDLE < len(self._handles):
                raise BadStore("an entry refers to nothing")
            return self._handles[handle - FIRST_HANDLE]
        if mark == STRING:
            return self._named(self.text())
        if mark == CLASS:
            return self._class()
        if mark == ARRAY:
            return self._array()
        if mark == OBJECT:
            return self._object()
        raise BadStore(f"an entry has data of an unknown type: {mark:#x}")

    def _named(self, value: Any) -> Any:
        self._handles.append(value)
        return value

    def _class(self) -> _Class:
        name, place = self.text(), len(self._handles)
        self.take(8)
        self._handles.append(None)  # A class gets its handle before its members.
        _flags, count = self.unpack(">BH")
        fields = []
        for _ in range(count):
            kind = self.take(1).decode("latin-1")
            member = self.text()
            if kind in "[L":
                self._value()
            fields.append((member, kind))
        if self.take(1) != bytes((END,)):
            raise BadStore(f"class {name} is annotated")
        parent = self._value()
        if parent is not None and not isinstance(parent, _Class):
            raise BadStore(f"class {name} has no class as its parent")
        self._handles[place] = made = _Class(name, tuple(fields), parent)
        return made

    def _array(self) -> bytes:
        kind = self._value()
        if not isinstance(kind, _Class) or kind.name != "[B":
            raise BadStore("an entry has an array in it that is not of bytes")
        (length,) = self.unpack(">i")
        return bytes(self._named(self.take(length)))

    def _object(self) -> dict[str, Any]:
        kind = self._value()
        if not isinstance(kind, _Class):
            raise BadStore("an entry is an object without a class")
        values: dict[str, Any] = self._named({})
        lineage = [kind]
        while (parent := lineage[-1].parent) is not None:
            lineage.append(parent)
        for ancestor in reversed(lineage):
            for member, form in ancestor.fields:
                values[member] = self._value() if form in "[L" else self._primitive(form)
        return values

    def _primitive(self, form: str) -> Any:
        if form not in SIZES:
            raise BadStore(f"an entry has a field of the unknown type {form}")
        return self.unpack(f">{SIZES[form]}")[0]
