"""Driver. A simulated world: machines and their processes, with one virtual time and one seed.

The drivers that run here are the production code on simulated ports. The same seed gives the same
digest: nothing depends on the real clock, on hashes, or on the order of sets.

  world = SimWorld("seed 1")
  machine = world.add_machine("jn1")
  process = machine.start("journalnode", lambda process: serve(process.network, process.disk))
  world.run(scenario(world))
"""

from __future__ import annotations

import asyncio
import gc
import warnings
from collections.abc import Callable, Coroutine
from typing import Any

from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.config.sizes import Sizes
from hdfsd.base.errors import NotBuilt
from hdfsd.base.ports.znodes import Znodes
from simulator.drawn_sizes import describe, draw_sizes
from simulator.ports.clock import SimClock
from simulator.ports.disk import DiskFaults, Platter, SimDisk
from simulator.ports.http import SimHttpClient, SimHttpServer
from simulator.ports.login import SimLogin
from simulator.ports.loop import Lane, SimLoop
from simulator.ports.network import Fabric, NetworkFaults, SimNetwork
from simulator.ports.randomness import SimDice
from simulator.ports.shared_storage import SharedStorage, SimSharedFiles

UPTIME_MS_MAX = 1_000_000
WALL_SKEW_MS_MAX = 2_000
KILLED = "killed"


class SimulationFailed(Exception):
    """The error that a callback raised an unhandled exception. Its text ends with the last lines of
    the trace."""


class Process:
    """One process: its lane, and its view of the world."""

    def __init__(self, machine: Machine, name: str, number: int) -> None:
        world = machine.world
        self.machine = machine
        self.name = name
        self.lane: Lane = world.loop.add_lane(f"{machine.name}/{name}")
        self.clock = machine.clock
        self.dice = world.dice.fork(f"process {machine.name}/{name}/{number}")
        self.network = SimNetwork(world.fabric, machine.host, self.lane)
        self.login = SimLogin(world.dice.fork(f"login {machine.name}/{name}/{number}"))
        self.network.login = self.login
        self.disk = SimDisk(machine.platter, self.lane)
        self.http_server = SimHttpServer(self.network)
        self.http_client = SimHttpClient(self.network)
        self.ended: asyncio.Future[None] = world.loop.create_future()
        """A future that is done when the process has ended for any reason."""
        self.outcome: BaseException | str | None = None
        """The exception that ended the process, or KILLED. It is None while the process runs and
        after a normal end."""

    def shared_files(self, timeout_ms: int) -> SimSharedFiles:
        return SimSharedFiles(self.machine.world.storage.mount(self.machine.name), timeout_ms)

    @property
    def running(self) -> bool:
        return self.lane.alive

    def znodes(
        self,
        quorum: str,
        *,
        session_ms: int,
        patience_ms: int,
        owned: tuple[str, ZnodeOwners] | None = None,
    ) -> Znodes:
        """Raises NotBuilt, because no ZooKeeper is simulated. Elections use
        simulator.ports.coordination."""
        raise NotBuilt(f"bookkeeper://{quorum}: the simulator has no ZooKeeper")

    def kill(self) -> None:
        """Ends the process at once without cleanup, like SIGKILL. Its writes stay in the machine's
        caches."""
        self._end(KILLED)

    def pause(self) -> None:
        """Stops the process, like SIGSTOP. Its machine still receives data for it, but does not
        answer."""
        self.machine.world.loop.note(f"pause {self.lane.name}")
        self.lane.paused = True

    def resume(self) -> None:
        self.machine.world.loop.note(f"resume {self.lane.name}")
        self.lane.paused = False

    def begin(self, main: Callable[[Process], Coroutine[Any, Any, None]]) -> None:
        self.machine.world.loop.spawn(self.lane, self._main(main))

    async def _main(self, main: Callable[[Process], Coroutine[Any, Any, None]]) -> None:
        outcome: BaseException | None = None
        try:
            await main(self)
        except Exception as error:  # noqa: BLE001 - how the process ends is its outcome
            outcome = error
        # End the process from outside, so that this coroutine is not among those that are closed.
        loop = self.machine.world.loop
        loop.call_soon(self._end, outcome, context=loop.world.context)

    def _end(self, outcome: BaseException | str | None) -> None:
        if not self.lane.alive:
            return
        world = self.machine.world
        how = type(outcome).__name__ if isinstance(outcome, BaseException) else outcome
        world.loop.note(f"end {self.lane.name}: {how}")
        self.outcome = outcome
        world.loop.end_lane(self.lane)
        self.network.die()
        self.machine.platter.process_died(self.lane)
        self.machine.processes.pop(self, None)
        self.ended.set_result(None)


