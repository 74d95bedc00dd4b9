"""Hadoop's client at two KMS and at two HttpFS servers that share a ZooKeeper with Kerberos."""

from __future__ import annotations

import http.client
from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import pytest

from hdfsd.protocol.security.zookeeper_login import JAAS_PROPERTY
from tests.interop.hadoop import Hadoop
from tests.interop.hadoop_kms import HadoopKms
from tests.support.real.commands import run_hdfsd
from tests.support.real.kms import Kms, kerberos_site
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process
from tests.support.real.zookeeper import SASL_LINES, ZooKeeper, jaas_section

pytestmark = [pytest.mark.interop, pytest.mark.zookeeper, pytest.mark.timeout(600)]

Java = Callable[[str, str], str]
KMS, HTTPFS = "hadoop.kms.authentication.", "httpfs.authentication."


@dataclass(frozen=True)
class Server:
    uri: str
    port: int
    page: str
    """A request that needs credentials."""

    @classmethod
    def of(cls, kms: Kms) -> Server:
        return cls(kms.uri, kms.port, "/kms/v1/keys/names")

    def cookie(self, java: Java) -> str:
        return java("cookie", f"http://localhost:{self.port}{self.page}")

    def status(self, cookie: str) -> int:
        with closing(http.client.HTTPConnection(HOST, self.port, timeout=120)) as connection:
            connection.request("GET", self.page, headers={"Cookie": f'hadoop.auth="{cookie}"'})
            return connection.getresponse().status


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--secure", *SMALL)


