"""Core. The events that Hadoop's inotify clients get for edits.

The edits that have events, and the fields of those events, follow Hadoop's
InotifyFSEditLogOpTranslator and PBHelperClient.convertEditsResponse.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp, PermissionStatus
from hdfsd.namenode.namespace.query.status import acl_entry_message, xattr_message
from hdfsd.protocol.wire.messages import Message, inotify
from hdfsd.protocol.wire.messages import acl as acl_messages

_TYPES = {
    inotify.CreateEventProto: inotify.EVENT_CREATE,
    inotify.CloseEventProto: inotify.EVENT_CLOSE,
    inotify.AppendEventProto: inotify.EVENT_APPEND,
    inotify.RenameEventProto: inotify.EVENT_RENAME,
    inotify.MetadataUpdateEventProto: inotify.EVENT_METADATA,
    inotify.UnlinkEventProto: inotify.EVENT_UNLINK,
    inotify.TruncateEventProto: inotify.EVENT_TRUNCATE,
}
_UNKNOWN_SIZE = -1


def events_of(op: EditOp) -> list[inotify.EventProto]:
    """Returns the events of an edit. The list is empty for edits that have none."""
    translate = _TRANSLATORS.get(type(op))
    if translate is None or _is_private(op):
        return []
    return [
        inotify.EventProto(type=_TYPES[type(event)], contents=event.SerializeToString())
        for event in translate(op)
    ]


def _is_private(op: EditOp) -> bool:
    """Returns whether an edit only changes hdfsd's own records, which no client has asked for."""
    return isinstance(op, ops.SetXAttrOp | ops.RemoveXAttrOp) and all(
        one.namespace == ops.XATTR_SYSTEM and one.name.startswith("hdfsd.") for one in op.xattrs
    )


def _created(
    kind: inotify.INodeType, path: str, ctime: int, owner: PermissionStatus, **more: Any
) -> inotify.CreateEventProto:
    fields: dict[str, Any] = {
        "replication": 0,
        "symlinkTarget": "",
        "overwrite": False,
        "defaultBlockSize": 0,
    }
    return inotify.CreateEventProto(
        type=kind,
        path=path,
        ctime=ctime,
        ownerName=owner.user,
        groupName=owner.group,
        perms=acl_messages.FsPermissionProto(perm=owner.mode),
        **(fields | more),
    )


def _updated(
    kind: inotify.MetadataUpdateType, path: str, **more: Any
) -> Iterable[inotify.MetadataUpdateEventProto]:
    fields: dict[str, Any] = {
        "mtime": 0,
        "atime": 0,
        "replication": 0,
        "ownerName": "",
        "groupName": "",
        "xAttrsRemoved": False,
    }
    yield inotify.MetadataUpdateEventProto(path=path, type=kind, **(fields | more))


def _add(op: ops.AddOp) -> Iterable[Message]:
    if op.blocks:  # Old logs open a file for append like this.
        yield inotify.AppendEventProto(path=op.path, newBlock=False)
        return
    yield _created(
        inotify.I_TYPE_FILE,
        op.path,
        op.atime,
        op.permissions,
        replication=op.replication,
        overwrite=op.overwrite,
        defaultBlockSize=op.block_size,
        erasureCoded=op.erasure_coding_policy_id != 0,
    )


def _close(op: ops.CloseOp) -> Iterable[Message]:
    size = sum(block.num_bytes for block in op.blocks)
    yield inotify.CloseEventProto(path=op.path, fileSize=size, timestamp=op.mtime)


def _append(op: ops.AppendOp) -> Iterable[Message]:
    yield inotify.AppendEventProto(path=op.path, newBlock=op.new_block)


def _concat(op: ops.ConcatDeleteOp) -> Iterable[Message]:
    yield inotify.AppendEventProto(path=op.trg, newBlock=False)
    for source in op.srcs:
        yield inotify.UnlinkEventProto(path=source, timestamp=op.timestamp)
    yield inotify.CloseEventProto(path=op.trg, fileSize=_UNKNOWN_SIZE, timestamp=op.timestamp)


def _rename(op: ops.RenameOp | ops.RenameOldOp) -> Iterable[Message]:
    yield inotify.RenameEventProto(srcPath=op.src, destPath=op.dst, timestamp=op.timestamp)


def _delete(op: ops.DeleteOp) -> Iterable[Message]:
    yield inotify.UnlinkEventProto(path=op.path, timestamp=op.timestamp)


def _truncate(op: ops.TruncateOp) -> Iterable[Message]:
    yield inotify.TruncateEventProto(path=op.src, fileSize=op.new_length, timestamp=op.timestamp)


def _mkdir(op: ops.MkdirOp) -> Iterable[Message]:
    yield _created(inotify.I_TYPE_DIRECTORY, op.path, op.mtime, op.permissions)


def _symlink(op: ops.SymlinkOp) -> Iterable[Message]:
    yield _created(
        inotify.I_TYPE_SYMLINK, op.path, op.atime, op.permissions, symlinkTarget=op.value
    )


def _set_replication(op: ops.SetReplicationOp) -> Iterable[Message]:
    return _updated(inotify.META_TYPE_REPLICATION, op.path, replication=op.replication)


def _set_permissions(op: ops.SetPermissionsOp) -> Iterable[Message]:
    perms = acl_messages.FsPermissionProto(perm=op.mode)
    return _updated(inotify.META_TYPE_PERMS, op.src, perms=perms)


def _set_owner(op: ops.SetOwnerOp) -> Iterable[Message]:
    return _updated(inotify.META_TYPE_OWNER, op.src, ownerName=op.username, groupName=op.groupname)


def _set_times(op: ops.TimesOp) -> Iterable[Message]:
    return _updated(inotify.META_TYPE_TIMES, op.path, mtime=op.mtime, atime=op.atime)


def _set_acl(op: ops.SetAclOp) -> Iterable[Message]:
    return _updated(inotify.META_TYPE_ACLS, op.src, acls=map(acl_entry_message, op.entries))


def _set_xattrs(op: ops.SetXAttrOp) -> Iterable[Message]:
    return _updated(inotify.META_TYPE_XATTRS, op.src, xAttrs=map(xattr_message, op.xattrs))


def _remove_xattrs(op: ops.RemoveXAttrOp) -> Iterable[Message]:
    xattrs = map(xattr_message, op.xattrs)
    return _updated(inotify.META_TYPE_XATTRS, op.src, xAttrs=xattrs, xAttrsRemoved=True)


_TRANSLATORS: Mapping[type[EditOp], Callable[[Any], Iterable[Message]]] = {
    ops.AddOp: _add,
    ops.CloseOp: _close,
    ops.AppendOp: _append,
    ops.ConcatDeleteOp: _concat,
    ops.RenameOldOp: _rename,
    ops.RenameOp: _rename,
    ops.DeleteOp: _delete,
    ops.TruncateOp: _truncate,
    ops.MkdirOp: _mkdir,
    ops.SymlinkOp: _symlink,
    ops.SetReplicationOp: _set_replication,
    ops.SetPermissionsOp: _set_permissions,
    ops.SetOwnerOp: _set_owner,
    ops.TimesOp: _set_times,
    ops.SetAclOp: _set_acl,
    ops.SetXAttrOp: _set_xattrs,
    ops.RemoveXAttrOp: _remove_xattrs,
}
