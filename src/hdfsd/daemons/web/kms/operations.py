"""Core. The operations of the KMS's REST API, each with its checks of access.

Source: Hadoop's KMS, KeyAuthorizationKeyProvider and KeyProviderCryptoExtension.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import MappingProxyType

from hdfsd.base.errors import AuthorizationFailed, IllegalArgument, IOFault
from hdfsd.base.ports.key_provider import EncryptedKey, KeyOptions, KeyVersion
from hdfsd.daemons.web.kms.acls import Acls, Right, Use
from hdfsd.protocol.kms import messages
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.kms.messages import metadata_json, version_json
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.encryption import check_file_key, crypt_key, iv_for

ACL_NAME = "key.acl.name"
"""The attribute that names the rules of a key. It defaults to the key's name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Call:
    """One request, and everything but the keys that its answer depends on."""

    operation: str
    name: str
    """The key or version in the path, or ""."""
    query: Mapping[str, Sequence[str]] = field(repr=False)
    body: object = field(repr=False)
    caller: Caller
    groups: Collection[str]
    acls: Acls
    checks_keys: bool
    defaults: KeyOptions
    random: Callable[[int], bytes]
    now_ms: int

    @property
    def key(self) -> str:
        """Returns the name of the key that the request is about, or "" if there is none."""
        named = self.body.get("name") if isinstance(self.body, dict) else None
        is_in_body = self.operation in ("CREATE_KEY", "DECRYPT_EEK", "REENCRYPT_EEK")
        return named if is_in_body and isinstance(named, str) else self.name

    def require(self, right: Right) -> None:
        if not self.acls.grants(right, self.caller, self.groups):
            key = f" on '{self.key}'" if self.key else ""
            user = self.caller.user
            raise AuthorizationFailed(f"User:{user} not allowed to do '{self.operation}'{key}")

    def require_use(self, keys: Keyring, name: str, use: Use) -> None:
        """Checks the rules of a key, if that key exists."""
        metadata = keys.metadata(name)
        if metadata is None or not self.checks_keys:
            return
        # Keys are found in any letter case, so another case must not select other rules.
        acl = metadata.attributes.get(ACL_NAME) or name.lower()
        if not self.acls.lets_use(acl, use, self.caller, self.groups):
            raise AuthorizationFailed(
                f"User [{self.caller.user}] is not authorized to perform [{use}] on key with ACL"
                f" name [{acl}]!!"
            )


def _create(keys: Keyring, call: Call) -> tuple[Keyring, object]:
    name = messages.required(call.body, "name", str)
    if not name:
        raise IllegalArgument("Parameter 'name' cannot be empty")
    options, material = messages.options_of(call.body, call.defaults), _given_material(call)
    if call.checks_keys:
        acl = options.attributes.get(ACL_NAME) or name
        if not call.acls.lets_use(acl, Use.MANAGEMENT, call.caller, call.groups):
            raise AuthorizationFailed(
                f"User [{call.caller.user}] is not authorized to create key !!"
            )
        options = replace(options, attributes={**options.attributes, ACL_NAME: acl})
    keys = keys.created(name, options, material, call.random, call.now_ms)
    return keys, _new_version(keys, name, call)


def _roll(keys: Keyring, call: Call) -> tuple[Keyring, object]:
    material = _given_material(call)
    call.require_use(keys, call.name, Use.MANAGEMENT)
    keys = keys.rolled(call.name, material, call.random, call.now_ms)
    return keys, _new_version(keys, call.name, call)


def _given_material(call: Call) -> bytes | None:
    material = messages.material_of(call.body)
    if material is not None:
        call.require(Right.SET_KEY_MATERIAL)
    return material


def _new_version(keys: Keyring, name: str, call: Call) -> object:
    version = _current(keys, name)
    may_read = call.acls.grants(Right.GET, call.caller, call.groups)
    return version_json(version if may_read else replace(version, material=None))


