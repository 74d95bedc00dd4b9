"""Logins to Debian's ZooKeeper: with Kerberos, also over TLS, with a password, and without SASL."""

from __future__ import annotations

import asyncio
import logging
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.znode_owners import ZnodeOwners
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.shared_logins import OF_KMS
from hdfsd.base.errors import ConfigError, ConnectFailed, StorageError
from hdfsd.base.ports.coordination import Coordination, SessionState
from hdfsd.base.ports.znode_acl import parse_acl
from hdfsd.base.ports.znodes import Create, Znodes
from hdfsd.daemons import failover
from hdfsd.daemons.lock_choice import coordination_of
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.network import TcpNetwork
from hdfsd.io.zookeeper.closing import acl_at
from hdfsd.io.zookeeper.connection import ConnectionHandler
from hdfsd.io.zookeeper.sasl import SaslConnection, ZooKeeperLogin
from hdfsd.protocol.security.tokens.znode_formats import CookieSecrets, write_secrets
from hdfsd.protocol.security.zookeeper_login import (
    DIGEST_MODULE,
    JAAS_PROPERTY,
    KERBEROS_MODULE,
    Password,
)
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.support.certificates import authority, issue
from tests.support.real.kdc import login_as
from tests.support.real.kms import Kms, kerberos_site
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.unreliable_port import UnreliablePort
from tests.support.real.zookeeper import (
    SASL_LINES,
    ZooKeeper,
    is_serving,
    jaas_section,
    write_zoo_cfg,
)
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.zookeeper]

ONLY_NN = {"ha.zookeeper.acl": "sasl:nn:cdrwa"}
OPEN, CLOSED = "world:anyone:cdrwa", "world:anyone:r,sasl:nn:cdrwa"
UseJaas = Callable[..., None]


@dataclass(slots=True)
class Server:
    """A ZooKeeper whose JAAS file is in `root`, with a plain port and one for TLS."""

    command: list[str]
    root: Path
    port: int
    tls_port: int
    process: Process | None = None

    def start(self) -> None:
        self.process = Process(self.command, self.root / "zookeeper.log")
        self.process.wait_for("serving", lambda: is_serving(self.port))

    def kill(self) -> None:
        assert self.process is not None
        self.process.close()


@contextmanager
def running(command: list[str], root: Path, jaas: str, *options: str) -> Iterator[Server]:
    ours, (port, tls_port) = authority("ours"), free_ports(2)
    (root / "trust.pem").write_bytes(ours.certificate_pem())
    (root / "server.pem").write_bytes(issue("server", ours).pem())
    (root / "jaas.conf").write_text(jaas)
    conf = write_zoo_cfg(
        root / "data",
        *(f"clientPort={port}", f"clientPortAddress={HOST}", *SASL_LINES),
        *(f"secureClientPort={tls_port}", f"secureClientPortAddress={HOST}"),
        "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory",
        *(f"ssl.keyStore.location={root}/server.pem", "ssl.clientAuth=none"),
    )
    java = [command[0], f"-D{JAAS_PROPERTY}={root}/jaas.conf", *options]
    server = Server([*java, *command[1:], str(conf)], root, port, tls_port)
    try:
        server.start()
        yield server
    finally:
        server.kill()


