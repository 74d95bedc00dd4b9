"""Common checks of requests: the caller, the HA state, and earlier answers."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IOFault, RetriableError, SafeModeFault, StandbyError
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.journal.editlog.ops import SetGenstampV2Op
from hdfsd.namenode.calls.handler_context import block_of
from hdfsd.namenode.state.write_replies import packed
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.support.fakes.small_namenode import CLIENT, POOL, HandlerRig, call

ANSWER = client_namenode.DeleteResponseProto(result=True)
OTHER = client_namenode.DeleteResponseProto(result=False)


@pytest.mark.parametrize(
    ("user", "mighty"), [("hdfs", True), ("root", True), ("alice", False), ("supergroup", False)]
)
def test_superusers_are_the_owner_and_the_members_of_the_group(user: str, mighty: bool) -> None:
    context = HandlerRig().context
    caller = Caller(user, None, "10.0.0.1")
    assert context.who(caller).is_superuser is mighty
    if mighty:
        context.require_superuser(caller, "saveNamespace")
        return
    text = f"Access denied for user {user}. Superuser privilege is required"
    with pytest.raises(AccessControl, match=text):
        context.require_superuser(caller, "saveNamespace")


def test_disabled_permissions_make_no_administrators() -> None:
    context = HandlerRig(dfs__permissions__enabled="false").context
    caller = Caller("alice", None, "10.0.0.1")
    context.require_superuser(caller, "datanodeReport")
    assert not context.who(caller).is_superuser
    with pytest.raises(AccessControl, match="Access denied for user alice"):
        context.require_administrator(caller, "saveNamespace")


def test_a_request_carries_the_key_of_the_retry_cache() -> None:
    rig = HandlerRig()
    request = rig.context.request(call(call_id=9))
    assert (request.client_id, request.call_id) == (CLIENT, 9)
    assert request.now_ms == rig.clock.wall_ms()


def test_out_of_safe_mode_nothing_is_refused() -> None:
    HandlerRig().context.refuse_in_safe_mode("Cannot delete /a")


def test_safe_mode_by_hand_is_a_safe_mode_exception_with_its_tip() -> None:
    rig = HandlerRig()
    rig.state.blocks.safe_mode.enter()
    with pytest.raises(SafeModeFault) as caught:
        rig.context.refuse_in_safe_mode("Cannot delete /a")
    assert caught.value.message == (
        "Cannot delete /a. Name node is in safe mode.\n"
        'It was turned on manually. Use "hdfs dfsadmin -safemode leave" to turn safe mode off.'
        " NamenodeHostName:127.0.0.1"
    )


def test_clients_of_an_active_wait_for_the_end_of_its_startup() -> None:
    rig = HandlerRig(active=False)
    blocks = rig.state.blocks
    for number in (1, 2):
        blocks.edits.add_block(InodeId(1), Block(BlockId(number), 1, GenStamp(1001)), 1, False)
    blocks.lifecycle.finish_loading(rig.clock.now_ms())
    with pytest.raises(SafeModeFault):
        rig.context.refuse_in_safe_mode("Cannot delete /a")
    rig.activate()
    with pytest.raises(RetriableError) as caught:
        rig.context.refuse_in_safe_mode("Cannot delete /a")
    assert caught.value.message.startswith(
        "org.apache.hadoop.hdfs.server.namenode.SafeModeException: Cannot delete /a. Name node is "
        "in safe mode.\nThe reported blocks 0 needs additional"
    )


def test_a_closed_log_takes_nothing() -> None:
    rig = HandlerRig()
    rig.state.log = None
    before = rig.dump()
    with pytest.raises(StandbyError):
        rig.context.commit([SetGenstampV2Op(1001)])
    assert rig.dump() == before


def deletion(call_id: int, client_id: bytes = CLIENT) -> Any:
    return call("delete", call_id=call_id, client_id=client_id)


def test_an_answer_is_remembered_under_client_and_call() -> None:
    context = HandlerRig().context
    assert context.earlier(deletion(1), lambda: OTHER) is None
    assert context.remember(deletion(1), ANSWER) is ANSWER
    assert context.earlier(deletion(1), lambda: OTHER) == ANSWER
    assert context.earlier(deletion(2), lambda: OTHER) is None
    assert context.earlier(deletion(1, b"another client!!"), lambda: OTHER) is None


def test_an_answer_of_the_former_active_is_made_again() -> None:
    rig = HandlerRig()
    rig.state.retry.add(CLIENT, 1, None, rig.clock.now_ms())
    assert rig.context.earlier(deletion(1), lambda: OTHER) is OTHER


def test_replies_expire() -> None:
    rig = HandlerRig()
    rig.context.remember(deletion(1), ANSWER)
    rig.clock.ms += 600_000
    assert rig.context.earlier(deletion(1), lambda: OTHER) is None


@pytest.mark.parametrize("known", [ANSWER, None])
def test_an_answer_of_another_kind_is_never_given(known: Any) -> None:
    """A client may use one call id for two calls, by mistake or on purpose."""
    rig = HandlerRig()
    rig.state.retry.add(CLIENT, 1, known and packed(known), rig.clock.now_ms())
    with pytest.raises(IOFault, match="create has the call id 1 of an earlier call of another"):
        rig.context.earlier(call("create", call_id=1))


@pytest.mark.parametrize("block_id", [1073741825, -9223372036854775792])
def test_blocks_on_the_wire_and_back(block_id: int) -> None:
    block = Block(BlockId(block_id), 100, GenStamp(1001))
    extended = HandlerRig().context.extended(block)
    assert extended.poolId == POOL
    assert block_of(hdfs.ExtendedBlockProto.FromString(extended.SerializeToString())) == block
