"""Adapter. Reads a real tree into the model, as the superuser."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hdfsd.client.acl_texts import acl_entry_text
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs, xattr
from tests.support.restores.model import Entry, Tree
from tests.support.restores.wishes import Part

HOT = 7
"""The storage policy that applies where none is set."""


class Survey:
    def __init__(self, filesystem: HdfsFileSystem) -> None:
        self._hdfs = filesystem
        self._contents: dict[object, tuple[bytes, str]] = {}

    def exists(self, path: str) -> bool:
        request = client_namenode.GetFileInfoRequestProto(src=path)
        return bool(self._hdfs.call_active("getFileInfo", request).HasField("fs"))

    def whole(self, *tops: str) -> Tree:
        return {
            path: self._with_details(path, replace(entry, data=self._open_data(path, entry)))
            for path, entry in self.quick(*tops).items()
        }

    def quick(self, *tops: str, reads: bool = True) -> Tree:
        """Returns a tree without its xattrs and quotas, and without the data of open files."""
        rows = [(top, self._hdfs.row(top)) for top in tops]
        for path, row in rows:
            if row.fileType == row.IS_DIR:
                rows += self._hdfs.described(path, lambda row, path: (path, row), located=reads)
        return {path: self._entry(path, row, reads) for path, row in rows}

    def as_shown(self, root: str, part: Part) -> Tree:
        """Returns the part's version with the policies, quotas and open files that its snapshot
        shows today. NameNodes do not keep their history, so no client knows the earlier values."""
        top, tree = f"{root}/.snapshot/{part.version.name}", dict(part.version.tree)
        if part.source not in tree:
            return tree
        for path, entry in self.quick(top + part.source.removeprefix(root), reads=False).items():
            if (live := root + path.removeprefix(top)) in tree:
                tree[live] = replace(
                    tree[live],
                    storage_policy=entry.storage_policy,
                    erasure_coding=entry.erasure_coding,
                    quotas=self._quotas(path) if entry.is_directory else (),
                    shown_data=b"".join(self._hdfs.read(path)) if tree[live].is_open else b"",
                )
        return tree

    def _entry(self, path: str, row: Any, reads: bool) -> Entry:
        entries = []
        if row.flags & hdfs.HdfsFileStatusProto.HAS_ACL:
            request = acl.GetAclStatusRequestProto(src=path)
            entries = self._hdfs.call_active("getAclStatus", request).result.entries
        is_open, blocks = row.locations.underConstruction, row.locations.blocks
        data, checksum = b"", ""
        if reads and row.length and not is_open:
            key = row.length, *((one.b.blockId, one.b.generationStamp) for one in blocks)
            if key not in self._contents:
                found = self._hdfs.checksum(path)
                kind = found.algorithm.rpartition("-")[2] if found else ""
                self._contents[key] = b"".join(self._hdfs.read(path)), kind
            data, checksum = self._contents[key]
        return Entry(
            inode=row.fileId,
            is_directory=row.fileType == row.IS_DIR,
            owner=row.owner,
            group=row.group,
            mode=row.permission.perm & 0o1777,
            acl=tuple(sorted(map(acl_entry_text, entries))),
            replication=row.block_replication,
            block_size=row.blocksize,
            storage_policy=row.storagePolicy or HOT,
            erasure_coding=row.ecPolicy.id,
            is_open=is_open,
            has_blocks=bool(blocks),
            data=data,
            checksum=checksum,
        )

    def _open_data(self, path: str, entry: Entry) -> bytes:
        return b"".join(self._hdfs.read(path)) if entry.is_open else entry.data

    def _with_details(self, path: str, entry: Entry) -> Entry:
        spaces = xattr.XAttrProto.XAttrNamespaceProto
        xattrs = frozenset(
            (f"{spaces.Name(one.namespace).lower()}.{one.name}", one.value)
            for one in self._hdfs.attributes.xattrs(path)
        )
        quotas = self._quotas(path) if entry.is_directory else ()
        return replace(entry, xattrs=xattrs, quotas=quotas)

    def _quotas(self, path: str) -> tuple[int, ...]:
        usage = self._hdfs.quota_usage(path)
        quotas = usage.quota, usage.space_quota, usage.by_type.get("SSD", (-1,))[0]
        return quotas if max(quotas) >= 0 else ()
