"""The election goes on after the addresses of the NameNodes have changed, with each lock."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from tests.support.real.lease_servers import Etcd, Kubernetes
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes
from tests.system.small_site import NAMENODES, SmallSite

pytestmark = pytest.mark.system

OTHER = dict(zip(NAMENODES, reversed(NAMENODES), strict=True))


class ElectedSite(SmallSite):
    def __init__(self, root: Path, lock: Mapping[str, object]) -> None:
        self.fenced = root / "fenced"
        keys = {
            "dfs.ha.automatic-failover.enabled": "true",
            "dfs.ha.fencing.methods": f"shell(echo $target_host >> {self.fenced})",
            "hdfsd.ha.zkfc.http-address": f"{HOST}:0",
            "ha.health-monitor.connect-retry-interval.ms": 50,
            "ha.health-monitor.sleep-after-disconnect.ms": 50,
            **{f"dfs.ha.zkfc.port.ns.{name}": free_ports(1)[0] for name in NAMENODES},
        }
        super().__init__(root, keys | dict(lock))

    def start(self, *names: str) -> None:
        for name in names:
            self.start_namenode(name)
            self.spawn(f"zkfc-{name}", "zkfc", f"-Ddfs.ha.namenode.id={name}")

    def stop(self, *names: str) -> None:
        for process in (*(f"zkfc-{name}" for name in names), *names):
            self.processes[process].stop()


@pytest.fixture(
    params=[
        "file",
        pytest.param("zookeeper", marks=[pytest.mark.zookeeper, pytest.mark.soak]),
        pytest.param("etcd", marks=pytest.mark.soak),
        pytest.param("kubernetes", marks=pytest.mark.soak),
    ]
)
def site(
    request: pytest.FixtureRequest, processes: Processes, tmp_path: Path
) -> Iterator[ElectedSite]:
    lock: Mapping[str, object] = {"hdfsd.ha.lock.dir": tmp_path / "lock"}
    if request.param == "zookeeper":
        lock = {"ha.zookeeper.quorum": request.getfixturevalue("zookeeper").quorum}
    elif request.param != "file":
        request.getfixturevalue(f"{request.param}_programs")
        etcd = Etcd(processes, 1)
        lock = etcd.keys if request.param == "etcd" else Kubernetes(etcd).keys
    with ElectedSite(tmp_path / "site", lock) as made:
        made.create()
        made.must("zkfc", "-Ddfs.ha.namenode.id=nn1", "-formatZK")
        made.start(*NAMENODES)
        yield made


@pytest.mark.soak
def test_service_ports_are_added_and_then_a_namenode_moves(site: ElectedSite) -> None:
    active = site.wait_for_election()
    site.stop(OTHER[active], active)
    key = "dfs.namenode.servicerpc-address.ns"
    site.configure({f"{key}.{name}": f"{HOST}:{free_ports(1)[0]}" for name in NAMENODES})
    site.start(*NAMENODES)
    active = site.wait_for_election()
    site.must("dfs", "-mkdir", "/with-service-ports")

    # The new NameNode starts elsewhere, and the former machine is fenced for it.
    site.stop(OTHER[active], active)
    site.fenced.write_text("")
    site.configure({f"{key}.{active}": f"127.0.0.2:{free_ports(1)[0]}"})
    site.start(active)
    assert site.wait_for_election(active) == active
    assert site.fenced.read_text().split() in (["localhost"], [HOST])
    site.must("dfs", "-mkdir", "/moved")
