"""The election's lock in a real ZooKeeper that accepts only TLS with client certificates."""

from __future__ import annotations

import asyncio
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.security import SecuritySettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.errors import ConnectFailed, HdfsdError
from hdfsd.base.ids import Address
from hdfsd.daemons import failover
from hdfsd.daemons.lock_choice import coordination_of
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.locks.zookeeper import ZooKeeperCoordination
from hdfsd.tools.doctor.collector import members
from hdfsd.tools.doctor.commands.doctor import tls_questions
from hdfsd.tools.doctor.commands.stop_survey import LockQuestions
from hdfsd.tools.doctor.description import Reply
from hdfsd.tools.doctor.ensembles import Ensemble
from hdfsd.tools.doctor.questions import Questions
from tests.support.certificates import authority, issue
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.zookeeper import write_zoo_cfg

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

PASSWORD = "changeit"


@dataclass(slots=True)
class SecureZooKeeper:
    root: Path
    port: int

    def options(self, trust: str, own: str) -> dict[str, str]:
        """The configuration, under Hadoop's keys."""
        # A client that is refused keeps trying for the length of a session.
        is_accepted = own and trust.startswith("trust")
        values = {
            "dfs.nameservices": "ns1",
            "dfs.ha.namenodes.ns1": "nn1,nn2",
            "dfs.ha.namenode.id": "nn1",
            "dfs.namenode.rpc-address.ns1.nn1": f"{HOST}:8020",
            "dfs.namenode.rpc-address.ns1.nn2": f"{HOST}:8021",
            "dfs.ha.automatic-failover.enabled": "true",
            "ha.zookeeper.quorum": f"{HOST}:{self.port}",
            "ha.zookeeper.session-timeout.ms": "30000" if is_accepted else "3000",
            "hadoop.zk.ssl.enabled": "true",
            "hadoop.zk.ssl.truststore.location": f"{self.root}/{trust}",
            "hadoop.zk.ssl.truststore.password": PASSWORD,
        }
        if own:
            values["hadoop.zk.ssl.keystore.location"] = f"{self.root}/{own}"
            values["hadoop.zk.ssl.keystore.password"] = PASSWORD
        return values

    def lock(self, trust: str, own: str) -> ZooKeeperCoordination:
        conf = Configuration.parse([], self.options(trust, own))
        made, _ = coordination_of(FailoverSettings.from_configuration(conf, lambda _: True))
        assert isinstance(made, ZooKeeperCoordination)
        return made


@pytest.fixture(scope="module")
def secure(
    tmp_path_factory: pytest.TempPathFactory, zookeeper_command: list[str]
) -> Iterator[SecureZooKeeper]:
    root = tmp_path_factory.mktemp("secure")
    ours, others = authority("ours"), authority("others")
    (root / "trust.pem").write_bytes(ours.certificate_pem())
    (root / "others.pem").write_bytes(others.certificate_pem())
    (root / "server.pem").write_bytes(issue("server", ours).pem())
    (root / "client.pem").write_bytes(issue("client", ours).pem())
    (root / "client.p12").write_bytes(issue("client", ours).pkcs12(PASSWORD))
    for kind, name in (("PKCS12", "trust.p12"), ("JKS", "trust.jks")):
        command = ["keytool", "-importcert", "-noprompt", "-alias", "ca", "-file", "trust.pem"]
        command += ["-keystore", name, "-storetype", kind, "-storepass", PASSWORD]
        subprocess.run(command, check=True, cwd=root, capture_output=True)
    (port,) = free_ports(1)
    conf = write_zoo_cfg(
        root / "data",
        f"secureClientPort={port}",
        f"secureClientPortAddress={HOST}",
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        f"ssl.keyStore.location={root}/server.pem",
        f"ssl.trustStore.location={root}/trust.pem",
        "ssl.clientAuth=need",
    )
    found = SecureZooKeeper(root, port)
    with Process([*zookeeper_command, conf], root / "zookeeper.log") as server:
        server.wait_for_port(port)
        server.wait_for("a session", lambda: asyncio.run(_serves(found)))
        yield found


async def _serves(secure: SecureZooKeeper) -> bool:
    lock = secure.lock("trust.pem", "client.pem")
    try:
        await lock.open(lambda _: None)
    except HdfsdError:
        return False
    finally:
        await lock.close()
    return True


