"""Driver. The files of HDFS as one user sees them, with the calls that the gateway needs."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from functools import reduce
from operator import and_

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import AccessControl, ParentNotDirectory, RemoteFault
from hdfsd.client.gateway.user_files import UserFiles
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.client.own_names import S3_ATTRIBUTE
from hdfsd.daemons.web.s3.names import inode_path
from hdfsd.daemons.web.s3.records import Record, Status, version_of
from hdfsd.protocol.wire.messages import acl, client_namenode, xattr

_CREATE_OR_REPLACE = 3


def is_directory(status: Status) -> bool:
    return status.fileType == Status.IS_DIR


def is_file(status: Status) -> bool:
    return status.fileType == Status.IS_FILE


def name_of(status: Status) -> str:
    return status.path.decode(errors="replace")


def _is_below_file(error: RemoteFault) -> bool:
    """Returns whether a path leads through a file. NameNodes report that to ordinary users as a
    missing permission."""
    is_denial = error.message.startswith("Permission denied")
    return "not a directory" in error.message and not is_denial


class Tree:
    """One user's session. Its methods raise HdfsdError."""

    def __init__(self, user: str, files: UserFiles, settings: ClientSettings) -> None:
        self.user, self.files, self.settings = user, files, settings
        self.call = files.call

    async def status(self, path: str, *, located: bool = False) -> Status | None:
        """Returns None for a missing path. With `located`, the status has the file's blocks."""
        try:
            if located:
                found = await self.call(
                    "getLocatedFileInfo",
                    client_namenode.GetLocatedFileInfoRequestProto(src=path, needBlockToken=True),
                )
            else:
                request = client_namenode.GetFileInfoRequestProto(src=path)
                found = await self.call("getFileInfo", request)
        except (AccessControl, ParentNotDirectory) as error:
            if _is_below_file(error):
                return None
            raise
        return found.fs if found.HasField("fs") else None

    async def page(self, path: str, after: bytes) -> tuple[list[Status], bool]:
        """Returns the next entries of a directory in the order of HDFS, and whether more follow.
        A file or a missing path has none."""
        request = client_namenode.GetListingRequestProto(
            src=path, startAfter=after, needLocation=False
        )
        try:
            listing = (await self.call("getListing", request)).dirList
        except (AccessControl, ParentNotDirectory) as error:
            if _is_below_file(error):
                return [], False
            raise
        rows = listing.partialListing[:]
        return (rows, listing.remainingEntries > 0) if rows and rows[0].path else ([], False)

    async def children(self, path: str) -> AsyncIterator[Status]:
        after, has_more = b"", True
        while has_more:
            rows, has_more = await self.page(path, after)
            for row in rows:
                yield row
                after = row.path

    async def attributes(self, path: str) -> dict[str, bytes]:
        """Returns all extended attributes that the user sees. This needs the right to read."""
        found = await self.call("getXAttrs", xattr.GetXAttrsRequestProto(src=path))
        user = xattr.XAttrProto.USER
        return {
            ("" if one.namespace == user else ".") + one.name: one.value for one in found.xAttrs
        }

    async def set_attribute(self, path: str, value: bytes) -> None:
        one = xattr.XAttrProto(namespace="USER", name=S3_ATTRIBUTE, value=value)
        request = xattr.SetXAttrRequestProto(src=path, xAttr=one, flag=_CREATE_OR_REPLACE)
        await self.call("setXAttr", request)

    async def remove_attribute(self, path: str) -> None:
        one = xattr.XAttrProto(namespace="USER", name=S3_ATTRIBUTE)
        await self.call("removeXAttr", xattr.RemoveXAttrRequestProto(src=path, xAttr=one))

    async def record(self, status: Status) -> Record:
        """Returns the record of this very inode, even if another one has taken its name."""
        return Record.parse((await self.attributes(inode_path(status.fileId))).get(S3_ATTRIBUTE))

    async def set_record(self, path: str, status: Status, record: Record) -> None:
        await self.set_attribute(path, replace(record, version=version_of(status)).encoded())

    async def require(self, path: str, right: str) -> None:
        await self.call(
            "checkAccess", client_namenode.CheckAccessRequestProto(path=path, mode=right)
        )

    async def make_directory(
        self, path: str, mode: int | None = None, *, parents: bool, umask: int = 0
    ) -> None:
        """Creates a directory unless it exists. Without `mode`, the site's umask or a default ACL
        decides. `umask` removes further rights, except where a default ACL applies."""
        masked, unmasked = self._modes(mode, 0o777)
        request = client_namenode.MkdirsRequestProto(
            src=path,
            masked=acl.FsPermissionProto(perm=masked & ~umask),
            unmasked=acl.FsPermissionProto(perm=unmasked),
            createParent=parents,
        )
        await self.call("mkdirs", request)

    def new_file(self, mode: int | None = None, sources: Sequence[Status] = ()) -> NewFile:
        """Describes a file in an existing directory, under a name that must be free. Without
        `mode`, its mode gives the group and others no more than any of `sources`, the files that
        the caller copies into it. The copy of a file with an ACL is private, unless it inherits a
        default ACL."""
        widest = reduce(and_, (one.permission.perm for one in sources), 0o666) | 0o600
        masked, unmasked = self._modes(mode, widest)
        if mode is None and any(one.flags & Status.HAS_ACL for one in sources):
            masked &= 0o600
        return NewFile(FLAGS["CREATE"], masked, unmasked, create_parent=False)

    def _modes(self, mode: int | None, widest: int) -> tuple[int, int]:
        return (widest & ~self.settings.umask, widest) if mode is None else (mode, mode)

    async def set_mode(self, path: str, mode: int) -> None:
        permission = acl.FsPermissionProto(perm=mode)
        request = client_namenode.SetPermissionRequestProto(src=path, permission=permission)
        await self.call("setPermission", request)

    async def set_owner(self, path: str, user: str) -> None:
        await self.call("setOwner", client_namenode.SetOwnerRequestProto(src=path, username=user))

    async def rename(
        self, source: str, target: str, *, overwrite: bool = False, to_trash: bool = False
    ) -> None:
        request = client_namenode.Rename2RequestProto(
            src=source, dst=target, overwriteDest=overwrite, moveToTrash=to_trash
        )
        await self.call("rename2", request)

    async def delete(self, path: str, *, recursive: bool = False) -> bool:
        """Returns whether the path existed."""
        request = client_namenode.DeleteRequestProto(src=path, recursive=recursive)
        return bool((await self.call("delete", request)).result)
