"""Our NameNode and controller with Hadoop's in one election: repeated failovers under load.

    MIXED_FAILOVERS=50 pytest tests/interop/mixed_clusters/test_mixed_failovers.py

A failover is requested (with either tool), or caused by SIGKILL or SIGSTOP, in turn. Afterwards
both NameNodes show everything that was acknowledged to Java's client or to hdfs-native, and both
save the same image.
"""

from __future__ import annotations

import os
import random
import re
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest
from hdfs_native import Client

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop
from tests.interop.java_writer import JavaWriter
from tests.support.real.commands import run_hdfsd
from tests.support.waiting import wait_for
from tests.system.failover_operator import Operator
from tests.system.witnesses import Writer, digest, read_whole

FAILOVERS = int(os.environ.get("MIXED_FAILOVERS", "6"))
"""With each implementation's JournalNodes. Three causes in two directions make six pairs."""
KINDS = {"nn1": HDFSD, "nn2": HADOOP}
SETTINGS = {
    "ha.zookeeper.session-timeout.ms": "10000",
    "ha.health-monitor.rpc-timeout.ms": "8000",
    "ha.health-monitor.connect-retry-interval.ms": "200",
    "ha.health-monitor.sleep-after-disconnect.ms": "200",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "2000",
    "dfs.client.failover.sleep.base.millis": "50",
    "dfs.client.failover.sleep.max.millis": "1000",
    "dfs.client.failover.max.attempts": "200",
}
"""Times that detect a frozen process in seconds, but not one that waits for a core."""
PATIENCE_S = 240
FILES_BETWEEN = 20
pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.zookeeper,
    pytest.mark.timeout(600 + 120 * FAILOVERS),
]


class Pair:
    """The NameNodes with their controllers, and the faults of the active."""

    def __init__(self, cluster: MixedCluster) -> None:
        self.cluster = cluster
        self._operator = Operator(
            {name: cluster.address(name) for name in KINDS},
            {name: cluster.address(f"zkfc-{name}") for name in KINDS},
        )
        self.story: list[str] = []

    def wait_for(self, what: str, holds: Callable[[], bool], *supervised: str) -> None:
        """Waits; restarts NameNodes that have exited because they lost the journal."""

        def supervised_and_holds() -> bool:
            self.cluster.start_stopped(*supervised)
            return holds()

        wait_for(f"{what} after {self.story[-3:]}", supervised_and_holds, PATIENCE_S)

    def whole(self) -> tuple[str, str]:
        """Waits for one active and one standby NameNode; returns (active, standby)."""
        found: dict[str, str] = {}

        def one_of_each() -> bool:
            found.clear()
            found.update(self._operator.states())
            return sorted(found.values()) == ["ACTIVE", "STANDBY"]

        self.wait_for("an active and a standby", one_of_each, *KINDS)
        active, standby = sorted(found, key=found.__getitem__)
        return active, standby

    def asked(self, active: str, standby: str) -> None:
        """Uses Hadoop's tool for every second failover, ours for the others."""
        words = ("haadmin", "-failover", active, standby)
        theirs = len(self.story) % 2 == 0

        def succeeds() -> bool:
            said = self.cluster.shell.run(*words).out if theirs else self._ours(*words)
            return said.rstrip().endswith("successful")

        # The standby may not be in the election yet: then its controller refuses.
        self.wait_for(f"failover to {standby}", succeeds, *KINDS)

    def _ours(self, *words: str) -> str:
        return run_hdfsd("--config", str(self.cluster.conf), *words).stdout.decode()

    def killed(self, active: str, standby: str) -> None:
        self.cluster.kill(active)
        self._taken_over(standby)

    def frozen(self, active: str, standby: str) -> None:
        """The old active wakes up after the other has taken over, without knowing about it."""
        self.cluster.processes[active].freeze()
        try:
            self._taken_over(standby)
        finally:
            self.cluster.processes[active].thaw()

    def _taken_over(self, standby: str) -> None:
        self.wait_for(
            f"{standby} takes over",
            lambda: self._operator.states()[standby] == "ACTIVE",
            standby,
        )

    def fail_over(self, number: int) -> None:
        """The number selects the cause."""
        active, standby = self.whole()
        cause = (self.asked, self.killed, self.frozen)[number % 3]
        self.story.append(f"{number}: {cause.__name__}, {active} → {standby}")
        cause(active, standby)


