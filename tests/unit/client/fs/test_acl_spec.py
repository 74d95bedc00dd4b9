"""ACL entries that the shell shows and changes."""

from __future__ import annotations

from hdfsd.client.acl_texts import AclEntry, parse_acl_spec
from hdfsd.client.fs.acl_spec import access_entries, whole_acl


def texts(entries: list[AclEntry]) -> list[str]:
    """`scope type name permissions` of each entry."""
    scope, kind = AclEntry.AclEntryScopeProto.Name, AclEntry.AclEntryTypeProto.Name
    return [f"{scope(e.scope)} {kind(e.type)} {e.name} {e.permissions}" for e in entries]


def test_the_mode_completes_what_is_stored() -> None:
    stored = parse_acl_spec("user:bruce:rwx,group::r--,default:user::rwx", with_permissions=True)
    assert texts(whole_acl(stored, 0o750)) == [
        "ACCESS USER  7",
        "ACCESS USER bruce 7",
        "ACCESS GROUP  4",
        "ACCESS MASK  5",
        "ACCESS OTHER  0",
        "DEFAULT USER  7",
    ]
    assert texts(whole_acl(stored[2:], 0o750))[:3] == [
        "ACCESS USER  7",
        "ACCESS GROUP  5",
        "ACCESS OTHER  0",
    ]
    assert access_entries(stored) == stored[:2]
