"""Adapter. The requests that read and change ACLs and extended attributes."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from hdfsd.client.acl_texts import AclEntry
from hdfsd.client.fs.acl_spec import whole_acl
from hdfsd.protocol.wire.messages import Message, acl, xattr

CREATE_OR_REPLACE = xattr.XATTR_CREATE | xattr.XATTR_REPLACE


class FileAttributes:
    """The ACLs and extended attributes in one HDFS. Its function `call` makes one RPC."""

    def __init__(self, call: Callable[[str, Message], Any]) -> None:
        self._call = call

    def acl(self, path: str, mode: int) -> list[AclEntry]:
        """Returns the whole ACL, with the entries that follow from the mode."""
        answer = self._call("getAclStatus", acl.GetAclStatusRequestProto(src=path)).result
        return whole_acl(answer.entries, mode)

    def set_acl(self, path: str, entries: Iterable[AclEntry]) -> None:
        """Replaces the ACL."""
        self._call("setAcl", acl.SetAclRequestProto(src=path, aclSpec=entries))

    def modify_acl(self, path: str, entries: Iterable[AclEntry]) -> None:
        """Adds entries, or changes their permissions."""
        request = acl.ModifyAclEntriesRequestProto(src=path, aclSpec=entries)
        self._call("modifyAclEntries", request)

    def remove_acl_entries(self, path: str, entries: Iterable[AclEntry]) -> None:
        """Removes some entries."""
        request = acl.RemoveAclEntriesRequestProto(src=path, aclSpec=entries)
        self._call("removeAclEntries", request)

    def remove_default_acl(self, path: str) -> None:
        """Removes the entries that new children inherit."""
        self._call("removeDefaultAcl", acl.RemoveDefaultAclRequestProto(src=path))

    def remove_acl(self, path: str) -> None:
        """Removes all entries but those of the mode."""
        self._call("removeAcl", acl.RemoveAclRequestProto(src=path))

    def xattrs(self, path: str, wanted: Iterable[xattr.XAttrProto] = ()) -> list[xattr.XAttrProto]:
        """Returns the `wanted` extended attributes, or all that the user may see."""
        request = xattr.GetXAttrsRequestProto(src=path, xAttrs=wanted)
        return list(self._call("getXAttrs", request).xAttrs)

    def set_xattr(
        self, path: str, attribute: xattr.XAttrProto, flags: int = CREATE_OR_REPLACE
    ) -> None:
        """Creates an extended attribute or replaces its value."""
        request = xattr.SetXAttrRequestProto(src=path, xAttr=attribute, flag=flags)
        self._call("setXAttr", request)

    def remove_xattr(self, path: str, attribute: xattr.XAttrProto) -> None:
        """Removes the extended attribute of this name."""
        self._call("removeXAttr", xattr.RemoveXAttrRequestProto(src=path, xAttr=attribute))
