"""Adapter. HDFS as a file system of the shell, and the choice of a file system by a URI's
scheme."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.nameservices import logical_authority, namenodes
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import AccessControl, ConfigError, FileNotFound, RetryStartFile, Unsupported
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.key_provider import KeyProvider
from hdfsd.base.tokens import Token
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.encrypted_files import (
    Ciphers,
    DecryptedRanges,
    FileCipher,
    create_attempts,
    create_request,
    writer_of,
)
from hdfsd.client.file_checksum import FileChecksum, file_checksum
from hdfsd.client.file_reader import (
    WHOLE,
    FileRanges,
    Span,
    locations_in,
    read_file,
    readable_blocks,
)
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.attributes import FileAttributes
from hdfsd.client.fs.filesystem_types import (
    Capacity,
    ContentSummary,
    FileStatus,
    FileSystem,
    NotFound,
    QuotaUsage,
    StoringFileSystem,
    must_be_utf8,
)
from hdfsd.client.fs.local_filesystem import LocalFileSystem, chunks_of
from hdfsd.client.fs.mount_table import MountTable, is_within
from hdfsd.client.fs.namenode_calls import ask_daemon, namenode_proxy
from hdfsd.client.fs.runners import Runner, SerialRunner
from hdfsd.client.fs.snapshots import Snapshots
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.client.fs.webhdfs.filesystem import WebHdfsFileSystem
from hdfsd.client.fs.zones import all_zones, zone_of
from hdfsd.client.idle_streams import IdleStreams
from hdfsd.client.namenode_files import has_acl
from hdfsd.client.namenodes.older_calls import OlderCalls
from hdfsd.client.namenodes.proxy import NameNodeProxy, namenodes_behind
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.client.silence.lost_datanodes import LostDataNodes
from hdfsd.io.network import TcpNetwork
from hdfsd.io.security.login import client_login, login_of
from hdfsd.io.shared_names import addresses_behind
from hdfsd.protocol.erasure.layout import layout_of
from hdfsd.protocol.rpc.calling.client import Parse
from hdfsd.protocol.rpc.calling.client_connection import parse_reply
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.protocol.wire.integers import int64, uint64
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, erasure_coding, hdfs
from hdfsd.protocol.wire.services import CLIENT_DATANODE_PROTOCOL, CLIENT_PROTOCOL, Method

__all__ = [
    "QUOTA_TYPES",
    "STORAGE_TYPES",
    "Capacity",
    "ContentSummary",
    "FileStatus",
    "FileSystem",
    "FileSystems",
    "HdfsFileSystem",
    "LocalFileSystem",
    "NotFound",
    "QuotaUsage",
    "chunks_of",
    "must_be_utf8",
]

ALL = (1 << 63) - 1
CREATE, OVERWRITE = client_namenode.CREATE, client_namenode.OVERWRITE
APPEND, NEW_BLOCK = client_namenode.APPEND, client_namenode.NEW_BLOCK
LISTING_PAGES_MAX = 1 << 20
IDLE_STREAMS_MAX = 32
_ENCRYPTED_BIT = 1 << 13
"""The bit of a permission that Hadoop 2 sends instead of a flag (FsPermissionExtension)."""
QUOTA_TYPES = ("SSD", "DISK", "ARCHIVE", "PROVIDED", "NVDIMM")
"""The storage types that can have a quota, in the order of Hadoop's StorageType."""
STORAGE_TYPES = ("RAM_DISK", *QUOTA_TYPES)