@pytest.fixture(scope="module")
def quorum(
    secure: MiniCluster, zookeeper_command: list[str], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[str]:
    root, realm = tmp_path_factory.mktemp("zookeeper"), secure.realm
    jaas = root / "jaas.conf"
    jaas.write_text(jaas_section("Server", realm.keytab("zookeeper"), "zookeeper/localhost"))
    options = (f"-D{JAAS_PROPERTY}={jaas}", f"-Djava.security.krb5.conf={realm.krb5_conf}")
    command = [zookeeper_command[0], *options, *zookeeper_command[1:]]
    with ZooKeeper(command, root, lines=SASL_LINES) as server:
        server.wait_until_serving()
        yield f"localhost:{server.port}"


@pytest.fixture(scope="module")
def java(module_hadoop: Hadoop, secure: MiniCluster) -> Java:
    options = {"env": secure.env("alice"), "stdin": True, "stdout": True}
    process = module_hadoop.start("client", secure.api.conf_dir, "SharedLogins", **options)

    def ask(verb: str, uri: str) -> str:
        process.stdin.write(f"{verb} {uri}\n".encode())
        return process.read_line().strip()

    return ask


def shared(prefix: str, secure: MiniCluster, quorum: str, znode: str) -> dict[str, str]:
    signer = f"{prefix}signer.secret.provider"
    return {
        signer: "zookeeper",
        f"{signer}.zookeeper.connection.string": quorum,
        f"{signer}.zookeeper.path": f"/{znode}/secret",
        f"{signer}.zookeeper.auth.type": "sasl",
        f"{signer}.zookeeper.kerberos.principal": "httpfs/localhost",
        f"{signer}.zookeeper.kerberos.keytab": str(secure.realm.keytab("httpfs")),
        f"{prefix}zk-dt-secret-manager.enable": "true",
        f"{prefix}zk-dt-secret-manager.znodeWorkingPath": znode,
        f"{prefix}zk-dt-secret-manager.zkSessionTimeout": "120000",
        f"{prefix}zk-dt-secret-manager.zkConnectionTimeout": "120000",
    }


def check_pair(java: Java, first: Server, second: Server, restart: Callable[[], None]) -> None:
    cookie = first.cookie(java)
    assert (second.status(cookie), second.status(cookie.replace("alice", "bob"))) == (200, 401)
    assert java("issue", first.uri) == "ok"
    assert [java(verb, second.uri) for verb in ("use", "renew")] == ["ok", "ok"]
    restart()
    for server in (first, second):
        assert (java("use", server.uri), server.status(cookie)) == ("ok", 200)
    assert java("cancel", second.uri) == "ok"
    for server in (first, second):
        assert "can't be found in cache" in java("use", server.uri)
        assert "unknown token" in java("renew", server.uri)


@pytest.mark.soak
def test_two_kms_servers(java: Java, secure: MiniCluster, quorum: str, tmp_path: Path) -> None:
    def restart() -> None:
        for kms in (one, two):
            kms.process.close()
        for kms in (one, two):
            kms.start()

    site = kerberos_site(secure.realm) | shared(KMS, secure, quorum, "kms")
    with Kms(tmp_path / "1", site) as one, Kms(tmp_path / "2", site) as two:
        check_pair(java, Server.of(one), Server.of(two), restart)

    without_login = f"{KMS}signer.secret.provider.zookeeper.auth.type=none"
    done = run_hdfsd("--config", str(one.conf), "kms", "-D", without_login)
    assert done.returncode != 0
    assert b"ZooKeeper refuses /kms/secret (NoAuthError): compare hadoop.kms." in done.stderr


def test_two_httpfs_servers(java: Java, secure: MiniCluster, quorum: str, tmp_path: Path) -> None:
    def restart() -> None:
        while running:
            running.pop().close()
        for port in ports:
            keys = {**site, "httpfs.http.port": port}
            options = (f"-D{key}={value}" for key, value in keys.items())
            running.append(secure.spawn(f"httpfs{port}", "httpfs", *options))
        for process, port in zip(running, ports, strict=True):
            process.wait_for_port(port)

    ports, running = free_ports(2), list[Process]()
    # The tokens have their own connection here, and the cookies' secret is in a file.
    (tmp_path / "secret").write_text("only for these two")
    site = {
        "httpfs.ssl.enabled": "false",
        f"{HTTPFS}signature.secret.file": str(tmp_path / "secret"),
        f"{HTTPFS}zk-dt-secret-manager.enable": "true",
        f"{HTTPFS}zk-dt-secret-manager.zkConnectionString": quorum,
        f"{HTTPFS}zk-dt-secret-manager.zkAuthType": "sasl",
        f"{HTTPFS}zk-dt-secret-manager.kerberos.principal": "httpfs/localhost",
        f"{HTTPFS}zk-dt-secret-manager.kerberos.keytab": str(secure.realm.keytab("httpfs")),
        f"{HTTPFS}zk-dt-secret-manager.zkSessionTimeout": "120000",
        f"{HTTPFS}zk-dt-secret-manager.zkConnectionTimeout": "120000",
    }
    page = "/webhdfs/v1/user/alice?op=LISTSTATUS"
    first, second = (Server(f"webhdfs://localhost:{port}", port, page) for port in ports)
    restart()
    check_pair(java, first, second, restart)

    site |= shared(HTTPFS, secure, quorum, "httpfs")
    from_file = first.cookie(java)
    restart()
    assert (second.status(first.cookie(java)), second.status(from_file)) == (200, 401)


@pytest.mark.soak
def test_hadoops_kms_serves_beside_ours(
    java: Java,
    hadoop: Hadoop,
    secure: MiniCluster,
    quorum: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.delenv("HADOOP_USER_NAME")
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djava.security.krb5.conf={secure.realm.krb5_conf}")
    site = kerberos_site(secure.realm) | shared(KMS, secure, quorum, "mixed")
    with Kms(tmp_path, site) as own, HadoopKms(hadoop, site) as other:
        ours, theirs = Server.of(own), Server.of(other)
        for first, second in ((ours, theirs), (theirs, ours)):
            assert second.status(first.cookie(java)) == 200
            assert java("issue", first.uri) == "ok"
            assert [java(verb, second.uri) for verb in ("use", "renew", "cancel")] == ["ok"] * 3
            # Hadoop's server learns of the cancellation through a watch.
            own.process.wait_for("a refusal", lambda at=first.uri: "in cache" in java("use", at))
