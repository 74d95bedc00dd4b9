"""The declared checks reach every handler, in the order that decides which error a caller gets."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IOFault, SafeModeFault
from hdfsd.wire.messages import acl
from hdfsd.wire.messages import client_namenode as c
from hdfsd.wire.methods import Access
from hdfsd.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method
from tests.support.fakes.small_namenode import CLIENT, HandlerRig

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods.values()


def methods_with(declares: Any) -> pytest.MarkDecorator:
    chosen = [method for method in METHODS if declares(method.facts)]
    return pytest.mark.parametrize("method", chosen, ids=lambda method: method.name)


def in_safe_mode(**keys: Any) -> HandlerRig:
    rig = HandlerRig(**keys)
    rig.state.blocks.safe_mode.enter()
    return rig


@methods_with(lambda facts: facts.is_cached)
def test_a_retry_gets_its_reply_before_rights_and_safe_mode_are_checked(method: Method) -> None:
    rig = in_safe_mode()
    reply = method.response()
    for field in reply.DESCRIPTOR.fields:
        if field.is_required:
            setattr(reply, field.name, field.default_value)
    rig.state.remember(CLIENT, 7, reply, rig.clock.now_ms())
    assert rig.ask(method.handler, method.request(), "eve", call_id=7) == reply


@methods_with(lambda facts: facts.access is not Access.HANDLER)
def test_rights_are_checked_before_safe_mode(method: Method) -> None:
    with pytest.raises(AccessControl, match=method.operation):
        in_safe_mode().ask(method.handler, method.request(), "eve")


@methods_with(lambda facts: facts.access is Access.ADMINISTRATOR)
def test_calls_of_administrators_stay_closed_without_permissions(method: Method) -> None:
    with pytest.raises(AccessControl):
        in_safe_mode(dfs__permissions__enabled="false").ask(method.handler, method.request(), "eve")


@methods_with(lambda facts: facts.safe_mode)
def test_safe_mode_is_checked_before_the_arguments(method: Method) -> None:
    with pytest.raises(SafeModeFault) as refused:
        in_safe_mode().ask(method.handler, method.request())
    assert refused.value.message.startswith(method.facts.safe_mode.partition("{")[0])


def test_a_call_whose_result_was_false_is_executed_again() -> None:
    rig, delete = HandlerRig(), c.DeleteRequestProto(src="/a", recursive=True)
    assert not rig.ask("delete", delete).result
    mode = acl.FsPermissionProto(perm=0o755)
    rig.ask("mkdirs", c.MkdirsRequestProto(src="/a", masked=mode, createParent=False))
    assert [rig.ask("delete", delete).result for _ in range(2)] == [True, True]
    assert len(rig.log.ops()) == 2


def test_only_a_constant_reply_is_rebuilt_for_a_call_known_from_the_journal() -> None:
    rig = HandlerRig()
    rig.state.retry.add(CLIENT, 7, None, rig.clock.now_ms())
    assert rig.ask("rename", c.RenameRequestProto()).result
    assert rig.ask("rename2", c.Rename2RequestProto()) == c.Rename2ResponseProto()
    with pytest.raises(IOFault, match="an earlier call of another kind"):
        rig.ask("create", c.CreateRequestProto())