class Machine:
    """A host with a disk and clocks, on which processes run."""

    def __init__(self, world: SimWorld, name: str, disk: type[Platter] = Platter) -> None:
        dice = world.dice.fork(f"machine {name}")
        self.world = world
        self.name = name
        self.host = world.fabric.add_host(name)
        self.clock = SimClock(
            world.loop.time,
            uptime_ms=dice.below(UPTIME_MS_MAX),
            wall_skew_ms=dice.below(2 * WALL_SKEW_MS_MAX + 1) - WALL_SKEW_MS_MAX,
        )
        self.platter = disk(world.loop, name, dice.fork("disk"), self.clock, world.disk_faults)
        self.processes: dict[Process, None] = {}
        self._started_count = 0
        self._sizes: dict[str, Sizes] = {}

    def sizes_of(self, role: str) -> Sizes:
        """Returns the sizes of a daemon, which its first start draws and notes in the trace."""
        if role not in self._sizes:
            name = f"{self.name}/{role}"
            self._sizes[role] = draw_sizes(self.world.dice.fork(f"sizes {name}"))
            self.world.loop.note(f"sizes of {name}: {describe(self._sizes[role])}")
        return self._sizes[role]

    def start(self, name: str, main: Callable[[Process], Coroutine[Any, Any, None]]) -> Process:
        """Runs `main` as a process, which ends when `main` returns or raises."""
        assert self.host.down_since_s is None, f"{self.name} is without power"
        process = Process(self, name, self._started_count)
        self._started_count += 1
        self.processes[process] = None
        self.world.loop.note(f"start {process.lane.name}")
        process.begin(main)
        return process

    def power_off(self) -> None:
        """Stops everything at once; data that was not durable is lost, torn or kept."""
        self.world.loop.note(f"power off {self.name}")
        self.world.fabric.power_off(self.host)
        self.platter.lose_power()
        self.world.storage.mount(self.name).lose_power()
        for process in list(self.processes):
            process.kill()

    def power_on(self) -> None:
        self.world.loop.note(f"power on {self.name}")
        self.world.fabric.power_on(self.host)


class SimWorld:
    """All machines of a simulation. `run` may be called once."""

    def __init__(
        self,
        seed: str,
        *,
        network_faults: NetworkFaults | None = None,
        disk_faults: DiskFaults | None = None,
    ) -> None:
        self.dice = SimDice(seed)
        self.loop = SimLoop(self.dice.fork("order"))
        self.disk_faults = disk_faults or DiskFaults()
        self.fabric = Fabric(
            self.loop, self.dice.fork("network"), network_faults or NetworkFaults()
        )
        self.machines: dict[str, Machine] = {}
        self.storage = SharedStorage(self.loop, self.dice.fork("shared storage"))

    def add_machine(self, name: str, disk: type[Platter] = Platter) -> Machine:
        machine = self.machines[name] = Machine(self, name, disk)
        return machine

    def name_of(self, ip: str) -> str:
        """Returns the name of the machine with this address."""
        host = self.fabric.resolve(ip)
        return ip if host is None else host.name

    def run[T](self, scenario: Coroutine[Any, Any, T]) -> T:
        """Runs the scenario outside of all processes until it returns; then everything ends.

        Raises the exceptions of the scenario, Deadlock in a deadlock, and SimulationFailed if a
        callback raised an unhandled exception.
        """
        # Automatic garbage collection depends on allocations, which differ between runs.
        collecting = gc.isenabled()
        gc.disable()
        with warnings.catch_warnings():
            # A process may be killed between the creation of a task and its first step.
            warnings.filterwarnings("ignore", message="coroutine .* was never awaited")
            try:
                result = self.loop.run_until_complete(self.loop.spawn(self.loop.world, scenario))
            finally:
                self._close()
                if collecting:
                    gc.enable()
        if self.loop.errors:
            raise SimulationFailed(self._report(self.loop.errors[0]))
        return result

    def digest(self) -> str:
        """Returns a digest of all events, in order and with their times."""
        return self.loop.trace.digest()

    def _close(self) -> None:
        for machine in self.machines.values():
            for process in list(machine.processes):
                process.lane.alive = False
        self.loop.close()

    def _report(self, error: BaseException | str) -> str:
        lines = "\n".join(list(self.loop.trace.lines)[-30:])
        return f"{error!r}\n{lines}"
