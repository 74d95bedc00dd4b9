"""Core. ACL entries as text: `user:bruce:rw-,default:group::r-x` (AclEntry.parseAclSpec)."""

from __future__ import annotations

from hdfsd.base.errors import HadoopIllegalArgument
from hdfsd.protocol.wire.messages import acl

AclEntry = acl.AclEntryProto
ACCESS, DEFAULT = AclEntry.ACCESS, AclEntry.DEFAULT
_TYPES = dict(AclEntry.AclEntryTypeProto.items())
ACTIONS = ("---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx")
"""The text of each permission."""


def acl_entry_text(entry: AclEntry) -> str:
    """Formats an entry like `default:user:bruce:rw-` (AclEntry.toStringStable)."""
    scope = "default:" if entry.scope == DEFAULT else ""
    kind = AclEntry.AclEntryTypeProto.Name(entry.type).lower()
    return f"{scope}{kind}:{entry.name}:{ACTIONS[entry.permissions]}"


def parse_acl_spec(text: str, *, with_permissions: bool) -> list[AclEntry]:
    """Parses the entries of a comma-separated list. Entries that are to be removed are written
    without permissions. Raises HadoopIllegalArgument."""
    return [_entry(part, with_permissions) for part in text.split(",") if part]


def _entry(text: str, with_permissions: bool) -> AclEntry:
    # Parses one entry. Java's String.split leaves out empty parts at the end, so `mask::` has one
    # part.
    parts = text.rstrip(":").split(":") if text.strip(":") else []
    scope = ACCESS
    if parts and parts[0] == "default":
        scope = DEFAULT
        del parts[0]
    if not parts:
        raise HadoopIllegalArgument(f"Invalid <aclSpec> : {text}")
    kind = _TYPES.get(parts.pop(0).upper())
    if kind is None:
        raise HadoopIllegalArgument(f"Invalid type of acl in <aclSpec> :{text}")
    name = parts.pop(0) if parts else ""
    permission = _permission(parts, text) if with_permissions else 0
    if parts:
        raise HadoopIllegalArgument(f"Invalid <aclSpec> : {text}")
    return acl_entry(kind, scope, permission, name)


def _permission(parts: list[str], text: str) -> int:
    if not parts:
        raise HadoopIllegalArgument(f"Invalid <aclSpec> : {text}")
    action = parts.pop(0)
    if action not in ACTIONS:
        raise HadoopIllegalArgument(f"Invalid permission in <aclSpec> : {text}")
    return ACTIONS.index(action)


def acl_entry(kind: int, scope: int, permission: int, name: str = "") -> AclEntry:
    return AclEntry(
        type=kind,  # type: ignore[arg-type]
        scope=scope,  # type: ignore[arg-type]
        permissions=permission,  # type: ignore[arg-type]
        name=name or None,
    )
