"""sshfence against a real OpenSSH server on the loopback interface, with its own configuration."""

from __future__ import annotations

import asyncio
import getpass
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import ConfigError, ConnectFailed
from hdfsd.base.ids import Address
from hdfsd.base.ports.shell import OUTPUT_BYTES_MAX, ShellResult
from hdfsd.base.ports.ssh import SshTarget
from hdfsd.failover.calls import RequestSource, RpcClients
from hdfsd.failover.fence.fence_methods import parse_methods
from hdfsd.failover.fence.fencing import Fencer, FencingFailed, FencingPlan, FencingPorts
from hdfsd.io.clock import RealClock
from hdfsd.io.network import TcpNetwork
from hdfsd.io.randomness import RealDice
from hdfsd.io.shell import RealShell
from hdfsd.io.ssh import RealSsh
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes
from tests.system.controller_pair import GIVES_UP_SOON, started

pytestmark = pytest.mark.system

LISTENER = """
import socket, sys, time
listener = socket.create_server(("127.0.0.1", int(sys.argv[1])))
time.sleep(600)
"""
"""A process that listens on a port, as a NameNode does."""


@dataclass(slots=True)
class SshServer:
    root: Path
    port: int
    process: Process
    keys: dict[str, Path] = field(default_factory=dict)


def make_key(path: Path, passphrase: str = "") -> Path:
    command = ["ssh-keygen", "-q", "-t", "ed25519", "-N", passphrase, "-C", "test", "-f", str(path)]
    subprocess.run(command, check=True, stdin=subprocess.DEVNULL)
    return path


@pytest.fixture(scope="module")
def sshd(
    tmp_path_factory: pytest.TempPathFactory, need_program: Callable[[str, str], str]
) -> Iterator[SshServer]:
    program = need_program("sshd", "openssh-server")
    for command, package in (("fuser", "psmisc"), ("nc", "netcat-openbsd")):
        need_program(command, package)
    root = tmp_path_factory.mktemp("sshd")
    root.chmod(0o700)
    keys = {name: make_key(root / name) for name in ("friend", "stranger")}
    keys["locked"] = make_key(root / "locked", "a passphrase")
    authorized = root / "authorized_keys"
    authorized.write_text(keys["friend"].with_suffix(".pub").read_text())
    (port,) = free_ports(1)
    config = root / "sshd_config"
    config.write_text(
        f"ListenAddress {HOST}:{port}\nHostKey {make_key(root / 'host')}\nPidFile none\n"
        f"AuthorizedKeysFile {authorized}\nStrictModes no\nUsePAM no\n"
        "PasswordAuthentication no\nKbdInteractiveAuthentication no\nPubkeyAuthentication yes\n"
        "PermitRootLogin yes\nSetEnv PATH=" + f"{root}/bin:/usr/bin:/bin\n"
    )
    if os.geteuid() == 0:
        # sshd needs this directory for its privilege separation.
        Path("/run/sshd").mkdir(exist_ok=True)
    with Process([program, "-D", "-e", "-f", config], root / "sshd.log") as process:
        process.wait_for_port(port)
        yield SshServer(root, port, process, keys)


@dataclass(slots=True)
class Victim:
    """A process that listens on a port and refuses to become standby."""

    port: int
    process: Process

    @property
    def addresses(self) -> NameNodeAddresses:
        return NameNodeAddresses(
            nameservice="ns1",
            node_id="nn1",
            rpc=Address(HOST, self.port),
            service_rpc=None,
            lifeline_rpc=None,
            http=Address(HOST, 1),
            zkfc=Address(HOST, 1),
        )

    def is_killed(self) -> bool:
        return self.process.wait() == -signal.SIGKILL


@pytest.fixture
def victim(processes: Processes) -> Victim:
    (port,) = free_ports(1)
    process = processes.start("victim", [sys.executable, "-S", "-c", LISTENER, str(port)])
    process.wait_for_port(port)
    return Victim(port, process)


