"""Driver. ClientProtocol, calls that write files: create, blocks, pipelines, leases.

`namespace.mutate` decides what is allowed, and the `blocks` package chooses DataNodes and counts
replicas. A handler changes neither of them before all of its checks have passed.

A handler that has to wait tries again afterwards through `with_checks`, because safe mode and the
retry cache may have changed meanwhile.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from functools import partial
from typing import cast

from hdfsd.base.errors import IOFault, NotReplicatedYet, RetriableError, UnregisteredNode
from hdfsd.base.ids import Block, InodeId
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.limits import check_block_length
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.blocks.manager_parts.second_replica import DataNodeAwaited
from hdfsd.namenode.calls.checks import serves, with_checks
from hdfsd.namenode.calls.event_log import LEASE_OPS, log_events, note_lease_recovery
from hdfsd.namenode.calls.handler_context import HandlerContext, block_of
from hdfsd.namenode.history import discarded_history, ways_back
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate.zones import KeyNeeded
from hdfsd.namenode.namespace.query import status as query
from hdfsd.namenode.namespace.state.attributes import policy_or_default
from hdfsd.namenode.state.background_work import repeat
from hdfsd.namenode.state.write_replies import NO_OFFSET, appended, located
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

COMPLETE_WAIT_MS = 100
"""How long `complete` waits for replicas. After that the reply is false, and the client repeats the
call."""
ADD_BLOCK_WAIT_MS = 2_000
"""How long addBlock waits for replicas. The wait is long because not every client retries a refused
addBlock (hdfs-native does not)."""
REPORT_POLL_MS = 5
RESTART_POLL_MS = 100
_Pipeline = client_namenode.GetAdditionalDatanodeResponseProto


@serves(CLIENT_PROTOCOL)
class ClientFiles:
    """The handlers that write files."""

    def __init__(self, context: HandlerContext, file_keys: FileKeys | None) -> None:
        self._context = context
        self._file_keys = file_keys

    # --- opening ---

    def create(
        self, request: client_namenode.CreateRequestProto, call: Call
    ) -> client_namenode.CreateResponseProto | Awaitable[client_namenode.CreateResponseProto]:
        try:
            return self._try_create(request, call)
        except KeyNeeded as needed:
            return self._create_with_key(request, call, needed.name)

    async def _create_with_key(
        self, request: client_namenode.CreateRequestProto, call: Call, key_name: str
    ) -> client_namenode.CreateResponseProto:
        """Fetches keys from the KMS and then tries the whole call again. By then the path may be in
        another zone, or a retry of the call may have created the file."""
        assert self._file_keys is not None, "only an active NameNode creates files"
        context = self._context

        def attempt(_: object) -> client_namenode.CreateResponseProto:
            context.require_category(Category.WRITE)
            call.term.check(call.method)
            return with_checks(call.method, ClientFiles._try_create)(self, request, call)

        while True:
            context.require_category(Category.WRITE)
            await self._file_keys.fill(key_name)
            try:
                return await repeat(context.state, attempt)
            except KeyNeeded as needed:
                key_name = needed.name

    @restated_in("creation::create")
    def _try_create(
        self, request: client_namenode.CreateRequestProto, call: Call
    ) -> client_namenode.CreateResponseProto:
        context, path = self._context, request.src
        who = context.request(call)
        # The arguments are positional, because keyword arguments take twice as long.
        new = mutate.NewFile(
            path,
            request.masked.perm,
            request.clientName,
            call.caller.address,
            request.createFlag,
            request.createParent,
            request.replication,
            request.blockSize,
            request.unmasked.perm if request.HasField("unmasked") else None,
            request.ecPolicyName,
            request.storagePolicy,
        )
        namespace, blocks = context.state.namespace, context.state.blocks
        if namespace.zones and self._file_keys is not None:
            versions = request.cryptoProtocolVersion
            new = new._replace(crypto_versions=versions, take_key=self._file_keys.take)
        plan = self._carry_out(call, lambda: mutate.create(namespace, who, new, blocks.status))
        answer = client_namenode.CreateResponseProto()
        query.status_by_id(namespace, cast(ops.AddOp, plan.ops[-1]).inode_id, answer.fs)
        return answer

    def append(
        self, request: client_namenode.AppendRequestProto, call: Call
    ) -> client_namenode.AppendResponseProto:
        context = self._context
        namespace, blocks = context.state.namespace, context.state.blocks
        earlier: client_namenode.AppendResponseProto | None = context.earlier(call)
        if earlier is not None:
            return self._append_reply(earlier, request, call)
        context.refuse_in_safe_mode(f"Cannot append to file{request.src}")
        who = context.request(call)
        client = (request.clientName, call.caller.address)
        new_block = bool(request.flag & client_namenode.NEW_BLOCK)
        plan = self._carry_out(
            call,
            lambda: mutate.append(namespace, who, request.src, client, new_block, blocks.status),
        )
        answer = appended(cast(ops.AppendOp, plan.ops[-1]), namespace, blocks)
        return self._append_reply(context.remember(call, answer), request, call)

    def _append_reply(
        self,
        remembered: client_namenode.AppendResponseProto,
        request: client_namenode.AppendRequestProto,
        call: Call,
    ) -> client_namenode.AppendResponseProto:
        context = self._context
        answer = located(remembered, context.state.blocks, request.src)
        if answer.block.offset == NO_OFFSET and not request.flag & client_namenode.NEW_BLOCK:
            # The NameNode has chosen a new block. The client would reopen any block in the reply.
            return client_namenode.AppendResponseProto(stat=answer.stat)
        if answer.block.locs and (access := context.block_access) is not None:
            # The retry cache does not record users, so the caller's right to a block token is
            # checked for a repeated call too.
            owner = self._owner_of(block_of(answer.block.b))
            access.require_writer(context.who(call.caller), owner, request.clientName)
            access.allow(answer.block, call.caller.user, AccessMode.WRITE)
        return answer

    def truncate(
        self, request: client_namenode.TruncateRequestProto, call: Call
    ) -> client_namenode.TruncateResponseProto:
        context = self._context
        who = context.request(call)
        client = (request.clientName, call.caller.address)
        namespace, blocks = context.state.namespace, context.state.blocks
        copies = not context.state.upgrade_finalized or ways_back.copies_on_truncate(namespace)
        plan = self._carry_out(
            call,
            lambda: mutate.truncate(
                namespace, who, request.src, client, request.newLength, blocks.status, copies=copies
            ),
        )
        return client_namenode.TruncateResponseProto(result=plan.result)

    def concat(
        self, request: client_namenode.ConcatRequestProto, call: Call
    ) -> client_namenode.ConcatResponseProto:
        self._context.change(call, mutate.concat, request.trg, list(request.srcs))
        return client_namenode.ConcatResponseProto()

    @restated_in("writes::handle")
    def _carry_out(self, call: Call, make_plan: Callable[[], mutate.EditPlan]) -> mutate.EditPlan:
        """Commits the edits of a plan, starts its block recovery, and raises its failure. If the
        plan only releases an expired lease, this continues with a new plan."""
        context = self._context
        while True:
            plan = make_plan()
            if plan.ops and isinstance(plan.ops[0], ops.AppendOp):
                discarded_history.require_cut(context.state, plan.ops[0].path)
            if plan.again or plan.failure is not None:
                context.commit(plan.ops)
            else:
                # Only truncate and recoverLease end with a result of false.
                response: Callable[..., Message] = call.method.response
                reply = None if plan.result else response(result=False)
                context.commit_call(call, plan.ops, reply)
            if plan.ops and isinstance(plan.ops[-1], LEASE_OPS):
                note_lease_recovery(context.state, plan.ops)
                log_events(context.state, context.clock.now_ms())
            if plan.recovery is not None:
                self._start_recovery(plan.recovery)
            if plan.failure is not None:
                raise plan.failure
            if not plan.again:
                return plan

    def _start_recovery(self, recovery: mutate.Recovery) -> None:
        context = self._context
        context.state.blocks.recoveries.start_recovery(
            recovery.block.block_id,
            recovery.recovery_id,
            context.clock.now_ms(),
            new_length=recovery.new_length,
        )
        log_events(context.state, context.clock.now_ms())

    # --- blocks ---

    @restated_in("writes::add_block")
    def add_block(
        self, request: client_namenode.AddBlockRequestProto, call: Call
    ) -> client_namenode.AddBlockResponseProto | Awaitable[client_namenode.AddBlockResponseProto]:
        """Adds a block to a file. If the penultimate block has no reported replica, the call waits
        for a DataNode's report, and is refused only if none arrives in time. It waits longer for a
        DataNode without which the block would have only one replica."""
        try:
            return self._try_add_block(request, call)
        except NotReplicatedYet as error:
            attempt = partial(
                with_checks(call.method, ClientFiles._try_add_block), self, request, call
            )
            if isinstance(error, DataNodeAwaited):
                return self._once_returned(attempt)
            return self._once_reported(attempt, ADD_BLOCK_WAIT_MS)

    def _once_returned[T](self, attempt: Callable[[], T]) -> Awaitable[T]:
        """Repeats `attempt` for as long as a DataNode may take to return."""
        wait_ms = self._context.state.blocks.settings.return_ms + ADD_BLOCK_WAIT_MS
        return self._once_reported(attempt, wait_ms, RESTART_POLL_MS)

    async def _once_reported[T](
        self, attempt: Callable[[], T], wait_ms: int, poll_ms: int = REPORT_POLL_MS
    ) -> T:
        """Repeats `attempt` while it raises NotReplicatedYet, for at most `wait_ms`. Reports of
        replicas can be late, because a DataNode waits for the reply to its previous report."""
        loop = asyncio.get_running_loop()
        end_s = loop.time() + wait_ms / 1000
        while True:
            await asyncio.sleep(poll_ms / 1000)
            self._context.require_category(Category.WRITE)
            try:
                return await repeat(self._context.state, lambda _: attempt())
            except NotReplicatedYet:
                if loop.time() >= end_s:
                    raise

    @restated_in("writes::add_block")
    def _try_add_block(
        self, request: client_namenode.AddBlockRequestProto, call: Call
    ) -> client_namenode.AddBlockResponseProto:
        context = self._context
        state = context.state
        is_repeated = context.earlier(call, client_namenode.AddBlockResponseProto) is not None
        previous = self._written_block(request.previous) if request.HasField("previous") else None
        new = mutate.add_block(
            state.namespace,
            context.request(call),
            request.src,
            request.clientName,
            previous,
            _file_id(request.fileId),
            state.blocks.status,
        )
        self._require_writer(new.file, call)
        if is_repeated and not new.retry:
            raise IOFault(f"This call has added a block to {new.file.path} before")
        known = state.blocks.status.expected(new.block.block_id) if new.retry else []
        second_replica = state.blocks.targets.second_replica
        if known and not second_replica.is_missing(new.file.replication, len(known)):
            located = state.blocks.locations.new_located_block(new.block, known, new.offset)
            return client_namenode.AddBlockResponseProto(block=self._signed(located, call))
        targets = state.blocks.targets.choose_targets(
            new.file.replication,
            new.file.block_size,
            writer=_writer(request, call),
            avoids_writer=client_namenode.NO_LOCAL_WRITE in request.flags,
            excluded=[node.id.datanodeUuid for node in request.excludeNodes],
            favored=list(request.favoredNodes),
            path=new.file.path,
            policy=policy_or_default(state.namespace, new.file.storage_policy_id),
            layout=new.file.striping,
        )
        if previous is not None:
            state.blocks.writes.commit_block(previous)
        context.commit_call(call, new.ops)
        context.remember(call, None)  # A repetition needs the locations that are known by then.
        state.blocks.writes.set_expected(new.block.block_id, targets)
        located = state.blocks.locations.new_located_block(new.block, targets, new.offset)
        return client_namenode.AddBlockResponseProto(block=self._signed(located, call))

    def abandon_block(
        self, request: client_namenode.AbandonBlockRequestProto, call: Call
    ) -> client_namenode.AbandonBlockResponseProto:
        context = self._context
        block = self._own_block(request.b)
        context.refuse_in_safe_mode(f"Cannot abandon block {block} for file{request.src}")
        context.change(
            call, mutate.abandon_block, request.src, request.holder, block, _file_id(request.fileId)
        )
        return client_namenode.AbandonBlockResponseProto()

    def get_additional_datanode(
        self, request: client_namenode.GetAdditionalDatanodeRequestProto, call: Call
    ) -> _Pipeline | Awaitable[_Pipeline]:
        """Chooses replacements for the failed DataNodes of a pipeline. If the only candidate is
        restarting or has just fallen silent, the reply may wait for it. By default, Hadoop's client
        gives up when it gets no replacement, which would end its writes in a cluster of three."""
        try:
            return self._try_additional_datanode(request, call)
        except NotReplicatedYet:
            return self._once_returned(lambda: self._try_additional_datanode(request, call))

    def _try_additional_datanode(
        self, request: client_namenode.GetAdditionalDatanodeRequestProto, call: Call
    ) -> _Pipeline:
        context = self._context
        block = self._own_block(request.blk)
        context.refuse_in_safe_mode(f"Cannot add datanode; src={request.src}, blk={block}")
        state = context.state
        file = mutate.check_lease(
            state.namespace,
            request.src,
            request.clientName,
            _file_id(request.fileId),
            context.who(call.caller),
        )
        if context.block_access is not None:
            self._require_writer(file, call)
            context.block_access.require_last_block(file, block.block_id)
        existing = state.blocks.datanodes.select(
            [node.id.datanodeUuid for node in request.existings],
            list(request.existingStorageUuids),
        )
        excluded = [node.id.datanodeUuid for node in request.excludes]
        targets, is_retry = state.blocks.targets, call.retry_count > 0
        policy = policy_or_default(state.namespace, file.storage_policy_id)
        if targets.second_replica.is_missing(file.replication, len(request.existings)):
            more = targets.second_replica.for_pipeline(
                file.path, file.block_size, policy, existing, excluded
            )
        else:
            more = targets.choose_additional(
                request.numAdditionalNodes,
                file.block_size,
                writer=file.client_machine,
                existing=existing,
                excluded=excluded,
                policy=policy,
            )
        if not more and targets.holds_writer(existing, excluded, is_retry=is_retry):
            raise NotReplicatedYet(f"{request.src}: a DataNode is restarting or silent")
        located = state.blocks.locations.new_located_block(block, [*existing, *more], NO_OFFSET)
        return _Pipeline(block=self._signed(located, call, AccessMode.COPY))

    def complete(
        self, request: client_namenode.CompleteRequestProto, call: Call
    ) -> client_namenode.CompleteResponseProto | Awaitable[client_namenode.CompleteResponseProto]:
        """Closes a file. The result is false if blocks lack their minimum of replicas. The reply
        waits a little first, because a client that gets false sleeps for 400 ms."""
        try:
            return self._try_complete(request, call)
        except NotReplicatedYet:
            return self._complete_soon(request, call)

    async def _complete_soon(
        self, request: client_namenode.CompleteRequestProto, call: Call
    ) -> client_namenode.CompleteResponseProto:
        attempt = with_checks(call.method, ClientFiles._try_complete)
        try:
            return await self._once_reported(lambda: attempt(self, request, call), COMPLETE_WAIT_MS)
        except NotReplicatedYet as error:
            # Java's close() fails if the result is false and more than ipc.client.rpc-timeout.ms
            # has passed since its first attempt. With a short time-out, that happens after every
            # failover. A RetriableException makes the client try again instead; its retry count
            # shows that it retries calls.
            if call.retry_count > 0 and self._context.has_short_client_timeout:
                raise RetriableError(str(error)) from error
            return self._context.conclude(call, client_namenode.CompleteResponseProto(result=False))

    @restated_in("writes::complete")
    def _try_complete(
        self, request: client_namenode.CompleteRequestProto, call: Call
    ) -> client_namenode.CompleteResponseProto:
        context = self._context
        state = context.state
        last = self._written_block(request.last) if request.HasField("last") else None
        file = mutate.complete_check(
            state.namespace,
            request.src,
            request.clientName,
            last,
            _file_id(request.fileId),
            context.who(call.caller),
        )
        if file is None:
            return client_namenode.CompleteResponseProto(result=True)
        if last is not None and file.blocks:
            if last.block_id != (own := file.blocks[-1]).block_id:
                raise IOFault(f"Trying to commit inconsistent block: {last}, expected {own}")
            state.blocks.writes.commit_block(last)
        if (
            state.blocks.status.check_complete([block.block_id for block in file.blocks])
            is not None
        ):
            raise NotReplicatedYet(f"Not replicated yet: {file.path}")
        context.commit_call(call, mutate.close(state.namespace, context.request(call), file, last))
        return client_namenode.CompleteResponseProto(result=True)

    def fsync(
        self, request: client_namenode.FsyncRequestProto, call: Call
    ) -> client_namenode.FsyncResponseProto:
        self._context.change(
            call,
            mutate.fsync,
            request.src,
            request.client,
            request.lastBlockLength,
            _file_id(request.fileId),
        )
        return client_namenode.FsyncResponseProto()

    def report_bad_blocks(
        self, request: client_namenode.ReportBadBlocksRequestProto, call: Call
    ) -> client_namenode.ReportBadBlocksResponseProto:
        self._context.state.blocks.reports.report_bad_blocks(list(request.blocks))
        return client_namenode.ReportBadBlocksResponseProto()

    # --- pipelines ---

    def update_block_for_pipeline(
        self, request: client_namenode.UpdateBlockForPipelineRequestProto, call: Call
    ) -> client_namenode.UpdateBlockForPipelineResponseProto:
        context = self._context
        block = self._own_block(request.block)
        context.refuse_in_safe_mode(f"Cannot get a new GS for block {block}")
        state = context.state
        owner = self._owner_of(block)
        file = mutate.check_pipeline(state.namespace, request.clientName, owner, block)
        self._require_writer(file, call)
        context.commit(mutate.next_gen_stamp(state.namespace))
        renewed = Block(block.block_id, block.num_bytes, state.namespace.gen_stamp)
        located = state.blocks.locations.renewed_block(renewed, NO_OFFSET)
        if (access := context.block_access) is not None:
            # The token is valid for any storage, because the client has not named the DataNodes of
            # its new pipeline yet.
            access.allow(located, call.caller.user, AccessMode.WRITE, any_storage=True)
        return client_namenode.UpdateBlockForPipelineResponseProto(block=located)

    def update_pipeline(
        self, request: client_namenode.UpdatePipelineRequestProto, call: Call
    ) -> client_namenode.UpdatePipelineResponseProto:
        context = self._context
        old, new = self._own_block(request.oldBlock), self._written_block(request.newBlock)
        owner, blocks = self._owner_of(old), context.state.blocks
        uuids = [node.datanodeUuid for node in request.newNodes]
        file = mutate.check_pipeline(context.state.namespace, request.clientName, owner, old)
        blocks.targets.second_replica.check_pipeline(file.path, file.replication, uuids)
        with blocks.writes.replacing_pipeline(old.block_id, uuids, list(request.storageIDs)):
            context.change(call, mutate.update_pipeline, request.clientName, owner, old, new)
        return client_namenode.UpdatePipelineResponseProto()

    # --- leases ---

    def renew_lease(
        self, request: client_namenode.RenewLeaseRequestProto, call: Call
    ) -> client_namenode.RenewLeaseResponseProto:
        context = self._context
        context.state.namespace.leases.renew(request.clientName, context.clock.now_ms())
        return client_namenode.RenewLeaseResponseProto()

    def recover_lease(
        self, request: client_namenode.RecoverLeaseRequestProto, call: Call
    ) -> client_namenode.RecoverLeaseResponseProto:
        context = self._context
        who = context.request(call)
        client = (request.clientName, call.caller.address)
        namespace, blocks = context.state.namespace, context.state.blocks
        plan = self._carry_out(
            call, lambda: mutate.recover_lease(namespace, who, request.src, client, blocks.status)
        )
        return client_namenode.RecoverLeaseResponseProto(result=plan.result)

    # --- block tokens ---

    @restated_in("writes::leased")
    def _require_writer(self, file: mutate.OpenFile, call: Call) -> None:
        if (access := self._context.block_access) is not None:
            access.require_writer(self._context.who(call.caller), file.inode_id, file.client_name)

    @restated_in("writes::add_block")
    def _signed(
        self, block: hdfs.LocatedBlockProto, call: Call, mode: AccessMode = AccessMode.WRITE
    ) -> hdfs.LocatedBlockProto:
        if (access := self._context.block_access) is not None:
            access.allow(block, call.caller.user, mode)
        return block

    # --- checks ---

    @restated_in("writes::complete")
    def _own_block(self, extended: hdfs.ExtendedBlockProto) -> Block:
        """Returns the block in a request. Raises UnregisteredNode for a block of another pool, as
        Hadoop does."""
        own = self._context.state.info.block_pool_id
        if extended.poolId != own:
            raise UnregisteredNode(
                f"Block pool of {extended.poolId} does not match the expected block pool {own}"
            )
        return block_of(extended)

    def _written_block(self, extended: hdfs.ExtendedBlockProto) -> Block:
        """Works like `_own_block` for a block whose length will be stored."""
        check_block_length(extended.numBytes)
        return self._own_block(extended)

    def _owner_of(self, block: Block) -> InodeId:
        inode_id = self._context.state.blocks.status.inode_of(block.block_id)
        if inode_id is None:
            raise IOFault(f"{block} does not exist or is not under Construction")
        return inode_id


@restated_in("writes::leased")
def _file_id(field: int) -> InodeId | None:
    """Returns the file id of a request. Clients before HDFS-4340 send 0, and then only the path
    identifies the file."""
    return InodeId(field) if field else None


@restated_in("writes::leased")
def _writer(request: client_namenode.AddBlockRequestProto, call: Call) -> str | None:
    """Returns the address of the client, near which the first replica is placed, or None if the
    client has asked to ignore its location."""
    return None if client_namenode.IGNORE_CLIENT_LOCALITY in request.flags else call.caller.address
