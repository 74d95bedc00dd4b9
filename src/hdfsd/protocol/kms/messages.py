"""Core. The JSON of the KMS's REST API, in both directions.

The readers take untrusted values, and raise IllegalArgument with the name of the wrong field.
"""

from __future__ import annotations

import base64
import json
from binascii import a2b_base64
from collections.abc import Mapping
from typing import Any

from hdfsd.base.errors import IllegalArgument, RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey, KeyMetadata, KeyOptions, KeyVersion

ENCRYPTED, DECRYPTED = "EEK", "EK"
"""The version names of a file's key."""
BATCH_MAX = 10_000
"""The most encrypted keys in one request or reply (KMS.MAX_NUM_PER_BATCH)."""
MESSAGE_BYTES_MAX = 16 << 20
_KINDS = {str: "a string", int: "a whole number", dict: "an object", list: "a list"}
_STANDARD, _SKIPPED = bytes.maketrans(b"-_", b"+/"), b"= \t\r\n"
Json = dict[str, Any]


def parsed(content: bytes) -> object:
    try:
        return json.loads(content)
    except ValueError, RecursionError:
        raise IllegalArgument("the body is not JSON") from None


def checked[T](value: object, kind: type[T], name: str = "the body") -> T:
    """Returns a value if it has this JSON type. Text must be valid Unicode."""
    if not isinstance(value, kind) or isinstance(value, bool):
        raise IllegalArgument(f"{name} must be {_KINDS[kind]}")
    if isinstance(value, str) and value.encode(errors="replace").decode() != value:
        raise IllegalArgument(f"{name} is not valid Unicode")
    return value


def optional[T](message: object, name: str, kind: type[T]) -> T | None:
    value = checked(message, dict).get(name)
    return None if value is None else checked(value, kind, f"Parameter '{name}'")


def required[T](message: object, name: str, kind: type[T]) -> T:
    value = optional(message, name, kind)
    if value is None:
        raise IllegalArgument(f"Parameter '{name}' cannot be null")
    return value


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def decoded(text: str, name: str) -> bytes:
    """Decodes both alphabets of base64, with or without padding and line breaks."""
    try:
        data = text.encode().translate(_STANDARD, _SKIPPED)
        return a2b_base64(data + b"=" * (-len(data) % 4), strict_mode=True)
    except ValueError:
        raise IllegalArgument(f"Parameter '{name}' is not base64") from None


def material_of(message: object) -> bytes | None:
    text = optional(message, "material", str)
    return None if text is None else decoded(text, "material")


def bytes_of(message: object, name: str) -> bytes:
    return decoded(required(message, name, str), name)


def version_json(version: KeyVersion | None) -> Json:
    if version is None:
        return {}
    material = None if version.material is None else encoded(version.material)
    return {"material": material, "name": version.name, "versionName": version.version_name}


def version_of(message: object) -> KeyVersion:
    name, version = required(message, "name", str), required(message, "versionName", str)
    return KeyVersion(name, version, material_of(message))


def options_json(name: str, options: KeyOptions) -> Json:
    return {
        "name": name,
        "cipher": options.cipher,
        "length": options.bits,
        "description": options.description,
        "attributes": dict(options.attributes),
    }


def options_of(message: object, defaults: KeyOptions) -> KeyOptions:
    return KeyOptions(
        cipher=optional(message, "cipher", str) or defaults.cipher,
        bits=optional(message, "length", int) or defaults.bits,
        description=optional(message, "description", str),
        attributes=attributes_of(optional(message, "attributes", dict) or {}),
    )


def attributes_of(message: Mapping[object, object]) -> dict[str, str]:
    what = "an attribute"
    return {checked(name, str, what): checked(text, str, what) for name, text in message.items()}


def metadata_json(name: str, metadata: KeyMetadata | None) -> Json:
    if metadata is None:
        return {}
    history = {"created": metadata.created_ms, "versions": metadata.versions}
    return options_json(name, metadata) | history


def metadata_of(message: object) -> KeyMetadata:
    return KeyMetadata(
        cipher=required(message, "cipher", str),
        bits=required(message, "length", int),
        description=optional(message, "description", str),
        attributes=attributes_of(optional(message, "attributes", dict) or {}),
        created_ms=required(message, "created", int),
        versions=required(message, "versions", int),
    )


def encrypted_json(key: EncryptedKey) -> Json:
    return {
        "encryptedKeyVersion": version_json(KeyVersion(key.name, ENCRYPTED, key.material)),
        "versionName": key.version_name,
        "iv": encoded(key.iv),
    }


def encrypted_keys_of(name: str, message: object) -> list[EncryptedKey]:
    """Reads a list of encrypted keys that belong to the key `name`."""
    return [_usual(name, item) or _encrypted_of(name, item) for item in checked(message, list)]


def _usual(name: str, message: Any) -> EncryptedKey | None:
    """Reads a well-formed key with few calls, because a NameNode reads a key for each new file in a
    zone. Returns None for anything else, and `_encrypted_of` then names the wrong field."""
    try:
        inner, version = message["encryptedKeyVersion"], message["versionName"]
        if inner["versionName"] != ENCRYPTED or not version.isascii():
            return None
        iv, material = decoded(message["iv"], "iv"), decoded(inner["material"], "material")
    except LookupError, TypeError, AttributeError, IllegalArgument:
        return None
    return EncryptedKey(name, version, iv, material)


def _encrypted_of(name: str, message: object) -> EncryptedKey:
    inner = required(message, "encryptedKeyVersion", dict)
    if (kind := required(inner, "versionName", str)) != ENCRYPTED:
        raise IllegalArgument(
            f"encryptedKey version name must be '{ENCRYPTED}', but found '{kind}'"
        )
    version = required(message, "versionName", str)
    return EncryptedKey(name, version, bytes_of(message, "iv"), bytes_of(inner, "material"))


def single_json(key: EncryptedKey) -> Json:
    """Returns the body of a request about one encrypted key, whose version is in the URL."""
    return {"name": key.name, "iv": encoded(key.iv), "material": encoded(key.material)}


def single_of(version_name: str, message: object) -> EncryptedKey:
    name = required(message, "name", str)
    return EncryptedKey(name, version_name, bytes_of(message, "iv"), bytes_of(message, "material"))


def fault_json(fault: RemoteFault) -> Json:
    short_name = fault.wire_class.rpartition(".")[2].rpartition("$")[2]
    details = {"message": fault.message, "exception": short_name}
    return {"RemoteException": details | {"javaClassName": fault.wire_class}}


def fault_of(content: bytes) -> RemoteFault | None:
    """Returns the error in the body of a reply, or None if the body is something else."""
    try:
        details = required(parsed(content), "RemoteException", dict)
        java_class = required(details, "javaClassName", str)
        return RemoteFault.of(java_class, optional(details, "message", str) or "")
    except IllegalArgument:
        return None
