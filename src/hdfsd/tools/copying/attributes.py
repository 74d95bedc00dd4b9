"""Adapter. Gives a copy the attributes of its source (Hadoop's DistCpUtils.preserve)."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from hdfsd.base.errors import FileNotFound, HdfsdError
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.base.snapshot_policy import POLICY_XATTR
from hdfsd.client.access import first_mode
from hdfsd.client.acl_texts import AclEntry
from hdfsd.client.fs.filesystem_types import FileStatus, FileSystem
from hdfsd.client.fs.replaced_files import files_of
from hdfsd.client.fs.zones import plain_zone
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.client.xattr_texts import xattr_name
from hdfsd.protocol.wire.messages import erasure_coding, xattr
from hdfsd.tools.copying.handles import (
    ClusterHandle,
    Handle,
    HdfsHandle,
    LocalHandle,
    ShellHandle,
    plain_file,
)
from hdfsd.tools.copying.rules import Kept, Rules, attributes_to_set

if TYPE_CHECKING:
    from hdfsd.tools.copying.places import Place  # The import would slow down the shell.


class HandleAttributes:
    """The attributes that one file or directory passes on to its copy. One thread uses it."""

    def __init__(
        self,
        rules: Rules,
        source: Handle,
        status: FileStatus,
        target: Handle,
        *,
        is_raw: bool = False,
        umask: int = 0o077,
    ) -> None:
        self._rules, self._status, self._is_raw, self._umask = rules, status, is_raw, umask
        self._source, self._target = source, target
        self._kept = rules.kept.intersection(self._source.supported, self._target.supported)
        if Kept.ACL in self._kept:
            self._kept |= {Kept.MODE}
        self._lacks_xattrs = self._is_raw or Kept.XATTRS in self._kept

    @cached_property
    def _wanted(self) -> FileStatus:
        """The source's status, with the mode that its copy gets. Without the ACL, the same bits
        could admit more users."""
        source, status = self._source, self._status
        # The status of a local file does not show its ACL.
        may_have_acl = status.has_acl or isinstance(source, LocalHandle)
        if may_have_acl and Kept.MODE in self._kept and Kept.ACL not in self._kept:
            assert isinstance(source, ShellHandle), "no other handle has a mode"
            if (entry := files_of(source.filesystem).entry(source.path)) is None:
                raise FileNotFound(f"File does not exist: {source.path}")
            return replace(status, mode=entry.access.plain_mode(), has_acl=False)
        return status

    def first_mode(self) -> int:
        """Returns the mode of an unfinished copy, which shows others no more than its source, with
        whatever group and default ACL it is created."""
        status = self._wanted
        if Kept.MODE not in self._kept:
            return 0o777 if status.is_directory else 0o666
        return first_mode(status.mode, has_acl=status.has_acl, is_directory=status.is_directory)

    def restrict(self, present: FileStatus) -> FileStatus:
        """Takes from an existing target the rights that `apply` will take from it. This must
        precede new content. The owner of a directory gains its rights now, because it needs them to
        change the entries. Returns the target's new status."""
        if Kept.MODE not in self._kept:
            return present
        due = attributes_to_set(self._kept, self._wanted, present)
        changes_users = Kept.GROUP in due or (Kept.ACL in due and self._acl_to_set(present))
        allowed = self.first_mode() if changes_users else self._wanted.mode
        surplus = present.mode & ~allowed & 0o077
        gained = self._wanted.mode & 0o700 if present.is_directory else 0
        if (mode := present.mode & ~surplus | gained) != present.mode:
            self._files().set_mode(self._target.path, mode)
        return replace(present, mode=mode)

    def changes_access(self, present: FileStatus) -> bool:
        due = attributes_to_set(self._kept, self._wanted, present)
        changes_acl = Kept.ACL in due and self._acl_to_set(present)
        return bool(changes_acl or due & {Kept.OWNER, Kept.GROUP, Kept.MODE})

    def could_admit_more(self, present: FileStatus) -> bool:
        """Returns whether the source's group, ACL or mode could let further users read a
        directory."""
        due = attributes_to_set(self._kept, self._wanted, present)
        gains = Kept.MODE in due and self._wanted.mode & ~present.mode & 0o055
        return bool(gains or Kept.GROUP in due or (Kept.ACL in due and self._acl_to_set(present)))

    def set_first_group(self) -> None:
        """Sets the group of a new file before its data, if the mode is not kept. The directory's
        group could otherwise read the unfinished file. WebHDFS is left out, because it creates a
        file only when its data arrives."""
        is_open_to_group = Kept.GROUP in self._kept and Kept.MODE not in self._kept
        if is_open_to_group and isinstance(self._target, HdfsHandle | LocalHandle):
            self._files().set_owner(self._target.path, None, self._status.group)

    def new_file(self) -> NewFile:
        """Returns the attributes that only the creation of a file can set."""
        status, kept = self._status, self._kept
        new = plain_file(self._umask, self.first_mode(), syncs_blocks=self._rules.syncs_blocks)
        new = replace(new, keeps_access=Kept.MODE not in kept)
        if Kept.REPLICATION in kept and not status.erasure_coding:
            new = replace(new, replication=status.replication)
        if Kept.BLOCK_SIZE in kept or Kept.CHECKSUM_TYPE in kept:
            new = replace(new, block_size=status.block_size)
        if Kept.CHECKSUM_TYPE in kept and isinstance(self._source, HdfsHandle):
            new = replace(new, checksum=self._source.chunk_checksum())
        if Kept.ERASURE_CODING in kept:
            replicates = 0 if status.erasure_coding else FLAGS["SHOULD_REPLICATE"]
            policy = status.erasure_coding or None
            new = replace(new, flags=new.flags | replicates, erasure_coding=policy)
        return new

    def prepare_directory(self, present: FileStatus | None = None) -> None:
        """Sets what must precede a directory's files: its encryption zone and erasure coding."""
        target, policy = self._target, self._status.erasure_coding
        if self._is_raw:
            self._copy_xattrs()
        if Kept.ERASURE_CODING in self._kept and isinstance(target, HdfsHandle):
            if (present or self._present()).erasure_coding != policy:
                request = erasure_coding.SetErasureCodingPolicyRequestProto(
                    src=target.path, ecPolicyName=policy or "replication"
                )
                target.filesystem.call_active("setErasureCodingPolicy", request)

    def apply(self, present: FileStatus | None = None) -> None:
        """Sets the attributes that differ. `present` is the target's status, if it is known."""
        if self._lacks_xattrs:
            self._copy_xattrs()
        if self._kept:
            present = present or self._present()
            if Kept.GROUP in self._kept and present.group != self._status.group:
                present = self.restrict(present)  # The new group must not get the old one's rights.
            self._set(self._kept, self._wanted, present)

    def apply_without_opening(self) -> None:
        """Sets the attributes that differ, apart from the group, the ACL and the mode."""
        if self._lacks_xattrs:
            self._copy_xattrs()
        self._set(self._kept - {Kept.GROUP, Kept.ACL, Kept.MODE}, self._wanted, self._present())

    def impose(self) -> None:
        """Sets the attributes without a look at the target, as Hadoop's shell does. Raises
        HdfsdError for an attribute that the target can't store."""
        self._set(self._rules.kept, self._status, None)
        for one in xattrs_of(self._source).values() if Kept.XATTRS in self._rules.kept else ():
            if one.namespace != xattr.XAttrProto.RAW:
                _in_cluster(self._target).attributes.set_xattr(self._target.path, one)

    def _files(self) -> FileSystem:
        assert isinstance(self._target, ShellHandle), "no other handle supports attributes"
        return self._target.filesystem

    def _set(self, kept: frozenset[Kept], status: FileStatus, present: FileStatus | None) -> None:
        files, path = self._files(), self._target.path
        due = attributes_to_set(kept, status, present)
        if Kept.REPLICATION in due:
            files.set_replication(path, status.replication)
        # The times come before the mode, which may take away the permission to set them.
        if Kept.TIMES in due:
            files.set_times(path, status.modified_ms, status.accessed_ms)
        owner = status.owner if Kept.OWNER in due else None
        group = status.group if Kept.GROUP in due else None
        if owner or group:
            files.set_owner(path, owner, group)
        # The ACL comes before the mode, which would give rights to inherited entries.
        if Kept.ACL in due and (entries := self._acl_to_set(present)):
            attributes = _in_cluster(self._target).attributes
            if present and present.is_directory:
                # An ACL without default entries would leave the old ones in place.
                attributes.remove_default_acl(path)
            attributes.set_acl(path, entries)
        if Kept.MODE in due:
            files.set_mode(path, status.mode)

    def _present(self) -> FileStatus:
        if (present := self._target.status()) is None:
            raise FileNotFound(f"File does not exist: {self._target.path}")
        return present

    def _acl_to_set(self, present: FileStatus | None) -> list[AclEntry]:
        """Returns the source's ACL, or nothing if the target has the same entries."""
        source, target = _in_cluster(self._source), _in_cluster(self._target)
        wanted = source.attributes.acl(source.path, self._status.mode)
        is_set = present and wanted == target.attributes.acl(target.path, self._status.mode)
        return [] if is_set else wanted

    def _copy_xattrs(self) -> None:
        target = _in_cluster(self._target)
        wanted, present = xattrs_of(self._source), xattrs_of(target)
        for name in present.keys() - wanted.keys() if self._rules.removes_xattrs else ():
            target.attributes.remove_xattr(target.path, present[name])
        for name, attribute in wanted.items():
            is_kept = Kept.XATTRS in self._kept or attribute.namespace == xattr.XAttrProto.RAW
            if is_kept and present.get(name) != attribute:
                target.attributes.set_xattr(target.path, attribute)
        self._lacks_xattrs = False