def fence(
    sshd: SshServer,
    victim: Victim,
    *,
    keys: Sequence[str] = ("friend",),
    method: str = "",
    connect_ms: int = 20_000,
    timeout_ms: int = 30_000,
) -> str:
    """Fences the process as a controller would."""
    plan = FencingPlan(
        methods=parse_methods([method or f"sshfence({getpass.getuser()}:{sshd.port})"]),
        environments={},
        graceful_fence_timeout_ms=300,
        connect_ms=200,
        timeout_ms=timeout_ms,
        ssh_connect_timeout_ms=connect_ms,
        ssh_key_files=[str(sshd.keys.get(name, name)) for name in keys],
    )
    clients = RpcClients(TcpNetwork(), RealDice(), "hdfs")
    ports = FencingPorts(clients, RealShell(), RealClock(), RealSsh())
    return asyncio.run(Fencer(plan, ports, RequestSource.CONTROLLER).fence(victim.addresses))


def test_whoever_listens_on_the_port_is_killed(sshd: SshServer, victim: Victim) -> None:
    said = fence(sshd, victim)
    assert said == (
        f"NameNode at {HOST}:{victim.port} fenced by sshfence({getpass.getuser()}:{sshd.port})"
    )
    assert victim.is_killed()


def test_nobody_listens_and_that_is_shown(sshd: SshServer, victim: Victim) -> None:
    victim.process.kill()
    assert "fenced by sshfence" in fence(sshd, victim)


def test_a_frozen_one_is_killed_too(sshd: SshServer, victim: Victim) -> None:
    victim.process.freeze()
    assert "fenced by sshfence" in fence(sshd, victim)
    assert victim.is_killed()


def test_the_user_of_this_process_is_the_default(sshd: SshServer, victim: Victim) -> None:
    assert "fenced by sshfence" in fence(sshd, victim, method=f"sshfence(:{sshd.port})")
    assert victim.is_killed()


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ((), "private-key-files is not set"),
        (("/no/such/key",), r"/no/such/key can't be read: No such file or directory"),
        (("locked",), "locked has a passphrase, which can't be asked for here"),
        (("/etc/passwd",), "/etc/passwd is not a private key"),
        (("/no/such/key", "locked"), "can't be read: .*; .*locked has a passphrase"),
        (
            ("stranger",),
            "the server accepts none of the keys in dfs.ha.fencing",
        ),
    ],
)
def test_without_a_key_nobody_is_fenced(
    sshd: SshServer, victim: Victim, keys: tuple[str, ...], said: str
) -> None:
    with pytest.raises(FencingFailed, match=said):
        fence(sshd, victim, keys=keys)
    assert victim.process.poll() is None, "it lives on, and nobody takes over"


def test_one_key_that_is_let_in_is_enough(sshd: SshServer, victim: Victim) -> None:
    assert "fenced by" in fence(sshd, victim, keys=("/no/such/key", "locked", "stranger", "friend"))
    assert victim.is_killed()


def test_no_server_at_all(sshd: SshServer, victim: Victim) -> None:
    (port,) = free_ports(1)
    with pytest.raises(FencingFailed, match=rf"x@{HOST}:{port}: no ssh session: .*Errno 111"):
        fence(sshd, victim, method=f"sshfence(x:{port})")
    assert victim.process.poll() is None


def test_a_server_that_does_not_answer_ends_at_the_deadline(
    sshd: SshServer, victim: Victim
) -> None:
    sshd.process.freeze()
    try:
        with pytest.raises(FencingFailed, match="no ssh session in 700 ms"):
            fence(sshd, victim, connect_ms=700)
    finally:
        sshd.process.thaw()
    assert victim.process.poll() is None


@pytest.fixture
def tools(sshd: SshServer) -> Iterator[Path]:
    """Programs in this directory take precedence over the system's for users who log in."""
    directory = sshd.root / "bin"
    directory.mkdir()
    try:
        yield directory
    finally:
        for program in directory.iterdir():
            program.unlink()
        directory.rmdir()


def put(directory: Path, name: str, script: str) -> None:
    program = directory / name
    program.write_text(f"#!/bin/sh\n{script}\n")
    program.chmod(0o755)


