"""Core. The keys of a KMS, in the entries of a Java key store (Hadoop's JavaKeyStoreProvider).

The alias `sales` has the metadata of a key, and `sales@0`, `sales@1` … have its versions. As in
Java, aliases are looked up in lower case.
"""

from __future__ import annotations

import json
import struct
from collections.abc import Callable
from dataclasses import dataclass, field, replace

from hdfsd.base.errors import IllegalArgument, IOFault
from hdfsd.base.ports.key_provider import KeyMetadata, KeyOptions, KeyVersion
from hdfsd.protocol.kms import messages
from hdfsd.protocol.kms.messages import optional, required
from hdfsd.protocol.security.encryption import KEY_BYTES, SUITE
from hdfsd.protocol.security.keystores import jceks
from hdfsd.protocol.security.keystores.jceks import BadStore, Entry

NAME_MAX = 255
_YEAR_2025_S = 1_735_689_600
METADATA_BYTES_MAX = 1 << 16
_SHORT_BLOCK, _LONG_BLOCK, _BLOCK_BYTES = 0x77, 0x7A, 1024
_WRITES_ITSELF = 1
_METADATA = jceks.object_of(
    jceks.class_of(
        "org.apache.hadoop.crypto.key.JavaKeyStoreProvider$KeyMetadata",
        0x74A7A86E03703593,
        [
            jceks.field(
                "L", "metadata", jceks.string("Lorg/apache/hadoop/crypto/key/KeyProvider$Metadata;")
            )
        ],
        flags=jceks.SERIALIZABLE | _WRITES_ITSELF,
    )
)
"""The beginning of serialized metadata. Blocks follow, with a length and JSON in them."""