class HdfsFileSystem:
    """The file system of one nameservice or NameNode."""

    def __init__(
        self,
        conf: Configuration,
        settings: ClientSettings,
        authority: str,
        *,
        user: str | None = None,
        runner: Runner | None = None,
        real_user: str | None = None,
        keeps_connections: bool = False,
    ) -> None:
        """With `real_user`, that user acts for `user`, as far as the proxy rules allow it. With
        `keeps_connections`, reads reuse their connections."""
        self._keeps_connections = keeps_connections
        self._older_calls = OlderCalls()
        self.lacks_composite_crc = False
        """Whether a DataNode has turned out to be too old for COMPOSITE_CRC."""
        self._real_user = real_user
        self.uri = f"hdfs://{authority}"
        self.user = user or login_of(settings.security).user
        self.home = f"{settings.home_prefix}/{self.user}"
        self.umask = settings.umask
        self._conf = conf
        self._settings = settings
        self._authority = authority
        self._runner = runner or SerialRunner()
        self._proxy: NameNodeProxy | None = None
        self.client_name = f"DFSClient_NONMAPREDUCE_{int.from_bytes(os.urandom(4), 'big')}_1"
        self._datanodes = DataNodes(
            settings.data,
            self.client_name,
            namenode=self._call,
            has_fallen_back=lambda: self._proxy is not None and self._proxy.has_fallen_back,
            lost=LostDataNodes(settings.data, TcpNetwork(), self._runner.run),
        )
        self._datanodes.idle = IdleStreams(IDLE_STREAMS_MAX) if keeps_connections else None
        self._ciphers = Ciphers(self._call_proxy, settings, self._key_provider)
        self._http: HttpClient | None = None

    @property
    def is_logical(self) -> bool:
        """Returns whether the authority names a nameservice, which may have several NameNodes."""
        return self._authority in self._settings.nameservices

    @property
    def namenodes(self) -> list[Address]:
        """Returns the addresses of all NameNodes, in configured order. Resolves shared names."""
        return addresses_behind(namenodes_behind(self._authority, self._conf, self._settings)[0])

    @property
    def datanodes(self) -> DataNodes:
        return self._datanodes

    def call_namenode(
        self, address: Address, method: str, request: Message, protocol: str = CLIENT_PROTOCOL
    ) -> Any:
        """Calls one NameNode in any HA state and returns its reply. Raises RemoteFault or
        LinkError."""
        return OlderCalls().call(partial(self._ask, address, protocol), method, request)

    def call_active(self, method: str, request: Message) -> Any:
        """Calls the NameNode that serves clients and returns its reply. Raises RemoteFault or
        LinkError."""
        return self._call(method, request)

    def _call_datanode(
        self, address: Address, method: str, request: Message, token: Token | None = None
    ) -> Any:
        return self._ask(address, CLIENT_DATANODE_PROTOCOL, method, request, token)

    def _ask(
        self,
        address: Address,
        protocol: str,
        method: str,
        request: Message,
        token: Token | None = None,
    ) -> Any:
        call = ask_daemon(
            self._settings, address, protocol, method, request, user=self.user, token=token
        )
        return self._runner.run(call)

    def _call(self, method: str, request: Message) -> Any:
        return self._older_calls.call(self._send, method, request)

    def _send(self, method: str, request: Message, parse: Parse = parse_reply) -> Any:
        return self._runner.run(self._call_proxy(method, request, parse))

    async def _call_proxy(self, method: str, request: Message, parse: Parse = parse_reply) -> Any:
        if self._proxy is None:
            addresses, provider = namenodes_behind(self._authority, self._conf, self._settings)
            self._proxy = namenode_proxy(
                addresses,
                self._settings,
                provider=provider,
                user=self.user,
                real_user=self._real_user,
            )
        return await self._proxy.call(method, request, parse)

    def close(self) -> None:
        """Closes the connections."""
        if self._keeps_connections and self._datanodes.idle is not None:
            self._datanodes.idle.close()
        self._runner.close(None if self._proxy is None else self._disconnect)

    async def _disconnect(self) -> None:
        for client in (self._proxy, self._http):
            if client is not None:
                await client.close()

    def status(self, path: str, *, located: bool = False) -> FileStatus:
        """Returns the status of a path. Its field `is_open` is filled only if `located` is true,
        because the NameNode must look up the blocks for it."""
        return _status_of(self.row(path, located=located), path)

    def row(self, path: str, *, located: bool = False) -> Any:
        """Works like `status`, but returns the NameNode's HdfsFileStatusProto."""
        must_be_utf8(path)
        if located:
            request = client_namenode.GetLocatedFileInfoRequestProto(src=path)
            response = self._call("getLocatedFileInfo", request)
        else:
            response = self._call("getFileInfo", client_namenode.GetFileInfoRequestProto(src=path))
        if not response.HasField("fs"):
            raise NotFound(path)
        return response.fs

    def children(self, path: str) -> list[FileStatus]:
        return list(self.entries(path))

    def entries(self, path: str, *, located: bool = False, after: str = "") -> Iterator[FileStatus]:
        """Yields the children of a directory, and holds only one page of them at a time."""
        return self.described(path, _status_of, located=located, after=after)

    def described[T](
        self,
        path: str,
        describe: Callable[[Any, str], T],
        decode: Callable[[str, bytes], tuple[list[T], bytes, int] | None] | None = None,
        *,
        located: bool = False,
        after: str = "",
    ) -> Iterator[T]:
        """Yields what `describe` makes of the HdfsFileStatusProto and the path of each child.
        `decode(prefix, reply)` may do the same for a whole page. It returns the entries, the last
        name and the number of remaining children, or None to decline."""
        start_after, prefix = after.encode(), f"{path.rstrip('/')}/"

        def parse(method: Method, payload: bytes) -> Any:
            return (decode and decode(prefix, payload)) or parse_reply(method, payload)

        call = self._call if decode is None else partial(self._send, parse=parse)
        for _ in range(LISTING_PAGES_MAX):
            request = client_namenode.GetListingRequestProto(
                src=path, startAfter=start_after, needLocation=located
            )
            response = call("getListing", request)
            if isinstance(response, tuple):
                page, start_after, remaining = response
                yield from page
            elif not response.HasField("dirList"):
                raise FileNotFound(f"File {path} does not exist.")
            else:
                remaining = response.dirList.remainingEntries
                for row in response.dirList.partialListing:
                    start_after = row.path
                    name = start_after.decode("utf-8", "surrogateescape")
                    yield describe(row, prefix + name if name else path)
            if not remaining:
                break

    def read(self, path: str, span: Span = WHOLE) -> Iterator[bytes]:
        located = self._located(path)
        chunks = read_file(self._call, self._call_datanode, self._datanodes, path, located, span)
        if located.HasField("fileEncryptionInfo"):
            chunks = self._cipher_of(located.fileEncryptionInfo).decrypted(chunks, span.start)
        yield from chunks

    def key_provider_uri(self) -> str | None:
        return self._runner.run(self._ciphers.provider_uri())

    def ask_kms[T](self, question: Callable[[KeyProvider], Awaitable[T]]) -> T:
        async def ask() -> T:
            return await question(await self._ciphers.provider())

        return self._runner.run(ask())

    def _cipher_of(self, info: hdfs.FileEncryptionInfoProto) -> FileCipher:
        return self._runner.run(self._ciphers.of(info))

    def _key_provider(self, uri: str) -> KeyProvider:
        # HTTP and TLS would slow down the start of all other commands.
        from hdfsd.io.http.server_and_client import RealHttpClient
        from hdfsd.io.security.kms_login import own_key_provider
        from hdfsd.io.security.web_tls import ClientTls
        from hdfsd.protocol.kms.client import key_provider

        settings, login = self._settings.key_provider, login_of(self._settings.security)
        self._http = self._http or RealHttpClient(ClientTls(self._conf), login)
        if self.user == login.user:
            return own_key_provider(settings, self._http, login, uri)
        own = login.user if login.settings.kerberos else self._real_user or self.user
        return key_provider(settings, self._http, own, uri).acting_for(self.user)

    def open_ranges(self, path: str) -> FileRanges:
        """Opens a file for `read_range`."""
        located = self._located(path)
        opened = self._call, self._call_datanode, self._datanodes, path, located
        if located.HasField("fileEncryptionInfo"):
            return DecryptedRanges(self._cipher_of(located.fileEncryptionInfo), *opened)
        return FileRanges(*opened)

    def read_range(self, file: FileRanges, start: int, end: int) -> Iterator[bytes]:
        return file.read(self._call, self._datanodes, start, end)

    def length(self, path: str) -> int:
        """Returns how much of a file can be read now, including what its writer has flushed."""
        located = self._located(path)
        if located.HasField("ecPolicy"):
            return int(located.fileLength)
        blocks = readable_blocks(self._call_datanode, self._datanodes, located)
        return max((block.offset + block.b.numBytes for block in blocks), default=0)

    def checksum(self, path: str) -> FileChecksum | None:
        """Returns the checksum that DataNodes calculate, or None if there is none."""
        return file_checksum(self._datanodes, path, self._located(path))

    def composite_crc(self, path: str, length: int) -> FileChecksum | None:
        """Returns the COMPOSITE_CRC of a file's first bytes, which does not depend on its blocks.
        Returns None if DataNodes can't supply it: for an open, encrypted or shorter file, or if
        they are too old."""
        located = self._located(path)
        is_encrypted = located.HasField("fileEncryptionInfo")
        if located.underConstruction or is_encrypted or located.fileLength < length:
            return None
        located.fileLength = length
        del located.blocks[sum(block.offset < length for block in located.blocks) :]
        try:
            return file_checksum(self._datanodes, path, located, composite=True)
        except Unsupported:
            self.lacks_composite_crc = True
            return None

    def is_closed(self, path: str) -> bool:
        request = client_namenode.IsFileClosedRequestProto(src=path)
        return bool(self._call("isFileClosed", request).result)

    def require_lease(self, path: str, holder: str) -> None:
        """Raises LeaseExpired or FileNotFound unless the client with this name writes the file."""
        self._call("fsync", client_namenode.FsyncRequestProto(src=path, client=holder))

    def recover_lease(self, path: str) -> None:
        """Takes a file away from its writer. The NameNode closes it soon afterwards."""
        request = client_namenode.RecoverLeaseRequestProto(src=path, clientName=self.client_name)
        self._call("recoverLease", request)

    def open_files(
        self, prefix: str, kind: client_namenode.OpenFilesTypeProto = client_namenode.ALL_OPEN_FILES
    ) -> Iterator[client_namenode.OpenFilesBatchResponseProto]:
        """Yields the files below a path that are being written. Only a superuser may ask."""
        request = client_namenode.ListOpenFilesRequestProto(id=0, types=[kind], path=prefix)
        while True:
            answer = self.call_active("listOpenFiles", request)
            if answer.types:
                yield from answer.entries
            elif kind == client_namenode.ALL_OPEN_FILES:  # Hadoop 2 ignores the kind and the path.
                yield from (one for one in answer.entries if one.path.startswith(prefix))
            else:
                raise too_old("-blockingDecommission", "ListOpenFilesRequestProto.types")
            if not answer.hasMore or not answer.entries:
                return
            request.id = answer.entries[-1].id

    def _located(self, path: str) -> hdfs.LocatedBlocksProto:
        request = client_namenode.GetBlockLocationsRequestProto(src=path, offset=0, length=ALL)
        return locations_in(self._call("getBlockLocations", request), path)

    def write(self, path: str, chunks: Iterator[bytes], overwrite: bool) -> None:
        new = NewFile(CREATE | OVERWRITE if overwrite else CREATE, 0o666 & ~self.umask, 0o666)
        with self.create(path, new) as writer:
            for chunk in chunks:
                writer.write(chunk)

    def create(self, path: str, new: NewFile) -> FileWriter:
        """Creates a file and returns its writer, which the caller must keep alive and end."""
        return self._writer(path, new, self._create(path, new))

    def create_with_status(self, path: str, new: NewFile) -> tuple[FileWriter, FileStatus]:
        """Works like `create`, and also returns the status that the NameNode's reply holds."""
        created = self._create(path, new)
        return self._writer(path, new, created), _status_of(created.fs, path)

    def _writer(
        self, path: str, new: NewFile, created: client_namenode.CreateResponseProto
    ) -> FileWriter:
        file = replace(
            WritableFile.of(path, created.fs),
            favored_nodes=new.favored_nodes,
            syncs_blocks=bool(new.flags & FLAGS["SYNC_BLOCK"]),
        )
        datanodes = self._datanodes.with_checksum(new.checksum) if new.checksum else self._datanodes
        return writer_of(self._call, datanodes, file, created, self._cipher_of)

    def _create(self, path: str, new: NewFile) -> client_namenode.CreateResponseProto:
        if new.erasure_coding:
            # Hadoop 2 would ignore the policy and create a replicated file, but refuses this call.
            self._call(
                "getErasureCodingCodecs", erasure_coding.GetErasureCodingCodecsRequestProto()
            )
        request = create_request(path, new, self._datanodes.client_name, self._settings)
        for _ in create_attempts():
            with suppress(RetryStartFile):
                created: client_namenode.CreateResponseProto = self._call("create", request)
                break
        return created

    def append(self, path: str, chunks: Iterator[bytes], new_block: bool) -> None:
        """Appends to a file. With `new_block`, it starts a new block even if the last one is not
        full."""
        with self.reopen(path, new_block=new_block) as writer:
            for chunk in chunks:
                writer.write(chunk)

    def reopen(
        self, path: str, *, new_block: bool = False, syncs_blocks: bool = False
    ) -> FileWriter:
        """Returns a writer that appends to a file, which the caller must keep alive and end."""
        request = client_namenode.AppendRequestProto(
            src=path,
            clientName=self._datanodes.client_name,
            flag=APPEND | NEW_BLOCK if new_block else APPEND,
        )
        answer = self._call("append", request)
        file = replace(WritableFile.of(path, answer.stat), syncs_blocks=syncs_blocks)
        writer = writer_of(self._call, self._datanodes, file, answer, self._cipher_of)
        if answer.HasField("block"):
            try:
                writer.continue_after(answer.block, new_block=new_block)
            except BaseException:
                writer.disconnect()
                raise
        return writer

    def _server_defaults(self) -> hdfs.FsServerDefaultsProto:
        request = client_namenode.GetServerDefaultsRequestProto()
        defaults: hdfs.FsServerDefaultsProto = self._call(
            "getServerDefaults", request
        ).serverDefaults
        return defaults

    def make_directory(self, path: str, mode: int, with_parents: bool) -> None:
        masked = acl.FsPermissionProto(perm=mode & ~self._settings.umask)
        request = client_namenode.MkdirsRequestProto(
            src=path,
            masked=masked,
            createParent=with_parents,
            unmasked=acl.FsPermissionProto(perm=mode),
        )
        self._call("mkdirs", request)

    def rename(self, source: str, target: str) -> bool:
        request = client_namenode.RenameRequestProto(src=source, dst=target)
        return bool(self._call("rename", request).result)

    def move(
        self, source: str, target: str, *, overwrite: bool = False, to_trash: bool = False
    ) -> None:
        """Renames a path. With `to_trash`, the user needs the permission to delete the source."""
        request = client_namenode.Rename2RequestProto(
            src=source, dst=target, overwriteDest=overwrite, moveToTrash=to_trash
        )
        self._call("rename2", request)

    def delete(self, path: str, recursive: bool) -> bool:
        request = client_namenode.DeleteRequestProto(src=path, recursive=recursive)
        return bool(self._call("delete", request).result)

    def truncate(self, path: str, length: int) -> bool:
        request = client_namenode.TruncateRequestProto(
            src=path, newLength=length, clientName=self.client_name
        )
        return bool(self.call_active("truncate", request).result)

    def concat(self, target: str, sources: Sequence[str]) -> None:
        self.call_active("concat", client_namenode.ConcatRequestProto(trg=target, srcs=sources))

    def may(self, path: str, *, write: bool) -> bool:
        try:
            self.check_access(path, "WRITE" if write else "READ")
        except AccessControl:
            return False
        return True

    def set_mode(self, path: str, mode: int) -> None:
        permission = acl.FsPermissionProto(perm=mode)
        request = client_namenode.SetPermissionRequestProto(src=path, permission=permission)
        self._call("setPermission", request)

    def set_owner(self, path: str, owner: str | None, group: str | None) -> None:
        request = client_namenode.SetOwnerRequestProto(src=path, username=owner, groupname=group)
        self._call("setOwner", request)

    def set_times(self, path: str, modified_ms: int, accessed_ms: int) -> None:
        request = client_namenode.SetTimesRequestProto(
            src=path, mtime=uint64(modified_ms), atime=uint64(accessed_ms)
        )
        self._call("setTimes", request)

    def set_replication(self, path: str, replication: int) -> bool:
        request = client_namenode.SetReplicationRequestProto(src=path, replication=replication)
        return bool(self._call("setReplication", request).result)

    def check_access(self, path: str, action: str) -> None:
        """Raises RemoteFault if the user lacks the permission; `action` is READ or WRITE."""
        request = client_namenode.CheckAccessRequestProto(path=path, mode=action)
        self._call("checkAccess", request)

    def block_hosts(self, path: str) -> list[int]:
        """Returns how many DataNodes hold each block of a file."""
        return [len(block.locs) for block in self._located(path).blocks]

    def content_summary(self, path: str) -> ContentSummary:
        request = client_namenode.GetContentSummaryRequestProto(path=path)
        summary = self._call("getContentSummary", request).summary
        has_policy, has_snapshots = map(summary.HasField, ("erasureCodingPolicy", "snapshotLength"))
        return ContentSummary(
            length=summary.length,
            file_count=summary.fileCount,
            directory_count=summary.directoryCount,
            quota=int64(summary.quota),
            space_consumed=summary.spaceConsumed,
            space_quota=int64(summary.spaceQuota),
            snapshot_length=summary.snapshotLength,
            snapshot_space_consumed=summary.snapshotSpaceConsumed,
            snapshot_file_count=summary.snapshotFileCount,
            snapshot_directory_count=summary.snapshotDirectoryCount,
            erasure_coding=summary.erasureCodingPolicy if has_policy else "Replicated",
            missing_field="" if has_snapshots else "ContentSummaryProto.snapshotLength",
        )

    def quota_usage(self, path: str) -> QuotaUsage:
        """Returns quotas and their usage. A directory with a quota has these figures without a
        count of its content."""
        request = client_namenode.GetQuotaUsageRequestProto(path=path)
        usage = self._call("getQuotaUsage", request).usage
        by_type = {
            hdfs.StorageTypeProto.Name(info.type): (int64(info.quota), info.consumed)
            for info in usage.typeQuotaInfos.typeQuotaInfo
        }
        if by_type:
            # NameNodes leave out the newer types while they are unused, because of old clients.
            by_type = dict.fromkeys(QUOTA_TYPES, (-1, 0)) | by_type
        return QuotaUsage(
            usage.fileAndDirectoryCount,
            int64(usage.quota),
            usage.spaceConsumed,
            int64(usage.spaceQuota),
            by_type,
        )

    @property
    def attributes(self) -> FileAttributes:
        return FileAttributes(self._call)

    @property
    def snapshots(self) -> Snapshots:
        return Snapshots(self._call)

    def capacity(self) -> Capacity:
        stats = self._call("getFsStats", client_namenode.GetFsStatusRequestProto())
        return Capacity(stats.capacity, stats.used, stats.remaining)

    def trash_interval_min(self) -> float:
        # The server's interval, if it has one, overrides the client's
        # (Trash.moveToAppropriateTrash).
        interval_min = self._server_defaults().trashInterval
        return float(interval_min or self._settings.trash_interval_min)

    def trash_root(self, path: str) -> str:
        """Returns the trash of the zone that has the path's parent or of the snapshottable
        directory above the path, whichever is deeper, or else the home's trash."""
        roots = [root for root in self._snapshot_roots() if is_within(path, root)]
        if self.key_provider_uri():
            with suppress(AccessControl):
                if (zone := zone_of(self._call, posixpath.dirname(path))) is not None:
                    roots.append(zone)
        return self._trash_in(max(roots, key=len)) if roots else f"{self.home}/.Trash"

    def has_snapshot_trash(self) -> bool:
        """Returns whether snapshottable directories have trash directories of their own."""
        return self._server_defaults().snapshotTrashRootEnabled

    def _snapshot_roots(self) -> list[str]:
        found = self.snapshots.directories() if self.has_snapshot_trash() else ()
        return [directory.path for directory in found]

    def snapshot_trash_roots(self) -> list[str]:
        """Returns the user's trash in each of the user's snapshottable directories."""
        return [self._trash_in(root) for root in self._snapshot_roots()]

    def zone_trash_roots(self) -> list[str]:
        """Returns the user's trash in each zone. Raises AccessControl unless the user is a
        superuser or the cluster has no KMS."""
        if not self.key_provider_uri():
            return []
        return [self._trash_in(zone.path) for zone in all_zones(self._call)]

    def _trash_in(self, root: str) -> str:
        return posixpath.join(root, ".Trash", self.user)


