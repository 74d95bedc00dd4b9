"""Driver. ClientProtocol, calls that only read. Enforces P8 (corrupt replicas are not offered)."""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from contextlib import suppress

from hdfsd.base.config.settings.namenode import ServerDefaults
from hdfsd.base.errors import IllegalArgument, ObserverRetryOnActive
from hdfsd.base.ids import Block
from hdfsd.base.twins import restated_in
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.attributes import default_policy, policy_or_default
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.background_work import Answer, begin, in_steps
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.integers import saturated
from hdfsd.protocol.wire.messages import acl, client_namenode, ha_service, hdfs, xattr
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from hdfsd.protocol.wire.storage_policies import POLICIES, BlockStoragePolicy

CHECKSUM_TYPES = {
    "NULL": hdfs.CHECKSUM_NULL,
    "CRC32": hdfs.CHECKSUM_CRC32,
    "CRC32C": hdfs.CHECKSUM_CRC32C,
}
FS_ACTION_BITS = 7
"""The mask of a requested access. FsActionProto uses the rwx bits: READ 4, WRITE 2, EXECUTE 1."""
LONG_MAX = (1 << 63) - 1
_IS_FILE = hdfs.HdfsFileStatusProto.IS_FILE
HA_STATES = {
    HAState.INITIALIZING: ha_service.INITIALIZING,
    HAState.ACTIVE: ha_service.ACTIVE,
    HAState.STANDBY: ha_service.STANDBY,
    HAState.OBSERVER: ha_service.OBSERVER,
}


class _BlockRemoved(Exception):
    """A file has lost a block during a pause, because it was deleted or truncated."""


def _until_located[T](attempt: Callable[[], Generator[None, None, T]]) -> Generator[None, None, T]:
    """Runs `attempt`, which looks a file up and locates its blocks in steps. Starts it again
    whenever one of these blocks is removed during a pause."""
    while True:
        with suppress(_BlockRemoved):
            return (yield from attempt())


