"""How many users' transfers may run."""

from __future__ import annotations

import asyncio

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import RetriableError
from hdfsd.base.ids import Address
from hdfsd.client.gateway.user_sessions import UserSessions
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.protocol.rpc.connection import Caller


def test_a_session_ends_once_and_makes_room_for_another() -> None:
    async def story() -> None:
        settings = ClientSettings.from_configuration(Configuration.parse([]))
        sessions = UserSessions(settings, network=TcpNetwork(), dice=RealDice(), sessions_max=1)
        caller, namenodes = Caller("ann", None, "10.0.0.1"), [Address("nn1", 8020)]
        first = sessions.open(caller, namenodes)
        with pytest.raises(RetriableError, match="1 transfers are running"):
            sessions.open(caller, namenodes)
        await first.close()
        await first.close()
        second = sessions.open(caller, namenodes)
        with pytest.raises(RetriableError):
            sessions.open(caller, namenodes)
        await second.close()

    asyncio.run(story())
