"""Adapter. Starts a real ZooKeeper server that listens on one address only."""

from __future__ import annotations

import socket
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process

TICK_MS = 500
"""Sessions last from two ticks to SESSION_MS_MAX."""
SESSION_MS_MAX = 120_000
SASL_LINES = (
    "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
    "kerberos.removeHostFromPrincipal=true",
    "kerberos.removeRealmFromPrincipal=true",
)
"""The settings of a server whose `sasl:` ACLs name the first component of a principal."""


def write_zoo_cfg(directory: Path, *lines: str) -> Path:
    """Writes a configuration with further lines, which must name the port and its address."""
    directory.mkdir(parents=True, exist_ok=True)
    common = (f"tickTime={TICK_MS}", f"maxSessionTimeout={SESSION_MS_MAX}", f"dataDir={directory}")
    path = directory / "zoo.cfg"
    path.write_text("\n".join([*common, "admin.enableServer=false", "forceSync=no", *lines, ""]))
    return path


def jaas_section(name: str, keytab: Path, principal: str) -> str:
    """Returns the section of a JAAS file that logs in from a keytab."""
    options = f'useKeyTab=true storeKey=true keyTab="{keytab}" principal="{principal}"'
    return f"{name} {{\n com.sun.security.auth.module.Krb5LoginModule required {options};\n}};\n"


class ZooKeeper(Process):
    """A server on loopback with its data in `directory`; `command` runs ZooKeeperServerMain."""

    def __init__(
        self,
        command: Sequence[str],
        directory: Path,
        port: int | None = None,
        lines: Sequence[str] = (),
    ) -> None:
        self.port = port or free_ports(1)[0]
        self.quorum = f"{HOST}:{self.port}"
        conf = write_zoo_cfg(
            directory, f"clientPort={self.port}", f"clientPortAddress={HOST}", *lines
        )
        super().__init__([*command, conf], directory / "zookeeper.log")

    def wait_until_serving(self) -> None:
        """An open port is not enough: the server listens earlier, and closes early connections."""
        self.wait_for("serving", lambda: is_serving(self.port))


def is_serving(port: int) -> bool:
    answer = b""
    with suppress(OSError), socket.create_connection((HOST, port), timeout=5) as probe:
        probe.sendall(b"srvr")
        while data := probe.recv(4096):
            answer += data
    return b"Mode: " in answer
