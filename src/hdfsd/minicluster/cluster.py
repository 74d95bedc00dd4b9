"""Adapter. Starts and stops a cluster and reports its status, for the command line."""

from __future__ import annotations

import asyncio
import errno
import json
import os
import shutil
import signal
import uuid
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from pathlib import Path

from hdfsd.base.errors import ConfigError, HdfsdError, StorageError
from hdfsd.base.ids import Address
from hdfsd.io.locks.file import BREADCRUMB_NAME
from hdfsd.minicluster.launcher import MODULES, Launcher, enter_session, run_child
from hdfsd.minicluster.preload import preload
from hdfsd.minicluster.processes import (
    ProcessId,
    free_ports,
    ports_from,
    pss_kib,
    require_free,
)
from hdfsd.minicluster.readiness import states_of, wait_for_first_write
from hdfsd.minicluster.record import ClusterRecord, RunMode, take_lock
from hdfsd.minicluster.topology import (
    HOST,
    NAMESERVICE,
    ClusterDaemon,
    ClusterOptions,
    ClusterPlan,
    plan,
    port_names,
    site_files,
)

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
    directory = os.path.abspath(directory)
    lock = _prepare_directory(directory)
    try:
        record = replace(_record_for(directory, requested, port_base), mode=mode or RunMode())
        _write_files(record)
        _launch(record)
    finally:
        os.close(lock)
    missing = asyncio.run(wait_for_first_write(record.plan, READY_S))
    if missing is not None:
        raise HdfsdError(
            f"the daemons run, but no write became possible in {READY_S:.0f} s: {missing};"
            f" their logs are in {directory}/logs; hdfsd cluster down --dir {directory} stops them"
        )
    return record.plan


def _prepare_directory(directory: str) -> int:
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


def _record_for(
    directory: str, requested: Mapping[str, object], port_base: int | None
) -> ClusterRecord:
    record = ClusterRecord.load(directory)
    if record is None:
        return _new_record(directory, ClusterOptions(**requested), port_base)  # type: ignore[arg-type]
    survivors = record.survivors()
    if survivors:
        pids = " ".join(str(process.pid) for process in survivors)
        raise ConfigError(
            f"{directory}: processes of this cluster still run: {pids}:"
            f" hdfsd cluster down --dir {directory} stops them"
        )
    options = _merged(record.plan.options, requested, directory)
    names = port_names(options)
    known = {daemon.id: daemon.ports for daemon in record.plan.daemons}
    old_ports = [known[daemon_id][name] for daemon_id, name in names if name in known[daemon_id]]
    if port_base is None:
        # A cluster of an earlier version may lack the ports of LATER_PORT_NAMES.
        ports = old_ports + free_ports(len(names) - len(old_ports))
    else:
        ports = ports_from(port_base, len(names))
    renewed = plan(directory, options, ports)
    advice = "stop the processes that use them, or choose others with --port-base"
    require_free(ports, names, advice)
    if ports[: len(old_ports)] != old_ports:
        # Otherwise controllers would fence the last active NameNode at its old, unused address.
        Path(directory, "lock", NAMESERVICE, BREADCRUMB_NAME).unlink(missing_ok=True)
    return replace(record.stopped(), plan=renewed)


def _merged(
    options: ClusterOptions, requested: Mapping[str, object], directory: str
) -> ClusterOptions:
    """Merges the requested options into the stored ones. Settings may change between starts; the
    number of daemons may not."""
    for name, value in requested.items():
        if name == "overrides":
            continue
        known = getattr(options, name)
        if value != known:
            raise ConfigError(
                f"--{name} {value}: the cluster in {directory} was made with {known}:"
                " leave it out, or use another --dir"
            )
    overrides = requested.get("overrides")
    if isinstance(overrides, Mapping):
        return replace(options, overrides={**options.overrides, **overrides})
    return options


