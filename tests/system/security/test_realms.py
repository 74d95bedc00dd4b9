"""Users of a trusted realm, new keys, and machines with two addresses, with real KDCs."""

from __future__ import annotations

import asyncio
import os
import socket
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.config.protection.security import Keytab, SecuritySettings
from hdfsd.base.ids import Address
from hdfsd.io.network import TcpNetwork
from hdfsd.io.security.login import RealLogin
from hdfsd.testing.minicluster.realm import KDC_CONF, KRB5_CONF, NAME, program
from hdfsd.testing.minicluster.secure_site import NAME_RULES
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.kms import Kms
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Processes

pytestmark = pytest.mark.system

STAFF = "STAFF.EXAMPLE"
TRUST = f"addprinc -pw example krbtgt/{NAME}@{STAFF}"
FSSPEC = "import fsspec; print(fsspec.filesystem('hdfsd').cat_file('/shared/file'))"


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> MiniCluster:
    rules = f"RULE:[1:$1@$0](.*@{STAFF})s/@.*// {NAME_RULES}"
    keys = ("hadoop.security.auth_to_local", "hadoop.kms.authentication.kerberos.name.rules")
    cluster = start_cluster("--secure", "--kms", *SMALL, *(f"-D{key}={rules}" for key in keys))
    for words in ("-mkdir /shared", "-chmod 777 /shared", "-put - /shared/file"):
        output_of(run_hdfsd("dfs", *words.split(), stdin=b"text", env=cluster.env("hdfs")))
    return cluster


