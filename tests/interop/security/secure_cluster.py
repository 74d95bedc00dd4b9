"""Adapter. A mixed cluster in secure mode, whose daemons share their site files and keytabs."""

from __future__ import annotations

import os
import re
import secrets
import subprocess
from collections.abc import Mapping
from pathlib import Path
from unittest.mock import patch

from hdfsd.protocol.security.zookeeper_login import JAAS_PROPERTY
from hdfsd.testing.minicluster import certificates, secure_site
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, Hadoop, site_xml
from tests.interop.java_shell import SUPERUSER, TYPED, Shell
from tests.interop.our_shell import OurShell
from tests.support.real.commands import run_hdfsd
from tests.support.real.kdc import NAME_RULES, PRINCIPALS
from tests.support.real.zookeeper import SASL_LINES, jaas_section

WEB_PRINCIPAL = f"HTTP/_HOST@{NAME}"
CREDENTIALS = re.compile("token|sasl|handshake|encryption key", re.IGNORECASE)
REFUSAL = re.compile("fail|invalid|refus|denied|can't|expired", re.IGNORECASE)


def java_options(realm: Realm, *further: str) -> dict[str, str]:
    """Returns the variable that makes every JVM use the realm."""
    own = (f"-Djava.security.krb5.conf={realm.krb5_conf}", "-Djava.net.preferIPv4Stack=true")
    return {"JAVA_TOOL_OPTIONS": " ".join((*own, *further))}


def superuser_variables(realm: Realm) -> dict[str, str]:
    """Returns the environment that a SecureCluster needs in the process of the tests."""
    tickets = {"KRB5CCNAME": f"FILE:{realm.kinit('hdfs')}"}
    return realm.environment | java_options(realm) | tickets


class _OurShell(OurShell):
    """Our commands. Those that use HTTPS get a process, because they may end before the server has
    confirmed the end of a TLS connection, which would count as a leak of the test."""

    def ask(
        self, *words: str, user: str = SUPERUSER, stdin: bytes = TYPED
    ) -> tuple[int, bytes, bytes]:
        if not any(word.startswith(("fsck", "-fetchImage", "swebhdfs:")) for word in words):
            return super().ask(*words, user=user, stdin=stdin)
        done = run_hdfsd("--config", str(self.conf), *words, stdin=stdin)
        return done.returncode, done.stdout, done.stderr