@serves(CLIENT_PROTOCOL)
class ClientReads:
    """The handlers that only read."""

    def __init__(self, context: HandlerContext, defaults: ServerDefaults) -> None:
        self._context = context
        self._defaults = defaults

    @property
    def _step(self) -> int:
        return self._context.state.namespace.sizes.located_blocks_step

    # --- files and directories ---

    def get_file_info(
        self, request: client_namenode.GetFileInfoRequestProto, call: Call
    ) -> client_namenode.GetFileInfoResponseProto:
        context = self._context
        answer = client_namenode.GetFileInfoResponseProto()
        who = context.who(call.caller)
        query.file_status(context.state.namespace, who, request.src, into=answer.fs)
        return answer

    def get_file_link_info(
        self, request: client_namenode.GetFileLinkInfoRequestProto, call: Call
    ) -> client_namenode.GetFileLinkInfoResponseProto:
        context = self._context
        answer, who = client_namenode.GetFileLinkInfoResponseProto(), context.who(call.caller)
        query.file_status(context.state.namespace, who, request.src, follow=False, into=answer.fs)
        return answer

    @in_steps
    def get_located_file_info(
        self, request: client_namenode.GetLocatedFileInfoRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetLocatedFileInfoResponseProto]:
        return _until_located(lambda: self._located_file_info(request, call))

    def _located_file_info(
        self, request: client_namenode.GetLocatedFileInfoRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetLocatedFileInfoResponseProto]:
        context = self._context
        namespace, who = context.state.namespace, context.who(call.caller)
        answer = client_namenode.GetLocatedFileInfoResponseProto()
        status = query.file_status(namespace, who, request.src, into=answer.fs)
        if status is not None and status.fileType == _IS_FILE:
            # A block token lets the caller read the data, so the caller needs read permission,
            # which `located_file` checks.
            signs = request.needBlockToken and context.block_access is not None
            file = query.located_file(namespace, who if signs else None, request.src, 0)
            yield from self._add_locations(status, file, request.src, call)
            if signs:
                yield from self._add_tokens(status.locations, call)
        return answer

    @restated_in("listing::get_listing")
    def get_listing(
        self, request: client_namenode.GetListingRequestProto, call: Call
    ) -> Answer[client_namenode.GetListingResponseProto]:
        if request.needLocation:
            return self._get_located_listing(request, call)
        response = client_namenode.GetListingResponseProto()
        self._list(request, call, response.dirList)
        return response

    def _list(
        self,
        request: client_namenode.GetListingRequestProto,
        call: Call,
        into: hdfs.DirectoryListingProto,
    ) -> query.Listing | None:
        namespace, who = self._context.state.namespace, self._context.who(call.caller)
        return query.listing(namespace, who, request.src, request.startAfter, into=into)

    @in_steps
    @restated_in("listing::get_listing")
    def _get_located_listing(
        self, request: client_namenode.GetListingRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetListingResponseProto]:
        response = client_namenode.GetListingResponseProto()
        if (yield from self.partial_listing(request, call, into=response.dirList)) is None:
            response.Clear()
        return response

    @restated_in("listing::get_listing")
    def partial_listing(
        self,
        request: client_namenode.GetListingRequestProto,
        call: Call,
        *,
        into: hdfs.DirectoryListingProto | None = None,
    ) -> Generator[None, None, hdfs.DirectoryListingProto | None]:
        """Returns the next part of a listing, or None if the path does not exist. If `into` is
        given, that message is filled instead of a new one."""
        part = hdfs.DirectoryListingProto() if into is None else into
        while (listing := self._list(request, call, part)) is not None:
            if not request.needLocation:
                return part
            with suppress(_BlockRemoved):
                count = yield from self._locate_listed(listing, request.src, call)
                part.remainingEntries += len(listing.statuses) - count
                del part.partialListing[count:]
                return part
            part.Clear()
        return None

    @restated_in("listing::copy")
    def _locate_listed(
        self, listing: query.Listing, path: str, call: Call
    ) -> Generator[None, None, int]:
        """Adds locations to the statuses and stops after dfs.ls.limit locations, so that the reply
        stays small. It also stops after a file with so many blocks that it has paused, because the
        remaining rows of the listing may have been reused. Returns the number of finished
        statuses."""
        namespace, blocks = self._context.state.namespace, self._context.state.blocks
        budget = namespace.limits.list_limit
        small_files = (
            None if len(blocks.cached) else blocks.locations.small_files(call.caller.address)
        )
        for index, (status, row) in enumerate(zip(listing.statuses, listing.rows, strict=True)):
            if budget <= 0:
                return index
            if status.fileType != _IS_FILE:
                continue
            block_id = query.only_block(namespace, row)
            if small_files and block_id and small_files.locate(status, block_id):
                budget -= status.block_replication
                continue
            file = query.located_row(namespace, row, in_snapshot=listing.in_snapshot)
            yield from self._add_locations(status, file, path, call)
            if len(file.blocks) > self._step:
                return index + 1
            each = file.ec_policy.layout.units if file.ec_policy else status.block_replication
            budget -= len(status.locations.blocks) * each
        return len(listing.statuses)

    @in_steps
    @restated_in("summary::get_content_summary")
    def get_content_summary(
        self, request: client_namenode.GetContentSummaryRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetContentSummaryResponseProto]:
        state, who = self._context.state, self._context.who(call.caller)
        if query.count_depends_on_cleanup(state.namespace, who, request.path):
            yield from state.free_snapshot_states()
        answer = client_namenode.GetContentSummaryResponseProto()
        yield from query.content_summary(state.namespace, who, request.path, answer.summary)
        return answer

    @in_steps
    def get_quota_usage(
        self, request: client_namenode.GetQuotaUsageRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetQuotaUsageResponseProto]:
        state, who = self._context.state, self._context.who(call.caller)
        # Recently deleted inodes count in the usage until they are checked against snapshots.
        yield from state.free_snapshot_states()
        usage = yield from query.quota_usage(state.namespace, who, request.path)
        return client_namenode.GetQuotaUsageResponseProto(usage=usage)

    def get_preferred_block_size(
        self, request: client_namenode.GetPreferredBlockSizeRequestProto, call: Call
    ) -> client_namenode.GetPreferredBlockSizeResponseProto:
        context = self._context
        size = query.preferred_block_size(
            context.state.namespace, context.who(call.caller), request.filename
        )
        return client_namenode.GetPreferredBlockSizeResponseProto(bsize=size)

    def is_file_closed(
        self, request: client_namenode.IsFileClosedRequestProto, call: Call
    ) -> client_namenode.IsFileClosedResponseProto:
        context = self._context
        closed = query.is_file_closed(
            context.state.namespace, context.who(call.caller), request.src
        )
        return client_namenode.IsFileClosedResponseProto(result=closed)

    def check_access(
        self, request: client_namenode.CheckAccessRequestProto, call: Call
    ) -> client_namenode.CheckAccessResponseProto:
        context = self._context
        query.check_access(
            context.state.namespace,
            context.who(call.caller),
            request.path,
            request.mode & FS_ACTION_BITS,
        )
        return client_namenode.CheckAccessResponseProto()

    def get_link_target(
        self, request: client_namenode.GetLinkTargetRequestProto, call: Call
    ) -> client_namenode.GetLinkTargetResponseProto:
        context = self._context
        target = query.link_target(context.state.namespace, context.who(call.caller), request.path)
        return client_namenode.GetLinkTargetResponseProto(targetPath=target)

    @in_steps
    def list_open_files(
        self, request: client_namenode.ListOpenFilesRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.ListOpenFilesResponseProto]:
        namespace = self._context.state.namespace
        response = client_namenode.ListOpenFilesResponseProto(hasMore=False)
        response.types.extend(request.types)
        test = None
        if request.types and client_namenode.ALL_OPEN_FILES not in request.types:
            test = self._context.state.blocks.decommission.is_held_by
        limit = namespace.limits.open_files_max
        found = yield from query.open_files(
            namespace, request.path or "/", request.id, limit + 1, with_block=test
        )
        response.hasMore = len(found) > limit
        response.entries.extend(found[:limit])
        return response

    # --- blocks ---

    @restated_in("locations::get_block_locations")
    def get_block_locations(
        self, request: client_namenode.GetBlockLocationsRequestProto, call: Call
    ) -> Answer[client_namenode.GetBlockLocationsResponseProto]:
        context = self._context
        now_ms = context.clock.wall_ms()
        for name, value in (("offset", request.offset), ("length", request.length)):
            if value > LONG_MAX:
                raise IllegalArgument(f"Negative {name} is not supported. File: {request.src}")
        who = context.who(call.caller)
        found = query.located_file(context.state.namespace, who, request.src, now_ms)
        if len(found.blocks) > self._step:
            steps = _until_located(lambda: self._answer_in_steps(request, call))
            return begin(steps, context.state)
        response = client_namenode.GetBlockLocationsResponseProto()
        located = response.locations
        self._fill_located(
            located, found, _overlapping(found.blocks, request.offset, request.length), call
        )
        self._check_locations(request, found, located)
        if context.block_access is not None:
            context.block_access.allow_reading(_all_blocks(located), call.caller.user)
        return response

    def _answer_in_steps(
        self, request: client_namenode.GetBlockLocationsRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetBlockLocationsResponseProto]:
        context, who = self._context, self._context.who(call.caller)
        now_ms = context.clock.wall_ms()
        found = query.located_file(context.state.namespace, who, request.src, now_ms)
        located = yield from self._locate(found, (request.offset, request.length), call)
        self._check_locations(request, found, located)
        yield from self._add_tokens(located, call)
        return client_namenode.GetBlockLocationsResponseProto(locations=located)

    @restated_in("listing::copy")
    def _add_tokens(self, located: hdfs.LocatedBlocksProto, call: Call) -> Generator[None]:
        """Adds a read token to each block. Listings get no tokens, as in Hadoop, because they need
        no permission to read the files."""
        if (access := self._context.block_access) is not None:
            blocks = _all_blocks(located)
            for first in range(0, len(blocks), self._step):
                if first:
                    yield
                access.allow_reading(blocks[first : first + self._step], call.caller.user)

    @restated_in("locations::look_up")
    def _check_locations(
        self,
        request: client_namenode.GetBlockLocationsRequestProto,
        found: query.LocatedFile,
        located: hdfs.LocatedBlocksProto,
    ) -> None:
        """Refuses a reply with too few locations on an observer and in safe mode, where replicas
        may not be reported yet. Otherwise updates the file's access time if that is due."""
        context = self._context
        state = context.state
        if not state.is_serving:
            self._check_on_observer(found, located, request.src)
            if state.blocks.safe_mode.active and not _all_located(found, located.blocks):
                raise context.safe_mode_fault(
                    f"Zero blocklocations for {request.src}", ends_by_itself=True
                )
        last = located.lastBlock if found.blocks and not located.isLastBlockComplete else None
        if last is not None and not (last.locs or last.b.numBytes):
            # Hadoop's client would take this block for empty and silently read a short file,
            # although its DataNodes may only be late. If the block has a length, the client asks
            # again, and fails if no location appears (P11).
            last.b.numBytes = 1
        if found.atime_due and state.is_active and not state.blocks.safe_mode.active:
            context.commit(mutate.touch(state.namespace, context.clock.wall_ms(), found.inode_id))

    @restated_in("locations::look_up")
    def _check_on_observer(
        self, file: query.LocatedFile, located: hdfs.LocatedBlocksProto, path: str
    ) -> None:
        """Raises ObserverRetryOnActive if an observer knows too few good replicas, because the
        active NameNode may know more. A reader needs an open last block for the file's length."""
        if self._context.state.ha_state is not HAState.OBSERVER:
            return
        blocks = located.blocks if located.isLastBlockComplete else _all_blocks(located)
        if any(block.corrupt for block in blocks) or not _all_located(file, blocks):
            raise ObserverRetryOnActive(f"Zero blocklocations for {path}")

    @restated_in("listing::copy")
    def _add_locations(
        self, status: hdfs.HdfsFileStatusProto, file: query.LocatedFile, path: str, call: Call
    ) -> Generator[None]:
        """Adds the located blocks of a file to its status. `path` is the path in the request."""
        located = status.locations
        if len(file.blocks) <= self._step:
            self._fill_located(located, file, _overlapping(file.blocks, 0, LONG_MAX), call)
        else:
            located.CopyFrom((yield from self._locate(file, (0, LONG_MAX), call)))
        self._check_on_observer(file, located, path)
        if status.HasField("fileEncryptionInfo"):
            status.locations.fileEncryptionInfo.CopyFrom(status.fileEncryptionInfo)

    @restated_in("listing::copy")
    def _locate(
        self, found: query.LocatedFile, wanted: tuple[int, int], call: Call
    ) -> Generator[None, None, hdfs.LocatedBlocksProto]:
        """Locates the blocks of a range (offset, length), in steps."""
        shown = list(_overlapping(found.blocks, *wanted)) if found.blocks else []
        answer = hdfs.LocatedBlocksProto()
        self._fill_located(answer, found, shown[: self._step], call)
        for first in range(self._step, len(shown), self._step):
            yield
            part = hdfs.LocatedBlocksProto()
            try:
                self._fill_located(part, found, shown[first : first + self._step], call)
            except KeyError:
                raise _BlockRemoved from None
            answer.blocks.extend(part.blocks)
        return answer

    @restated_in("locations::locate")
    def _fill_located(
        self,
        answer: hdfs.LocatedBlocksProto,
        found: query.LocatedFile,
        wanted: Iterable[tuple[Block, int]],
        call: Call,
    ) -> None:
        """Fills a reply with blocks, each of which comes with its offset. The file's last block is
        always added in a field of its own, as in Hadoop."""
        blocks, reader = self._context.state.blocks, call.caller.address
        answer.fileLength = found.length
        if found.encryption is not None:
            answer.fileEncryptionInfo.CopyFrom(found.encryption)
        if found.ec_policy is not None:
            answer.ecPolicy.CopyFrom(found.ec_policy.message())
        answer.underConstruction = found.under_construction
        answer.isLastBlockComplete = (
            bool(found.blocks)
            and not found.last_open
            and (
                not found.under_construction or blocks.status.is_complete(found.blocks[-1].block_id)
            )
        )
        if not found.blocks:
            return
        last, shown = found.blocks[-1], None
        for shown, start in wanted:
            into = answer.blocks.add()
            blocks.locations.located_block(shown.block_id, start, reader=reader, into=into)
        if shown is last:
            answer.lastBlock.CopyFrom(into)
        else:
            start = sum(block.num_bytes for block in found.blocks[:-1])
            blocks.locations.located_block(
                last.block_id, start, reader=reader, into=answer.lastBlock
            )
        self._context.state.caching.mark(answer)

    def get_fs_stats(
        self, request: client_namenode.GetFsStatusRequestProto, call: Call
    ) -> client_namenode.GetFsStatsResponseProto:
        return self._context.state.blocks.statistics.fs_stats()

    def get_fs_replicated_block_stats(
        self, request: client_namenode.GetFsReplicatedBlockStatsRequestProto, call: Call
    ) -> client_namenode.GetFsReplicatedBlockStatsResponseProto:
        blocks = self._context.state.blocks
        counts = blocks.statistics.replicated()
        return client_namenode.GetFsReplicatedBlockStatsResponseProto(
            low_redundancy=counts.low_redundancy,
            corrupt_blocks=counts.corrupt,
            missing_blocks=counts.missing,
            missing_repl_one_blocks=blocks.redundancy.needed.missing_single_count,
            blocks_in_future=saturated(counts.bytes_in_future),
            pending_deletion_blocks=counts.pending_deletion,
            highest_prio_low_redundancy_blocks=counts.highest_priority,
            badly_distributed_blocks=counts.misplaced,
        )

    def get_fs_ec_block_group_stats(
        self, request: client_namenode.GetFsECBlockGroupStatsRequestProto, call: Call
    ) -> client_namenode.GetFsECBlockGroupStatsResponseProto:
        counts = self._context.state.blocks.statistics.striped()
        return client_namenode.GetFsECBlockGroupStatsResponseProto(
            low_redundancy=counts.low_redundancy,
            corrupt_blocks=counts.corrupt,
            missing_blocks=counts.missing,
            blocks_in_future=saturated(counts.bytes_in_future),
            pending_deletion_blocks=counts.pending_deletion,
            highest_prio_low_redundancy_blocks=counts.highest_priority,
            badly_distributed_blocks=counts.misplaced,
        )

    def get_datanode_report(
        self, request: client_namenode.GetDatanodeReportRequestProto, call: Call
    ) -> client_namenode.GetDatanodeReportResponseProto:
        context = self._context
        report = context.state.blocks.statistics.datanode_report(
            request.type, context.clock.now_ms()
        )
        return client_namenode.GetDatanodeReportResponseProto(di=report)

    def get_datanode_storage_report(
        self, request: client_namenode.GetDatanodeStorageReportRequestProto, call: Call
    ) -> client_namenode.GetDatanodeStorageReportResponseProto:
        context = self._context
        report = context.state.blocks.statistics.datanode_storage_report(
            request.type, context.clock.now_ms()
        )
        return client_namenode.GetDatanodeStorageReportResponseProto(datanodeStorageReports=report)

    # --- attributes ---

    def get_acl_status(
        self, request: acl.GetAclStatusRequestProto, call: Call
    ) -> acl.GetAclStatusResponseProto:
        context = self._context
        answer, who = acl.GetAclStatusResponseProto(), context.who(call.caller)
        query.acl_status(context.state.namespace, who, request.src, answer.result)
        return answer

    def get_x_attrs(
        self, request: xattr.GetXAttrsRequestProto, call: Call
    ) -> xattr.GetXAttrsResponseProto:
        context = self._context
        found = query.get_xattrs(
            context.state.namespace, context.who(call.caller), request.src, list(request.xAttrs)
        )
        return xattr.GetXAttrsResponseProto(xAttrs=found)

    def list_x_attrs(
        self, request: xattr.ListXAttrsRequestProto, call: Call
    ) -> xattr.ListXAttrsResponseProto:
        context = self._context
        found = query.list_xattrs(context.state.namespace, context.who(call.caller), request.src)
        return xattr.ListXAttrsResponseProto(xAttrs=found)

    def get_storage_policy(
        self, request: client_namenode.GetStoragePolicyRequestProto, call: Call
    ) -> client_namenode.GetStoragePolicyResponseProto:
        context = self._context
        policy_id = query.storage_policy(
            context.state.namespace, context.who(call.caller), request.path
        )
        policy = policy_or_default(context.state.namespace, policy_id)
        return _POLICY_REPLIES[policy.policy_id]

    def get_storage_policies(
        self, request: client_namenode.GetStoragePoliciesRequestProto, call: Call
    ) -> client_namenode.GetStoragePoliciesResponseProto:
        return _ALL_POLICIES_REPLY

    def get_data_encryption_key(
        self, request: client_namenode.GetDataEncryptionKeyRequestProto, call: Call
    ) -> client_namenode.GetDataEncryptionKeyResponseProto:
        access = self._context.block_access
        key = access.encryption_key() if access else None
        return client_namenode.GetDataEncryptionKeyResponseProto(dataEncryptionKey=key)

    # --- the NameNode itself ---

    def get_server_defaults(
        self, request: client_namenode.GetServerDefaultsRequestProto, call: Call
    ) -> client_namenode.GetServerDefaultsResponseProto:
        defaults = self._defaults
        return client_namenode.GetServerDefaultsResponseProto(
            serverDefaults=hdfs.FsServerDefaultsProto(
                blockSize=defaults.block_size,
                bytesPerChecksum=defaults.bytes_per_checksum,
                writePacketSize=defaults.write_packet_size,
                replication=defaults.replication,
                fileBufferSize=defaults.file_buffer_size,
                encryptDataTransfer=defaults.encrypt_data_transfer,
                trashInterval=defaults.trash_interval_min,
                checksumType=CHECKSUM_TYPES[defaults.checksum_type],
                keyProviderUri=defaults.key_provider_uri,
                snapshotTrashRootEnabled=defaults.snapshot_trash_roots,
                policyId=default_policy(self._context.state.namespace).policy_id,
            )
        )

    def get_ha_service_state(
        self, request: client_namenode.HAServiceStateRequestProto, call: Call
    ) -> client_namenode.HAServiceStateResponseProto:
        state = HA_STATES[self._context.state.ha_state]
        return client_namenode.HAServiceStateResponseProto(state=state)

    def msync(
        self, request: client_namenode.MsyncRequestProto, call: Call
    ) -> client_namenode.MsyncResponseProto:
        return client_namenode.MsyncResponseProto()