@pytest.fixture(scope="module")
def carol(
    secure: MiniCluster, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[dict[str, str]]:
    """The environment of a user of another realm, whose KDC does not know the cluster's hosts."""
    home, (port,) = tmp_path_factory.mktemp("staff"), free_ports(1)
    own = KRB5_CONF.format(realm=STAFF, host=HOST, port=port).partition("[domain_realm]")[0]
    (home / "kdc-only.conf").write_text(own)
    (home / "krb5.conf").write_text(own + secure.realm.krb5_conf.read_text())
    (home / "kdc.conf").write_text(
        KDC_CONF.format(realm=STAFF, bind=HOST, port=port, directory=home)
    )
    server = {"KRB5_CONFIG": f"{home}/kdc-only.conf", "KRB5_KDC_PROFILE": f"{home}/kdc.conf"}
    user = {"KRB5_CONFIG": f"{home}/krb5.conf", "KRB5CCNAME": f"{home}/tickets"}

    def run(variables: dict[str, str], name: str, *words: str, given: str = "") -> None:
        command, env = [program(name), *words], os.environ | variables
        subprocess.run(command, env=env, input=given.encode(), capture_output=True, check=True)

    run(server, "kdb5_util", "create", "-s", "-P", "example")
    run(
        server,
        "kadmin.local",
        given=f"{TRUST}\naddprinc -pw example carol\naddprinc -pw example hdfs\n",
    )
    secure.realm.administer(TRUST)
    (home / "conf").mkdir()
    for path in (secure.directory / "conf").glob("*.xml"):
        text = path.read_text().replace(str(secure.realm.krb5_conf), user["KRB5_CONFIG"])
        # She has the site files of her own realm's cluster, which differ only in the realm.
        (home / "conf" / path.name).write_text(text.replace(f"@{NAME}<", f"@{STAFF}<"))
    with Processes(home) as processes:
        processes.start("kdc", [program("krb5kdc"), "-n"], env=server).wait_for_port(port)
        run(user, "kinit", "carol", given="example\n")
        yield secure.env("alice") | user | {"HADOOP_CONF_DIR": f"{home}/conf"}


def use_every_client(cluster: MiniCluster, env: dict[str, str], name: str) -> None:
    def hdfsd(*words: str) -> str:
        return output_of(run_hdfsd(*words, stdin=b"text", env=env))

    web = f"swebhdfs://{cluster.api.url.partition('://')[2]}"
    hdfsd("dfs", "-put", "-", f"/shared/{name}")
    hdfsd("dfs", "-put", "-", f"{web}/shared/{name}-web")
    assert hdfsd("dfs", "-cat", f"{web}/shared/{name}") == "text"
    assert "HEALTHY" in hdfsd("fsck", "/shared")
    assert "Listing keys" in hdfsd("key", "list")
    done = subprocess.run([sys.executable, "-c", FSSPEC], env=env, capture_output=True, check=False)
    assert output_of(done) == "b'text'\n"


def test_a_user_of_a_trusted_realm_can_use_every_client(
    secure: MiniCluster, carol: dict[str, str]
) -> None:
    use_every_client(secure, carol, "carol")
    assert output_of(run_hdfsd("dfs", "-stat", "%u", "/shared/carol", env=carol)) == "carol\n"


def test_a_user_of_a_trusted_realm_can_use_httpfs(
    secure: MiniCluster, carol: dict[str, str], processes: Processes
) -> None:
    (port,) = free_ports(1)
    words = ("--config", secure.conf_dir, "httpfs", f"-Dhttpfs.http.port={port}")
    processes.hdfsd("httpfs", *words).wait_for_port(port)
    url = f"swebhdfs://localhost:{port}/shared/gateway"
    output_of(run_hdfsd("dfs", "-put", "-", url, stdin=b"text", env=carol))
    assert output_of(run_hdfsd("dfs", "-stat", "%u %b", url, env=carol)) == "carol 4\n"


def test_a_superuser_of_a_trusted_realm_reaches_every_daemon(
    secure: MiniCluster, carol: dict[str, str], tmp_path: Path
) -> None:
    env = carol | {"KRB5CCNAME": f"{tmp_path}/tickets"}
    kinit = [program("kinit"), f"hdfs@{STAFF}"]
    subprocess.run(kinit, env=env, input=b"example\n", capture_output=True, check=True)
    active, standby = secure.wait_for_active()["id"], secure.wait_for_standby()["id"]
    # As in Hadoop, only the NameNodes' pattern accepts every realm by default.
    pattern = f"-Ddfs.datanode.kerberos.principal.pattern=*@{NAME}"
    answers = {
        "dfsadmin -report": "Live datanodes (1)",
        f"dfsadmin {pattern} -getDatanodeInfo {secure.address('dn1')}": "Uptime",
        f"haadmin -failover {active} {standby}": "successful",
    }
    for daemon in ("nn1", "jn1", "dn1", "zkfc1"):
        server = secure.address(daemon, "http")
        answers[f"daemonlog -getlevel {server} hdfsd -protocol https"] = "Effective Level"
    for command, expected in answers.items():
        assert expected in output_of(run_hdfsd(*command.split(), env=env)), command


def test_a_pattern_that_excludes_the_other_realm_is_obeyed(carol: dict[str, str]) -> None:
    pattern = f"-Ddfs.namenode.kerberos.principal.pattern=*@{STAFF}"
    done = run_hdfsd("dfs", pattern, "-ls", "/", env=carol)
    assert (done.returncode, b"does not know the principal" in done.stderr) == (1, True)


def test_new_keys_cost_no_call(secure: MiniCluster) -> None:
    """Each daemon and the user still has tickets for the old keys when they next connect."""
    realm, env = secure.realm, secure.env("hdfs")
    use_every_client(secure, env, "before")
    services = ["nn/localhost", "jn/localhost", "dn/localhost", "HTTP/localhost", f"HTTP/{HOST}"]
    for service in services:
        realm.keytab(service).unlink(missing_ok=True)
    realm.administer(*(f'ktadd -k "{realm.keytab(name)}" {name}' for name in services))
    standby = secure.wait_for_standby()["id"]
    with secure.without(standby):
        use_every_client(secure, env, "during")
    secure.wait_for_state(standby, "STANDBY")
    with secure.without(secure.wait_for_active()["id"]):
        use_every_client(secure, env, "after")


def test_a_kms_without_kerberos_takes_requests_with_a_body(
    secure: MiniCluster, tmp_path: Path, processes: Processes
) -> None:
    host = "127.0.0.2"  # The KDC knows no principal for it.
    kms = Kms(tmp_path, {"hadoop.kms.http.host": host}, host=host)
    processes.hdfsd("kms", "--config", kms.conf, "kms").wait_for_output("the KMS serves")
    words = ("key", "create", "sales", "-provider", kms.uri)
    assert "sales has been" in output_of(run_hdfsd(*words, env=secure.env("alice")))


@pytest.mark.parametrize(
    ("host", "binds_wildcard", "source"),
    [("127.0.0.2", False, "127.0.0.2"), ("127.0.0.2", True, HOST), ("::1", False, HOST)],
)
def test_a_daemon_connects_from_the_address_in_its_principal(
    host: str, binds_wildcard: bool, source: str
) -> None:
    settings = SecuritySettings(kerberos=True, keytab=Keytab("unused", f"dn/{host}@{NAME}"))
    network = TcpNetwork(RealLogin(replace(settings, binds_wildcard=binds_wildcard)))

    class Link(asyncio.Protocol):
        def connection_made(self, transport: asyncio.BaseTransport) -> None:
            self.source = transport.get_extra_info("sockname")[0]
            self.transport = transport

    async def connect() -> str:
        with socket.create_server((HOST, 0)) as server:
            link = await network.connect(Address(*server.getsockname()), Link, deadline_ms=60_000)
            link.transport.close()
            await asyncio.sleep(0)
            return str(link.source)

    assert asyncio.run(connect()) == source