def _new_record(directory: str, options: ClusterOptions, port_base: int | None) -> ClusterRecord:
    options.check()
    data = Path(directory, "data")
    if data.exists():
        raise StorageError(
            f"{data} is there, but no cluster.json beside it: choose another --dir, or move it away"
        )
    names = port_names(options)
    ports = free_ports(len(names)) if port_base is None else ports_from(port_base, len(names))
    require_free(ports, names, "choose another --port-base, or leave it out")
    return ClusterRecord(plan(directory, options, ports), cluster_id=f"CID-{uuid.uuid4()}")


def _write_files(record: ClusterRecord) -> None:
    directory = record.plan.directory
    try:
        record.save()
        for name in ("held", "faults"):
            shutil.rmtree(Path(directory, name), ignore_errors=True)
        names = {f"{directory}/{name}" for name in ("logs", "lock", "tmp", "held", "faults")}
        names |= {path for daemon in record.plan.daemons for path in daemon.dirs}
        for name in sorted(names):
            os.makedirs(name, mode=0o700, exist_ok=True)
        for path, text in site_files(record.plan):
            os.makedirs(os.path.dirname(path), exist_ok=True)
            Path(path).write_text(text)
    except OSError as error:
        advice = "make room" if error.errno == errno.ENOSPC else "choose another --dir"
        raise StorageError(f"{error.filename}: {error.strerror}: {advice}") from error


def _launch(record: ClusterRecord) -> None:
    """Forks the launcher and waits for its report. Raises HdfsdError with the reason it gives."""
    reading, writing = os.pipe()
    pid = os.fork()
    if pid == 0:
        os.close(reading)
        run_child(lambda: _run_launcher(record, writing))
    os.close(writing)
    with os.fdopen(reading) as pipe:
        line = pipe.readline()
    log_path = f"{record.plan.directory}/logs/launcher.log"
    if not line:
        raise HdfsdError(f"the launcher ended unexpectedly: see {log_path}")
    report = json.loads(line)
    if report["event"] != "up":
        os.waitpid(pid, 0)
        raise HdfsdError(f"the cluster did not start: {report['text']}")


def _run_launcher(record: ClusterRecord, notify_fd: int) -> int:
    enter_session(f"{record.plan.directory}/logs/launcher.log")
    preload(MODULES.values())
    return Launcher(record, notify_fd).run()


def down(directory: str) -> bool:
    """Stops all daemons of a cluster and keeps its data. Returns False if none was running. Raises
    HdfsdError."""
    record = load(directory)
    survivors = record.survivors()
    if not survivors:
        return False
    if record.launcher is not None and record.launcher.send(signal.SIGTERM):
        if record.launcher.wait_gone(DOWN_S):
            return True
        raise HdfsdError(f"the launcher {record.launcher.pid} did not stop in {DOWN_S:.0f} s")
    # The launcher has died and left these processes behind.
    for process in survivors:
        process.send(signal.SIGCONT)
        process.send(signal.SIGTERM)
    for process in survivors:
        if not process.wait_gone(DOWN_S):
            process.send(signal.SIGKILL)
    return True


def load(directory: str) -> ClusterRecord:
    """Returns the record of a cluster. Raises ConfigError if there is none."""
    record = ClusterRecord.load(os.path.abspath(directory))
    if record is None:
        raise ConfigError(f"{directory}: no cluster here: hdfsd cluster up --dir {directory}")
    return record


def status(directory: str) -> list[DaemonStatus]:
    """Returns the status of every daemon of a cluster, running or not."""
    record = load(directory)
    namenodes, journalnodes = (
        [d for d in record.plan.of_role(role) if _state(record, d) == "running"]
        for role in ("namenode", "journalnode")
    )
    states = asyncio.run(states_of(_rpc_of(namenodes), _rpc_of(journalnodes)))
    reported_states = {
        d.id: state for d, state in zip([*namenodes, *journalnodes], states, strict=True)
    }
    return [_row(record, daemon, reported_states) for daemon in record.plan.daemons]


def _rpc_of(daemons: Sequence[ClusterDaemon]) -> list[Address]:
    return [Address(HOST, daemon.ports["rpc"]) for daemon in daemons]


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
    )
