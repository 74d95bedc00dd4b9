"""Adapter. Gives a copy the attributes of its source (Hadoop's DistCpUtils.preserve)."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.errors import FileNotFound
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.client.xattr_texts import xattr_name
from hdfsd.copying.handles import ClusterHandle, Handle, HdfsHandle, ShellHandle, plain_file
from hdfsd.copying.places import Place
from hdfsd.copying.rules import Kept, Rules
from hdfsd.fs.filesystem_types import FileStatus
from hdfsd.fs.zones import plain_zone
from hdfsd.wire.messages import erasure_coding, xattr


class Attributes:
    """The attributes that one file or directory passes on to its copy. One thread uses it."""

    def __init__(self, rules: Rules, source: Place, status: FileStatus, target: Place) -> None:
        self._rules, self._status, self._is_raw = rules, status, source.is_raw
        self._umask = target.clients.filesystems.settings.umask
        self._source, self._target = source.handle, target.handle
        self._kept = rules.kept.intersection(self._source.supported, self._target.supported)
        if Kept.ACL in self._kept:
            self._kept |= {Kept.MODE}
        self._lacks_xattrs = self._is_raw or Kept.XATTRS in self._kept

    def first_mode(self) -> int:
        """Returns the mode of an unfinished copy, which shows others no more than its source."""
        widest = 0o777 if self._status.is_directory else 0o666
        return self._status.mode | widest & 0o700 if Kept.MODE in self._kept else widest

    def new_file(self) -> NewFile:
        """Returns the attributes that only the creation of a file can set."""
        status, kept = self._status, self._kept
        new = plain_file(self._umask, self.first_mode(), syncs_blocks=self._rules.syncs_blocks)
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
        target, status, kept = self._target, self._status, self._kept
        if self._lacks_xattrs:
            self._copy_xattrs()
        if not kept or not isinstance(target, ShellHandle):
            return
        files, path, present = target.filesystem, target.path, present or self._present()
        is_replicated = not (status.is_directory or status.erasure_coding or present.erasure_coding)
        if Kept.REPLICATION in kept and is_replicated and present.replication != status.replication:
            files.set_replication(path, status.replication)
        # The times come before the mode, which may take away the permission to set them.
        if Kept.TIMES in kept and present.modified_ms != status.modified_ms:
            files.set_times(path, status.modified_ms, status.accessed_ms)
        has_acls = Kept.ACL in kept and (status.has_acl or present.has_acl)
        if has_acls:
            self._copy_acl(present)
        if Kept.MODE in kept and (has_acls or present.mode != status.mode):
            files.set_mode(path, status.mode)
        owner = status.owner if Kept.OWNER in kept and present.owner != status.owner else None
        group = status.group if Kept.GROUP in kept and present.group != status.group else None
        if owner or group:
            files.set_owner(path, owner, group)

    def _present(self) -> FileStatus:
        if (present := self._target.status()) is None:
            raise FileNotFound(f"File does not exist: {self._target.path}")
        return present

    def _copy_acl(self, present: FileStatus) -> None:
        source, target = _in_cluster(self._source), _in_cluster(self._target)
        wanted = source.attributes.acl(source.path, self._status.mode)
        if wanted != target.attributes.acl(target.path, present.mode):
            if present.is_directory:
                # An ACL without default entries would leave the old ones in place.
                target.attributes.remove_default_acl(target.path)
            target.attributes.set_acl(target.path, wanted)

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


def xattrs_of(handle: Handle) -> dict[str, xattr.XAttrProto]:
    """Returns the extended attributes of a path by name, in the form that a copy gets."""
    found = {xattr_name(one): one for one in _in_cluster(handle).attributes.xattrs(handle.path)}
    for name, one in found.items():
        # The assignment also makes a missing value equal to an empty one.
        one.value = plain_zone(one.value) if name == f"raw.{ZONE_XATTR}" else one.value
    return found


def _in_cluster(handle: Handle) -> ClusterHandle:
    assert isinstance(handle, ClusterHandle), "only these handles support ACLs and xattrs"
    return handle
