"""The declared checks reach every handler, in the order that decides which error a caller gets."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, IOFault, SafeModeFault
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.methods import Access
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method
from tests.support.fakes.small_namenode import CLIENT, HandlerRig, call

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods.values()


def methods_with(declares: Any) -> pytest.MarkDecorator:
    chosen = [method for method in METHODS if declares(method.facts)]
    return pytest.mark.parametrize("method", chosen, ids=lambda method: method.name)


def in_safe_mode(**keys: Any) -> HandlerRig:
    rig = HandlerRig(**keys)
    rig.state.blocks.safe_mode.enter()
    return rig


@methods_with(lambda facts: facts.has_cached_reply)
def test_a_retry_gets_its_reply_before_rights_and_safe_mode_are_checked(method: Method) -> None:
    rig = in_safe_mode()
    reply = method.response()
    for field in reply.DESCRIPTOR.fields:
        if field.is_required:
            setattr(reply, field.name, field.default_value)
    rig.context.remember(call(method.name, call_id=7), reply)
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


def test_only_a_constant_reply_is_rebuilt_for_a_call_known_from_the_journal() -> None:
    rig = HandlerRig()
    rig.state.retry.add(CLIENT, 7, None, rig.clock.now_ms())
    assert rig.ask("rename", c.RenameRequestProto(), call_id=7).result
    assert rig.ask("rename2", c.Rename2RequestProto(), call_id=7) == c.Rename2ResponseProto()
    with pytest.raises(IOFault, match="an earlier call of another kind"):
        rig.ask("create", c.CreateRequestProto(), call_id=7)
