"""Calls of different methods share a run, with the results that they would have one by one."""

import asyncio
import logging
from copy import deepcopy
from itertools import product
from typing import Any
from unittest.mock import Mock, patch

import pytest

from hdfsd.base import native
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import InvariantBroken
from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.namenode.services import client_files
from hdfsd.protocol.rpc import shared_runs
from hdfsd.protocol.rpc.server import ServerLimits
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support import random_calls
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.served_namenode import ServedNameNode, frame_of
from tests.support.fakes.stages import set_stages
from tests.support.random_calls import USERS, RandomCalls
from tests.support.twin_seeds import comparable, parameter_of
from tests.support.waiting import until
from tests.unit.protocol.rpc.scheduling.test_scheduler import FAIR
from tests.unit.protocol.rpc.test_runs import mkdirs
from tests.unit.protocol.rpc.test_shared_runs import (
    HOSTS,
    NO_WAITING,
    STAT,
    Peer,
    _constants,  # noqa: F401 - a fixture
    connect,
    ids,
    in_loop,
    three,
    turn,
)

CALL_IDS = range(1200)
CALLS_PER_TURN = 8
MIX = [frame_of("getFileInfo", STAT, 1), *mkdirs(2), frame_of("getAclStatus", STAT, 3)]
"""A read, a change and a call that is refused."""


@pytest.fixture
def node() -> ServedNameNode:
    return ServedNameNode(extension=False)


def record_order(node: ServedNameNode) -> list[int]:
    """Returns a list that receives the ids of the calls in the order of their execution."""
    order: list[int] = []
    offer_run, dispatch = node.server.intake.offer_run, node.server.dispatcher.dispatch

    def offered(peer: Any, caller: Any, events: Any, index: int, *more: Any, **named: Any) -> int:
        count = offer_run(peer, caller, events, index, *more, **named)
        order.extend(request.call_id for request in events[index : index + count])
        return count

    def dispatched(route: Any, call: Any, *more: Any) -> Any:
        order.append(call.call_id)
        return dispatch(route, call, *more)

    node.server.intake.offer_run, node.server.dispatcher.dispatch = offered, dispatched
    return order


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("is_native", sorted({False, native.AVAILABLE}))
@in_loop
async def test_random_turns_equal_their_calls_one_by_one(
    seed: int, is_native: bool, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch
) -> None:
    # No DataNode reports during a turn, so addBlock need not wait for that.
    monkeypatch.setattr(client_files, "ADD_BLOCK_WAIT_MS", -(10**9))
    caplog.set_level(logging.INFO, AUDIT)
    logs = RecordedAudit(), RecordedAudit()
    mixed = ServedNameNode(extension=is_native, audit=logs[0], **NO_WAITING)
    single = ServedNameNode(extension=False, audit=logs[1], **NO_WAITING)
    twins, calls = (mixed, single), RandomCalls(seed, single)
    places = list(product(USERS, HOSTS, (1, 2)))[:15]
    peers = [
        [await connect(twin, Peer(*at, has_socket=twin is mixed), user) for user, *at in places]
        for twin in twins
    ]
    for twin in twins:
        # The extension orders replicas with fewer random numbers, which must not affect placement.
        twin.state.blocks.locations._dice = deepcopy(twin.state.blocks.locations._dice)
    order = record_order(mixed)
    for first_id in CALL_IDS[::CALLS_PER_TURN]:
        methods = {first_id + n: calls.method() for n in range(CALLS_PER_TURN)}
        frames = {n: frame_of(name, parameter_of(calls, name), n) for n, name in methods.items()}
        event, results = calls.event(), []
        order.clear()
        for twin, own in zip(twins, peers, strict=True):
            twin.clock.ms += 1
            event(twin)
            random_calls.report_written(twin)
            twin.state.blocks.statistics.datanode_report(c.ALL, twin.clock.ms)
            with patch.object(native, "AVAILABLE", is_native and twin is mixed):
                for n in frames if twin is mixed else order:
                    own[n % len(own)].protocol.data_received(frames[n])
                twin.server.shared_runs.serve()
            await until(lambda server=twin.server: server.unanswered() == (0, 0))
            await asyncio.sleep(0)
            results.append(
                [
                    (place, comparable(twin, methods[reply.call_id], reply, place[1]))
                    for place, peer in zip(places, own, strict=True)
                    for reply in peer.replies()
                ]
            )
        assert sorted(order) == list(frames)
        assert len(results[0]) == CALLS_PER_TURN
        assert results[0] == results[1], methods
    assert b"".join(mixed.log.frames) == b"".join(single.log.frames)
    assert mixed.contents(CALL_IDS) == single.contents(CALL_IDS)
    assert logs[0].text.splitlines() == logs[1].text.splitlines()
    assert "allowed=false" in logs[0].text
    for user in USERS:
        tables = (twin.server.counts.of_user(user).items() for twin in twins)
        ours, theirs = ({name: (n.calls, n.failures) for name, n in table} for table in tables)
        assert ours == theirs


@pytest.mark.parametrize(("is_slow", "expected"), [(False, [0, 0, 0]), (True, [0, 1, 2])])
@in_loop
async def test_replies_wait_only_for_quick_calls(
    node: ServedNameNode, is_slow: bool, expected: list[int]
) -> None:
    peers, sent = await three(node), []

    def note_sent(method: object) -> None:
        sent.append(sum(len(peer.writes) for peer in peers))
        node.clock.ms += is_slow * (1 + shared_runs.QUEUED_NS_MAX // 1_000_000)

    set_stages(node.server.policy, check_state=note_sent)
    assert ids(await turn(peers, MIX)) == [[1], [2], [3]]
    assert sent == expected


@in_loop
async def test_a_refusal_after_a_change_is_held_too(node: ServedNameNode) -> None:
    peers, held = await three(node), []
    set_stages(node.server.policy, hold=lambda *both: node.log.frames and not held.append(both))
    node.server.limits = ServerLimits(unanswered_max=1)
    assert ids(await turn(peers, MIX)) == [[1], [], []]
    assert [peer.log for peer in peers] == [[], ["pause"], ["pause"]]
    (change, reply), (refused, error) = held
    change.reply(reply)
    refused.fail(error)
    await until(lambda: peers[2].writes)
    assert ids([peer.replies() for peer in peers]) == [[], [2], [3]]


@in_loop
async def test_no_call_follows_a_violated_invariant(node: ServedNameNode) -> None:
    peers, check = await three(node), Mock(side_effect=InvariantBroken("planted"))
    set_stages(node.server.policy, check_state=check)
    assert await turn(peers, MIX) == [[], [], []]
    assert check.call_count == 1


@in_loop
async def test_an_unexpected_error_ends_only_its_connection(node: ServedNameNode) -> None:
    peers = await three(node)
    set_stages(node.server.policy, look_up=Mock(side_effect=[KeyError, None, None]))
    peers[1].write = Mock(side_effect=KeyError)
    assert ids(await turn(peers, MIX)) == [[], [], [3]]
    assert [peer.log for peer in peers] == [["abort"], ["abort"], []]


@in_loop
async def test_handlers_in_python_never_skip_the_call_queue(node: ServedNameNode) -> None:
    peers = await three(node)
    node.server.set_call_queue(node.server.read_call_queue(Configuration.parse([], FAIR)))
    assert await turn(peers, MIX) == [[], [], []]
    await until(lambda: node.server.unanswered() == (0, 0))
    assert ids([peer.replies() for peer in peers]) == [[1], [2], [3]]