def _delete(keys: Keyring, call: Call) -> tuple[Keyring, object]:
    call.require_use(keys, call.name, Use.MANAGEMENT)
    return keys.without(call.name), None


def _invalidate(keys: Keyring, call: Call) -> object:
    """Only checks access: every request sees the newest file, and no keys are made in advance."""
    call.require_use(keys, call.name, Use.MANAGEMENT)
    return None


def _names(keys: Keyring, call: Call) -> object:
    return keys.names


def _metadata(keys: Keyring, call: Call) -> object:
    call.require_use(keys, call.name, Use.READ)
    return metadata_json(call.name, keys.metadata(call.name))


def _all_metadata(keys: Keyring, call: Call) -> object:
    return [_metadata(keys, replace(call, name=name)) for name in call.query.get("key", ())]


def _current_version(keys: Keyring, call: Call) -> object:
    call.require_use(keys, call.name, Use.READ)
    return version_json(keys.current(call.name))


def _versions(keys: Keyring, call: Call) -> object:
    call.require_use(keys, call.name, Use.READ)
    return [version_json(version) for version in keys.versions(call.name)]


def _version(keys: Keyring, call: Call) -> object:
    version = _version_of(keys, call.name)
    if version is not None:
        call.require_use(keys, version.name, Use.READ)
    return version_json(version)


def _version_of(keys: Keyring, version_name: str) -> KeyVersion | None:
    """Returns a version only if its key exists, because no rules protect any other entry."""
    version = keys.version(version_name)
    return version if version is not None and keys.metadata(version.name) else None


def _current(keys: Keyring, name: str) -> KeyVersion:
    version = keys.current(name)
    if version is None:
        raise IOFault(f"No KeyVersion exists for key '{name}'")
    return version


def _generate(keys: Keyring, call: Call) -> object:
    count = call.query.get("num_keys", ("1",))[0]
    if not re.fullmatch("[0-9]{1,9}", count) or int(count) > messages.BATCH_MAX:
        raise IllegalArgument(f"Parameter 'num_keys' must be from 0 to {messages.BATCH_MAX}")
    call.require_use(keys, call.name, Use.GENERATE_EEK)
    version = _current(keys, call.name)
    size = len(version.material or b"")
    file_keys = (call.random(size) for _ in range(int(count)))
    return [_encrypted(version, iv_for(file_key), file_key) for file_key in file_keys]


def _encrypted(version: KeyVersion, iv: bytes, file_key: bytes) -> object:
    material = crypt_key(version.material or b"", iv, file_key)
    return messages.encrypted_json(EncryptedKey(version.name, version.version_name, iv, material))


def _decrypted(keys: Keyring, call: Call, key: EncryptedKey, use: Use) -> bytes:
    version = _version_of(keys, key.version_name)
    if version is None:
        raise IllegalArgument(
            f"'{key.version_name}' not found in the key store. Restore the store from a backup: a"
            " new key of the same name can't decrypt existing files"
        )
    if version.name != key.name:
        raise IllegalArgument(
            f"KeyVersion '{key.version_name}' does not belong to the key '{key.name}'"
        )
    call.require_use(keys, key.name, use)
    file_key = crypt_key(version.material or b"", key.iv, key.material)
    check_file_key(file_key, key.iv, key.version_name)
    return file_key


def _decrypt(keys: Keyring, call: Call) -> object:
    key = messages.single_of(call.name, call.body)
    material = _decrypted(keys, call, key, Use.DECRYPT_EEK)
    return version_json(KeyVersion(key.name, messages.DECRYPTED, material))


def _reencrypted(keys: Keyring, call: Call, key: EncryptedKey) -> object:
    file_key = _decrypted(keys, call, key, Use.GENERATE_EEK)
    return _encrypted(_current(keys, key.name), key.iv, file_key)


def _reencrypt(keys: Keyring, call: Call) -> object:
    return _reencrypted(keys, call, messages.single_of(call.name, call.body))


