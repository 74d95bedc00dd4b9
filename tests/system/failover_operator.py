"""Adapter. Asks NameNodes for their states and controllers for failovers, within this process."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Mapping

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import zkfc
from hdfsd.protocol.wire.services import ZKFC_PROTOCOL
from tests.support.real.rpc_calls import rpc_client, state_at
from tests.support.waiting import wait_for

FAILOVER_MS = 60_000
ATTEMPTS_S = 120
PAUSE_S = 0.05


class Operator:
    """Does the work of `haadmin` without a new process. A controller has the id of its NameNode."""

    def __init__(
        self, namenodes: Mapping[str, Address], controllers: Mapping[str, Address]
    ) -> None:
        self._namenodes = namenodes
        self._controllers = controllers
        self.seconds: list[float] = []
        """How long each requested failover took."""

    def states(self) -> dict[str, str]:
        """The state that each NameNode reports (see `StateProbe.state`)."""
        return {name: state_at(address) for name, address in self._namenodes.items()}

    def whole(self) -> tuple[str, str]:
        """Waits for one active and one standby NameNode; returns (active, standby)."""

        def both() -> dict[str, str] | None:
            found = self.states()
            return found if sorted(found.values()) == ["ACTIVE", "STANDBY"] else None

        states = wait_for("an active and a standby NameNode", both, details=self.states)
        active, standby = sorted(states, key=states.__getitem__)
        return active, standby

    def fail_over(self) -> None:
        """Repeats the request to the standby's controller until it succeeds; raises its last
        refusal.

        A controller refuses until it has seen its NameNode healthy as a standby.
        """
        standby = self.whole()[1]
        end = time.monotonic() + ATTEMPTS_S
        while not asyncio.run(self._ask(standby, may_raise=time.monotonic() > end)):
            time.sleep(PAUSE_S)
        assert self.whole()[0] == standby

    async def _ask(self, standby: str, *, may_raise: bool) -> bool:
        client = rpc_client(self._controllers[standby], ZKFC_PROTOCOL)
        began = time.monotonic()
        try:
            request = zkfc.GracefulFailoverRequestProto()
            await client.call("gracefulFailover", request, deadline_ms=FAILOVER_MS)
            self.seconds.append(time.monotonic() - began)
            return True
        except HdfsdError:
            if may_raise:
                raise
            return False
        finally:
            await client.close()
