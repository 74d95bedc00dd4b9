"""An operator follows the steps of `hdfsd migrate check` on a secure Hadoop cluster with HA, racks
and striped files, to hdfsd and back, while Hadoop's Java client writes and reads."""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator, Mapping
from contextlib import contextmanager

import pytest

from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, all_of, compiled_programs
from tests.interop.java_writer import JavaWriter
from tests.interop.printed_steps import PATIENCE_S, Operator
from tests.interop.security.secure_cluster import SecureCluster, superuser_variables

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.zookeeper,
    pytest.mark.timeout(3600),
]

KINDS = all_of(HADOOP, journalnodes=3, datanodes=4) | {"zkfc-nn1": HADOOP, "zkfc-nn2": HADOOP}
HOSTS = {"dn0": "127.0.0.10", "dn1": "127.0.0.11", "dn2": "127.0.0.13", "dn3": "127.0.0.14"}
"""The names of the DataNodes, which RacksByName puts into two racks."""
MAPPING = "net.topology.node.switch.mapping.impl"
POLICY = """<?xml version="1.0"?><configuration><layoutversion>1</layoutversion>
<schemas><schema id="xor"><codec>xor</codec><k>2</k><m>1</m></schema></schemas>
<policies><policy><schema>xor</schema><cellsize>4096</cellsize></policy></policies></configuration>
"""
SETTINGS = {
    MAPPING: "RacksByName",
    "dfs.datanode.kerberos.principal": f"dn/localhost@{NAME}",
    "dfs.namenode.redundancy.considerLoad": "false",
    "dfs.namenode.reconstruction.pending.timeout-sec": "20",
    "dfs.namenode.replication.max-streams": "20",
    "dfs.namenode.replication.max-streams-hard-limit": "20",
    "dfs.namenode.replication.work.multiplier.per.iteration": "20",
    "dfs.namenode.checkpoint.txns": "100",
    "dfs.namenode.checkpoint.check.period": "10s",
    # Only the printed steps may start a segment.
    "dfs.ha.log-roll.period": "1h",
    # These limits are too long for a loaded machine to reach.
    "hdfsd.ha.heartbeat.timeout": "0",
    "ha.zookeeper.session-timeout.ms": "120000",
    "ha.health-monitor.rpc-timeout.ms": "120000",
    "ha.failover-controller.graceful-fence.rpc-timeout.ms": "120000",
    "dfs.client.datanode-restart.timeout": f"{PATIENCE_S}s",
    "dfs.datanode.restart.replica.expiration": str(PATIENCE_S),
}


class Site(SecureCluster):
    """A cluster whose hdfsd daemons and commands may have further settings."""

    for_hdfsd: Mapping[str, str] = {}

    def settings_of(self, name: str) -> dict[str, str]:
        own = super().settings_of(name)
        if name in HOSTS:
            own["dfs.datanode.hostname"] = HOSTS[name]
        is_hadoops = name == "client" or self.kind_of.get(name) == HADOOP
        return own if is_hadoops else own | dict(self.for_hdfsd)


@pytest.fixture
def site(hadoop: Hadoop, realm: Realm, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    for name, value in superuser_variables(realm).items():
        monkeypatch.setenv(name, value)
    with Site(hadoop, KINDS, realm, SETTINGS) as made:
        made.conf_files = [*made.conf_files, compiled_programs(hadoop.lib) / "RacksByName.class"]
        made.create(tools=None)
        (made.local / "policy.xml").write_text(POLICY)
        made.shell.must("dfs", "-mkdir", "/replicated", "/striped")
        made.shell.must("ec", "-addPolicies", "-policyFile", str(made.local / "policy.xml"))
        made.shell.must("ec", "-enablePolicy", "-policy", "XOR-2-1-4k")
        made.shell.must("ec", "-setPolicy", "-path", "/striped", "-policy", "XOR-2-1-4k")
        made.shell.must("dfs", "-put", "-", "/striped/old", stdin=bytes(20_000))
        made.save(made.active())
        yield made


def assert_all_are(site: Site, kind: str) -> None:
    """Every daemon runs and is of this kind, and Hadoop's fsck finds both racks and the groups."""
    assert all(site.is_running(name) and site.kind_of[name] == kind for name in KINDS)
    report = site.shell.must("fsck", "/")
    assert re.search(r"Number of racks:\D+2\n", report), report
    assert re.search(r"Total block groups \(validated\):\D+[1-9]", report), report


def test_in_and_out_without_a_failed_call(site: Site) -> None:
    client = JavaWriter(site.hadoop, site.conf, "MigrationClient")
    client.wait_for_files(3, PATIENCE_S)

    @contextmanager
    def pause_striping() -> Iterator[None]:
        (marker := site.hadoop.root / "no-striping").touch()
        client.wait_for_files(1, PATIENCE_S)
        yield
        marker.unlink()

    operator = Operator(site, lambda: client.wait_for_files(2, PATIENCE_S), pause_striping)
    code, said = operator.hdfsd("migrate", "check")
    assert code == 2, said
    assert f"{MAPPING}=RacksByName" in said
    table = site.root / "racks"
    table.write_text("".join(f"{host} /dc/rack{ord(host[-1]) % 3}\n" for host in HOSTS.values()))
    site.for_hdfsd = {
        MAPPING: "org.apache.hadoop.net.TableMapping",
        "net.topology.table.file.name": str(table),
    }
    code, said = operator.hdfsd("migrate", "check", "--json")
    assert code in (0, 1), said
    plan = json.JSONDecoder().raw_decode(said)[0]  # Standard error follows.
    assert plan["image"]["stripedFiles"] > 0
    assert (plan["canTakeOver"], plan["notChecked"]) == (True, []), said
    assert plan["rehearsal"]["transactions"] > 0

    operator.follow(plan["stepsIn"])
    assert_all_are(site, HDFSD)
    operator.follow(plan["stepsOut"])
    assert_all_are(site, HADOOP)
    client.check()
    sys.stdout.write(f"{client.written} rounds of the client\n")