@pytest.mark.parametrize("trust", ["trust.pem", "trust.p12", "trust.jks"])
@pytest.mark.parametrize("own", ["client.pem", "client.p12"])
def test_lock_and_breadcrumb(secure: SecureZooKeeper, trust: str, own: str) -> None:
    async def story() -> None:
        one, two = secure.lock(trust, own), secure.lock(trust, own)
        try:
            await one.open(lambda _: None)
            await two.open(lambda _: None)
            await one.format()
            assert await one.try_lock(b"one")
            await one.write_breadcrumb(b"one" * 10_000, None)
            assert not await two.try_lock(b"two")
            changed = asyncio.Event()
            assert await two.read_lock(changed.set) is not None
            found = await two.read_breadcrumb()
            assert found is not None
            assert found.data == b"one" * 10_000
            await one.close()
            await changed.wait()
            assert await two.try_lock(b"two")
        finally:
            await one.close()
            await two.close()

    asyncio.run(story())


@pytest.mark.parametrize(
    ("trust", "own", "said"),
    [
        ("others.pem", "client.pem", "unable to get local issuer certificate"),
        ("trust.pem", "", "no ZooKeeper of .* answered"),
    ],
)
def test_who_is_not_trusted_gets_no_session(
    secure: SecureZooKeeper, trust: str, own: str, said: str
) -> None:
    async def story() -> None:
        lock = secure.lock(trust, own)
        with pytest.raises(ConnectFailed, match=said):
            await lock.open(lambda _: None)

    asyncio.run(story())


def test_formatting_through_the_command(secure: SecureZooKeeper) -> None:
    def run(trust: str, own: str) -> int:
        values = secure.options(trust, own) | {"ha.zookeeper.parent-znode": "/by-command"}
        words = [word for key, value in values.items() for word in ("-D", f"{key}={value}")]
        return failover.main([*words, "-formatZK", "-nonInteractive"])

    assert run("trust.p12", "client.p12") == 0
    assert run("trust.p12", "client.p12") == failover.FORMAT_DENIED
    assert run("others.pem", "client.p12") == failover.NO_LOCK_SERVICE


def test_java_properties_turn_tls_on(
    secure: SecureZooKeeper, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(
        "HDFS_ZKFC_OPTS",
        f"-Dzookeeper.client.secure=true -Dzookeeper.ssl.keyStore.password={PASSWORD}"
        f" -Dzookeeper.ssl.keyStore.location={secure.root}/client.p12"
        f" -Dzookeeper.ssl.trustStore.location={secure.root}/trust.pem",
    )
    values = secure.options("trust.pem", "client.p12") | {"ha.zookeeper.parent-znode": "/by-java"}
    words = [f"-D{key}={value}" for key, value in values.items() if "zk.ssl" not in key]
    assert failover.main([*words, "-formatZK", "-nonInteractive"]) == 0


def test_a_renewed_certificate_is_used_without_a_restart(secure: SecureZooKeeper) -> None:
    store = secure.root / "renewed.pem"
    store.write_bytes(issue("client", authority("former")).pem())
    lock = secure.lock("trust.pem", store.name)
    store.write_bytes((secure.root / "client.pem").read_bytes())

    async def story() -> None:
        try:
            await lock.open(lambda _: None)
            assert lock.session_id is not None
        finally:
            await lock.close()

    asyncio.run(story())


def test_the_doctor_asks_for_the_mode_through_tls(secure: SecureZooKeeper) -> None:
    async def mode(trust: str) -> Reply[str]:
        ports = RealPorts()
        ask = tls_questions(Configuration.parse([], secure.options(trust, "client.p12")))
        questions = Questions(
            ports.network, ports.http_client, ports.dice, ports.clock, "ann", 30_000, (), ask
        )
        return await questions.zookeeper(Address(HOST, secure.port), tls=True)

    assert asyncio.run(mode("trust.pem")).value == "standalone"
    assert "certificate verify failed" in asyncio.run(mode("others.pem")).detail


def test_ok_to_stop_sees_the_quorum_only_with_a_session(secure: SecureZooKeeper) -> None:
    def ask(trust: str, timeout_ms: int) -> Ensemble | None:
        conf = Configuration.parse([], secure.options(trust, "client.p12"))
        questions = LockQuestions(SecuritySettings(), str.__eq__, timeout_ms)
        return asyncio.run(questions.election(conf, members(conf)[0].namenodes[0].addresses, ()))

    assert ask("trust.p12", 30_000) == Ensemble("ZooKeeper", 1, {HOST}, [(HOST, HOST)], [])
    untrusted = ask("others.pem", 500)
    assert untrusted is not None
    assert "no server answers" in untrusted.doubt


def test_plain_against_tls_says_what_to_look_at(secure: SecureZooKeeper) -> None:
    async def story() -> None:
        lock = ZooKeeperCoordination(f"{HOST}:{secure.port}", "/x", session_timeout_ms=1000, acl=())
        with pytest.raises(ConnectFailed, match="no ZooKeeper of"):
            await lock.open(lambda _: None)

    asyncio.run(story())