def test_a_process_that_may_not_be_killed_is_not_fenced(
    sshd: SshServer, victim: Victim, tools: Path
) -> None:
    # This is fuser's exit code when the user may not see another user's process.
    put(tools, "fuser", "exit 1")
    with pytest.raises(FencingFailed, match="a process still listens, and this user can't kill it"):
        fence(sshd, victim)
    assert victim.process.poll() is None


def test_a_machine_without_nc_proves_nothing(sshd: SshServer, victim: Victim, tools: Path) -> None:
    put(tools, "fuser", "exit 1")
    put(tools, "nc", "exit 127")
    with pytest.raises(FencingFailed, match="nc is not installed on that machine"):
        fence(sshd, victim)


def test_a_command_that_hangs_is_given_up(sshd: SshServer, victim: Victim, tools: Path) -> None:
    put(tools, "fuser", f"echo $$ > {sshd.root}/pid; echo begun; exec sleep 600")
    try:
        with pytest.raises(FencingFailed, match="fuser ended with -1: begun"):
            fence(sshd, victim, timeout_ms=5000)
    finally:
        # OpenSSH does not forward signals to the processes of a root login.
        with suppress(ProcessLookupError):
            os.kill(int((sshd.root / "pid").read_text()), signal.SIGKILL)


def test_output_is_bounded_and_its_writer_not_held_up(sshd: SshServer) -> None:
    async def story() -> ShellResult:
        session = await RealSsh().connect(
            SshTarget(HOST, sshd.port, ""), key_files=[str(sshd.keys["friend"])], deadline_ms=20_000
        )
        try:
            command = "head -c 3000000 /dev/zero | tr '\\0' x; echo end >&2; exit 3"
            return await session.run(command, deadline_ms=30_000)
        finally:
            await session.close()

    result = asyncio.run(story())
    assert (result.exit_code, result.output) == (3, "x" * OUTPUT_BYTES_MAX)


def test_what_goes_wrong_is_told_apart(sshd: SshServer) -> None:
    """An unusable key is reported as a configuration error, a closed port as a connection error."""

    async def connect(key: str) -> None:
        await RealSsh().connect(SshTarget(HOST, sshd.port, ""), key_files=[key], deadline_ms=20_000)

    with pytest.raises(ConfigError):
        asyncio.run(connect(str(sshd.keys["locked"])))
    with pytest.raises(ConnectFailed):
        asyncio.run(connect(str(sshd.keys["stranger"])))


def test_a_frozen_namenode_is_replaced_by_way_of_ssh(sshd: SshServer, tmp_path: Path) -> None:
    """The controllers are real processes; the frozen NameNode never becomes a second active."""
    changes = {
        "dfs__ha__fencing__methods": f"sshfence({getpass.getuser()}:{sshd.port})",
        "dfs__ha__fencing__ssh__private-key-files": str(sshd.keys["friend"]),
    }
    with started(tmp_path, **changes, **GIVES_UP_SOON) as pair:
        pair.processes["nn1"].freeze()
        pair.until_state("nn2", "active")
        assert pair.processes["nn1"].wait() == -signal.SIGKILL
        steps = pair.explain()["failovers"][-1]["steps"]
        fencing = {s["step"]: s["detail"] for s in steps if s["step"].startswith("fencing of")}
        asked, by_ssh = fencing.values()
        assert asked.startswith("failed: ")
        assert by_ssh.startswith("done: the process that used the port was killed")


def test_a_listed_host_must_have_its_key(
    sshd: SshServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def connect(key: Path | None) -> None:
        public = key and key.with_suffix(".pub").read_text()
        (tmp_path / "known").write_text(f"[{HOST}]:{sshd.port} {public}" if key else "")
        target = SshTarget(HOST, sshd.port, getpass.getuser(), checks_host_key=True)
        own = [str(sshd.keys["friend"])]
        await (await RealSsh().connect(target, key_files=own, deadline_ms=60_000)).close()

    monkeypatch.setattr("hdfsd.io.ssh.KNOWN_HOSTS", (f"{tmp_path}/none", f"{tmp_path}/known"))
    asyncio.run(connect(None))
    asyncio.run(connect(sshd.root / "host"))
    with pytest.raises(ConnectFailed, match="Host key is not trusted"):
        asyncio.run(connect(sshd.keys["stranger"]))