def _reencrypt_batch(keys: Keyring, call: Call) -> object:
    batch = messages.encrypted_keys_of(call.name, call.body)
    return [_reencrypted(keys, call, key) for key in batch]


@dataclass(frozen=True, slots=True)
class Operation:
    request: str
    """The method, the path below /kms/v1/ with `*` for a name, and the value of `eek_op`."""
    right: Right
    meter: str
    """The name of its counter in /jmx."""
    read: Callable[[Keyring, Call], object] | None = None
    change: Callable[[Keyring, Call], tuple[Keyring, object]] | None = None


OPERATIONS: Mapping[str, Operation] = MappingProxyType(
    {
        "CREATE_KEY": Operation("POST keys", Right.CREATE, "admin", change=_create),
        "ROLL_NEW_VERSION": Operation("POST key/*", Right.ROLLOVER, "admin", change=_roll),
        "DELETE_KEY": Operation("DELETE key/*", Right.DELETE, "admin", change=_delete),
        "INVALIDATE_CACHE": Operation(
            "POST key/*/_invalidatecache", Right.ROLLOVER, "admin", _invalidate
        ),
        "GET_KEYS": Operation("GET keys/names", Right.GET_KEYS, "admin", _names),
        "GET_KEYS_METADATA": Operation(
            "GET keys/metadata", Right.GET_METADATA, "admin", _all_metadata
        ),
        "GET_METADATA": Operation("GET key/*/_metadata", Right.GET_METADATA, "admin", _metadata),
        "GET_CURRENT_KEY": Operation(
            "GET key/*/_currentversion", Right.GET, "key", _current_version
        ),
        "GET_KEY_VERSIONS": Operation("GET key/*/_versions", Right.GET, "key", _versions),
        "GET_KEY_VERSION": Operation("GET keyversion/*", Right.GET, "key", _version),
        "GENERATE_EEK": Operation(
            "GET key/*/_eek generate", Right.GENERATE_EEK, "generate_eek", _generate
        ),
        "DECRYPT_EEK": Operation(
            "POST keyversion/*/_eek decrypt", Right.DECRYPT_EEK, "decrypt_eek", _decrypt
        ),
        "REENCRYPT_EEK": Operation(
            "POST keyversion/*/_eek reencrypt", Right.GENERATE_EEK, "reencrypt_eek", _reencrypt
        ),
        "REENCRYPT_EEK_BATCH": Operation(
            "POST key/*/_reencryptbatch",
            Right.GENERATE_EEK,
            "reencrypt_eek_batch",
            _reencrypt_batch,
        ),
    }
)
"""The operations, by the names in Hadoop's messages."""
_BY_REQUEST = {operation.request: name for name, operation in OPERATIONS.items()}
_BY_REQUEST["GET key/*"] = "GET_METADATA"
_NAMED = re.compile(
    r"(key|keyversion)/(.+?)"
    r"(/_(?:invalidatecache|metadata|currentversion|versions|eek|reencryptbatch))?",
    re.DOTALL,
)


def operation_of(method: str, path: str, eek_op: str | None) -> tuple[str, str] | None:
    """Returns the operation and the name in a path below /kms/v1/, or None if there is no such
    operation. Raises IllegalArgument."""
    found = _NAMED.fullmatch(path)
    request = f"{method} {found[1]}/*{found[3] or ''}" if found else f"{method} {path}"
    if request in ("GET key/*/_eek", "POST keyversion/*/_eek"):
        if eek_op is None:
            raise IllegalArgument("Parameter 'eekOp' cannot be null")
        request = f"{request} {eek_op}"
        if request not in _BY_REQUEST:
            raise IllegalArgument(
                "Wrong eek_op value, it must be generate for GET, and decrypt or reencrypt for POST"
            )
    name = _BY_REQUEST.get(request)
    return None if name is None else (name, found[2] if found else "")
