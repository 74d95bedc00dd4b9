"""Three NameNodes, one of them frozen or down: checkpoints continue and are not repeated."""

from __future__ import annotations

import itertools
import re
import time
import urllib.request
from datetime import datetime
from typing import Any

import pytest

from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system.witnesses import bean, client_of

pytestmark = [pytest.mark.soak, pytest.mark.system, pytest.mark.timeout(600)]

PERIOD_S = 3
WAIT_S = 180
SETTINGS = (
    f"dfs.namenode.checkpoint.period={PERIOD_S}s",
    "dfs.namenode.checkpoint.check.period=1s",
    "dfs.image.transfer.timeout=5s",
    "dfs.ha.log-roll.period=1s",
)
SAVED = re.compile(r"^(\S+ \S+) .*image (\d+) saved in", re.M)
UPLOADED = re.compile(r"image (\d+) uploaded to (\S+) in")


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    options = [word for setting in SETTINGS for word in ("-D", setting)]
    return start_cluster("--namenodes", "3", *options)


def http_of(cluster: MiniCluster, namenode: str) -> str:
    return str(cluster.daemon(namenode).address("http"))


def checkpoints(cluster: MiniCluster, namenode: str) -> dict[str, Any]:
    """The NameNode's bean about checkpoints."""
    return bean(cluster, namenode, "hdfsd:service=NameNode,name=Checkpoints")


def receiver(cluster: MiniCluster, namenode: str, peer: str) -> dict[str, Any]:
    rows = checkpoints(cluster, namenode)["Receivers"]
    (found,) = [row for row in rows if row["NameNode"] == http_of(cluster, peer)]
    return dict(found)


def assert_no_loop(cluster: MiniCluster, standby: str, active: str) -> None:
    """The standby saves at most one image per period and sends no image to the active twice."""
    log = cluster.log(standby)
    moments = [datetime.fromisoformat(match[1].replace(",", ".")) for match in SAVED.finditer(log)]
    gaps = [(b - a).total_seconds() for a, b in itertools.pairwise(moments)]
    assert gaps
    assert min(gaps) >= PERIOD_S - 0.1, gaps
    taken = [txid for txid, peer in UPLOADED.findall(log) if peer == http_of(cluster, active)]
    assert len(taken) == len(set(taken))


def roles(cluster: MiniCluster) -> tuple[str, str, str]:
    active = cluster.wait_for_active()["id"]
    one, two = sorted({"nn1", "nn2", "nn3"} - {active})
    return active, one, two


def received(cluster: MiniCluster, namenode: str) -> int:
    """The last transaction of the newest image that the NameNode received; 0 if none."""
    last = checkpoints(cluster, namenode)["LastReceived"]
    return int(last["TxId"]) if last else 0


def wait_for_images(cluster: MiniCluster, namenode: str, count: int) -> None:
    """Writes until the NameNode has received `count` more images, each newer than the last."""
    client = client_of(cluster)
    for _ in range(count):
        before = received(cluster, namenode)

        def newer(before: int = before) -> bool:
            client.mkdirs(f"/{time.monotonic_ns()}", 0o755, True)
            return received(cluster, namenode) > before

        wait_for(f"an image newer than {before} on {namenode}", newer, WAIT_S)


def test_one_standby_stands_still_then_is_gone_then_comes_back(cluster: MiniCluster) -> None:
    active, standby, other = roles(cluster)
    wait_for_images(cluster, active, 2)
    with cluster.frozen(other):
        wait_for(
            "an upload to a process that stands still is given up",
            lambda: receiver(cluster, standby, other)["Outcome"] == "broken off",
            WAIT_S,
        )
        wait_for_images(cluster, active, 3)
    wait_for(
        "a standby that wants no image says so again",
        lambda: receiver(cluster, standby, other)["Outcome"] == "not wanted",
        WAIT_S,
    )
    cluster[other].kill()
    wait_for(
        "nobody listens there",
        lambda: receiver(cluster, standby, other)["Outcome"] == "unreachable",
        WAIT_S,
    )
    wait_for_images(cluster, active, 2)
    assert_no_loop(cluster, standby, active)
    cluster[other].start()


def test_an_observer_is_given_images_and_makes_none(cluster: MiniCluster) -> None:
    active, standby, other = roles(cluster)
    wait_for_images(cluster, active, 1)
    cluster.wait_for_state(other, "STANDBY")
    words = ("haadmin", "-transitionToObserver", "-forcemanual", other)
    done = cluster.hdfsd(*words, stdin=b"y\n")
    assert done.returncode == 0, done.stderr.decode()
    began = len(cluster.log(other))
    wait_for_images(cluster, other, 2)
    assert checkpoints(cluster, active)["LastReceived"] is not None
    assert not SAVED.search(cluster.log(other)[began:])
    assert_no_loop(cluster, standby, active)


def test_prometheus_is_told(cluster: MiniCluster) -> None:
    active, _, _ = roles(cluster)
    with urllib.request.urlopen(f"http://{http_of(cluster, active)}/metrics", timeout=30) as page:
        text = page.read().decode()
    found = re.search(r"^hdfsd_namenode_checkpoint_txid (\S+)$", text, re.M)
    assert found
    assert float(found[1]) > 0
