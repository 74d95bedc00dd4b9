"""Adapter. The last of three ZooKeeper servers."""

from __future__ import annotations

import os
import shutil
import time
from collections.abc import Callable, Mapping
from contextlib import suppress

from kazoo.exceptions import ConnectionLoss
from kazoo.handlers.threading import KazooTimeoutError

from tests.support.real.mini_cluster import SMALL
from tests.support.real.processes import Processes
from tests.support.real.small_disks import zero_sector
from tests.support.real.zookeeper_ensemble import LAST, NAMES, ZooKeeperEnsemble, client_at
from tests.system.spare_parts.lock_member import READ_AT_A_START, LockMember, disk_cells
from tests.system.spare_parts.table import Cell, Moment, State, at_both_moments

UNREACHABLE = "zookeeper-unreachable"
REFILL = ("stop it", "move version-2 out of its dataDir", "start it")
PARENT = "/hadoop-ha"
ELECTION_S = 30
"""This is longer than `initLimit` ticks (20 s), after which a leader without followers gives up."""


class ZooKeeperMember(LockMember):
    NAME = "ZooKeeper server"
    CELLS = {
        **at_both_moments(disk_cells(UNREACHABLE)),
        (State.EMPTY, Moment.START): Cell(),
        (State.EMPTY, Moment.RUNNING): Cell(counterpart=READ_AT_A_START),
        (State.DAMAGED, Moment.START): Cell("zookeeper-server-differs", REFILL),
        (State.DAMAGED, Moment.RUNNING): Cell(UNREACHABLE, REFILL, READ_AT_A_START),
        (State.OUTDATED, Moment.START): Cell(),
        (State.OUTDATED, Moment.RUNNING): Cell(counterpart=READ_AT_A_START),
    }
    member = LAST

    def set_up(self) -> None:
        command = self.request.getfixturevalue("zookeeper_command")
        self.processes = self.stack.enter_context(Processes(self.root))
        self.ensemble = ZooKeeperEnsemble(self.processes, command)
        self.data = self.ensemble.data(LAST)
        self.move_to_own_disk(self.data.parent)
        keys = {"ha.zookeeper.parent-znode": PARENT}
        self.start_cluster(*SMALL, "--zookeeper", self.ensemble.quorum, keys=keys)

    @property
    def label(self) -> str:
        return self.ensemble.address(LAST)

    def launch(self) -> None:
        self.ensemble.launch(LAST)

    def serves(self) -> bool:
        return bool(self.ensemble.mode(LAST))

    def has_failed(self) -> bool:
        return not self.serves()  # A server that can't store its epoch keeps trying.

    def set_leading(self, leads: bool) -> None:
        if leads:
            self.ensemble.elect_last()
        elif self.ensemble.leader() == LAST:
            self.processes.kill(LAST)
            self.ensemble.leader()
            self.ensemble.start(LAST)
        self.change()

    def change(self) -> None:
        address, data = self.ensemble.address(NAMES[0]), os.urandom(8192)
        with suppress(ConnectionLoss, KazooTimeoutError), client_at(address, ELECTION_S) as client:
            created = client.create_async("/change", data, ephemeral=True, sequence=True)
            created.get(timeout=ELECTION_S)

    def damage(self) -> None:
        zero_sector(self.ensemble.newest(LAST, "log"))

    def spoil(self, state: State, moment: Moment) -> None:
        if (state, moment) == (State.DAMAGED, Moment.START):
            self.ensemble.make_last_forget()
            self.restart_controllers()
        else:
            super().spoil(state, moment)
        if state in (State.READ_ONLY, State.FULL):
            self._stop_if_it_blocks_the_election()

    def _stop_if_it_blocks_the_election(self) -> None:
        """Follows the advice in docs/operators/failover.md. A server that can't write still votes.
        It may vote for the other two in turn, and each then waits in vain for it to follow."""
        deadline = time.monotonic() + ELECTION_S

        def others_serve() -> bool:
            return all(map(self.ensemble.mode, NAMES[:-1]))

        self.processes.wait_for("a leader", lambda: others_serve() or time.monotonic() > deadline)
        if not others_serve():
            self.processes.kill(LAST)
            self.ensemble.leader()

    def actions(self) -> Mapping[str, Callable[[], object]]:
        cure = (lambda: self.processes.kill(LAST), lambda: shutil.rmtree(self.data), self.launch)
        return {**super().actions(), **dict(zip(REFILL, cure, strict=True))}

    def is_whole(self) -> bool:
        if not self.serves():
            return False
        own, other = (self._election(name) for name in (LAST, NAMES[0]))
        return len(own) == 2 and own == other and any(self.data.glob("snapshot.*"))

    def _election(self, server: str) -> dict[str, object]:
        directory = f"{PARENT}/hdfsd"
        with client_at(self.ensemble.address(server)) as client:
            names = client.get_children(directory) if client.exists(directory) else ()
            return {name: client.exists(f"{directory}/{name}") for name in names}


PART = ZooKeeperMember
