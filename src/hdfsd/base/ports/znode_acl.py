"""Core. Parses the ACLs and credentials for the znodes of the election.

Source: Hadoop's ZKUtil.parseACLs and parseAuth. Values of the form `@file` are read by adapters.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace

from hdfsd.base.errors import ConfigError

PERMISSIONS = {"r": 1, "w": 2, "c": 4, "d": 8, "a": 16}
"""ZooKeeper's ZooDefs.Perms by letter."""
RIGHTS = {"r": "read", "w": "write", "c": "create", "d": "delete", "a": "admin"}
ACL_KEY = "ha.zookeeper.acl"
AUTH_KEY = "ha.zookeeper.auth"


@dataclass(frozen=True, slots=True)
class ZnodeAclEntry:
    scheme: str
    identity: str
    permissions: int
    """The sum of the entry's values from PERMISSIONS."""


CREATOR_ALL = (ZnodeAclEntry("auth", "", 31),)
"""Hadoop's default for an empty ACL (ZooDefs.Ids.CREATOR_ALL_ACL)."""


@dataclass(frozen=True, slots=True)
class Credential:
    scheme: str
    secret: str


def parse_acl(text: str) -> tuple[ZnodeAclEntry, ...]:
    """Parses `scheme:id:perms,…`; the id may contain colons. Raises ConfigError."""
    entries = tuple(_acl_entry(part) for part in _parts(text))
    return entries or CREATOR_ALL


def _acl_entry(part: str) -> ZnodeAclEntry:
    scheme, first, rest = part.partition(":")
    identity, second, letters = rest.rpartition(":")
    if not first or not second:
        raise ConfigError(
            f"{ACL_KEY}: {part!r}: write scheme:id:permissions, as world:anyone:rwcda"
        )
    unknown = [letter for letter in letters if letter not in PERMISSIONS]
    if unknown:
        raise ConfigError(
            f"{ACL_KEY}: {part!r}: no permission {unknown[0]!r}: write letters of rwcda"
        )
    permissions = 0
    for letter in letters:
        permissions |= PERMISSIONS[letter]
    return ZnodeAclEntry(scheme, identity, permissions)


def needs_sasl(acl: Iterable[ZnodeAclEntry]) -> bool:
    """Returns whether only a client with a SASL login can create the lock."""
    return {entry.scheme for entry in acl if entry.permissions & PERMISSIONS["c"]} == {"sasl"}


def same_acl(found: Iterable[ZnodeAclEntry], wanted: Iterable[ZnodeAclEntry]) -> bool:
    """Returns whether a znode has the wanted ACL. ZooKeeper shows `user:x` instead of a digest to
    clients without the admin permission; such entries are treated as equal."""
    shown = set(found)
    hidden = any(e.scheme == "digest" and e.identity.endswith(":x") for e in shown)
    return shown == {_without_digest(entry) if hidden else entry for entry in wanted}


def _without_digest(entry: ZnodeAclEntry) -> ZnodeAclEntry:
    if entry.scheme != "digest":
        return entry
    return replace(entry, identity=f"{entry.identity.partition(':')[0]}:x")


def missing_right(letter: str, path: str, configured: Iterable[ZnodeAclEntry] = CREATOR_ALL) -> str:
    """Returns the message for a permission that ZooKeeper denies. It names the permission and the
    key to correct."""
    missing = f"the right {letter!r} ({RIGHTS[letter]}) on {path} is missing"
    if not any(entry.permissions & PERMISSIONS[letter] for entry in configured):
        return (
            f"{missing}, and {ACL_KEY} gives it to no one: add {letter!r} there, and to the ACL of"
            " that znode (zkCli.sh setAcl)"
        )
    return f"{missing}: compare {ACL_KEY} and {AUTH_KEY} with the ACL of that znode"


def parse_auth(text: str) -> tuple[Credential, ...]:
    """Parses `scheme:secret,…`, for example `digest:user:password`. The ConfigError contains no
    secret."""
    found = []
    for number, part in enumerate(_parts(text), 1):
        scheme, colon, secret = part.partition(":")
        if not colon:
            raise ConfigError(
                f"{AUTH_KEY}: entry {number} is not scheme:auth: write digest:user:password"
            )
        found.append(Credential(scheme, secret))
    return tuple(found)


def _parts(text: str) -> list[str]:
    return [part.strip() for part in text.split(",") if part.strip()]
