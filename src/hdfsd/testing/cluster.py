"""Adapter. A local HA cluster that a test starts, uses and breaks.

The daemons are children of `hdfsd cluster up`, which runs as a separate program. So the caller's
process is not forked and keeps its signal handlers and other settings.
"""

from __future__ import annotations

import asyncio
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Self, cast

from hdfsd.base.futures import shielded
from hdfsd.io.site import current_user
from hdfsd.testing import namespace, replicas
from hdfsd.testing.chaos import Chaos
from hdfsd.testing.control import Control
from hdfsd.testing.daemon import Daemon
from hdfsd.testing.datanode import DataNode
from hdfsd.testing.errors import ClusterError, ClusterTimeout
from hdfsd.testing.fault import Fault, begin, heal_all, in_effect
from hdfsd.testing.injection.records import CLIENT_SETTINGS, FaultRecord, Kind
from hdfsd.testing.logs import last_warnings
from hdfsd.testing.minicluster import cluster as local_cluster
from hdfsd.testing.minicluster.credentials import namenode_login
from hdfsd.testing.minicluster.layout import NAMESERVICE
from hdfsd.testing.minicluster.secure_site import CA_FILE, SUPERUSER
from hdfsd.testing.running import NAMES, RUNNING
from hdfsd.testing.user import User, environment_of

if TYPE_CHECKING:
    from hdfsd.fsspec import HdfsdFileSystem

TIMEOUT_S = 60.0
USER_NAME = re.compile(r"[a-z_][a-z0-9_.-]*")
_NAMING_OPTION = re.compile(rf"--name(=|$)|[^=]*\.{NAMESERVICE}[.=]")
"""Matches an option that gives the cluster's name, or a key that depends on the default name."""


