"""Adapter. A cluster of `hdfsd cluster up` with any options, and the outages of its failovers."""

from __future__ import annotations

import asyncio
import json
import subprocess
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path
from time import monotonic, sleep
from typing import Any

from bench.clients.outage import outage_s
from hdfsd.base.ids import Address
from hdfsd.testing.faults import ProcessFaults

HEALED_S = 60.0
CALL_S = 1.0
"""The client's time-out."""


class Measured:
    """A cluster and the faults to measure."""

    def __init__(self, directory: Path, *options: str) -> None:
        self._directory = directory
        self._hdfsd("cluster", "up", "--dir", str(directory), *options)
        self._faults = ProcessFaults(str(directory))

    def stop(self) -> None:
        self._hdfsd("cluster", "down", "--dir", str(self._directory))

    def _hdfsd(self, *words: str) -> str:
        command = [sys.executable, "-m", "hdfsd.cli.main", *words]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"hdfsd {' '.join(words)}: {done.stderr.strip()[-2000:]}")
        return done.stdout

    def _explained(self) -> dict[str, Any]:
        conf = str(self._directory / "conf")
        explained: dict[str, Any] = json.loads(
            self._hdfsd("haadmin", "--config", conf, "-explain", "--json")
        )
        return explained

    def wait_until_healthy(self) -> dict[str, Any]:
        """Waits until one NameNode is active and another could take over."""
        end = monotonic() + HEALED_S
        while True:
            explained = self._explained()
            if (
                explained["active"] is not None
                and "becomes active" in explained["forecast"][0]["then"]
            ):
                return explained
            if monotonic() > end:
                raise TimeoutError(
                    f"the cluster is not healthy after {HEALED_S} s: {explained['forecast']}"
                )
            sleep(0.2)

    def kill(self, active: str) -> None:
        self._faults.kill(active)

    def ask(self, active: str) -> None:
        other = {"nn1": "nn2", "nn2": "nn1"}[active]
        conf = str(self._directory / "conf")
        self._hdfsd("haadmin", "--config", conf, "-failover", active, other)

    def outage_s(self, cause: Callable[[str], None]) -> float:
        """Applies a cause to the active NameNode, and returns the longest pause of a writer."""
        explained = self.wait_until_healthy()
        active = explained["active"]["id"]
        by_id = {node["id"]: Address.parse(node["address"]) for node in explained["namenodes"]}
        disturb = partial(cause, active)
        return asyncio.run(outage_s([*by_id.values()], by_id[active], disturb, CALL_S))


def options_of(keys: dict[str, str]) -> list[str]:
    return [word for key, value in keys.items() for word in ("-D", f"{key}={value}")]
