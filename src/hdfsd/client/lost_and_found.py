"""Adapter. Copies what is left of damaged files to /lost+found, for `fsck -move`.

The target is a directory with the path of the file. Each file in it, 0, 1 …, has the data of blocks
that follow one another; there is a gap before the next one. The damaged file stays where it is.
The remains of an encrypted file go to lost+found in its zone, which no plain text may leave.
Source: NamenodeFsck.copyBlocksToLostFound.
"""

from __future__ import annotations

import logging
from collections import deque
from collections.abc import Iterator
from itertools import chain, count

from hdfsd.base.errors import FileNotFound, HdfsdError, IOFault
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.encrypted_files import VERSIONS, CipherOf, FileCipher, writer_of
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.file_reader import WHOLE, BlockReader
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.striped.group_reader import GroupReader
from hdfsd.protocol.erasure.layout import Layout, layout_of
from hdfsd.protocol.wire.messages import acl, client_namenode, encryption, hdfs

log = logging.getLogger(__name__)

LOST_AND_FOUND = "/lost+found"
ALL = (1 << 63) - 1


class LostAndFound:
    def __init__(
        self,
        namenode: NameNode,
        datanodes: DataNodes,
        *,
        block_size: int,
        replication: int,
        umask: int,
        cipher_of: CipherOf | None = None,
    ) -> None:
        """Prepares copies. `block_size`, `replication` and `umask` apply to the new files. Without
        `cipher_of`, no file of an encryption zone can be read or written."""
        self._namenode = namenode
        self._datanodes = datanodes
        self._block_size = block_size
        self._replication = replication
        self._umask = umask
        self._cipher_of = cipher_of

    def save(self, path: str) -> None:
        """Copies the remains of a file. Raises HdfsdError if the directory can't be created, or if
        a block can't be copied that a DataNode has."""
        status = self._status(path)
        if status is None:
            raise FileNotFound(f"File does not exist: {path}")
        zone, cipher = "", None
        if status.HasField("fileEncryptionInfo"):
            if self._cipher_of is None:
                raise IOFault(f"{path} is encrypted, and no KMS is configured")
            cipher = self._cipher_of(status.fileEncryptionInfo)
            found = self._namenode("getEZForPath", encryption.GetEZForPathRequestProto(src=path))
            zone = found.zone.path.rstrip("/")
        self._make_root(zone + LOST_AND_FOUND)
        target = self._free_name(zone + LOST_AND_FOUND + path.removeprefix(zone))
        # The file's own mode may allow more than the directories above it did.
        self._make_directory(target, 0o700)
        request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
        located = self._namenode("getBlockLocations", request).locations
        failed = self._copy(path, located, target, cipher)
        if failed:
            raise IOFault(
                f"{path}: {failed} of {len(located.blocks)} blocks can't be copied. To give them"
                " up, run fsck with -delete and without -move"
            )
        log.info("copied the remains of the corrupted file %s to %s", path, target)

    def _free_name(self, usual: str) -> str:
        """Returns the usual name, with a number if it is taken. An earlier copy can't be trusted,
        because it may be incomplete or stem from another file, and fsck may delete the original
        next."""
        names = chain([usual], (f"{usual}.{number}" for number in count(1)))
        return next(name for name in names if self._status(name) is None)

    def _make_root(self, root: str) -> None:
        status = self._status(root)
        if status is None:
            self._make_directory(root, 0o777 & ~self._umask)
        elif status.fileType != hdfs.HdfsFileStatusProto.IS_DIR:
            raise IOFault(f"Cannot use {root} : a regular file with this name exists.")

    def _status(self, path: str) -> hdfs.HdfsFileStatusProto | None:
        answer = self._namenode("getFileInfo", client_namenode.GetFileInfoRequestProto(src=path))
        return answer.fs if answer.HasField("fs") else None

    def _make_directory(self, path: str, mode: int) -> None:
        permission = acl.FsPermissionProto(perm=mode)
        request = client_namenode.MkdirsRequestProto(src=path, masked=permission, createParent=True)
        if not self._namenode("mkdirs", request).result:
            raise IOFault(f"failed to create directory {path}")

    def _copy(
        self, path: str, located: hdfs.LocatedBlocksProto, target: str, cipher: FileCipher | None
    ) -> int:
        """Copies the readable blocks, and returns the number of blocks that could not be read."""
        layout = layout_of(located.ecPolicy) if located.HasField("ecPolicy") else None
        waiting, number, failed = deque(located.blocks), 0, 0
        while waiting:
            if _is_missing(layout, waiting[0]):
                waiting.popleft()
                continue
            with self._create(f"{target}/{number}") as writer:
                while waiting and not _is_missing(layout, waiting[0]):
                    block = waiting.popleft()
                    try:
                        chunks = self._read(path, layout, block)
                        for chunk in cipher.decrypted(chunks, block.offset) if cipher else chunks:
                            writer.write(chunk)
                    except HdfsdError as error:
                        log.error("%s: %s", path, error)
                        failed += 1
                        break
            number += 1
        return failed

    def _read(
        self, path: str, layout: Layout | None, block: hdfs.LocatedBlockProto
    ) -> Iterator[bytes]:
        if layout is None:
            return BlockReader(self._namenode, self._datanodes, path, block, WHOLE).read()
        reader = GroupReader(self._namenode, self._datanodes, path, layout, block)
        return reader.read(0, block.b.numBytes)

    def _create(self, path: str) -> FileWriter:
        request = client_namenode.CreateRequestProto(
            src=path,
            masked=acl.FsPermissionProto(perm=0o666 & ~self._umask),
            clientName=self._datanodes.client_name,
            createFlag=client_namenode.CREATE | client_namenode.OVERWRITE,
            createParent=True,
            replication=self._replication,
            blockSize=self._block_size,
            cryptoProtocolVersion=() if self._cipher_of is None else VERSIONS,
        )
        created = self._namenode("create", request)
        file = WritableFile.of(path, created.fs)
        if self._cipher_of is None:
            return FileWriter(self._namenode, self._datanodes, file)
        return writer_of(self._namenode, self._datanodes, file, created, self._cipher_of)


def _is_missing(layout: Layout | None, block: hdfs.LocatedBlockProto) -> bool:
    if layout is None:
        return not block.locs
    return len(set(block.blockIndices)) < layout.used_data_units(block.b.numBytes)
