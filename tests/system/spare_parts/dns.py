"""Adapter. The name server through which the daemons find NameNodes and JournalNodes.

All of them are configured as `localhost`, which only the test's own commands find in /etc/hosts.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace

from hdfsd.testing.minicluster.layout import NAMESERVICE
from tests.support.real.commands import HDFSD, output_of
from tests.support.real.deployments import defined
from tests.support.real.mini_cluster import SMALL
from tests.support.real.name_server import NameServer
from tests.support.real.rpc_calls import state_at
from tests.system.spare_parts.outside import NAMED, Service
from tests.system.spare_parts.table import Cell, Moment, Outage, Promise

SLOW_S = 0.5
NO_ADDRESSES = "A daemon that starts without DNS knows no addresses"
WITHOUT_STANDBY = Cell(
    NAMED.rule,
    NAMED.cure,
    forbidden=dict.fromkeys((Promise.CHECKPOINTS, Promise.FAILS_OVER), NO_ADDRESSES),
)


class Dns(Service):
    NAME = "DNS"
    CELLS = {
        **Service.CELLS,
        (Outage.REFUSING, Moment.START): WITHOUT_STANDBY,
        (Outage.SILENT, Moment.START): WITHOUT_STANDBY,
    }

    def set_up(self) -> None:
        self.request.getfixturevalue("network_namespaces")
        names = dict.fromkeys(("localhost", os.uname().nodename), "127.0.0.1")
        self.server = self.stack.enter_context(NameServer(self.root, names))
        self.start_cluster(*SMALL)
        cluster, name = self.cluster, NAMESERVICE
        keys = {
            f"dfs.namenode.{kind}-address.{name}.{one}": replace(
                cluster.address(one, kind), host="localhost"
            )
            for one in ("nn1", "nn2")
            for kind in ("rpc", "http")
        }
        journal = f"qjournal://localhost:{cluster.address('jn1').port}/{name}"
        options = defined(keys | {"dfs.namenode.shared.edits.dir": journal})
        cluster.down()
        up = (*HDFSD, "cluster", "up", f"--dir={cluster.directory}", f"--owner={os.getpid()}")
        output_of(
            subprocess.run(self.server.inside(*up, *options), check=False, capture_output=True)
        )

    def spoil(self, state: Outage, moment: Moment) -> None:
        self.disturb(state)
        if moment is Moment.START:
            self.cluster.kill("nn2")
            if state is Outage.SLOW:
                self.cluster.wait_for_state("nn2", "STANDBY")
        else:
            self.cluster["jn1"].kill().heal()

    @contextmanager
    def crashed(self, namenode: str) -> Iterator[None]:
        """Interrupts the outage for the NameNode's start, which has its own cells."""
        with self.cluster.without(namenode):
            yield
            self.restore()
        self.cluster.wait_for_state(namenode, "STANDBY")
        self.disturb(self._outage)

    def disturb(self, outage: Outage) -> None:
        self._outage = outage
        self.server.set(
            refuses=outage is Outage.REFUSING,
            is_silent=outage is Outage.SILENT,
            delay_s=SLOW_S * (outage is Outage.SLOW),
        )

    def restore(self) -> None:
        self.server.set()

    def check_refusal(self, promise: Promise) -> None:
        assert state_at(self.cluster.address("nn2"), None) != "STANDBY"

    def is_whole(self) -> bool:
        states = {state_at(self.cluster.address(one), None) for one in ("nn1", "nn2")}
        return states == {"ACTIVE", "STANDBY"}


PART = Dns
