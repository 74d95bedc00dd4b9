"""Java's writers keep two DataNodes and get no error, whatever short fault hits the third (P21).

The clients look at the DataNodes' disks after each hflush, hsync and close.
"""

from __future__ import annotations

import os
import re
import signal
from collections.abc import Sequence
from pathlib import Path
from time import monotonic

import pytest

from hdfsd.base.config.second_replica import (
    BEST_EFFORT_KEY,
    MIN_REPLICATION_KEY,
    SECOND_REPLICA_KEY,
)
from tests.chaos.java_clients import ACKNOWLEDGEMENTS, WRITERS, JavaClients
from tests.interop.outages.init_site import CLIENT, PATIENCE_S, SERVERS, InitSite

pytestmark = [
    pytest.mark.interop,
    pytest.mark.timeout(900),
    pytest.mark.skipif(os.geteuid() != 0, reason="network namespaces need root"),
    pytest.mark.usefixtures("new_hadoop"),
]

CHECKED_BY_CLIENTS = (f"-D{BEST_EFFORT_KEY}=false", f"-D{MIN_REPLICATION_KEY}=2")


class FormerSite(InitSite):
    """A site with the files of hdfsd 0.4.0, which lack the key."""

    def _prepare(self, words: list[str], *roles: str) -> None:
        file, entry = self.conf / "hdfs-site.xml", rf"<property>\s*<name>{SECOND_REPLICA_KEY}<"
        file.write_text(re.sub(rf"(?s){entry}.*?</property>", "", file.read_text()))
        assert SECOND_REPLICA_KEY not in file.read_text()
        super()._prepare(words, *roles)


def until_writing(clients: JavaClients, without: str = "") -> None:
    """Waits for a new write of each worker that is not on the machine `without`."""
    since_s = monotonic()
    workers = [name for name in WRITERS if not name.startswith(f"{without}-")]

    def have_written() -> bool:
        clients.site.restart_ended()
        clients.collect()
        return all(clients.succeeded_s.get(name, 0) > since_s for name in workers)

    clients.site.processes.wait_for("a write of each worker", have_written, PATIENCE_S)


@pytest.mark.parametrize(
    ("kind", "options"),
    [(FormerSite, ()), (InitSite, CHECKED_BY_CLIENTS)],
)
@pytest.mark.soak
def test_two_pauses_and_a_partial_cut(
    tmp_path: Path, kind: type[InitSite], options: Sequence[str]
) -> None:
    with kind(tmp_path, options=options) as site:
        site.until_whole()
        clients = JavaClients(site)
        clients.command("prepare /round", [CLIENT])
        clients.command("enter /round")
        until_writing(clients)
        for machine in SERVERS[:2]:
            site.signal(signal.SIGSTOP, machine, "datanode")
            until_writing(clients)
            site.signal(signal.SIGCONT, machine, "datanode")
        # The third DataNode is the only one that has stayed, so the open pipelines begin there.
        site.machines.cut("m3", "m1", "m2")
        until_writing(clients, without="m3")
        assert "reaches no other server" in site.process("m3", "datanode").output()
        site.machines.heal()
        until_writing(clients)
        site.stop(signal.SIGKILL, "m3", "datanode")
        clients.end()
    writes = [call for call in clients.calls if call.kind in ACKNOWLEDGEMENTS]
    assert {call.kind for call in writes} == set(ACKNOWLEDGEMENTS)
    assert [call for call in writes if call.outcome != "ok" or len(call.holders) < 2] == []
    assert {call.outcome for call in clients.calls if call.kind == "read-back"} == {"ok"}
