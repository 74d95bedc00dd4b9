"""Adapter. A running Kerberos realm for tests, and logins in it."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from hdfsd.base.config.protection.security import Keytab, Role, SecuritySettings
from hdfsd.io.security.login import RealLogin
from hdfsd.testing.minicluster.realm import NAME, Realm
from tests.support.real.ports import free_ports
from tests.support.real.processes import Processes

SERVICES = ("nn", "dn", "jn", "HTTP", "zookeeper")
USERS = ("alice", "bob", "hdfs")
NAME_RULES = f"RULE:[2:$1@$0]([ndj]n@{NAME})s/.*/hdfs/ DEFAULT"
PRINCIPALS = (
    (Role.NAMENODE, f"nn/_HOST@{NAME}"),
    (Role.DATANODE, f"dn/_HOST@{NAME}"),
    (Role.JOURNALNODE, f"jn/_HOST@{NAME}"),
)


@contextmanager
def running_realm(directory: Path) -> Iterator[Realm]:
    """Runs a KDC that knows the USERS, and the SERVICES on localhost."""
    realm = Realm(directory / "realm", free_ports(1)[0])
    realm.create([*(f"{name}/localhost" for name in SERVICES), *USERS])
    with Processes(directory) as processes:
        kdc = processes.start("kdc", realm.kdc_command, env=realm.environment)
        kdc.wait_for_port(realm.port)
        yield realm


def login_as(realm: Realm, name: str, **settings: Any) -> RealLogin:
    """Returns a login with the keytab of a user or service. `settings` are further fields of
    SecuritySettings."""
    principal = f"{name}/localhost" if name in SERVICES else name
    chosen = {
        "kerberos": True,
        "krb5_conf": str(realm.krb5_conf),
        "keytab": Keytab(str(realm.keytab(name)), principal),
        "name_rules": NAME_RULES,
        "principals": PRINCIPALS,
    }
    return RealLogin(SecuritySettings(**chosen | settings))
