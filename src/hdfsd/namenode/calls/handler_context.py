"""Driver. The common part of all client handlers: the caller, safe mode, commits, retried calls.
Enforces P4."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Concatenate, cast

from hdfsd.base.errors import IOFault, NotReplicatedYet, RemoteFault, RetriableError, SafeModeFault
from hdfsd.base.ids import Block, BlockId, GenStamp
from hdfsd.base.ports.clock import Clock
from hdfsd.journal.editlog.ops import NO_CALL_ID, NO_CLIENT_ID, EditOp
from hdfsd.journal.editlog.receipts import Outcome, Receipt, encode_error
from hdfsd.namenode.calls.block_access import BlockAccess
from hdfsd.namenode.calls.rack_lookups import RackLookups
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import Principal
from hdfsd.namenode.namespace.mutate import RequestInfo
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.allowed_calls import RULES, refusal
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.state.write_replies import Created, packed, unpacked
from hdfsd.protocol.rpc.calling.retry import is_answer
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.late_calls.repeats import CLIENT_ID_BYTES
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import Message, hdfs
from hdfsd.protocol.wire.methods import Category, Memory, RetryClass

_JOURNALED = (Memory.JOURNAL, Memory.LEASE)


class HandlerContext:
    """The state and the checks that the client-facing services of one NameNode share."""

    def __init__(
        self,
        *,
        state: NameNodeState,
        clock: Clock,
        principal_of: Callable[[str], Principal],
        hostname: str,
        ha: bool,
        has_short_client_timeout: bool = False,
    ) -> None:
        """`principal_of` returns a user with its groups. It does not block, because
        namenode.calls.principals looks the groups up before a call is dispatched."""
        self.state = state
        self.clock = clock
        self._principal_of = principal_of
        self._hostname = hostname
        self._ha = ha
        self.has_short_client_timeout = has_short_client_timeout
        self.racks = RackLookups(state, clock)
        self.block_access: BlockAccess | None = None
        """The signer of block tokens, which a NameNode sets at its start if they are turned on."""

    # --- the caller ---

    def who(self, caller: Caller) -> Principal:
        """Returns the caller with its groups and permissions."""
        return self._principal_of(caller.user)

    def require_superuser(self, caller: Caller, operation: str) -> None:
        """Raises AccessControl unless the caller is a superuser or permissions are disabled.
        `operation` is Hadoop's name for the call, which the message shows."""
        who = self.who(caller)
        if not who.is_unrestricted:
            permission.check_superuser(who, operation)

    def require_administrator(self, caller: Caller, operation: str) -> None:
        """Raises AccessControl unless the caller is a superuser, even if permissions are disabled.
        This protects the calls that can lose data."""
        permission.check_superuser(self.who(caller), operation)

    def request(self, call: Call) -> RequestInfo:
        """Returns the data about a call that `namespace.mutate` needs."""
        clock = self.clock
        # Hadoop can't replay an edit with another client id, and the retry cache ignores such ids.
        has_ids = len(call.client_id) == CLIENT_ID_BYTES
        return RequestInfo(
            self._principal_of(call.caller.user),
            clock.wall_ms(),
            call.client_id if has_ids else NO_CLIENT_ID,
            call.call_id if has_ids else NO_CALL_ID,
            clock.now_ms(),
            call.found,
        )

    # --- safe mode and HA state ---

    def refuse_in_safe_mode(self, what: str) -> None:
        """Raises the error that Hadoop raises for a change in safe mode (checkNameNodeSafeMode)."""
        safe_mode = self.state.blocks.safe_mode
        if safe_mode.active:
            raise self.safe_mode_fault(what, ends_by_itself=safe_mode.is_startup)

    def safe_mode_fault(self, what: str, *, ends_by_itself: bool) -> RemoteFault:
        """Returns the error for a call in safe mode. An active NameNode with HA that will leave
        safe mode by itself returns an error that clients retry."""
        safe_mode = self.state.blocks.safe_mode
        text = (
            f"{what}. Name node is in safe mode.\n{safe_mode.message(self.clock.now_ms())}"
            f" NamenodeHostName:{self._hostname}"
        )
        if self._ha and self.state.is_active and ends_by_itself:
            return RetriableError(f"{SafeModeFault.java_class}: {text}")
        return SafeModeFault(text)

    def require_category(self, kind: Category) -> None:
        """Raises StandbyError unless the HA state accepts this category. Handlers call this if
        their category depends on the arguments (FSNamesystem.checkOperation)."""
        state = self.state.ha_state
        if kind not in RULES[state]:
            raise refusal(state, kind)

    # --- commits and replies ---

    def commit(self, ops: Sequence[EditOp]) -> None:
        """Applies and logs the ops. Replies from now on are held until the ops are durable (P6)."""
        self.state.commit(ops, self.clock.now_ms())

    def commit_call(self, call: Call, ops: Sequence[EditOp], reply: Message | None = None) -> None:
        """Commits the ops that complete a call, together with its ids (P4). `reply` is needed if it
        says more than that the call has succeeded, and does not follow from the last op."""
        if not ops:
            return
        receipt = None
        if call.routed_id or not getattr(ops[-1], "client_id", NO_CLIENT_ID):
            receipt = self._receipt(call, Outcome.CHANGED, _content(reply))
        self.state.commit(ops, self.clock.now_ms(), receipt)
        call.is_logged = True

    def change[**P](
        self,
        call: Call,
        decide: Callable[Concatenate[Namespace, RequestInfo, P], Sequence[EditOp]],
        *arguments: P.args,
        **options: P.kwargs,
    ) -> None:
        """Commits the ops that a function of `namespace.mutate` returns for these arguments."""
        ops = decide(self.state.namespace, self.request(call), *arguments, **options)
        self.commit_call(call, ops)

    def change_once[R: Message](
        self,
        call: Call,
        answer: R,
        change: Callable[[Namespace, RequestInfo], Sequence[EditOp]],
        *,
        in_safe_mode: str,
        operation: str = "",
    ) -> R:
        """Checks and commits a call whose handler may have waited for something (P4).

        `answer` is the reply, and `in_safe_mode` is the beginning of the error in safe mode. If
        `operation` is set, only administrators may make the call, and their refusal uses that name.
        """
        if (earlier := self.earlier(call, lambda: answer)) is not None:
            return earlier
        call.term.check(call.method)
        if operation:
            self.require_administrator(call.caller, operation)
        self.refuse_in_safe_mode(in_safe_mode)
        try:
            self.change(call, change)
        except RemoteFault as error:
            self.note_refusal(call, error)
            raise
        return self.conclude(call, answer)

    def conclude[R: Message](self, call: Call, reply: R) -> R:
        """Keeps the reply for a repetition of the call. A call that has changed nothing is logged
        too, because its repetition might change something (P4)."""
        if call.is_repeated:
            return reply
        if not call.is_logged:
            self._log_outcome(call, Outcome.UNCHANGED, _content(reply))
        return self.remember(call, reply)

    def note_refusal(self, call: Call, error: RemoteFault) -> None:
        """Keeps the error that ends a retried call. An earlier attempt may still be on its way to
        another NameNode, and must not succeed there after the client has gone on (P4)."""
        if call.is_repeated or call.is_logged or not call.may_be_retry:
            return
        is_passing = error.awaits_removal or isinstance(error, NotReplicatedYet | SafeModeFault)
        if is_passing or not is_answer(error, call.method.retry):
            return
        if (receipt := self._log_outcome(call, Outcome.REFUSED, encode_error(error))) is not None:
            self.state.retry.add(receipt.client_id, call.call_id, receipt, self.clock.now_ms())

    def _log_outcome(self, call: Call, outcome: Outcome, reply: bytes) -> Receipt | None:
        """Logs a call without edits of its own, if its method and this NameNode's state allow."""
        if call.method.facts.memory not in _JOURNALED or not self.state.is_serving:
            return None
        if (receipt := self._receipt(call, outcome, reply)) is not None:
            self.state.commit((), self.clock.now_ms(), receipt)
            call.is_logged = True
        return receipt

    def _receipt(self, call: Call, outcome: Outcome, reply: bytes) -> Receipt | None:
        """Returns None if the call has no ids, or if the site has turned the retry cache off."""
        client_id = call.routed_id or call.client_id
        if len(client_id) != CLIENT_ID_BYTES or call.call_id < 0 or not self.state.retry.life_ms:
            return None
        return Receipt(client_id, call.call_id, self.clock.wall_ms(), outcome, reply)

    def remember[A: Message | None](self, call: Call, answer: A) -> A:
        """Keeps the answer to a call in this NameNode's retry cache. None records only that the
        call was executed."""
        kept = None if answer is None else packed(answer)
        client_id = call.routed_id or call.client_id
        self.state.retry.add(client_id, call.call_id, kept, self.clock.now_ms())
        return answer

    def earlier[R: Message](self, call: Call, rebuild: Callable[[], R] | None = None) -> R | None:
        """Returns the reply to this call, or raises its error, if it was executed before, here or
        on a previous active NameNode.

        For most calls, the journal records only that they succeeded. `rebuild` makes the reply to
        such a call. Raises IOFault if a call of another method had the same ids, or if the call is
        too old to tell.
        """
        retry, method, now_ms = self.state.retry, call.method, self.clock.now_ms()
        client_id = call.routed_id or call.client_id
        entry = retry.find(client_id, call.call_id, now_ms)
        if entry is None and call.routed_id and method.retry is RetryClass.AT_MOST_ONCE:
            # Hadoop's NameNode logs only the client's own id.
            entry = retry.find(call.client_id, call.call_id, now_ms)
        if entry is None:
            may_be_old = call.may_be_retry and method.facts.memory is Memory.JOURNAL
            if may_be_old and retry.may_have_forgotten(client_id, call.call_id):
                call.is_repeated = True
                raise IOFault(
                    f"The NameNode no longer knows whether an earlier attempt of this {method.name}"
                    " has taken effect, and does not repeat it. Check the result"
                )
            return None
        call.is_repeated = True
        answer: Message | None
        if isinstance(entry.answer, Created):
            answer = entry.answer.answer()
        elif isinstance(entry.answer, Receipt):
            if entry.answer.outcome is Outcome.REFUSED:
                raise entry.answer.error
            answer = method.response.FromString(entry.answer.reply)
        elif entry.answer is None:
            answer = rebuild() if rebuild is not None else None
        else:
            answer = unpacked(entry.answer)
        if not isinstance(answer, method.response):
            raise IOFault(
                f"{method.name} has the call id {call.call_id} of an earlier call of another"
                " kind: a client must give each call its own"
            )
        return cast(R, answer)

    # --- blocks on the wire ---

    def extended(self, block: Block) -> hdfs.ExtendedBlockProto:
        return hdfs.ExtendedBlockProto(
            poolId=self.state.info.block_pool_id,
            blockId=block.block_id & 0xFFFFFFFFFFFFFFFF,
            generationStamp=block.gen_stamp,
            numBytes=block.num_bytes,
        )


def _content(reply: Message | None) -> bytes:
    """Returns a reply as a receipt holds it: empty if it only confirms success."""
    return b"" if reply is None or getattr(reply, "result", False) else reply.SerializeToString()


def block_of(extended: hdfs.ExtendedBlockProto) -> Block:
    """Returns the block in a peer's message; ids of striped blocks are negative numbers in an
    unsigned field."""
    block_id = extended.blockId
    if block_id >= 1 << 63:
        block_id -= 1 << 64
    return Block(BlockId(block_id), extended.numBytes, GenStamp(extended.generationStamp))
