"""Tests the reply to a login with a token in each HA state."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.config.settings.locks import CONFIRMED_MS
from hdfsd.base.errors import InvalidToken, RetriableError, StandbyError
from hdfsd.namenode.ha.token_logins import verify_token
from hdfsd.protocol.security.sasl import TokenOwner
from tests.support.fakes.small_namenode import LivingNameNode, on_virtual_time

OWNER = TokenOwner(b"password", "alice")


def owner_of(identifier: bytes) -> TokenOwner:
    if identifier != b"known":
        raise InvalidToken("unknown")
    return OWNER


def answers(made: LivingNameNode) -> list[object]:
    found: list[object] = []
    for identifier in (b"known", b"new"):
        try:
            found.append(verify_token(made.lifecycle, owner_of, identifier))
        except (InvalidToken, RetriableError, StandbyError) as error:
            found.append(type(error))
    return found


def test_only_the_active_namenode_calls_a_token_invalid(monkeypatch: pytest.MonkeyPatch) -> None:
    async def story(made: LivingNameNode) -> None:
        life = made.lifecycle
        await life.start()
        assert answers(made) == [StandbyError, StandbyError]
        await life.become_observer()
        assert answers(made) == [OWNER, StandbyError]
        await life.become_standby()
        transition = asyncio.create_task(life.become_active())
        await asyncio.sleep(0)
        assert answers(made) == [StandbyError, RetriableError]
        await transition
        assert answers(made) == [OWNER, InvalidToken]
        with monkeypatch.context() as paused:  # Another NameNode may have taken over meanwhile.
            later_ms = made.ports.clock.now_ms() + CONFIRMED_MS
            paused.setattr(made.ports.clock, "now_ms", lambda: later_ms)
            assert answers(made) == [OWNER, StandbyError]
        await life.become_standby()
        assert answers(made) == [StandbyError, StandbyError]

    on_virtual_time(story)