class Attributes(HandleAttributes):
    """The attributes that one place passes on to another."""

    def __init__(self, rules: Rules, source: Place, status: FileStatus, target: Place) -> None:
        is_raw, umask = source.is_raw, target.clients.filesystems.settings.umask
        super().__init__(rules, source.handle, status, target.handle, is_raw=is_raw, umask=umask)


def xattrs_of(handle: Handle) -> dict[str, xattr.XAttrProto]:
    """Returns the extended attributes of a path by name, in the form that a copy gets. A policy of
    snapshots stays with its directory, like the snapshots themselves."""
    found = {xattr_name(one): one for one in _in_cluster(handle).attributes.xattrs(handle.path)}
    found.pop(f"trusted.{POLICY_XATTR}", None)
    for name, one in found.items():
        # The assignment also makes a missing value equal to an empty one.
        one.value = plain_zone(one.value) if name == f"raw.{ZONE_XATTR}" else one.value
    return found


def _in_cluster(handle: Handle) -> ClusterHandle:
    if not isinstance(handle, ClusterHandle):
        root = handle.filesystem.uri.removesuffix("/") if isinstance(handle, ShellHandle) else ""
        raise HdfsdError(
            f"{root}{handle.path}: only files in HDFS have ACLs and extended attributes"
        )
    return handle
