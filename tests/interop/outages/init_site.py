"""Adapter. Three machines with the files of `hdfsd init` or minimal ones, and a fourth for clients.

Each of the three has a server of the lock service, a JournalNode and a DataNode. The first two also
have a NameNode and its controller. The daemons are hdfsd's or Hadoop's.
"""

from __future__ import annotations

import json
import random
import re
import signal
import socket
import subprocess
import threading
from collections.abc import Collection, Sequence
from contextlib import closing, suppress
from functools import partial
from http.client import HTTPConnection, HTTPException
from pathlib import Path
from time import monotonic
from typing import Any, Self

from kazoo.client import KazooClient

from hdfsd.io.site import SITE_FILES, generic_options, read_configuration
from hdfsd.testing.minicluster.site_files import site_xml
from hdfsd.tools.deploy.site_plan import ZOOKEEPER_UNIT
from simulator.minimal_site import without_tuning
from tests.interop import hadoop
from tests.support.real.c_libraries import compiled
from tests.support.real.commands import HDFSD, output_of, run_hdfsd
from tests.support.real.loop_disks import EXT4, LoopDisk, halt
from tests.support.real.processes import Process
from tests.system.switched_machines import SwitchedMachines

SERVERS = ("m1", "m2", "m3")
NAMENODES = {"m1": "nn1", "m2": "nn2"}
CLIENT = "client"
NAMESERVICE = "cluster1"
USER = "root"
ZOOKEEPER, ETCD = "zookeeper", "etcd"
ROOT_DISK, NAME_DISK, LOG_DISK = ".", "hdfsd/name", "log"
FIRST_DISK, SECOND_DISK = "hdfsd/data", "second"
ALL_DISKS = (ROOT_DISK, NAME_DISK, LOG_DISK, FIRST_DISK, SECOND_DISK)
"""The directories below /var/lib that can be real disks. The daemons' output goes to LOG_DISK, and
SECOND_DISK becomes a second volume of the DataNode."""
RESTART_S = 2.0
"""The RestartSec of the systemd units."""
PATIENCE_S = 300.0
POLL_S = 0.05
HADOOP_CLASSES = {
    "journalnode": hadoop.JOURNALNODE,
    "namenode": hadoop.NAMENODE,
    "zkfc": hadoop.ZKFC,
    "datanode": hadoop.DATANODE,
}
ZOOKEEPER_SERVER = (
    *("java", "-Xmx128m", *hadoop.JVM, *hadoop.QUICK_START),
    *("-cp", "/usr/share/java/zookeeper.jar:/usr/share/java/slf4j-simple.jar"),
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
    "org.apache.zookeeper.server.quorum.QuorumPeerMain",
)


