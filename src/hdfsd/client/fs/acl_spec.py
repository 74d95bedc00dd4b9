"""Core. Selects the ACL entries that apply to files, and adds the entries that a NameNode omits."""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.client.access import with_mode_entries
from hdfsd.client.acl_texts import ACCESS, DEFAULT, AclEntry


def access_entries(entries: Iterable[AclEntry]) -> list[AclEntry]:
    """Returns the entries that a file can have, which excludes default entries."""
    return [entry for entry in entries if entry.scope == ACCESS]


def whole_acl(stored: Iterable[AclEntry], mode: int) -> list[AclEntry]:
    """Returns the entries that a NameNode lists, with those that follow from the mode
    (AclUtil.getAclFromPermAndEntries)."""
    defaults = [entry for entry in stored if entry.scope == DEFAULT]
    return with_mode_entries(access_entries(stored), mode) + defaults