class Cluster:
    """An HA cluster on this machine. It runs from `start` to `close`, or within a `with` block, and
    at most as long as the process that has started it."""

    def __init__(
        self,
        *,
        nameservices: int = 1,
        namenodes: int = 2,
        datanodes: int | None = None,
        journalnodes: int = 3,
        volumes: int = 1,
        racks: int | Sequence[str] | None = None,
        storage_types: Sequence[str] | Sequence[Sequence[str]] = (),
        settings: Mapping[str, object] | None = None,
        faults: bool = False,
        directory: str | os.PathLike[str] | None = None,
        zookeeper: str | None = None,
        timeout: float = TIMEOUT_S,
        secure: bool = False,
        protection: str | None = None,
        kms: bool = False,
        s3: bool = False,
        erasure_coding: str | None = None,
        options: Sequence[str] = (),
    ) -> None:
        """Describes a cluster without starting it.

        With several `nameservices`, each has `namenodes` NameNodes, and a mount table joins them.

        `racks` is a number of racks, or the rack of each DataNode. `storage_types` lists the types
        of the volumes of all DataNodes, or has such a list for each DataNode. `erasure_coding` is
        the policy for all files, such as `RS-3-2-1024k`. By default there are three `datanodes`, or
        one for each unit of that policy.

        `settings` are keys of the site files. `faults` allows the faults that act inside of the
        daemons. A given `directory` is kept, and the default one is deleted by `close`. `timeout`
        limits each wait, in seconds. `secure` gives the cluster a Kerberos realm of its own, and
        `protection` chooses a level other than privacy. `kms` adds a key server, and `s3` an S3
        gateway. `options` are further options of `hdfsd cluster up`.
        """
        keys = {**CLIENT_SETTINGS, **(settings or {})}
        self._options = [
            *([] if nameservices == 1 else [f"--nameservices={nameservices}"]),
            f"--namenodes={namenodes}",
            *([] if datanodes is None else [f"--datanodes={datanodes}"]),
            *([] if erasure_coding is None else [f"--erasure-coding={erasure_coding}"]),
            f"--journalnodes={journalnodes}",
            f"--volumes={volumes}",
            *([] if racks is None else [f"--racks={_listed(racks)}"]),
            *(f"--storage-types={_listed(types)}" for types in _per_datanode(storage_types)),
            *(f"-D{key}={_text_of(value)}" for key, value in keys.items()),
            *([f"--zookeeper={zookeeper}"] if zookeeper else []),
            *(["--faults"] if faults else []),
            *(["--secure"] if secure else []),
            *([f"--protection={protection}"] if protection else []),
            *(["--kms"] if kms else []),
            *(["--s3"] if s3 else []),
            *options,
        ]
        self._directory = None if directory is None else Path(os.path.abspath(directory))
        self._is_temporary = directory is None
        self._is_own = True
        self._timeout_s = timeout
        self._started: Control | None = None
        self._users: dict[str, User] = {}
        self._daemons: dict[str, Daemon] = {}
        self._chaos: list[Chaos] = []

    @classmethod
    def attach(cls, directory: str | os.PathLike[str], *, timeout: float = TIMEOUT_S) -> Self:
        """Returns the cluster that `hdfsd cluster up` or another process has started in a
        directory. Closing the result leaves that cluster running."""
        cluster = cls(directory=directory, timeout=timeout)
        cluster._is_own = False
        cluster._connect()
        return cluster

    # Starting and stopping.

    def start(self) -> Self:
        """Starts the daemons, also again after `stop`, and returns when a write would succeed."""
        if not self._is_own:
            raise ClusterError("an attached cluster is started with hdfsd cluster up")
        if self._directory is None:
            self._directory = Path(tempfile.mkdtemp(prefix="hdfsd-"))
        try:
            self._run_up()
        except BaseException:
            if self._started is None:
                self.close()
            raise
        self._connect()
        return self

    def _run_up(self) -> None:
        command = [sys.executable, "-P", "-m", "hdfsd", "cluster", "up", *self._options]
        command += [f"--dir={self._directory}", f"--owner={os.getpid()}"]
        command += ["--temporary"] if self._is_temporary else []
        if not (self.directory / "cluster.json").exists():
            if not any(map(_NAMING_OPTION.match, self._options)):
                command.append(f"--name={NAMES.choose(self, NAMESERVICE)}")
        done = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False
        )
        if done.returncode != 0:
            reason = done.stderr.strip().rpartition("hdfsd cluster: ")[2]
            error = ClusterError(reason or f"hdfsd cluster up ended with code {done.returncode}")
            self._add_warnings(error)
            raise error

    def _connect(self) -> None:
        control = self._started = self._started or Control(self.directory, self._timeout_s)
        control.plan = control.record().plan  # A restart may have chosen new ports.
        control.login = namenode_login(control.plan)
        for planned in control.plan.daemons:
            kind = DataNode if planned.role == "datanode" else Daemon
            self._daemons.setdefault(planned.id, kind(control, planned.id))
        NAMES.hold(self, control.plan.options.name)
        RUNNING[self] = self.directory

    def stop(self) -> None:
        """Stops all daemons and keeps the data for another `start`."""
        self._disconnect()
        if self._directory is not None and (self._directory / "cluster.json").exists():
            local_cluster.down(str(self._directory))

    def close(self) -> None:
        """Stops the cluster, unless it is only attached, and deletes a temporary directory."""
        NAMES.release(self)
        try:
            self._disconnect()
        finally:
            if self._is_own and (self._started is not None or self._is_temporary):
                self.stop()
            if self._is_temporary and self._directory is not None:
                shutil.rmtree(self._directory, ignore_errors=True)
                self._directory, self._started, self._daemons, self._users = None, None, {}, {}

    def _disconnect(self) -> None:
        RUNNING.pop(self, None)
        try:
            while self._chaos:
                self._chaos.pop().stop()
        finally:
            for user in self._users.values():
                user.close()

    def __enter__(self) -> Self:
        return self.start() if self._is_own and self not in RUNNING else self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if isinstance(error, Exception):
            self._add_warnings(error)
        self.close()

    async def __aenter__(self) -> Self:
        starting = asyncio.get_running_loop().run_in_executor(None, self.__enter__)
        try:
            return await shielded(starting)
        except asyncio.CancelledError:
            # The thread can't be cancelled, and no block would close the cluster that it starts.
            await asyncio.gather(starting, return_exceptions=True)
            await asyncio.to_thread(self.close)
            raise

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        await asyncio.to_thread(self.__exit__, kind, error, traceback)

    def _add_warnings(self, error: BaseException) -> None:
        if not isinstance(error, ClusterTimeout) and self._directory is not None:
            if warnings := last_warnings(self._directory):
                error.add_note(warnings)

    @property
    def _control(self) -> Control:
        if self._started is None:
            raise ClusterError("the cluster has not been started: use it in a `with` block")
        return self._started

    # Addresses for clients.

    @property
    def directory(self) -> Path:
        """The directory with the cluster's site files, data and logs."""
        return self._directory or self._control.directory

    @property
    def conf_dir(self) -> Path:
        """The directory that clients need as HADOOP_CONF_DIR."""
        return Path(self._control.plan.conf_dir)

    @property
    def env(self) -> dict[str, str]:
        """A copy of this process's environment in which clients use the cluster. Those of a secure
        cluster act as its superuser."""
        return environment_of(self._control, None)

    @property
    def url(self) -> str:
        """The URL of the nameservice, or of a federation's mount table. Clients resolve it with the
        files in `conf_dir`."""
        return self._control.plan.url

    @property
    def nameservices(self) -> list[str]:
        """The ids of the nameservices. `active`, `standby` and `webhdfs_url` mean the first."""
        return list(self._control.plan.options.nameservice_ids)

    @property
    def webhdfs_url(self) -> str:
        """The HTTP address of the NameNode that is active now, without `/webhdfs/v1`."""
        return self.active.http_url

    @property
    def fs(self) -> HdfsdFileSystem:
        """The cluster's files as a file system of fsspec, for the superuser."""
        return self.user(SUPERUSER if self._control.plan.options.secure else current_user()).fs

    def user(self, name: str) -> User:
        """Returns a user. A secure cluster has alice, bob and its superuser hdfs, and gives any
        other name a principal and a ticket at the first call."""
        control = self._control
        if control.plan.options.secure and not control.realm.ticket_cache(name).exists():
            if not USER_NAME.fullmatch(name):
                raise ClusterError(f"{name!r} can't be a user: write a plain name in lower case")
            control.realm.add(name)
            control.realm.kinit(name)
        return self._users.setdefault(name, User(control, name))

    @property
    def krb5_conf(self) -> Path:
        """The Kerberos configuration of a secure cluster."""
        return self._control.realm.krb5_conf

    @property
    def ca_file(self) -> Path:
        """The certificate that clients of a secure cluster's web servers must trust, as PEM."""
        return self._control.realm.directory / CA_FILE

    # Daemons.

    @property
    def daemons(self) -> list[Daemon]:
        return [self._daemons[planned.id] for planned in self._control.plan.daemons]

    @property
    def namenodes(self) -> list[Daemon]:
        return [daemon for daemon in self.daemons if daemon.role == "namenode"]

    @property
    def journalnodes(self) -> list[Daemon]:
        return [daemon for daemon in self.daemons if daemon.role == "journalnode"]

    @property
    def controllers(self) -> list[Daemon]:
        return [daemon for daemon in self.daemons if daemon.role == "zkfc"]

    @property
    def datanodes(self) -> list[DataNode]:
        return [daemon for daemon in self.daemons if isinstance(daemon, DataNode)]

    def __getitem__(self, daemon_id: str) -> Daemon:
        """Returns the daemon with an id such as `nn1`. Raises ClusterError."""
        for daemon in self.daemons:
            if daemon.id == daemon_id:
                return daemon
        raise ClusterError(f"no daemon {daemon_id!r}: there are {', '.join(self._daemons)}")

    @property
    def active(self) -> Daemon:
        """The active NameNode. During a failover, this waits for the new one."""
        return self.wait_for_active()

    @property
    def standby(self) -> Daemon:
        """A standby NameNode beside an active one. This waits until there is one."""

        def first_standby() -> str | None:
            states = self._control.ha_states(self.nameservices[0])
            standbys = (name for name, state in states.items() if state == "standby")
            return next(standbys, None) if "active" in states.values() else None

        return self[self._control.wait_for("a standby NameNode", first_standby)]

    def holders(
        self, path: str | os.PathLike[str], block: int = 0, *, unit: int | None = None
    ) -> list[DataNode]:
        """Returns the DataNodes whose volumes have a finalized replica of a file's block. For a
        striped file, those have any unit of the block group, or the one with the index `unit`."""
        found = replicas.units_of(self._control, os.fspath(path), block, unit)
        return [node for node in self.datanodes if replicas.files_of(self._control, node.id, found)]

    def set_erasure_coding(self, path: str | os.PathLike[str], policy: str | None) -> None:
        """Gives a directory's new files a policy such as `RS-3-2-4k`, which is defined and enabled
        if necessary. With None, they are replicated."""
        namespace.set_policy(self._control, os.fspath(path), policy)

    def wait_for_active(
        self, timeout: float | None = None, *, nameservice: str | None = None
    ) -> Daemon:
        """Returns the active NameNode of a nameservice, by default of the first, as soon as there
        is exactly one. Raises ClusterTimeout."""
        return self[self._control.wait_for_active(timeout, nameservice)]

    def wait_until_healthy(self, timeout: float | None = None) -> None:
        """Waits until all daemons run, one NameNode is active, the others could take over, and all
        know every DataNode. Raises ClusterTimeout."""
        obstacle = ""

        def is_healthy() -> bool:
            nonlocal obstacle
            obstacle = namespace.obstacle_to_health(self._control)
            return not obstacle

        try:
            self._control.wait_for("a healthy cluster", is_healthy, timeout)
        except ClusterTimeout as error:
            error.add_note(f"The last obstacle was that {obstacle}.")
            raise
        self._control.was_disturbed = False

    def last_warnings(self) -> str:
        """Returns the last warnings and errors in each daemon's log."""
        return last_warnings(self.directory)

    # Faults of the whole cluster.

    def failover(self, to: Daemon | str | None = None) -> Daemon:
        """Makes a NameNode, by default a standby, active without a crash, and returns it."""
        new = self.standby if to is None else self[to] if isinstance(to, str) else to
        if new.role != "namenode":
            raise ClusterError(f"{new.id} is not a NameNode")
        namespace.fail_over(self._control, new.id)
        return new

    def enter_safe_mode(self) -> Fault:
        """Makes the NameNodes refuse all changes."""
        namespace.enter_safe_mode(self._control)
        return begin(self._control, FaultRecord(Kind.SAFE_MODE))

    def expire_lease(self, path: str | os.PathLike[str]) -> Fault:
        """Takes an open file from its writer, as the NameNode does after an hour without renewal.
        Healing waits until the NameNode has closed the file, so that it can be opened again."""
        namespace.expire_lease(self._control, os.fspath(path))
        return begin(self._control, FaultRecord(Kind.EXPIRE_LEASE, path=os.fspath(path)))

    def chaos(
        self,
        seed: int,
        *,
        rounds: int | None = None,
        seconds: float = 1.0,
        kinds: Collection[str] | None = None,
    ) -> Chaos:
        """Starts to inject random faults in the background, one at a time, each for about
        `seconds`. It ends after `rounds` faults, at `stop`, or with its `with` block."""
        chaos = Chaos(self, self._control, seed, rounds=rounds, seconds=seconds, kinds=kinds)
        self._chaos.append(chaos)
        return chaos

    @property
    def faults(self) -> list[Fault]:
        """The faults that have not been healed, the oldest first."""
        return in_effect(self._control)

    def heal(self) -> None:
        """Ends any chaos and heals all faults. If there were any, waits for a healthy cluster."""
        while self._chaos:
            self._chaos.pop().stop()
        if (faults := self.faults) or self._control.was_disturbed:
            heal_all(faults)
            self.wait_until_healthy()


def _listed(value: int | Sequence[str]) -> str:
    return str(value) if isinstance(value, int | str) else ",".join(value)


def _per_datanode(types: Sequence[str] | Sequence[Sequence[str]]) -> Sequence[Sequence[str]]:
    if types and all(isinstance(item, str) for item in types):
        return [cast("Sequence[str]", types)]
    return types


def _text_of(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)
