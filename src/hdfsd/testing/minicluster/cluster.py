"""Adapter. Starts and stops a cluster and reports its status, for the command line."""

from __future__ import annotations

import asyncio
import errno
import logging
import os
import shutil
import signal
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing, contextmanager
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from shlex import quote

from hdfsd.base.config.site_defaults import LOCAL_AND_TEMPORARY
from hdfsd.base.errors import ConfigError, HdfsdError, StorageError
from hdfsd.base.ids import Address
from hdfsd.io.site import SITE_FILES, current_user
from hdfsd.io.site_variables import site_variables
from hdfsd.testing.injection.records import CLIENT_SETTINGS
from hdfsd.testing.minicluster.credentials import (
    client_variables,
    create_keys,
    namenode_login,
    realm_of,
)
from hdfsd.testing.minicluster.guard import GuardedLauncher
from hdfsd.testing.minicluster.hardware import layout_named
from hdfsd.testing.minicluster.layout import ClusterDaemon, ClusterPlan
from hdfsd.testing.minicluster.planning import record_for
from hdfsd.testing.minicluster.processes import ProcessId, pss_kib
from hdfsd.testing.minicluster.readiness import (
    create_homes,
    set_erasure_coding,
    states_of,
    wait_for_first_write,
)
from hdfsd.testing.minicluster.realm import PACKAGES, program
from hdfsd.testing.minicluster.record import ClusterRecord, RunMode, take_lock
from hdfsd.testing.minicluster.reservations import PortReservations
from hdfsd.testing.minicluster.secure_site import SUPERUSER, USERS
from hdfsd.testing.minicluster.site_files import USERS_FILES, is_layout_key, site_files

log = logging.getLogger(__name__)

READY_S = 60.0
DOWN_S = 20.0
FREE_BYTES_MIN = 64 << 20
"""The least free space for a new cluster; with less, the first edit segments would not fit."""


@dataclass(frozen=True, slots=True)
class DaemonStatus:
    """One row of `hdfsd cluster status`; the JSON uses the same names."""

    role: str
    id: str
    pid: int | None
    rpc: str | None
    http: str | None
    state: str
    """The HA state of a NameNode, or `running` for other daemons. It may also be `stopped`,
    `frozen`, `unreachable`, or `failed` for a JournalNode that can't open its journal."""
    dirs: tuple[str, ...]
    pss_kib: int | None
    restarts: int
    data: str | None
    """The address of a DataNode for block transfers."""
    nameservice: str | None = None
    """The nameservice of a NameNode or a controller."""

    def to_json(self) -> dict[str, object]:
        """Returns the row as --json prints it."""
        return asdict(self)


def up(
    directory: str,
    requested: Mapping[str, object],
    port_base: int | None,
    mode: RunMode | None = None,
) -> ClusterPlan:
    """Starts the cluster in a directory, creating it if necessary, and waits until it is ready.

    `requested` are the fields of ClusterOptions that the user gave. Returns when the daemons listen
    and a first write would succeed. Raises ConfigError or StorageError before anything is started,
    and HdfsdError after that.
    """
    with _launched(directory, requested, port_base, mode) as (plan, launcher):
        missing = _await_readiness(plan, launcher)
        launcher.detach()
    if missing is not None:
        raise HdfsdError(
            f"the daemons run, but no write became possible in {READY_S:.0f} s: {missing};"
            f" their logs are in {plan.directory}/logs;"
            f" hdfsd cluster down --dir {quote(plan.directory)} stops them"
        )
    return plan


@contextmanager
def running(
    directory: str, requested: Mapping[str, object], port_base: int | None, mode: RunMode
) -> Iterator[tuple[ClusterPlan, GuardedLauncher]]:
    """Starts a cluster like `up`, and stops it when the block or this process ends."""
    with _launched(directory, requested, port_base, mode) as (plan, launcher):
        missing = _await_readiness(plan, launcher)
        if missing is not None:
            raise HdfsdError(f"no write became possible in {READY_S:.0f} s: {missing}")
        yield plan, launcher