@pytest.fixture(params=[HDFSD, HADOOP])
def pair(request: pytest.FixtureRequest, hadoop: Hadoop) -> Pair:
    """JournalNodes of one implementation, and a DataNode of each."""
    journals = dict.fromkeys(("jn0", "jn1", "jn2"), request.param)
    others = {"zkfc-nn2": HADOOP, "zkfc-nn1": HDFSD, "dn0": HDFSD, "dn1": HADOOP}
    cluster = MixedCluster(hadoop, journals | KINDS | others, SETTINGS)
    cluster.create(tools=None)
    return Pair(cluster)


def client_of(cluster: MixedCluster) -> Client:
    return Client("hdfs://mycluster", config_dir=str(cluster.conf))


@contextmanager
def native_writer(cluster: MixedCluster) -> Iterator[Writer]:
    """Writes in a thread until the end."""
    writer, over = Writer("native", client_of(cluster), random.Random(1)), threading.Event()

    def work() -> None:
        while not over.is_set():
            writer.step()

    thread = threading.Thread(target=work)
    thread.start()
    try:
        yield writer
    finally:
        over.set()
        thread.join()


def test_to_and_fro(pair: Pair) -> None:
    cluster = pair.cluster
    pair.whole()
    java = JavaWriter(cluster.hadoop, cluster.conf)
    with native_writer(cluster) as native:
        for number in range(FAILOVERS):
            wait_for_writes(pair, java, native)
            pair.fail_over(number)
        wait_for_writes(pair, java, native)
    java.check()
    sys.stdout.write(
        f"\n{java.written} files by Java, {len(native.acknowledged)} natively\n"
        + "\n".join(pair.story)
    )
    first = seen_through_the_active(pair, native)
    pair.asked(*pair.whole())
    assert seen_through_the_active(pair, native) == first
    assert_same_images(pair)


def wait_for_writes(pair: Pair, java: JavaWriter, native: Writer) -> None:
    """Both clients continue to write, and Java's has reported no error."""
    files, acknowledged = java.written + FILES_BETWEEN, len(native.acknowledged) + 2

    def written() -> bool:
        java.process.assert_running()
        return java.written >= files and len(native.acknowledged) >= acknowledged

    pair.wait_for(f"files written (failed: {native.failures[-2:]})", written, *KINDS)


def seen_through_the_active(pair: Pair, native: Writer) -> str:
    """Lists all entries, after reading the native client's files."""
    pair.whole()
    client = client_of(pair.cluster)
    for path, known in native.acknowledged.items():
        assert digest(read_whole(client, path)) == known, path
    return pair.cluster.shell.must("dfs", "-ls", "-R", "/")


def assert_same_images(pair: Pair) -> None:
    """The images are saved without writers and controllers, and read by Hadoop's own viewer."""
    cluster = pair.cluster
    active, standby = pair.whole()
    for name in KINDS:
        cluster.kill(f"zkfc-{name}")
    xml = {}
    for name in (active, standby):
        cluster.save(name, leave=False)
        xml[name] = cluster.shell.xml_of("oiv", cluster.newest_image(name))
    assert facts(xml["nn1"]) == facts(xml["nn2"])


def facts(xml: str) -> list[str]:
    """The sorted lines of an image, without those that depend on the saving."""
    return sorted(re.sub(r"<txid>\d+</txid>", "", xml).replace("><", ">\n<").splitlines())