@pytest.fixture(scope="module")
def kerberised(
    realm: Realm, zookeeper_command: list[str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Server]:
    """A server that serves only clients with a Kerberos login."""
    jaas = jaas_section("Server", realm.keytab("zookeeper"), "zookeeper/localhost")
    options = (
        f"-Djava.security.krb5.conf={realm.krb5_conf}",
        "-Dzookeeper.sessionRequireClientSASLAuth=true",
    )
    with running(zookeeper_command, tmp_path_factory.mktemp("zk"), jaas, *options) as server:
        yield server


@pytest.fixture
def use_jaas(realm: Realm, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> UseJaas:
    """Names a JAAS file with this text, and further options, in HDFS_ZKFC_OPTS."""

    def use(text: str, *options: str) -> None:
        (tmp_path / "jaas.conf").write_text(text)
        own = f"-D{JAAS_PROPERTY}={tmp_path}/jaas.conf -Djava.security.krb5.conf={realm.krb5_conf}"
        monkeypatch.setenv("HDFS_ZKFC_OPTS", " ".join(("-Xmx1g", own, *options)))

    return use


def site(port: int, realm: Realm | None = None) -> dict[str, str]:
    """Returns the settings of a controller, whose cluster uses Kerberos if it has a realm."""
    values = {
        "dfs.nameservices": "ns1",
        "dfs.ha.namenodes.ns1": "nn1,nn2",
        "dfs.ha.namenode.id": "nn1",
        "dfs.namenode.rpc-address.ns1.nn1": "localhost:8020",
        "dfs.namenode.rpc-address.ns1.nn2": "localhost:8021",
        "dfs.ha.automatic-failover.enabled": "true",
        "ha.zookeeper.quorum": f"{HOST}:{port}",
        "ha.zookeeper.session-timeout.ms": "120000",
    }
    if realm is None:
        return values
    return values | {
        "hadoop.security.authentication": "kerberos",
        "hdfsd.kerberos.krb5.conf": str(realm.krb5_conf),
        "dfs.namenode.kerberos.principal": f"nn/_HOST@{NAME}",
        "dfs.namenode.keytab.file": str(realm.keytab("nn")),
    }


def lock_of(values: dict[str, str]) -> Coordination:
    conf = Configuration.parse([], values)
    return coordination_of(FailoverSettings.from_configuration(conf, lambda _: True))[0]


def take_lock(values: dict[str, str]) -> None:
    """Formats the znodes and wins the election."""

    async def story() -> None:
        lock = lock_of(values)
        try:
            await lock.open(lambda _: None)
            await lock.format()
            assert await lock.try_lock(b"nn1")
        finally:
            await lock.close()

    asyncio.run(story())


def test_the_keytab_of_the_namenode_opens_its_acl(
    kerberised: Server, realm: Realm, use_jaas: UseJaas
) -> None:
    values = site(kerberised.port, realm) | ONLY_NN
    words = [word for key, value in values.items() for word in ("-D", f"{key}={value}")]
    assert failover.main([*words, "-formatZK", "-force"]) == 0
    take_lock(values)

    use_jaas(jaas_section("Client", realm.keytab("bob"), "bob"))
    with pytest.raises(StorageError, match=r"the right .* is missing"):
        take_lock(values)


def test_a_jaas_file_with_a_keytab_or_a_ticket_cache(
    kerberised: Server, realm: Realm, use_jaas: UseJaas
) -> None:
    values = site(kerberised.port) | ONLY_NN
    keytab = jaas_section("Own", realm.keytab("nn"), f"nn/localhost@{NAME}")
    use_jaas(keytab, "-Dzookeeper.sasl.clientconfig=Own")
    take_lock(values)
    cache = f'useTicketCache=true ticketCache="{realm.kinit("nn/localhost")}"'
    use_jaas(f"Client {{ {KERBEROS_MODULE} required {cache}; }};")
    take_lock(values)


def test_sasl_inside_tls(kerberised: Server, realm: Realm) -> None:
    tls = {
        "hadoop.zk.ssl.enabled": "true",
        "hadoop.zk.ssl.truststore.location": f"{kerberised.root}/trust.pem",
    }
    take_lock(site(kerberised.tls_port, realm) | ONLY_NN | tls)


@pytest.mark.parametrize(
    ("option", "message"),
    [
        ("zookeeper.sasl.client=false", "without a SASL login.*HDFS_ZKFC_OPTS"),
        ("zookeeper.sasl.client.username=zk", "zk/localhost@HDFSD.TEST: the KDC does not know"),
        ("zookeeper.sasl.client.canonicalize.hostname=false", f"zookeeper/{HOST}: the KDC does"),
        ("zookeeper.server.principal=jn/localhost", "the server refuses the credentials"),
    ],
)
def test_a_failed_login_names_its_cause(
    kerberised: Server, realm: Realm, use_jaas: UseJaas, option: str, message: str
) -> None:
    use_jaas(jaas_section("Client", realm.keytab("nn"), "nn/localhost"), f"-D{option}")
    with pytest.raises(StorageError, match=message):
        take_lock(site(kerberised.port) | ONLY_NN)


def test_a_login_waits_for_a_kdc_that_is_away(
    kerberised: Server, realm: Realm, use_jaas: UseJaas, tmp_path: Path
) -> None:
    away = tmp_path / "krb5.conf"
    away.write_text(realm.krb5_conf.read_text().replace(f":{realm.port}", f":{free_ports(1)[0]}"))
    jaas = jaas_section("Client", realm.keytab("nn"), "nn/localhost")
    use_jaas(jaas, f"-Djava.security.krb5.conf={away}")
    with pytest.raises(ConnectFailed, match="no ZooKeeper of"):
        take_lock(site(kerberised.port) | {"ha.zookeeper.session-timeout.ms": "500"})


def test_a_bad_jaas_file_is_named(use_jaas: UseJaas, tmp_path: Path) -> None:
    use_jaas("Client {")
    with pytest.raises(ConfigError, match=r"jaas\.conf .*: line 1: expected"):
        lock_of(site(1))
    (tmp_path / "jaas.conf").unlink()
    with pytest.raises(ConfigError, match="can't read the JAAS file"):
        lock_of(site(1))


def test_the_znodes_of_a_journal_use_the_login_of_the_process(
    kerberised: Server, realm: Realm
) -> None:
    async def story() -> None:
        ports = RealPorts(network=TcpNetwork(login_as(realm, "alice")))
        znodes = ports.znodes(f"{HOST}:{kerberised.port}", session_ms=60_000, patience_ms=60_000)
        try:
            await znodes.ensure("/ledgers/available")
            assert await znodes.children("/ledgers") == ["available"]
        finally:
            await znodes.close()

    asyncio.run(story())


@contextmanager
def stranger(server: Server, realm: Realm) -> Iterator[KazooClient]:
    """Yields a client of bob, who owns no znodes."""
    client = KazooClient(
        f"{HOST}:{server.port}", handler=ConnectionHandler(session_timeout_ms=60_000, servers=1)
    )
    ready = threading.Event()
    login = ZooKeeperLogin(login_as(realm, "bob").settings, {}, is_required=True)
    SaslConnection(client, login, ready.set, lambda _: None)
    client.start(60)
    assert ready.wait(60)
    try:
        yield client
    finally:
        client.stop()
        client.close()


async def has_acl(client: KazooClient, path: str, acl: str) -> None:
    wanted = frozenset(parse_acl(acl))
    await asyncio.to_thread(wait_for, f"{acl} on {path}", lambda: acl_at(client, path) == wanted)


def test_a_new_election_is_closed_until_the_site_opens_it(kerberised: Server, realm: Realm) -> None:
    values = site(kerberised.port, realm) | {"ha.zookeeper.parent-znode": "/new"}
    take_lock(values)
    with stranger(kerberised, realm) as bob:
        with pytest.raises(NoAuthError):
            bob.create("/new/ns1/ActiveBreadCrumb")

        async def story() -> None:
            lock = lock_of(values | {"ha.zookeeper.acl": OPEN})
            try:
                await lock.open(lambda _: None)
                assert await lock.try_lock(b"nn1")
                await has_acl(bob, "/new/ns1", OPEN)
            finally:
                await lock.close()

        asyncio.run(story())


def test_an_open_election_closes_when_all_controllers_have_logged_in(
    kerberised: Server, realm: Realm
) -> None:
    values = site(kerberised.port, realm) | {"ha.zookeeper.parent-znode": "/old"}
    take_lock(values | {"ha.zookeeper.acl": OPEN})
    take_lock(values)  # A format waits for the other controller too, which may be Hadoop's.

    async def story(bob: KazooClient) -> None:
        first, second = (lock_of(values | {"dfs.ha.namenode.id": one}) for one in ("nn1", "nn2"))
        try:
            await first.open(lambda _: None)
            assert await first.try_lock(b"nn1")
            await first.write_breadcrumb(b"nn1", None)
            bob.set("/old/ns1/ActiveBreadCrumb", b"nn1")
            await second.open(lambda _: None)
            assert not await second.try_lock(b"nn2")
            for name in ("", "/ActiveBreadCrumb", "/ActiveStandbyElectorLock"):
                await has_acl(bob, f"/old/ns1{name}", CLOSED)
            assert bob.get("/old/ns1/ActiveBreadCrumb")[0] == b"nn1"
            await first.delete_breadcrumb(1)
            assert await second.try_lock(b"nn2")
            await second.write_breadcrumb(b"nn2", None)
            await has_acl(bob, "/old/ns1/ActiveBreadCrumb", CLOSED)
            await has_acl(bob, "/old", OPEN)  # Other clusters may share the parent.
        finally:
            await first.close()
            await second.close()

    with stranger(kerberised, realm) as bob:
        asyncio.run(story(bob))


def test_the_znodes_of_a_journal_close_too(kerberised: Server, realm: Realm) -> None:
    conf = Configuration.parse([], site(kerberised.port, realm))
    ports = RealPorts(network=TcpNetwork(login_as(realm, "nn")))

    def znodes_of(node_id: str) -> Znodes:
        owners = ZnodeOwners.of(conf, "ns1", node_id)
        assert owners is not None
        limits = {"session_ms": 60_000, "patience_ms": 60_000}
        return ports.znodes(f"{HOST}:{kerberised.port}", owned=("/journal", owners), **limits)

    async def story(bob: KazooClient) -> None:
        bob.ensure_path("/journal/ledgers/old")
        first, second = znodes_of("nn1"), znodes_of("nn2")
        try:
            assert await first.children("/journal/ledgers") == ["old"]
            assert await second.children("/journal/ledgers") == ["old"]
            await has_acl(bob, "/journal/ledgers/old", CLOSED)
            await first.ensure("/bookies/00")
            steps = [Create("/journal/ledgers/new", b""), Create("/bookies/00/L1", b"")]
            assert await first.commit(steps)
            await has_acl(bob, "/journal/ledgers/new", CLOSED)
            await has_acl(bob, "/bookies/00/L1", OPEN)  # BookKeeper's recovery changes ledgers.
        finally:
            await first.close()
            await second.close()

    with stranger(kerberised, realm) as bob:
        asyncio.run(story(bob))


def test_a_kms_with_a_login_closes_the_secret_that_was_open(
    kerberised: Server, realm: Realm, tmp_path: Path
) -> None:
    own = {
        "connection.string": f"{HOST}:{kerberised.port}",
        "path": "/kms/secret",
        "kerberos.keytab": str(realm.keytab("nn")),
        "kerberos.principal": "nn/localhost",
    }
    keys = {f"{OF_KMS.secret}.zookeeper.{key}": text for key, text in own.items()}

    def is_refused(path: str) -> bool:
        with suppress(NoAuthError):
            return not bob.get(path)
        return True

    with stranger(kerberised, realm) as bob:
        secret = write_secrets(CookieSecrets(bytes(32), bytes(32), b"", 2**62))
        bob.create("/kms/secret", secret, makepath=True)
        with Kms(tmp_path, kerberos_site(realm) | keys | {OF_KMS.secret: "zookeeper"}) as kms:
            kms.process.wait_for("an ACL", lambda: is_refused("/kms/secret") and is_refused("/kms"))


def test_a_session_logs_in_again_after_its_ticket_has_expired(
    kerberised: Server, realm: Realm, use_jaas: UseJaas, caplog: pytest.LogCaptureFixture
) -> None:
    life_s = 4
    realm.add("brief")
    realm.administer(f'modprinc -maxlife "{life_s} seconds" brief')
    use_jaas(jaas_section("Client", realm.keytab("brief"), "brief"))
    own = {"ha.zookeeper.acl": "sasl:brief:cdrwa", "ha.zookeeper.parent-znode": "/brief"}

    async def story() -> None:
        lock, states = lock_of(site(kerberised.port) | own), asyncio.Queue[SessionState]()
        try:
            await lock.open(states.put_nowait)
            expiry_s = time.monotonic() + life_s
            await lock.format()
            assert await lock.try_lock(b"nn1")
            kerberised.kill()
            await asyncio.sleep(expiry_s - time.monotonic())
            kerberised.start()
            seen = [await states.get() for _ in range(3)]
            assert seen == [SessionState.CONNECTED, SessionState.SUSPENDED, SessionState.CONNECTED]
            view = await lock.read_lock()
            assert view is not None
            assert view.mine
        finally:
            await lock.close()

    with caplog.at_level(logging.INFO):
        asyncio.run(story())
    assert caplog.text.count(f"as brief@{NAME}") == 2


def test_a_session_outlives_a_new_key_of_its_server(
    kerberised: Server, realm: Realm, use_jaas: UseJaas
) -> None:
    use_jaas(jaas_section("Client", realm.keytab("nn"), "nn/localhost"))
    values = site(kerberised.port) | ONLY_NN
    take_lock(values)

    async def story() -> None:
        lock, states = lock_of(values), asyncio.Queue[SessionState]()
        try:
            await lock.open(states.put_nowait)
            assert await lock.try_lock(b"nn1")
            kerberised.kill()
            realm.keytab("zookeeper").unlink()
            realm.administer(f'ktadd -k "{realm.keytab("zookeeper")}" zookeeper/localhost')
            kerberised.start()
            assert await states.get() is SessionState.CONNECTED
            while (state := await states.get()) is SessionState.SUSPENDED:
                pass
            assert state is SessionState.CONNECTED
            await lock.read_breadcrumb()
        finally:
            await lock.close()

    asyncio.run(story())


@pytest.mark.soak
def test_an_optional_login_does_not_wait_for_a_silent_kdc(
    zookeeper: ZooKeeper, realm: Realm, tmp_path: Path
) -> None:
    with UnreliablePort(realm.port) as kdc:
        kdc.set(is_silent=True)
        text = realm.krb5_conf.read_text().replace(f":{realm.port}", f":{kdc.port}")
        (tmp_path / "krb5.conf").write_text(text)
        own = {
            "hdfsd.kerberos.krb5.conf": str(tmp_path / "krb5.conf"),
            "ha.zookeeper.session-timeout.ms": "10000",
        }
        take_lock(site(zookeeper.port, realm) | own)


@pytest.mark.parametrize("service", ["zookeeper", "unknown"])
def test_only_a_required_login_needs_sasl_in_the_server(
    zookeeper: ZooKeeper, realm: Realm, monkeypatch: pytest.MonkeyPatch, service: str
) -> None:
    monkeypatch.setenv("HDFS_ZKFC_OPTS", f"-Dzookeeper.sasl.client.username={service}")
    take_lock(site(zookeeper.port, realm))
    with pytest.raises(StorageError, match=r"the server has no SASL|the KDC does not know"):
        take_lock(site(zookeeper.port, realm) | ONLY_NN)


def test_a_server_gets_a_refused_password_again_only_after_a_change() -> None:
    in_file = Password("nn", "former")
    login = ZooKeeperLogin(in_file, {}, is_required=True, read_again=lambda: in_file)
    login.has_worked = True
    login.record_answer(("one", 1), "refused")
    login.check_password(("other", 1))
    with pytest.raises(ConnectFailed, match="repeated only rarely"):
        login.check_password(("one", 1))
    in_file = Password("nn", "new")
    login.check_password(("one", 1))


def test_a_server_with_passwords(
    zookeeper_command: list[str],
    realm: Realm,
    use_jaas: UseJaas,
    tmp_path: Path,
    caplog: pytest.LogCaptureFixture,
) -> None:
    def client(password: str) -> str:
        return f'Client {{ {DIGEST_MODULE} required username="nn" password="{password}"; }};'

    (tmp_path / "zk").mkdir()
    jaas = f'Server {{ {DIGEST_MODULE} required user_nn="se cret"; }};'
    with running(zookeeper_command, tmp_path / "zk", jaas) as server:
        # This server refuses the NameNode's ticket, which open znodes do not need.
        take_lock(site(server.port, realm))
        use_jaas(client("se cret"))
        with caplog.at_level(1):
            take_lock(site(server.port) | ONLY_NN | {"ha.zookeeper.auth": "digest:a:hidden"})
        assert "Sending request" in caplog.text
        assert [text for text in ("hidden", "response=", "passwd") if text in caplog.text] == []
        use_jaas(client("wrong"))
        with pytest.raises(StorageError, match="the server refuses the credentials"):
            take_lock(site(server.port) | ONLY_NN)
