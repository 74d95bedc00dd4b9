"""A change takes effect once, however its first attempt ended and wherever the journal is cut.

The world `repeats` of the simulator tries every method. These are the limits that it can't reach.
"""

from __future__ import annotations

import asyncio
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, FileNotFound, IOFault, SafeModeFault
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops
from hdfsd.namenode.state.retry_cache import RetryCache
from hdfsd.protocol.wire.messages import acl
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.small_namenode import HandlerRig
from tests.unit.namenode.calls.test_delegation_tokens import ALICE, KEYS, YARN, by
from tests.unit.namenode.state.test_write_replies import Pair, creation, truncation

MODE = acl.FsPermissionProto(perm=0o755)
MKDIRS = c.MkdirsRequestProto(src="/a/b", masked=MODE, createParent=True)
DELETE = c.DeleteRequestProto(src="/a", recursive=True)
CHMOD = c.SetPermissionRequestProto(src="/a", permission=acl.FsPermissionProto(perm=0o777))
RETRY = {"call_id": 7, "retry_count": 1}


def successor(rig: HandlerRig, count: int | None = None) -> HandlerRig:
    """Returns an active NameNode that has replayed the first edits and a successor's first one."""
    other = HandlerRig(active=False, **KEYS)
    for txid, op in enumerate([*rig.log.ops()[:count], ops.StartLogSegmentOp()], 1):
        other.state.replay(op, TxId(txid), other.clock.now_ms())
    other.activate()
    return other


def exists(rig: HandlerRig, path: str) -> bool:
    return rig.state.namespace.lookup(path) >= 0


@pytest.mark.parametrize("count", range(4))
def test_a_call_is_known_exactly_if_its_last_edit_is_kept(count: int) -> None:
    rig = HandlerRig()
    rig.ask("mkdirs", MKDIRS, call_id=7)
    assert len(rig.log.ops()) == 3
    other = successor(rig, count)
    assert len(other.state.retry) == exists(other, "/a/b") == (count == 3)
    assert other.ask("mkdirs", MKDIRS, **RETRY).result
    assert exists(other, "/a/b")


def test_a_first_attempt_that_found_nothing_to_do_does_nothing_later() -> None:
    rig = HandlerRig()
    assert not rig.ask("delete", DELETE, call_id=7).result
    rig.ask("mkdirs", MKDIRS)
    for namenode in (rig, successor(rig)):
        assert not namenode.ask("delete", DELETE, **RETRY).result
        assert exists(namenode, "/a")


def test_a_truncation_to_the_present_length_spares_a_later_append() -> None:
    pair = Pair()
    pair.write("/f")
    assert pair.active.ask("truncate", truncation(0), call_id=7).result
    pair.does("delete", c.DeleteRequestProto(src="/f", recursive=False))
    pair.write("/f", 10)
    pair.take_over()
    assert pair.standby.ask("truncate", truncation(0), **RETRY).result
    assert pair.standby.log.frames == []


def test_a_delayed_attempt_gets_the_refusal_of_the_retry() -> None:
    rig = HandlerRig()
    with pytest.raises(FileNotFound) as refused:
        rig.ask("set_permission", CHMOD, **RETRY)
    rig.ask("mkdirs", MKDIRS)
    for namenode in (rig, successor(rig)):
        before = namenode.dump()
        with pytest.raises(FileNotFound) as again:
            namenode.ask("set_permission", CHMOD, call_id=7)
        assert (str(again.value), namenode.dump()) == (str(refused.value), before)


def test_neither_a_first_refusal_nor_a_passing_one_is_logged() -> None:
    rig = HandlerRig()
    with pytest.raises(AccessControl):
        rig.ask("mkdirs", MKDIRS, "eve", call_id=7)
    rig.state.blocks.safe_mode.enter()
    with pytest.raises(SafeModeFault):
        rig.ask("mkdirs", MKDIRS, **RETRY)
    assert (rig.log.frames, len(rig.state.retry)) == ([], 0)


@pytest.mark.parametrize("cause", ["age", "room"])
def test_a_forgotten_call_is_refused_unless_a_lease_protects_it(cause: str) -> None:
    rig, close = HandlerRig(), c.CompleteRequestProto(src="/f", clientName="c1")
    rig.state.retry = RetryCache(life_ms=1_000, entries_max=3)
    rig.ask("create", creation("/f"), call_id=5)
    rig.ask("complete", close, call_id=6)
    rig.ask("mkdirs", MKDIRS, call_id=7)
    rig.clock.ms += 1_000 * (cause == "age")
    for number in range(3 if cause == "room" else 1):
        rig.ask("delete", DELETE, call_id=number, client_id=b"another client!!")
    with pytest.raises(IOFault, match="no longer knows whether an earlier attempt of this mkdirs"):
        rig.ask("mkdirs", MKDIRS, **RETRY)
    assert not exists(rig, "/a")
    assert rig.ask("complete", close, call_id=6, retry_count=1).result
    assert rig.ask("mkdirs", MKDIRS, call_id=8, retry_count=1).result


def test_a_site_without_the_retry_cache_gets_no_receipts() -> None:
    rig = HandlerRig()
    rig.state.retry = RetryCache(life_ms=0, entries_max=3)
    for _ in range(2):
        assert rig.ask("mkdirs", MKDIRS, **RETRY).result
    assert [op.NAME for op in rig.log.ops()] == ["OP_MKDIR"] * 2


def test_a_repeated_order_of_an_administrator_undoes_no_later_one() -> None:
    rig, leave = HandlerRig(), c.SetSafeModeRequestProto(action=c.SAFEMODE_LEAVE)
    rig.ask("set_safe_mode", leave, call_id=7)
    rig.ask("set_safe_mode", c.SetSafeModeRequestProto(action=c.SAFEMODE_ENTER))
    assert not rig.ask("set_safe_mode", leave, **RETRY).result
    assert rig.state.blocks.safe_mode.active
    rolled = asyncio.run(rig.ask("roll_edits", c.RollEditsRequestProto(), call_id=8))
    assert rig.ask("roll_edits", c.RollEditsRequestProto(), call_id=8) == rolled
    assert (rig.images.calls, rig.log.frames) == (["roll"], [])


def test_only_its_owner_gets_a_token_again_and_no_edit_has_the_password() -> None:
    def attempt(caller: Any) -> Any:
        made = by(caller)
        made.call_id = 7
        return made

    rig = HandlerRig(**KEYS)
    token = rig.tokens.issue(attempt(ALICE), "yarn")
    assert token is not None
    assert token.password not in b"".join(rig.log.frames)
    for namenode in (rig, successor(rig)):
        assert namenode.tokens.issue(attempt(ALICE), "yarn") == token
        with pytest.raises(AccessControl, match="another user's request"):
            namenode.tokens.issue(attempt(YARN), "yarn")
        assert len(namenode.state.namespace.retained.delegation_tokens) == 1
