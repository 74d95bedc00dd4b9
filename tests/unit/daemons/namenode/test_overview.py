"""The child process that checks the cluster for a NameNode's overview page."""

from __future__ import annotations

import asyncio
import os
import signal

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.daemons.namenode import overview
from hdfsd.daemons.namenode.overview import DoctorProcess
from tests.support.waiting import wait_for

pytestmark = pytest.mark.slow


def test_a_killed_child_is_reported_and_an_idle_one_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    doctor = DoctorProcess(Configuration.parse([], environment=os.environ))

    async def story() -> list[int]:
        checking = asyncio.ensure_future(doctor.check())
        while not doctor.pid:  # noqa: ASYNC110
            await asyncio.sleep(0)
        os.kill(killed := doctor.pid, signal.SIGKILL)
        (reason,) = (await checking)["notChecked"]
        assert reason.startswith("the check failed: ")
        assert "namenode-missing" in [one["rule"] for one in (await doctor.check())["findings"]]
        second = doctor.pid
        monkeypatch.setattr(overview, "IDLE_S", 0)
        await doctor.check()
        assert doctor.pid == second
        while doctor.pid:  # noqa: ASYNC110
            await asyncio.sleep(0)
        return [killed, second]

    pids = asyncio.run(story())
    wait_for("both are reaped", lambda: not any(os.path.exists(f"/proc/{pid}") for pid in pids))