def _await_readiness(plan: ClusterPlan, launcher: GuardedLauncher) -> str | None:
    """Returns what a first write still lacks, if anything. Gives the users of a secure cluster new
    tickets, and at the first time their home directories. Sets the requested erasure coding."""
    is_new, policy = False, plan.options.erasure_coding
    if plan.options.secure:
        realm = realm_of(plan)
        is_new = not realm.ticket_cache(SUPERUSER).exists()
        for user in USERS:
            realm.kinit(user)
    datanodes = None if policy is None else plan.options.datanodes
    missing = asyncio.run(wait_for_first_write(plan, READY_S, launcher.is_running, datanodes))
    if not launcher.is_running():
        raise HdfsdError(f"the cluster stopped before it took writes: {launcher.cause_of_end()}")
    if is_new and missing is None:
        asyncio.run(create_homes(plan, USERS))
    if policy is not None and missing is None:
        asyncio.run(set_erasure_coding(plan, "/", layout_named(policy)))
    if plan.options.s3 and missing is None:
        client_variables(plan, None, os.environ)  # This creates the superuser's key.
    return missing


@contextmanager
def _launched(
    directory: str, requested: Mapping[str, object], port_base: int | None, mode: RunMode | None
) -> Iterator[tuple[ClusterPlan, GuardedLauncher]]:
    """Starts the daemons. They stop at the end of the block, unless the launcher is detached."""
    directory = os.path.abspath(directory)
    with ExitStack() as afterwards:
        with closing(PortReservations()) as ports, ExitStack() as locked:
            lock = _prepare_directory(directory)
            locked.callback(os.close, lock)
            # A test that restarts its cluster must not fail because a parallel one took the ports.
            is_of_test = mode is not None and mode.owner is not None
            record = record_for(directory, requested, port_base, ports, may_move=is_of_test)
            record = replace(record, mode=mode or RunMode())
            defaults = {
                **(CLIENT_SETTINGS if record.mode.faults else {}),
                **(LOCAL_AND_TEMPORARY if record.mode.temporary else {}),
            }
            plan = _with_environment(record.plan, defaults)
            _write_files(record, plan)
            launcher = afterwards.enter_context(closing(GuardedLauncher(record)))
            launcher.start(lock, ports)
        yield plan, launcher


def _with_environment(plan: ClusterPlan, defaults: Mapping[str, str]) -> ClusterPlan:
    """Adds `defaults` and the settings of variables such as HDFS-SITE.XML_dfs.replication, for this
    start only. Addresses and directories in variables belong to another cluster, whose data must
    stay safe."""
    settings = dict(defaults)
    for variable in site_variables(os.environ):
        if is_layout_key(variable.key):
            log.warning("%s has no effect: a local cluster chooses this itself", variable.name)
        elif variable.file in SITE_FILES:
            settings[variable.key] = variable.value
    overrides = {**settings, **plan.options.overrides}
    return replace(plan, options=replace(plan.options, overrides=overrides))


def _prepare_directory(directory: str) -> int:
    if directory.encode(errors="replace") != os.fsencode(directory):
        raise ConfigError(f"--dir {directory!r}: site files need a path in UTF-8: choose another")
    try:
        os.makedirs(directory, exist_ok=True)
        if shutil.disk_usage(directory).free < FREE_BYTES_MIN:
            raise StorageError(
                f"{directory}: less than {FREE_BYTES_MIN >> 20} MiB are free there:"
                " make room, or choose another --dir"
            )
        return take_lock(directory)
    except OSError as error:
        raise StorageError(f"{directory}: {error.strerror}: choose another --dir") from error


def _write_files(record: ClusterRecord, configured: ClusterPlan) -> None:
    directory = record.plan.directory
    if configured.options.s3:
        from hdfsd.daemons.gateways.s3 import require_libraries  # It takes long to import.

        require_libraries()
    for name in PACKAGES if configured.options.secure else ():
        program(name)
    try:
        record.save()
        for name in ("held", "faults", "remote-conf"):
            shutil.rmtree(Path(directory, name), ignore_errors=True)
        names = {f"{directory}/{name}" for name in ("logs", "lock", "tmp", "held", "faults")}
        names |= {path for daemon in record.plan.daemons for path in daemon.dirs}
        for name in sorted(names):
            os.makedirs(name, mode=0o700, exist_ok=True)
        for path, text in site_files(configured, current_user()):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if os.path.basename(path) not in USERS_FILES or not os.path.lexists(path):
                Path(path).write_text(text, "utf-8")
        if configured.options.secure:
            create_keys(configured)
    except OSError as error:
        advice = "make room" if error.errno == errno.ENOSPC else "choose another --dir"
        raise StorageError(f"{error.filename}: {error.strerror}: {advice}") from error