def first_version_after_restore(now_ms: int) -> int:
    """Returns a number above those of all lost versions, unless a key was rolled more than once a
    second. It fits into Java's int until 2093."""
    return max(now_ms // 1000 - _YEAR_2025_S, 1 << 20)


@dataclass(frozen=True, slots=True)
class Keyring:
    """The content of a store at one moment. A change returns a new keyring."""

    place: str
    """The URI of the store, for messages."""
    password: str = field(repr=False)
    entries: dict[str, Entry] = field(default_factory=dict, repr=False)
    _opened: dict[Entry, KeyMetadata | bytes] = field(default_factory=dict, repr=False)
    """The entries that were opened so far. Opening one of Hadoop's takes 400,000 digests."""
    first_version: int = 0
    """The lowest number of a new random version, because lower ones may name lost keys (P23). Given
    material gets the next number, so that a lost version can be entered again."""

    def loaded(self, content: bytes) -> Keyring:
        """Returns the keyring that a file contains. Raises BadStore."""
        return self._with(jceks.entries(content, self.password, self.entries))

    @property
    def content(self) -> bytes:
        return jceks.content_of(self.entries, self.password)

    @property
    def names(self) -> list[str]:
        return sorted(alias for alias in self.entries if "@" not in alias)

    def metadata(self, name: str) -> KeyMetadata | None:
        found = self._open(name)
        return found if isinstance(found, KeyMetadata) else None

    def version(self, version_name: str) -> KeyVersion | None:
        found = self._open(version_name)
        if not isinstance(found, bytes):
            return None
        return KeyVersion(version_name.rpartition("@")[0], version_name, found)

    def current(self, name: str) -> KeyVersion | None:
        metadata = self.metadata(name)
        return None if metadata is None else self.version(f"{name}@{metadata.versions - 1}")

    def versions(self, name: str) -> list[KeyVersion]:
        return list(filter(None, map(self.version, self._version_names(name))))

    def created(
        self,
        name: str,
        options: KeyOptions,
        material: bytes | None,
        random: Callable[[int], bytes],
        now_ms: int,
    ) -> Keyring:
        """Adds a key. Without `material`, its first version is random."""
        _check_name(name)
        if name in self.entries:
            raise IOFault(f"Key {name} already exists in {self.place}")
        if options.cipher.partition("/")[0].upper() != "AES" or len(options.cipher) > NAME_MAX:
            raise IllegalArgument(f"the cipher {options.cipher} is not supported: use {SUITE}")
        if options.bits not in (8 * size for size in KEY_BYTES):
            raise IllegalArgument("Wrong keysize: must be equal to 128, 192 or 256")
        metadata = KeyMetadata(
            cipher=options.cipher,
            bits=options.bits,
            description=options.description,
            attributes=options.attributes,
            created_ms=now_ms,
            versions=0,
        )
        return self._with_version(name, metadata, material, random, now_ms)

    def rolled(
        self, name: str, material: bytes | None, random: Callable[[int], bytes], now_ms: int
    ) -> Keyring:
        """Adds a version to a key."""
        metadata = self.metadata(name)
        if metadata is None:
            raise IOFault(f"Can't find Metadata for key {name}")
        return self._with_version(name.lower(), metadata, material, random, now_ms)

    def without(self, name: str) -> Keyring:
        if self.metadata(name) is None:
            raise IOFault(f"Key {name} does not exist in {self.place}")
        gone = {name.lower(), *self._version_names(name.lower())}
        return self._with({alias: one for alias, one in self.entries.items() if alias not in gone})

    def _version_names(self, name: str) -> list[str]:
        metadata = self.metadata(name)
        parts = (alias.rpartition("@") for alias in self.entries)
        numbers = sorted(int(n) for key, _, n in parts if key == name.lower() and n.isdecimal())
        return [f"{name}@{n}" for n in numbers if metadata and n < metadata.versions]

    def _with_version(
        self,
        name: str,
        metadata: KeyMetadata,
        material: bytes | None,
        random: Callable[[int], bytes],
        now_ms: int,
    ) -> Keyring:
        if material is None:
            material = random(metadata.bits // 8)
            metadata = replace(metadata, versions=max(metadata.versions, self.first_version))
        if 8 * len(material) != metadata.bits:
            raise IOFault(
                f"Wrong key length. Required {metadata.bits}, but got {8 * len(material)}"
            )
        alias = f"{name}@{metadata.versions}"
        if alias in self.entries:  # Files may have been encrypted with that entry.
            raise IOFault(f"Key {alias} already exists in {self.place}")
        added = {
            name: _serialized(replace(metadata, versions=metadata.versions + 1)),
            alias: jceks.serialized_key(metadata.cipher, material),
        }
        entries = dict(self.entries)
        for alias, serialized in added.items():
            entry = jceks.sealed(serialized, self.password, random(jceks.SALT_BYTES), now_ms)
            entries[alias], self._opened[entry] = entry, _value_of(serialized)
        return self._with(entries)

    def _with(self, entries: dict[str, Entry]) -> Keyring:
        known = {one: self._opened[one] for one in entries.values() if one in self._opened}
        return replace(self, entries=entries, _opened=known)

    def _open(self, alias: str) -> KeyMetadata | bytes | None:
        entry = self.entries.get(alias.lower())
        if entry is not None and entry not in self._opened:
            try:
                self._opened[entry] = _value_of(jceks.opened(entry, self.password))
            except (BadStore, IllegalArgument) as error:
                raise IOFault(f"Can't recover key {alias} from {self.place}: {error}") from error
        return None if entry is None else self._opened[entry]


def _check_name(name: str) -> None:
    if name != name.lower():
        raise IllegalArgument(f"Uppercase key names are unsupported: {name}")
    # Hadoop accepts such names, but then can't list or address those keys.
    is_reachable = name not in (".", "..") and "@" not in name and "/" not in name
    if not (is_reachable and name.isprintable() and 0 < len(name) <= NAME_MAX):
        raise IllegalArgument(
            f"invalid key name {name[:NAME_MAX]!r}: write up to {NAME_MAX} printable characters"
            " other than @ and /"
        )


def _serialized(metadata: KeyMetadata) -> bytes:
    fields = {
        "cipher": metadata.cipher,
        "bitLength": metadata.bits,
        "created": metadata.created_ms,
        "description": metadata.description,
        "attributes": dict(metadata.attributes) or None,
        "versions": metadata.versions,
    }
    text = json.dumps({name: value for name, value in fields.items() if value is not None}).encode()
    if len(text) > METADATA_BYTES_MAX:
        raise IllegalArgument(f"the description and attributes exceed {METADATA_BYTES_MAX} bytes")
    data = struct.pack(">i", len(text)) + text
    pieces = (data[start : start + _BLOCK_BYTES] for start in range(0, len(data), _BLOCK_BYTES))
    blocks = (struct.pack(">Bi", _LONG_BLOCK, len(piece)) + piece for piece in pieces)
    return _METADATA + b"".join(blocks) + bytes((jceks.END,))


def _value_of(serialized: bytes) -> KeyMetadata | bytes:
    if not serialized.startswith(_METADATA):
        return jceks.key_of(serialized)
    reader, data = jceks.Reader(serialized, len(_METADATA)), bytearray()
    while (mark := reader.take(1)[0]) in (_SHORT_BLOCK, _LONG_BLOCK):
        data += reader.take(reader.unpack(">B" if mark == _SHORT_BLOCK else ">i")[0])
    fields = messages.parsed(bytes(data[4:]))
    return KeyMetadata(
        cipher=required(fields, "cipher", str),
        bits=required(fields, "bitLength", int),
        description=optional(fields, "description", str),
        attributes=messages.attributes_of(optional(fields, "attributes", dict) or {}),
        created_ms=required(fields, "created", int),
        versions=required(fields, "versions", int),
    )
