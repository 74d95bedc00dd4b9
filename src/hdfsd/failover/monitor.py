"""Driver. Watches the local NameNode over one open connection."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from typing import Any

from hdfsd.base.config.settings.failover import HealthSettings
from hdfsd.base.errors import (
    ConnectFailed,
    DeadlineExceeded,
    HdfsdError,
    HealthCheckFailed,
    OutcomeUnknown,
)
from hdfsd.failover.calls import HaClient, ServiceStatus
from hdfsd.failover.health import Health, HealthState, HealthStep, NextCheck, Observation
from hdfsd.failover.heartbeat_watch import HeartbeatWatch

log = logging.getLogger(__name__)

CheckResult = tuple[Observation, str]


class HealthMonitor:
    """A monitor that calls `on_health` after every change of health, and `on_status` after every
    answered check."""

    def __init__(
        self,
        new_service: Callable[[], HaClient],
        settings: HealthSettings,
        *,
        on_health: Callable[[HealthState, str], None],
        on_status: Callable[[ServiceStatus], None],
        heartbeat: HeartbeatWatch | None = None,
    ) -> None:
        """Creates a monitor. `new_service` returns an unconnected client for each new connection.
        `heartbeat` detects a freeze before an answer is overdue."""
        self._heartbeat = heartbeat
        self._new_service = new_service
        self._deadline_ms = settings.rpc_timeout_ms
        self._on_health = on_health
        self._on_status = on_status
        self._health = Health(settings)

    @property
    def is_mute(self) -> bool:
        """Whether the NameNode is alive but did not answer the last check."""
        return self._health.is_mute

    async def run(self) -> None:
        """Watches until cancelled."""
        if self._heartbeat is None:
            await self._check_forever()
            return
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._heartbeat.run())
            tasks.create_task(self._check_forever())

    async def _check_forever(self) -> None:
        while True:
            service = self._new_service()
            try:
                pause_ms = await self._watch(service)
            finally:
                await service.close()
            await asyncio.sleep(pause_ms / 1000)

    async def _watch(self, service: HaClient) -> int:
        """Checks repeatedly over one connection; returns the pause before the next connection."""
        while True:
            step = self._observed(*await self._next_result(service))
            if step.following is NextCheck.CHECK:
                interruption = await self._interruption_within(service, step.pause_ms)
                if interruption is not None:
                    step = self._observed(*interruption)
            if step.following is NextCheck.CONNECT:
                return step.pause_ms

    def _observed(self, observation: Observation, detail: str) -> HealthStep:
        step = self._health.step(observation, detail)
        if step.entered is not None:
            self._on_health(step.entered, step.reason)
        return step

    async def _next_result(self, service: HaClient) -> CheckResult:
        """Returns the result of a check, or a freeze that the heartbeat shows earlier."""
        if self._heartbeat is None:
            return await self._check(service)
        return await _first_result(self._wait_until_frozen(self._heartbeat), self._check(service))

    async def _wait_until_frozen(self, heartbeat: HeartbeatWatch) -> CheckResult:
        return Observation.FROZEN, await heartbeat.until_frozen()

    async def _check(self, service: HaClient) -> CheckResult:
        try:
            self._on_status(await service.status(deadline_ms=self._deadline_ms))
            await service.monitor_health(deadline_ms=self._deadline_ms)
        except HealthCheckFailed as error:
            return Observation.UNHEALTHY, error.message
        except ConnectFailed as error:
            return Observation.NOT_CONNECTED, str(error)
        except DeadlineExceeded as error:
            return Observation.NO_ANSWER, str(error)
        except OutcomeUnknown as error:
            return Observation.LINK_LOST, str(error)
        except HdfsdError as error:
            return Observation.REFUSED, str(error)
        return Observation.HEALTHY, ""

    async def _interruption_within(self, service: HaClient, pause_ms: int) -> CheckResult | None:
        """Waits until the next check is due. Returns earlier if the connection ends or the NameNode
        freezes."""
        try:
            async with asyncio.timeout(pause_ms / 1000):
                if self._heartbeat is None:
                    return await self._wait_until_lost(service)
                return await _first_result(
                    self._wait_until_frozen(self._heartbeat), self._wait_until_lost(service)
                )
        except TimeoutError:
            return None

    async def _wait_until_lost(self, service: HaClient) -> CheckResult:
        await service.lost()
        return Observation.LINK_LOST, ""


async def _first_result(*checks: Coroutine[Any, Any, CheckResult]) -> CheckResult:
    """Returns the first result; the other coroutines are cancelled. Earlier arguments win a tie."""
    tasks = [asyncio.ensure_future(check) for check in checks]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return next(task for task in tasks if task.done()).result()
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