def down(directory: str) -> bool:
    """Stops all daemons of a cluster and keeps its data. Returns False if none was running. Raises
    HdfsdError."""
    record = load(directory)
    survivors = record.survivors()
    if record.launcher is not None and record.launcher.send(signal.SIGTERM):
        record.launcher.send(signal.SIGCONT)
        if not record.launcher.wait_gone(DOWN_S):
            raise HdfsdError(f"the launcher {record.launcher.pid} did not stop in {DOWN_S:.0f} s")
    else:
        # A launcher of an earlier version may have died and left frozen daemons behind.
        for process in survivors:
            process.send(signal.SIGCONT)
            process.send(signal.SIGTERM)
        for process in survivors:
            if not process.wait_gone(DOWN_S):
                process.send(signal.SIGKILL)
    if record.guard is not None:
        record.guard.wait_gone(DOWN_S)
    return bool(survivors)


def load(directory: str) -> ClusterRecord:
    """Returns the record of a cluster. Raises ConfigError if there is none."""
    record = ClusterRecord.load(os.path.abspath(directory))
    if record is None:
        raise ConfigError(
            f"{directory}: no cluster here: hdfsd cluster up --dir {quote(directory)}"
        )
    return record


def status(directory: str) -> list[DaemonStatus]:
    """Returns the status of every daemon of a cluster, running or not."""
    record = load(directory)
    namenodes, journalnodes = (
        [d for d in record.plan.of_role(role) if _state(record, d) == "running"]
        for role in ("namenode", "journalnode")
    )
    login = namenode_login(record.plan) if namenodes or journalnodes else None
    journals = record.plan.options.nameservice_ids
    states = asyncio.run(states_of(_rpc_of(namenodes), _rpc_of(journalnodes), login, journals))
    reported_states = {
        d.id: state for d, state in zip([*namenodes, *journalnodes], states, strict=True)
    }
    return [_row(record, daemon, reported_states) for daemon in record.plan.daemons]


def why_not_writable(directory: str) -> str | None:
    """Returns the reason for which a write to the cluster would fail now, or None."""
    record = load(directory)
    if not record.is_up:
        return "the cluster is not running"
    return asyncio.run(wait_for_first_write(record.plan, 0, replicas=1))


def _rpc_of(daemons: Sequence[ClusterDaemon]) -> list[Address]:
    return [Address(daemon.host, daemon.ports["rpc"]) for daemon in daemons]


def _process(record: ClusterRecord, daemon: ClusterDaemon) -> ProcessId | None:
    entry = record.running.get(daemon.id)
    return entry.process if entry is not None and entry.process.is_alive else None


def _state(record: ClusterRecord, daemon: ClusterDaemon) -> str:
    process = _process(record, daemon)
    if process is None:
        return "stopped"
    return "frozen" if process.is_stopped else "running"


def _row(
    record: ClusterRecord, daemon: ClusterDaemon, reported_states: Mapping[str, str]
) -> DaemonStatus:
    process = _process(record, daemon)
    entry = record.running.get(daemon.id)
    rpc, http, data = (daemon.address(name) for name in ("rpc", "http", "data"))
    return DaemonStatus(
        role=daemon.role,
        id=daemon.id,
        pid=process.pid if process else None,
        rpc=str(rpc) if rpc else None,
        http=str(http) if http else None,
        state=reported_states.get(daemon.id, _state(record, daemon)),
        dirs=daemon.dirs,
        pss_kib=pss_kib(process.pid) if process else None,
        restarts=entry.restarts if entry else 0,
        data=str(data) if data else None,
        nameservice=daemon.nameservice,
    )