class InitSite:
    """The machines and their daemons. The process of a role on a machine is named ROLE-MACHINE."""

    def __init__(
        self,
        root: Path,
        *,
        daemons: str = hadoop.HDFSD,
        hadoops: Collection[str] = (),
        lock: str = ZOOKEEPER,
        options: Sequence[str] = (),
        slow_disks: bool = False,
        disks: Sequence[str] = (),
        file_system: str = EXT4,
        minimal: bool = False,
    ) -> None:
        """`hadoops` names processes that are Hadoop's, whatever the kind of the other `daemons`.
        `options` are further ones of `hdfsd init`. `slow_disks` prepares the machines for
        `delay_syncs`, and needs a C compiler. Each server gets the `disks`, some of ALL_DISKS.
        With `minimal`, the site files keep only the keys of Hadoop's guide, and the `options`."""
        self.is_minimal = minimal
        self.root, self.daemons, self.lock, self.conf = root, daemons, lock, root / "conf"
        self.machines = SwitchedMachines(root, *SERVERS, CLIENT)
        self.processes = self.machines.processes
        self.promotions: list[tuple[float, str]] = []
        """The monotonic time and the machine of each NameNode that has become active."""
        self.disks: dict[tuple[str, str], LoopDisk] = {}
        """The real disks by machine and directory."""
        self._disk_names, self._file_system = disks, file_system
        if SECOND_DISK in disks:
            volumes = f"/var/lib/hdfsd/data,/var/lib/{SECOND_DISK}/data"
            options = (f"-Ddfs.datanode.data.dir={volumes}", *options)
        self._options, self._slow_disks, self._hadoops = options, slow_disks, hadoops
        self._enabled: dict[str, float | None] = {}
        """The processes that should run, each with the time at which it was found ended."""
        self._is_active = dict.fromkeys(NAMENODES, False)
        self._stopped = threading.Event()
        self._watchers: list[threading.Thread] = []

    def __enter__(self) -> Self:
        try:
            self._start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._stopped.set()
        for watcher in self._watchers:
            watcher.join()
        try:
            self._keep_logs()
        finally:
            self.machines.stop()

    def _start(self) -> None:
        self.machines.make()
        self._start_services()
        for machine in SERVERS:
            self._add_disks(machine)
        lock = ("--etcd", self._etcd_urls) if self.lock == ETCD else ()
        words = ("--user", USER, "--conf-dir", str(self.conf), *lock, *self._options)
        self.instructions = output_of(run_hdfsd("init", *SERVERS, *words))
        if self.is_minimal:
            self._remove_tuning()
        for machine in SERVERS:
            (self.machines.var_lib(machine) / "hdfsd-zookeeper").mkdir()
            self.start(machine, self.lock)
        self._prepare(["journalnode"], "journalnode")
        self._prepare([])
        for machine in NAMENODES:
            watch = partial(self.machines.call_on, machine, partial(self._watch, machine))
            self._watchers.append(threading.Thread(target=watch))
            self._watchers[-1].start()

    def _remove_tuning(self) -> None:
        conf = read_configuration(str(self.conf))
        kept = without_tuning({key: entry.value for key, entry in conf.set_keys()})
        kept |= generic_options(self._options, anywhere=True).overrides
        for name in SITE_FILES:
            (self.conf / name).write_text(site_xml(kept))

    def _start_services(self) -> None:
        """Starts the outside services, of which this site needs none."""

    def _prepare(self, words: list[str], *roles: str) -> None:
        """Runs `hdfsd prepare` on all machines at once, and starts the roles after it."""
        command = [*HDFSD, "prepare", *words]
        running = {name: self._spawn(f"prepare-{name}", name, command) for name in SERVERS}
        for machine, process in running.items():
            assert process.wait(PATIENCE_S) == 0, process.end_of_log()
            self.start(machine, *roles)

    # Real disks.

    def _add_disks(self, machine: str) -> None:
        for name in self._disk_names:
            self.disks[machine, name] = self.machines.add_disk(machine, name, self._file_system)
        if logs := self.disks.get((machine, LOG_DISK)):
            self.processes.directory.mkdir(exist_ok=True)
            for name in (f"{role}-{machine}.log" for role in self.roles_of(machine)):
                (self.processes.directory / name).symlink_to(logs.path / name)

    def _keep_logs(self) -> None:
        """Replaces the links to logs on real disks by copies."""
        for log in (process.log for process in self.processes.values()):
            if log.is_symlink() and log.exists():
                content = log.read_bytes()
                log.unlink()
                log.write_bytes(content)

    def cut_power(self, *machines: str, dice: random.Random | None = None) -> None:
        """Stops machines with real disks at the same moment, until `start`. Their disks keep only
        what was synced, and with `dice` a random part of the rest."""
        running = {m: [self.process(m, role) for role in self.roles_of(m)] for m in machines}
        halt(process for own in running.values() for process in own)
        for machine, own in running.items():
            self.machines.disks[machine].cut_power(own, dice)
            self.stop(signal.SIGKILL, machine)

    # Processes.

    def roles_of(self, machine: str) -> list[str]:
        return [
            self.lock,
            "journalnode",
            "datanode",
            *["namenode", "zkfc"] * (machine in NAMENODES),
        ]

    def process(self, machine: str, role: str) -> Process:
        return self.processes[f"{role}-{machine}"]

    def start(self, machine: str, *roles: str) -> None:
        """Starts those of the roles, by default of all, that do not run."""
        for role in roles or self.roles_of(machine):
            name = f"{role}-{machine}"
            if name not in self.processes or self.processes[name].poll() is not None:
                self._spawn(name, machine, self.command_of(machine, role))
            self._enabled[name] = None

    def signal(self, number: signal.Signals, machine: str, *roles: str) -> None:
        """Sends a signal to the roles, by default to all."""
        for role in roles or self.roles_of(machine):
            self.process(machine, role).signal(number)

    def stop(self, number: signal.Signals, machine: str, *roles: str) -> None:
        """Ends the roles, by default all, with a signal. They stay down until `start`."""
        self.signal(number, machine, *roles)
        for role in roles or self.roles_of(machine):
            self._enabled.pop(f"{role}-{machine}", None)
            self.process(machine, role).wait(PATIENCE_S)

    def restart_ended(self) -> None:
        """Restarts daemons that have ended by themselves, as their systemd units would."""
        for name, ended_s in self._enabled.items():
            if ended_s is None and self.processes[name].poll() is not None:
                self._enabled[name] = monotonic()
            elif ended_s is not None and monotonic() > ended_s + RESTART_S:
                role, machine = name.split("-")
                logs = self.disks.get((machine, LOG_DISK))
                if not (logs and logs.is_frozen):  # This process would hang in opening the log.
                    self.start(machine, role)

    def command_of(self, machine: str, role: str) -> Sequence[str | Path]:
        if role == ZOOKEEPER:
            unit = (self.conf / "systemd" / ZOOKEEPER_UNIT).read_text()
            unit = unit.replace("%i", str(SERVERS.index(machine) + 1))
            steps = re.findall(r"^ExecStartPre=-?(.*)", unit, re.MULTILINE)
            steps += re.findall(r"^ +(trust=.*); \\$", unit, re.MULTILINE)
            steps += ['shift; exec java -Dzookeeper.snapshot.trust.empty=$trust "$@"']
            return ["sh", "-c", "\n".join(steps), role, *ZOOKEEPER_SERVER, self.conf / "zoo.cfg"]
        if role == ETCD:
            hosts = self.machines.hosts
            members = ",".join(f"{name}=http://{hosts[name]}:2380" for name in SERVERS)
            return [
                *("etcd", f"--name={machine}", "--data-dir=/var/lib/etcd"),
                f"--initial-cluster={members}",
                *(f"--{use}-peer-urls=http://{hosts[machine]}:2380" for use in _PEER_URLS),
                *(f"--{use}-client-urls=http://{hosts[machine]}:2379" for use in _CLIENT_URLS),
            ]
        if self._is_hadoops(machine, role):
            return self.java(HADOOP_CLASSES[role])
        return [*HDFSD, role]

    def _is_hadoops(self, machine: str, role: str) -> bool:
        return self.daemons == hadoop.HADOOP or f"{role}-{machine}" in self._hadoops

    def java(self, main_class: str, *arguments: str) -> list[str]:
        """Returns the command line of one of Hadoop's programs with the site's files."""
        lib = hadoop.jars()
        assert lib is not None, "Hadoop's jars are missing: run make interop-setup"
        return hadoop.Hadoop(lib, self.root).command(self.conf, main_class, *arguments, heap="512m")

    @property
    def environment(self) -> dict[str, str]:
        return {"HADOOP_CONF_DIR": str(self.conf), "HADOOP_USER_NAME": USER}

    def _spawn(self, name: str, machine: str, command: Sequence[str | Path]) -> Process:
        if self._slow_disks:
            delay = f"SLOW_SYNCS={self.root}/slow-{machine}"
            library = compiled(Path(__file__).with_name("slow_syncs.c"), self.root)
            command = ["env", f"LD_PRELOAD={library}", delay, *command]
        return self.machines.spawn(name, machine, command, env=self.environment, cwd=self.root)

    def delay_syncs(self, machine: str, seconds: float) -> None:
        """Makes each sync on a machine take this long. Zero also releases those that wait."""
        assert self._slow_disks or not seconds, "this site was made without slow_disks"
        with open(self.root / f"slow-{machine}", "ab") as file:
            file.truncate(round(1000 * seconds))

    def run(self, *words: str, machine: str = CLIENT) -> subprocess.CompletedProcess[bytes]:
        """Runs an `hdfsd` command, by default on the clients' machine."""
        name = f"command-{words[0]}"
        process = self.machines.spawn(name, machine, [*HDFSD, *words], env=self.environment)
        code = process.wait(PATIENCE_S)
        return subprocess.CompletedProcess(words, code, process.output().encode(), b"")

    # NameNodes.

    def _watch(self, machine: str) -> None:
        """Records promotions. It runs on the NameNode's machine, so the switch can't hide one."""
        with closing(HTTPConnection(self.machines.hosts[machine], 9870, timeout=1)) as connection:
            while not self._stopped.wait(POLL_S):
                try:
                    connection.request("GET", "/isActive")
                    with connection.getresponse() as answer:
                        answer.read()
                    is_active = answer.status == 200
                except (OSError, HTTPException) as error:
                    connection.close()
                    is_active = self._is_active[machine] and not isinstance(
                        error, ConnectionRefusedError
                    )
                if is_active and not self._is_active[machine]:
                    self.promotions.append((monotonic(), machine))
                self._is_active[machine] = is_active

    def active(self) -> str | None:
        """Returns the machine of the only active NameNode, if there is one."""
        machines = [machine for machine, is_active in self._is_active.items() if is_active]
        return machines[0] if len(machines) == 1 else None

    def _state(
        self, machine: str, bean: str = "Hadoop:service=NameNode,name=FSNamesystemState"
    ) -> dict[str, Any]:
        """Returns a bean of a NameNode, which is empty if it does not answer."""

        def fetch() -> dict[str, Any]:
            with closing(HTTPConnection(self.machines.hosts[machine], 9870, timeout=5)) as web:
                web.request("GET", f"/jmx?qry={bean}")
                return dict(json.load(web.getresponse())["beans"][0])

        with suppress(OSError, HTTPException, LookupError, ValueError):
            return self.machines.call_on(CLIENT, fetch)
        return {}

    def is_whole(self) -> bool:
        """Returns whether all daemons have joined the cluster."""
        self.restart_ended()
        states = map(self._state, NAMENODES)
        return (
            all(ended_s is None for ended_s in self._enabled.values())
            and self.active() is not None
            and all(
                (s.get("NumLiveDataNodes"), s.get("NumStaleDataNodes")) == (3, 0) for s in states
            )
            and self.lock_leader() is not None
            and all(map(self._is_in_election, NAMENODES))
        )

    def has_left_safe_mode(self) -> bool:
        self.restart_ended()
        return all(self._state(machine).get("FSState") == "Operational" for machine in NAMENODES)

    def failed_volumes(self) -> int:
        return max(int(self._state(name).get("VolumeFailuresTotal", 0)) for name in NAMENODES)

    def _has_no_suspects(self) -> bool:
        bean = "hdfsd:service=NameNode,name=Suspicion"
        return not any(self._state(machine, bean).get("DataNodes") for machine in NAMENODES)

    def _is_in_election(self, machine: str) -> bool:
        if self._is_hadoops(machine, "zkfc"):
            return "Successfully transitioned" in self.process(machine, "zkfc").output()
        request = b"GET /metrics HTTP/1.0\r\n\r\n"
        return b"\nhdfsd_failover_in_election 1" in self._ask(machine, 8018, request)

    def until_whole(self) -> str:
        """Waits until the cluster could lose any machine, and returns that of the active
        NameNode."""
        self.processes.wait_for("all daemons", self.is_whole, PATIENCE_S)
        self.processes.wait_for("the end of all probations", self._has_no_suspects, PATIENCE_S)
        if not self.has_left_safe_mode():
            # A restarted NameNode would wait 30 s more, although all DataNodes have reported.
            output_of(self.run("dfsadmin", "-safemode", "leave"))
        # A JournalNode that has missed edits takes part again from the next segment.
        output_of(self.run("dfsadmin", "-rollEdits"))
        return str(self.processes.wait_for("one active NameNode", self.active, PATIENCE_S))

    def make_active(self, machine: str, operator: str = CLIENT) -> None:
        """Fails over to a machine, with commands that run on the machine `operator`."""

        def is_done() -> bool:
            if (active := self.active()) not in (None, machine):
                names = NAMENODES[str(active)], NAMENODES[machine]
                self.run("haadmin", "-failover", *names, machine=operator)
            return self.active() == machine

        self.processes.wait_for(f"an active NameNode on {machine}", is_done, PATIENCE_S)

    # The lock service.

    def _ask(self, machine: str, port: int, request: bytes) -> bytes:
        """Returns all that a server answers to a request, or nothing after an error."""

        def exchange() -> bytes:
            with socket.create_connection((self.machines.hosts[machine], port), 5) as connection:
                connection.sendall(request)
                return b"".join(iter(lambda: connection.recv(1 << 16), b""))

        with suppress(OSError):
            return self.machines.call_on(CLIENT, exchange)
        return b""

    @property
    def _etcd_urls(self) -> str:
        return ",".join(f"http://{self.machines.hosts[name]}:2379" for name in SERVERS)

    def _etcd_status(self, machine: str) -> tuple[int, int]:
        """Returns the ids of a member and of its leader, or zeros."""
        answer = self._ask(machine, 2379, b"POST /v3/maintenance/status HTTP/1.0\r\n" + _EMPTY)
        found = re.search(rb'"member_id":"(\d+)".*"leader":"(\d+)"', answer)
        return (int(found[1]), int(found[2])) if found else (0, 0)

    def _leads(self, machine: str) -> bool | None:
        """Returns whether a server of the lock service leads, or None if it does not serve."""
        if self.lock == ETCD:
            member, leader = self._etcd_status(machine)
            return member == leader if leader else None
        answer = self._ask(machine, 2181, b"srvr")
        return b"Mode: leader" in answer if b"Mode: " in answer else None

    def lock_leader(self) -> str | None:
        """Returns the machine of the lock service's leader, if all three servers serve."""
        leads = [self._leads(machine) for machine in SERVERS]
        return SERVERS[leads.index(True)] if None not in leads and True in leads else None

    def make_lock_leader(self, wanted: str) -> None:
        while (leader := self.processes.wait_for("a leader", self.lock_leader)) != wanted:
            if self.lock == ETCD:
                endpoint = f"--endpoints={self.machines.hosts[leader]}:2379"
                words = ["etcdctl", endpoint, "move-leader", f"{self._etcd_status(wanted)[0]:x}"]
                self.machines.spawn("etcdctl", CLIENT, words).wait()
                continue
            # ZooKeeper elects the server with the latest transaction, so the third one misses one.
            (third,) = set(SERVERS) - {leader, wanted}
            self.stop(signal.SIGKILL, third, ZOOKEEPER)
            self.machines.call_on(CLIENT, partial(_open_session, self.machines.hosts[wanted]))
            self.stop(signal.SIGKILL, leader, ZOOKEEPER)
            self.start(third, ZOOKEEPER)
            self.processes.wait_for("a quorum", lambda: self._leads(third) is not None)  # noqa: B023
            self.start(leader, ZOOKEEPER)


_PEER_URLS, _CLIENT_URLS = ("listen", "initial-advertise"), ("listen", "advertise")
_EMPTY = b"Content-Length: 2\r\n\r\n{}"


def _open_session(host: str) -> None:
    client = KazooClient(host)
    client.start(PATIENCE_S)
    client.stop()
    client.close()