AnyFileSystem = StoringFileSystem | ViewFileSystem


class FileSystems:
    """The file systems of one command, created when first needed."""

    def __init__(
        self, conf: Configuration, borrow: Callable[[str], HdfsFileSystem] | None = None
    ) -> None:
        """`borrow` supplies the clients of hdfs:// by authority. `close` leaves those open."""
        self._borrow = borrow
        self.conf = conf
        self.settings = ClientSettings.from_configuration(conf)
        self._made: dict[str, AnyFileSystem] = {}

    def of(self, text: str) -> AnyFileSystem:
        """Returns the file system of a path as typed. Raises ConfigError."""
        location = uris.parse(text)
        scheme, authority = location.scheme.lower(), location.authority
        default = uris.default_filesystem(self.settings.default_fs)
        if not scheme:
            if authority:
                raise ConfigError('No FileSystem for scheme "null"')
            scheme, authority = default.scheme, default.authority
        elif not authority and scheme == default.scheme:
            authority = default.authority
        return self._get(scheme or uris.FILE, authority)

    def local(self) -> LocalFileSystem:
        found = self._get("file", "")
        assert isinstance(found, LocalFileSystem)
        return found

    def _get(self, scheme: str, authority: str) -> AnyFileSystem:
        if scheme == "hdfs":
            authority = logical_authority(self.conf, authority)
        key = f"{scheme}://{authority}"
        if key not in self._made:
            self._made[key] = self._make(scheme, authority)
        return self._made[key]

    def _make(self, scheme: str, authority: str) -> AnyFileSystem:
        uri = f"{scheme}://{authority}"
        if scheme == "file":
            return LocalFileSystem(verifies=self.conf.value("fs.file.checksum.verify"))
        if scheme == "viewfs":
            table = MountTable.of_authority(self.conf, authority)
            return ViewFileSystem(authority, table, self._mounted, client_login(self.conf).user)
        if scheme not in ("hdfs", "webhdfs", "swebhdfs"):
            raise ConfigError(f'No FileSystem for scheme "{scheme}"')
        if not _is_host(authority):
            raise ConfigError(f"Incomplete HDFS URI, no host: {uri}")
        if scheme == "hdfs":
            if authority in self.conf.get_list("dfs.nameservices"):
                namenodes(self.conf, authority)  # This refuses a nameservice without RPC.
            if self._borrow is not None:
                return self._borrow(authority)
            return HdfsFileSystem(self.conf, self.settings, authority)
        # HTTP and TLS would slow down the start of all other commands.
        from hdfsd.client.fs.webhdfs.client import WebHdfsClient

        client = WebHdfsClient(self.conf, scheme, authority, client_login(self.conf).user)
        return WebHdfsFileSystem(uri, client, self.settings, client_login(self.conf).user)

    def _mounted(self, uri: str) -> StoringFileSystem:
        found = self.of(uri)
        assert not isinstance(found, ViewFileSystem), "a mount table refuses such links"
        return found

    def close(self) -> None:
        """Closes all connections."""
        for made in self._made.values():
            is_borrowed = self._borrow is not None and isinstance(made, HdfsFileSystem)
            if not (is_borrowed or isinstance(made, ViewFileSystem)):
                made.close()


def _is_host(authority: str) -> bool:
    """Returns whether an authority has the form `host`, `host:port` or `[v6]:port`."""
    return bool(authority) and (authority.startswith("[") or authority.count(":") < 2)


def _status_of(row: Any, path: str) -> FileStatus:
    bits = row.permission.perm
    return FileStatus(
        path=path,
        is_directory=row.fileType == hdfs.HdfsFileStatusProto.IS_DIR,
        length=row.length,
        mode=bits & 0o1777,
        owner=row.owner,
        group=row.group,
        modified_ms=row.modification_time,
        accessed_ms=row.access_time,
        replication=row.block_replication,
        block_size=row.blocksize,
        has_acl=has_acl(row),
        erasure_coding=layout_of(row.ecPolicy).name if row.HasField("ecPolicy") else "",
        file_id=row.fileId,
        is_encrypted=bool(row.flags & hdfs.HdfsFileStatusProto.HAS_CRYPT or bits & _ENCRYPTED_BIT),
        is_open=row.HasField("locations") and row.locations.underConstruction,
        storage_policy=row.storagePolicy,
        symlink=row.symlink,
    )