@restated_in("locations::locate")
def _all_blocks(located: hdfs.LocatedBlocksProto) -> list[hdfs.LocatedBlockProto]:
    return [*located.blocks, located.lastBlock] if located.HasField("lastBlock") else []


@restated_in("locations::look_up")
def _all_located(file: query.LocatedFile, blocks: Iterable[hdfs.LocatedBlockProto]) -> bool:
    """Returns whether each block has a location, and each group enough different units."""
    if file.ec_policy is None:
        return all(block.locs for block in blocks)
    needed = file.ec_policy.layout.used_data_units
    return all(
        group.locs and len(set(group.blockIndices)) >= needed(group.b.numBytes) for group in blocks
    )


@restated_in("locations::locate")
def _overlapping(blocks: Sequence[Block], offset: int, length: int) -> Iterator[tuple[Block, int]]:
    """Yields the blocks that overlap a range of bytes, each with its offset in the file. Even an
    empty range gets the block that holds `offset`, unless the file ends before it
    (BlockManager.createLocatedBlockList)."""
    index = start = 0
    if blocks[0].num_bytes:
        while start + blocks[index].num_bytes <= offset:
            start += blocks[index].num_bytes
            index += 1
            if index == len(blocks):
                return
    while True:
        yield blocks[index], start
        start += blocks[index].num_bytes
        index += 1
        if index == len(blocks) or start >= offset + length:
            return


def _policy(policy: BlockStoragePolicy) -> hdfs.BlockStoragePolicyProto:
    return hdfs.BlockStoragePolicyProto(
        policyId=policy.policy_id,
        name=policy.name,
        creationPolicy=_types(policy.storage_types),
        creationFallbackPolicy=_types(policy.creation_fallbacks),
        replicationFallbackPolicy=_types(policy.replication_fallbacks),
    )


def _types(numbers: Iterable[int]) -> hdfs.StorageTypesProto:
    return hdfs.StorageTypesProto(storageTypes=numbers)  # type: ignore[arg-type]


_ALL_POLICIES_REPLY = client_namenode.GetStoragePoliciesResponseProto(
    policies=map(_policy, POLICIES)
)
_POLICY_REPLIES = {
    policy.policyId: client_namenode.GetStoragePolicyResponseProto(storagePolicy=policy)
    for policy in _ALL_POLICIES_REPLY.policies
}
