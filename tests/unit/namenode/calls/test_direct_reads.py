"""Reads that do not come by RPC wait and fail like those that do."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable

import pytest

from hdfsd.base.errors import AuthorizationFailed, StandbyError
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy, HeldCall
from hdfsd.protocol.wire.messages import Message
from tests.support.fakes.stages import set_stages
from tests.support.fixed_states import gate_for


def test_the_state_must_allow_reads() -> None:
    policy = CallPolicy()
    reads = DirectReads(policy)
    reads.check_state()
    set_stages(policy, check_state=gate_for(HAState.STANDBY, allow_stale_reads=False))
    with pytest.raises(StandbyError, match="Operation category READ is not supported in state"):
        reads.check_state()


def test_callers_are_looked_up_and_may_not_act_for_everybody() -> None:
    policy, seen = CallPolicy(), []

    def look_up(caller: Caller) -> Awaitable[None]:
        seen.append(caller.user)
        return asyncio.sleep(0)

    set_stages(policy, look_up=look_up)
    asyncio.run(DirectReads(policy).admit(Caller("ann", None, "10.0.0.1")))
    assert seen == ["ann"]
    with pytest.raises(AuthorizationFailed, match="bob is not allowed to impersonate ann"):
        asyncio.run(DirectReads(policy).admit(Caller("ann", "bob", "10.0.0.1")))


def test_answers_wait_until_they_may_be_sent() -> None:
    async def story() -> None:
        policy, held = CallPolicy(), list[HeldCall]()
        reads = DirectReads(policy)
        await reads.settle()

        def hold(call: HeldCall, outcome: Message | Exception) -> bool:
            held.append(call)
            return True

        set_stages(policy, hold=hold)
        waiting = asyncio.ensure_future(reads.settle())
        await asyncio.sleep(0)
        assert not waiting.done()
        held[0].reply(Message())
        await waiting
        waiting = asyncio.ensure_future(reads.settle())
        await asyncio.sleep(0)
        held[1].fail(StandbyError("gone"))
        with pytest.raises(StandbyError):
            await waiting

    asyncio.run(story())