class SecureCluster(MixedCluster):
    """A cluster with privacy on every port. The shells act as the superuser.

    Hadoop's controllers log in to ZooKeeper from a JAAS file, and ours without one.
    """

    def __init__(
        self, hadoop: Hadoop, kinds: Mapping[str, str], realm: Realm, overrides: Mapping[str, str]
    ) -> None:
        self.realm, self._keys = realm, hadoop.root / "keys"
        self._keys.mkdir()
        super().__init__(hadoop, kinds, self._hdfs_keys() | dict(overrides), self._tls_files())
        self.core_site |= self._core_keys()
        self.conf = self.conf_of("client")
        self._jaas = self._keys / "jaas.conf"
        self._jaas.write_text(
            jaas_section("Server", realm.keytab("zookeeper"), "zookeeper/localhost")
            + jaas_section("Client", realm.keytab("nn"), "nn/localhost")
        )
        for name in ("zk", *kinds):
            self.environments[name] |= self.no_ticket
        self.environments["zk"] |= self._with_jaas
        self._choose_logins()

    @property
    def _with_jaas(self) -> dict[str, str]:
        return java_options(self.realm, f"-D{JAAS_PROPERTY}={self._jaas}")

    def _choose_logins(self) -> None:
        for name in self.named("zkfc"):
            is_hadoops = self.kind_of[name] == HADOOP
            self.environments[name] |= self._with_jaas if is_hadoops else java_options(self.realm)

    def launch(self, name: str, *options: str) -> None:
        self._choose_logins()  # A controller's kind may have changed.
        super().launch(name, *options)

    @property
    def no_ticket(self) -> dict[str, str]:
        return {"KRB5CCNAME": f"FILE:{self._keys / 'no-ticket'}"}

    @property
    def ca_file(self) -> Path:
        return self._keys / secure_site.CA_FILE

    def at(self, name: str, port: str = "rpc") -> str:
        return f"localhost:{self.ports[name][port]}"

    def shell_of(self, kind: str) -> Shell:
        return self.shell if kind == HADOOP else _OurShell(self.conf, self.local)

    def start_zookeeper(self, *lines: str) -> None:
        super().start_zookeeper(*SASL_LINES, "sessionRequireClientSASLAuth=true", *lines)

    def run(
        self, name: str, *options: str, kind: str | None = None, typed: str = ""
    ) -> subprocess.CompletedProcess[bytes]:
        """Runs a daemon's program like the daemon itself: with its keytab, and without a ticket."""
        with patch.dict(os.environ, self.environments[name]):
            return super().run(name, *options, kind=kind, typed=typed)

    def run_as(self, kind: str, credentials: Path, *words: str) -> tuple[int, str]:
        """Runs a command with only a ticket cache or a token file (`*.token`). Returns its exit
        code and all its output."""
        if kind == HADOOP:
            answer = self.shell.run(*words, user=str(credentials))
            return answer.code, answer.out + answer.err
        variable = "HADOOP_TOKEN_FILE_LOCATION" if credentials.suffix == ".token" else "KRB5CCNAME"
        environment = os.environ | self.no_ticket | {variable: str(credentials)}
        done = run_hdfsd("--config", str(self.conf), *words, env=environment)
        return done.returncode, (done.stdout + done.stderr).decode()

    def refusals_of_datanodes(self) -> list[str]:
        """Returns the log lines about refused credentials. A client would hide a refusal by going
        to the other DataNode."""
        lines = [line for name in self.named("dn") for line in self.log(name).splitlines()]
        return [line for line in lines if CREDENTIALS.search(line) and REFUSAL.search(line)]

    def _core_keys(self) -> dict[str, str]:
        (self._keys / "cookie-secret").write_text(secrets.token_hex(32))
        return {
            "hadoop.security.authentication": "kerberos",
            "hadoop.security.authorization": "true",
            "hadoop.security.auth_to_local": NAME_RULES,
            "hadoop.rpc.protection": "privacy",
            "hadoop.user.group.static.mapping.overrides": "hdfs=supergroup;alice=staff;bob=staff",
            "ha.zookeeper.acl": "sasl:nn:cdrwa",
            "hadoop.http.authentication.type": "kerberos",
            "hadoop.http.authentication.kerberos.principal": WEB_PRINCIPAL,
            "hadoop.http.authentication.kerberos.keytab": str(self.realm.keytab("HTTP")),
            "hadoop.http.authentication.signature.secret.file": f"{self._keys}/cookie-secret",
        }

    def _hdfs_keys(self) -> dict[str, str]:
        return {
            **{role.principal_key: principal for role, principal in PRINCIPALS},
            **{role.keytab_key: str(self.realm.keytab(name)) for role, name in PRINCIPALS},
            "dfs.web.authentication.kerberos.principal": WEB_PRINCIPAL,
            "dfs.web.authentication.kerberos.keytab": str(self.realm.keytab("HTTP")),
            "dfs.journalnode.kerberos.internal.spnego.principal": WEB_PRINCIPAL,
            "dfs.http.policy": "HTTPS_ONLY",
            "dfs.cluster.administrators": "hdfs",
            "dfs.datanode.hostname": "localhost",
            "dfs.block.access.token.enable": "true",
            "dfs.data.transfer.protection": "privacy",
            "dfs.encrypt.data.transfer.cipher.suites": "AES/CTR/NoPadding",
        }

    def _tls_files(self) -> list[Path]:
        certificates.issue(self._keys, ["localhost"])
        server = {
            "ssl.server.keystore.location": f"{self._keys}/{secure_site.KEYSTORE}",
            "ssl.server.keystore.type": "pkcs12",
            "ssl.server.keystore.password": secure_site.STORE_PASSWORD,
            "ssl.server.keystore.keypassword": secure_site.STORE_PASSWORD,
        }
        (self._keys / "ssl-server.xml").write_text(site_xml(server))
        client = secure_site.client_tls(str(self._keys))
        (self._keys / "ssl-client.xml").write_text(site_xml(client))
        return list(self._keys.glob("ssl-*.xml"))
