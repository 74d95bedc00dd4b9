"""Adapter. Creates the files of the fsspec file system through `client.replacement`."""

from __future__ import annotations

from contextlib import ExitStack, suppress
from typing import Any

from fsspec import AbstractFileSystem
from fsspec.transaction import Transaction

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.namenode_files import NameNodeFiles
from hdfsd.client.new_file import NewFile
from hdfsd.client.replacement import Replacement
from hdfsd.fsspec.files import WriteFile
from hdfsd.protocol.wire.messages import Message


class WholeFile(ExitStack):
    """The context of a call that writes a whole file, which passes it to `open` as `whole`. The end
    of this context completes or discards the file. Its `close` can't do that, because wrappers such
    as a compressor also call it after an error."""

    def __init__(self, *, is_exclusive: bool = False) -> None:
        super().__init__()
        self.is_exclusive = is_exclusive


class EndingTransaction(Transaction):  # type: ignore[misc]
    """A transaction that also ends if a commit fails. In older versions of fsspec, such as 2025.3,
    all later files of the file system would stay hidden."""

    def complete(self, commit: bool = True) -> None:
        try:
            super().complete(commit)
        except BaseException:
            if self.fs is not None:
                super().complete(commit=False)
            raise


class Creation(NameNodeFiles):
    """The creation of one file in the cluster that holds its path. Methods raise HdfsdError."""

    def __init__(self, clusters: Clusters, path: str) -> None:
        self._clusters, self._path = clusters, path
        self._session, self._there = clusters.holding(path, "create")
        super().__init__(self._call_namenode, self._session.hdfs.user)

    def open(
        self,
        fs: AbstractFileSystem,
        mode: str,
        new: NewFile,
        whole: WholeFile | None,
        *,
        autocommit: bool,
        exists: bool,
    ) -> WriteFile:
        """Creates the file. `exists` is needed only without `autocommit`."""
        replacement = Replacement(self, self._there, new)
        try:
            if not autocommit:
                writer = replacement.create_hidden(self._create, exists=exists)
            elif whole is None:
                writer = replacement.create_in_place(self._create)
            else:
                writer = replacement.create(self._create)
            upload = self._session.upload(self._path, writer)
            file = WriteFile(fs, self._path, mode, upload, replacement, autocommit=autocommit)
            if whole is not None:
                file.end_with(whole)
        except BaseException:
            replacement.discard()
            raise
        return file

    def _create(self, path: str, new: NewFile) -> tuple[FileWriter, int]:
        writer = self._session.hdfs.create(path, new)
        return writer, writer.file_id

    def _call_namenode(self, method: str, request: Message) -> Any:
        session = self._session
        if session.is_closed:  # A transaction may end after its file system was closed.
            session, _ = self._clusters.holding(self._path, "create")
        return session.hdfs.call_active(method, request)

    def is_held(self, path: str) -> bool:
        hdfs = self._session.hdfs
        # All files of a session share one lease.
        if all(upload.path != self._path for upload in self._session.uploads.copy()):
            with suppress(HdfsdError):
                hdfs.require_lease(path, hdfs.client_name)
                return True
        return False
