"""Driver. Moves the active role away from a machine that loses many packets.

A graceful failover needs a dozen round trips over the bad link, and TCP doubles its pause after
each loss. A handover needs one call, which the standby repeats on new connections. The holder then
makes its NameNode standby, and the standby takes the lock when the JournalNodes miss the writer.
"""

from __future__ import annotations

import asyncio
import json
import logging
from collections import deque
from typing import Any, Protocol

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.base.ports.clock import Clock
from hdfsd.failover.calls import Clients
from hdfsd.failover.elector import ElectionState
from hdfsd.failover.takeover import loss_rule
from hdfsd.failover.takeover.attempts import first_answer
from hdfsd.failover.takeover.watch import HolderWatch
from hdfsd.failover.timeline import Timeline
from hdfsd.protocol.wire.extension_ids import HAND_OVER

log = logging.getLogger(__name__)

CALLS, CALL_GAP_MS, CALL_MS = 25, 200, 3_000
"""The most calls of one request, the time between their starts, and the time limit of each."""
PAUSE_MS, PAUSE_MS_MAX = 100, 10_000
"""The first and the longest pause between two surveys. It doubles while the losses last."""
FINDINGS_MAX = 4
UNSUPPORTED_S = 60.0
"""The pause after a controller has rejected the request, as Hadoop's does."""


class Participant(Protocol):
    """The operations of the controller that a handover needs."""

    @property
    def election(self) -> ElectionState: ...

    async def can_take_over(self) -> bool: ...

    def step_down(self, millis: int, requested_by: str) -> None: ...


class Handover:
    """Both sides of a handover. The method `run` must run in the background."""

    def __init__(
        self,
        controller: Participant,
        watch: HolderWatch,
        clients: Clients,
        clock: Clock,
        timeline: Timeline,
    ) -> None:
        self._controller = controller
        self._watch = watch
        self._clients = clients
        self._clock = clock
        self._timeline = timeline
        self._last = loss_rule.LastHandover()
        self._answering = asyncio.Lock()
        self._answered_ms = 0
        """The end of the last survey that a standby has asked for."""
        self.findings: deque[dict[str, Any]] = deque(maxlen=FINDINGS_MAX)
        """The results of the last surveys, as JSON. If two in a row have the same outcome, only the
        later one is kept."""

    def _found(self, losses: str, outcome: str) -> None:
        if self.findings and self.findings[-1]["outcome"] == outcome:
            self.findings.pop()
        else:
            log.info("this controller has measured packet loss: %s; %s", losses, outcome)
        self.findings.append(
            {"wall_ms": self._clock.wall_ms(), "losses": losses, "outcome": outcome}
        )

    # The standby's side

    async def run(self) -> None:
        """Measures the packet loss on this machine's paths, which is called a survey, whenever the
        holder's machine answers only some attempts."""
        pause_ms = PAUSE_MS
        while True:
            began_ms = self._clock.now_ms()
            holder = await self._watch.erratic_holder()
            if self._clock.now_ms() - began_ms > PAUSE_MS_MAX:
                pause_ms = PAUSE_MS
            await self._consider(holder)
            await asyncio.sleep(pause_ms / 1000)
            pause_ms = min(2 * pause_ms, PAUSE_MS_MAX)

    async def _consider(self, holder: NameNodeAddresses) -> None:
        to_holder, *journals = paths = await self._watch.survey(holder.zkfc)
        losses = loss_rule.describe(paths)
        if not loss_rule.standby_is_better(to_holder, journals):
            self._found(losses, f"that does not single out the machine of {holder.node_id}")
        elif not self._last.allows_another(self._clock.now_ms()):
            self._found(losses, "it has recently handed over itself")
        else:
            await self._watch.avoid_lossy_lock_servers()
            if not await self._controller.can_take_over():
                self._found(losses, "its NameNode can't take over")
            elif self._watch.holder == holder:
                await self._request(holder, losses)

    async def _request(self, holder: NameNodeAddresses, losses: str) -> None:
        name, asked_ms = holder.node_id, self._clock.now_ms()
        # The holder may free the lock before its answer arrives.
        self._timeline.request = f"the machine of {name} lost many packets"
        try:
            out_ms = await first_answer(lambda: self._call(holder), CALLS, CALL_GAP_MS)
            self._found(losses, f"{name} has {'agreed' if out_ms else 'not agreed'} to hand over")
            if out_ms:
                await self._watch.await_handover(holder, asked_ms + out_ms)
            return
        except (HdfsdError, ValueError, KeyError, TypeError) as error:
            self._found(losses, f"the controller of {name} can't hand over: {error}")
        finally:
            self._timeline.request = ""
        await asyncio.sleep(UNSUPPORTED_S)

    async def _call(self, holder: NameNodeAddresses) -> int | None:
        extensions = self._clients.extensions(holder.zkfc)
        try:
            return int(json.loads(await extensions.call(HAND_OVER, deadline_ms=CALL_MS))["out_ms"])
        except LinkError:
            return None
        finally:
            await extensions.close()

    # The holder's side

    async def answer(self) -> int:
        """Steps down if this machine is the lossy one. Returns for how many more milliseconds the
        NameNode stays out of the election, or 0. Calls that arrive together share one survey."""
        arrived_ms = self._clock.now_ms()
        async with self._answering:
            if self._answered_ms < arrived_ms and self._may_step_down():
                journals = await self._watch.survey()
                losses, self._answered_ms = loss_rule.describe(journals), self._clock.now_ms()
                if loss_rule.holder_is_lossy(journals) and self._may_step_down():
                    self._found(losses, "it has handed over")
                    self._last.record(self._answered_ms)
                    self._controller.step_down(
                        loss_rule.HANDOVER_MS, "a standby with a better link"
                    )
                else:
                    self._found(losses, "it has not handed over")
        return max(0, self._last.out_until_ms - self._clock.now_ms())

    def _may_step_down(self) -> bool:
        """Returns whether this controller may hand over. Its state need not be ACTIVE, because a
        bad link also interrupts its connection to the lock service."""
        is_replaced = self._controller.election is ElectionState.STANDBY
        return not is_replaced and self._last.allows_another(self._clock.now_ms())
