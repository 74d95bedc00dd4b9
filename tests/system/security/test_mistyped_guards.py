"""A running cluster reports mistyped rules of access, keeps them, and shows no secret."""

from __future__ import annotations

import http.client
from contextlib import closing

import pytest

from hdfsd.base.config.keys import KEYS
from hdfsd.base.ids import Address
from hdfsd.daemons.web.server.access_rules import RULES
from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports

pytestmark = pytest.mark.system

SECRET = "hush-4711"
SECRETS = {
    **{name: SECRET for name, key in KEYS.items() if key.is_secret and name != "hadoop.tokens"},
    "ha.zookeeper.auth": "digest:hdfs:${site.word}",
    "site.word": SECRET,
    "hadoop.security.sensitive-config-keys": "^nothing$",
}
READING = "is read as the users 'alice' and the groups 'bob'"


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    keys = {**SECRETS, "hadoop.security.authorization": "true"}
    return start_cluster("--kms", *SMALL, *(f"-D{key}={value}" for key, value in keys.items()))


def page(address: Address, target: str) -> tuple[int, str]:
    with closing(http.client.HTTPConnection(address.host, address.port, timeout=120)) as connection:
        connection.request("GET", target)
        reply = connection.getresponse()
        return reply.status, reply.read().decode(errors="replace")


def test_no_page_log_or_command_shows_a_secret(cluster: MiniCluster) -> None:
    port, user = free_ports(1)[0], "user.name=root"
    options = (f"-Dhttpfs.http.port={port}", f"-Dhttpfs.http.hostname={HOST}")
    gateway = cluster.spawn("httpfs", "httpfs", *options, "-Dhttpfs.admin.group=root")
    gateway.wait_for_port(port)
    servers = {
        name: cluster.address(name, "http") for name in ("nn1", "zkfc1", "jn1", "dn1", "kms")
    }
    targets = [f"{path}?{user}" for path in RULES if "*" not in path]
    targets += [f"/conf?format=json&{user}", f"/webhdfs/v1/?op=INSTRUMENTATION&{user}"]
    shown = {"the gateway's log": gateway.output()}
    for name, address in {**servers, "httpfs": Address(HOST, port)}.items():
        shown |= {f"{name} {target}": page(address, target)[1] for target in targets}
        assert "<name>ha.zookeeper.auth</name><value><!--<red" in shown[f"{name} /conf?{user}"]
    for line in ("doctor", "doctor --json", "migrate check", "haadmin -explain"):
        done = cluster.run(*line.split())
        shown[line] = done.stdout + done.stderr
    shown["cluster status"] = cluster.command("status", "--json").stdout.decode()
    shown |= {f"{name}'s log": cluster.log(name) for name in servers}
    assert [place for place, text in shown.items() if SECRET in text] == []


def test_a_doubtful_policy_is_reported_at_a_refresh_and_by_doctor(cluster: MiniCluster) -> None:
    for name in ("", "nn1", "nn2"):
        rules = site_xml({"security.client.protocol.acl.blocked": "alice, bob"})
        (cluster.conf_dir / name / "hadoop-policy.xml").write_text(rules)
    done = cluster.run("dfsadmin", "-refreshServiceAcl")
    assert (done.returncode, READING in done.stderr, READING in cluster.log("nn1")) == (
        0,
        True,
        True,
    )
    assert READING in cluster.run("doctor", "--offline").stdout


def test_the_rules_of_the_kms_outlive_cluster_up(cluster: MiniCluster) -> None:
    rules = site_xml({"hadoop.kms.blacklist.GET_KEYS": "alice, bob"})
    (cluster.conf_dir / "kms/kms-acls.xml").write_text(rules)
    cluster.down()
    cluster.up()
    assert page(cluster.address("kms", "http"), "/kms/v1/keys/names?user.name=alice")[0] == 403
    assert READING in cluster.log("kms")
    assert (
        READING
        in cluster.run("--config", str(cluster.conf_dir / "kms"), "doctor", "--offline").stdout
    )
