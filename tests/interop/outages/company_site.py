"""Adapter. The site of `hdfsd init` with Kerberos, whose daemons find all hosts through DNS.

The name server and the KDC run on the clients' machine. When the servers are cut from them, the
applications therefore still get names and tickets, and wait only for the daemons.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from hdfsd.base.config.protection.security import Role
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.interop.outages.init_site import CLIENT, SERVERS, InitSite
from tests.support.real.name_server import NameServer
from tests.support.real.processes import Process

DNS_PORT, KDC_PORT = 53, 88
SUPERUSER = "hdfs"


class CompanySite(InitSite):
    def __init__(self, root: Path, *, options: Sequence[str] = (), **others: Any) -> None:
        self._stack = ExitStack()
        keytab, web = root / f"realm/{SUPERUSER}.keytab", f"HTTP/_HOST@{NAME}"
        keys = {
            "hadoop.security.authentication": "kerberos",
            "hadoop.security.authorization": "true",
            "dfs.block.access.token.enable": "true",
            "ignore.secure.ports.for.testing": "true",
            "dfs.web.authentication.kerberos.principal": web,
            "dfs.web.authentication.kerberos.keytab": root / "realm/HTTP.keytab",
            "dfs.journalnode.kerberos.internal.spnego.principal": web,
        }
        for role in (Role.NAMENODE, Role.DATANODE, Role.JOURNALNODE):
            keys |= {role.principal_key: f"{SUPERUSER}/_HOST@{NAME}", role.keytab_key: keytab}
        own = (f"-D{key}={value}" for key, value in keys.items())
        super().__init__(root, options=(*own, *options), **others)
        self._realm = Realm(root / "realm", KDC_PORT, host=CLIENT, bind=self.machines.hosts[CLIENT])

    def _start_services(self) -> None:
        hosts = self.machines.hosts
        names = {"localhost": "127.0.0.1", **hosts}
        server = self.machines.call_on(CLIENT, lambda: NameServer(self.root, names, hosts[CLIENT]))
        self._names = self._stack.enter_context(server)
        services = (f"{service}/{host}" for service in (SUPERUSER, "HTTP") for host in SERVERS)
        self._realm.create([*services, SUPERUSER])
        self.machines.spawn("kdc", CLIENT, self._realm.kdc_command, env=self._realm.environment)
        kinit = ["kinit", "-kt", self._realm.keytab(SUPERUSER), SUPERUSER]
        self.processes.wait_for(
            "a ticket",
            lambda: not self.machines.spawn("kinit", CLIENT, kinit, env=self.environment).wait(),
        )

    def close(self) -> None:
        with self._stack:
            super().close()

    @property
    def environment(self) -> dict[str, str]:
        return {
            "HADOOP_CONF_DIR": str(self.conf),
            "KRB5_CONFIG": str(self._realm.krb5_conf),
            "KRB5CCNAME": f"FILE:{self._realm.ticket_cache(SUPERUSER)}",
            "KRB5RCACHEDIR": "/var/lib",
            "JAVA_TOOL_OPTIONS": f"-Djava.security.krb5.conf={self._realm.krb5_conf}",
            "RES_OPTIONS": "timeout:5",  # This is the resolver's default.
        }

    def _spawn(self, name: str, machine: str, command: Sequence[str | Path]) -> Process:
        return super()._spawn(name, machine, self._names.inside(*map(str, command)))


def silence_services(site: InitSite) -> None:
    """Drops the packets between the servers and both services, until the switch is healed."""
    for port in (DNS_PORT, KDC_PORT):
        site.machines.cut(CLIENT, *SERVERS, port=port)
