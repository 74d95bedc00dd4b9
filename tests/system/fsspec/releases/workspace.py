"""Prepares the files of programs, in the cluster and locally, and lists the files that remain."""

from __future__ import annotations

import shutil
import zlib
from collections.abc import Iterator
from pathlib import Path

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.protocol.wire.messages import client_namenode
from tests.system.fsspec.releases.programs import SOURCES, Program, content

UNCHANGED_QUOTA = (1 << 63) - 1


class Workspace:
    def __init__(self, hdfs: HdfsFileSystem, local: Path) -> None:
        """Writes the files that programs read. `hdfs` is a client of the superuser."""
        self._hdfs, self.local = hdfs, local
        self._checksums: dict[tuple[int, ...], int] = {}
        for name, size in SOURCES.items():
            path = local / "in" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(data := content(size))
            hdfs.write(f"/data/{name}", iter([data]), overwrite=False)
        for status in self._tree("/data"):
            if status.name == "no":
                hdfs.set_mode(status.path, 0o700)

    def prepare(self, program: Program) -> None:
        hdfs = self._hdfs
        shutil.rmtree(self.local / "out", ignore_errors=True)
        hdfs.delete("/work", True)
        hdfs.make_directory("/work/sub", 0o755, with_parents=True)
        for path in ("/work", "/work/sub"):
            hdfs.set_owner(path, "alice", None)
        for path, mode in program.existing.items():
            hdfs.write(path, iter([b"old"]), overwrite=False)
            hdfs.set_mode(path, mode)
        request = client_namenode.SetQuotaRequestProto(
            path="/work",
            namespaceQuota=program.name_quota or UNCHANGED_QUOTA,
            storagespaceQuota=program.space_quota or UNCHANGED_QUOTA,
        )
        hdfs.call_active("setQuota", request)

    def files(self) -> list[str]:
        """Describes the cluster's files in the order of their creation, and then the local ones."""
        remote = sorted(self._tree("/work"), key=lambda status: status.file_id)
        local = sorted(self.local.glob("out/**/*"))
        return [*map(self._describe, remote), *map(self._describe_local, local)]

    def _describe_local(self, path: Path) -> str:
        kind = "directory" if path.is_dir() else f"CRC {zlib.crc32(path.read_bytes()):08x}"
        return f"{path.relative_to(self.local)} {kind}"

    def _tree(self, path: str) -> Iterator[FileStatus]:
        for status in self._hdfs.entries(path, located=True):
            yield status
            if status.is_directory:
                yield from self._tree(status.path)

    def _describe(self, status: FileStatus) -> str:
        text = f"{status.path} {status.owner} {status.mode:o}"
        if status.is_directory:
            return text
        text += f", {status.length} bytes in blocks of {status.block_size}"
        if status.is_open:
            # A DataNode may still be receiving the last packets of an abandoned file.
            return f"{text}, open"
        version = status.file_id, status.length, status.modified_ms
        if version not in self._checksums:
            self._checksums[version] = zlib.crc32(b"".join(self._hdfs.read(status.path)))
        return f"{text}, CRC {self._checksums[version]:08x}"
