"""The rows of RPC methods fit their messages and contradict nothing."""

from __future__ import annotations

import pytest

from hdfsd.protocol.wire import methods
from hdfsd.protocol.wire.methods import Category, Memory
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    NAMENODE_PROTOCOL,
    PROTOCOLS,
    Method,
    declared_methods,
)


def test_every_method_that_the_ha_state_may_refuse_has_a_row() -> None:
    """A method without a row would be UNCHECKED, so that a standby would run its handler."""
    assert methods.CLIENT.keys() == PROTOCOLS[CLIENT_PROTOCOL].methods.keys()
    assert methods.NAMENODE.keys() == PROTOCOLS[NAMENODE_PROTOCOL].methods.keys()


@pytest.mark.parametrize("method", list(declared_methods()), ids=lambda method: method.name)
def test_a_row_is_consistent(method: Method) -> None:
    facts = method.facts
    assert "{" not in facts.safe_mode.format(method.request())
    assert facts.memory is Memory.NONE or not facts.read_only
    assert facts.memory is not Memory.NONE or not facts.answers_repeats
    assert facts.read_only or not (facts.coordinated or facts.active_only)
    assert not facts.coordinated or facts.category is Category.READ
    if facts.audit is not None:
        fields = method.request.DESCRIPTOR.fields_by_name
        assert {facts.audit.src, facts.audit.dst} <= {"", *fields}


def test_the_operation_is_the_audit_command_or_else_the_name() -> None:
    found = PROTOCOLS[CLIENT_PROTOCOL].methods
    names = [found[name].operation for name in ("rollEdits", "mkdirs", "msync")]
    assert names == ["rollEditLog", "mkdirs", "msync"]
