"""Adapter. Collects facts about this machine for `hdfsd doctor`: addresses of host names, mounted
file systems, and the directories of the daemons that belong here.

Name servers and mounts may hang, so each look-up has a thread of its own and a time limit.
"""

from __future__ import annotations

import fcntl
import os
import resource
import socket
import struct
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

import psutil

from hdfsd import __version__
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import directories
from hdfsd.base.config.nameservices import LOCATION, SharedDirectory
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.errors import HdfsdError
from hdfsd.base.storage import version_file
from hdfsd.base.storage.expected_mounts import is_read_only, missing_mount
from hdfsd.daemons.service_user import service_user, user_name
from hdfsd.io.files.disk import LOCK_NAME
from hdfsd.io.security.login import RealLogin
from hdfsd.io.site import is_local_host
from hdfsd.protocol.security.kerberos.causes import Cause
from hdfsd.tools.console.local_files import images_with_txids
from hdfsd.tools.doctor.collector import hosts, members
from hdfsd.tools.doctor.description import Directory, Machine
from hdfsd.tools.doctor.rules.machine_rules import DATANODE, JOURNALNODE, NAMENODE

SMALL_FILE_BYTES_MAX = 1 << 14
READ_BY_OTHERS = 0o044
SHARED = "shared edits"
_FLOCK = "hhqqi0q"
"""The layout of Linux's `struct flock`."""


def this_machine(conf: Configuration, limit_s: float) -> Machine:
    """Collects the facts about this machine, which takes at most about five times `limit_s`."""
    named = hosts(conf)
    addresses = _in_time({host: partial(_addresses_of, host) for host in named}, limit_s)
    local = _in_time(
        {host: partial(is_local_host, host) for host, found in addresses.items() if found}, limit_s
    )
    here = frozenset(host for host, is_local in local.items() if is_local)
    places = {(daemon, path): service for daemon, path, service in _places(conf, here)}
    edits = _namenode_places(conf, here, "dfs.namenode.edits.dir")
    for_edits = {(daemon, path): one for daemon, path, one in edits if (daemon, path) not in places}
    places |= for_edits
    uid = _service_uid(conf)
    looks = {(daemon, path): partial(_directory, daemon, path, uid) for daemon, path in places}
    found = _in_time(looks, limit_s)
    volumes = [path for daemon, path in found if daemon.startswith((DATANODE, NAMENODE))]
    searches = {
        key: partial(missing_mount, one.path, volumes)
        for key, one in found.items()
        if not one.error
    }
    for key, point in _in_time(searches, limit_s).items():
        found[key] = replace(found[key], missing_mount=point)
    present = {one.daemon for one in found.values() if one.exists}
    logins = {
        daemon: partial(_login_error, scoped, role, host, uid)
        for daemon, scoped, role, host in _logins(conf)
        if daemon in present and scoped.get(role.keytab_key)  # A client's files may lack it.
    }
    lockable = resource.getrlimit(resource.RLIMIT_MEMLOCK)[0]
    return Machine(
        release=__version__,
        addresses={host: addresses.get(host, ()) for host in sorted(named)},
        mounts=dict(_mounts(conf)),
        directories=[
            replace(
                found.get(key) or Directory(*key, hangs=True),
                nameservice=service,
                only_edits=key in for_edits,
            )
            for key, service in places.items()
        ],
        lockable_bytes=None if lockable == resource.RLIM_INFINITY else lockable,
        keytabs=_login_errors(logins, limit_s),
    )


def _login_errors(logins: Mapping[str, Callable[[], str]], limit_s: float) -> dict[str, str]:
    """Returns the error of each login that fails. A late one gets a second attempt, because the
    first has also loaded the library."""
    errors = _in_time(logins, limit_s)
    errors |= _in_time({key: logins[key] for key in logins if key not in errors}, limit_s)
    silent = Cause.NO_KDC.told("can't log in", f"Cannot contact any KDC in {limit_s:g} s")
    return {daemon: error for daemon in logins if (error := errors.get(daemon, silent))}


def _in_time[K, T](calls: Mapping[K, Callable[[], T]], limit_s: float) -> dict[K, T]:
    """Runs the calls in threads and returns the results that arrive within the limit. A thread that
    hangs does not keep the command from ending."""
    results: dict[K, T] = {}

    def run(key: K, call: Callable[[], T]) -> None:
        results[key] = call()

    threads = [threading.Thread(target=run, args=pair, daemon=True) for pair in calls.items()]
    for thread in threads:
        thread.start()
    end = time.monotonic() + limit_s
    for thread in threads:
        thread.join(max(0.0, end - time.monotonic()))
    return dict(results)


def _addresses_of(host: str) -> Sequence[str]:
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except OSError, UnicodeError:
        return ()
    return tuple(dict.fromkeys(str(info[4][0]) for info in found))


def _places(conf: Configuration, local: frozenset[str]) -> Iterator[tuple[str, str, str]]:
    """Yields each daemon of this machine with each of its directories, and their nameservice."""
    services = members(conf)
    yield from _namenode_places(conf, local, "dfs.namenode.name.dir")
    for service in services:
        if isinstance(service.journal, SharedDirectory):
            yield SHARED, service.journal.path, service.name
        for journal in service.journalnodes:
            if journal.address.host in local and _is_set(conf, "dfs.journalnode.edits.dir"):
                for path in directories(conf, "dfs.journalnode.edits.dir"):
                    own = f"{path}/{journal.journal_id}"
                    yield f"{JOURNALNODE} {journal.address}", own, service.name
    if _is_set(conf, "dfs.namenode.checkpoint.dir"):
        for path in directories(conf, "dfs.namenode.checkpoint.dir"):
            name = services[0].name if len(services) == 1 else conf.get("dfs.nameservice.id") or ""
            yield "SecondaryNameNode of this machine", path, name
    if _is_set(conf, "dfs.datanode.data.dir"):
        for text in conf.get_paths("dfs.datanode.data.dir"):
            path = text.rpartition("]")[2].removeprefix("file://")
            yield f"{DATANODE} of this machine", path, ""


def _namenode_places(
    conf: Configuration, local: frozenset[str], key: str
) -> Iterator[tuple[str, str, str]]:
    for service in members(conf):
        for node in service.namenodes:
            scoped = conf.scoped(service.name, node.addresses.node_id)
            if node.addresses.rpc.host in local and _is_set(scoped, key):
                for path in directories(scoped, key):
                    yield f"{NAMENODE} {node.name}", path, service.name


def _logins(conf: Configuration) -> Iterator[tuple[str, Configuration, Role, str]]:
    """Yields each daemon, named as in `_places`, with its settings, role and host."""
    for service in members(conf):
        for node in service.namenodes:
            scoped = conf.scoped(service.name, node.addresses.node_id)
            yield f"{NAMENODE} {node.name}", scoped, Role.NAMENODE, node.addresses.rpc.host
        for journal in service.journalnodes:
            host = (conf.get("dfs.journalnode.rpc-address") or "").rpartition(":")[0]
            yield f"{JOURNALNODE} {journal.address}", conf, Role.JOURNALNODE, host
    host = conf.get("dfs.datanode.hostname") or ""
    yield f"{DATANODE} of this machine", conf, Role.DATANODE, host


def _login_error(conf: Configuration, role: Role, host: str, uid: int | None) -> str:
    """Returns why a daemon could not log in, or "" if it could or if this user can't find out."""
    try:
        settings = SecuritySettings.of_service(conf, role.principal_key, role.keytab_key, host)
        if settings.keytab is None:
            return ""
        path = settings.keytab.path
        with suppress(FileNotFoundError), open(path, "rb") as keytab:
            status = os.fstat(keytab.fileno())
            if uid not in (None, 0, status.st_uid) and not status.st_mode & READ_BY_OTHERS:
                return Cause.UNREADABLE_KEYTAB.told(
                    path, f"it is private to {user_name(status.st_uid)}"
                )
        RealLogin(settings).check()
    except PermissionError as error:
        is_own = os.geteuid() == uid
        return Cause.UNREADABLE_KEYTAB.told(error.filename, "Permission denied") if is_own else ""
    except (HdfsdError, OSError) as error:
        return str(error)
    return ""


def _is_set(conf: Configuration, key: str) -> bool:
    """Returns whether a site file or option sets the key. A client's configuration may lack the
    daemons' directories."""
    return conf.source(key) != "default"


def _service_uid(conf: Configuration) -> int | None:
    try:
        user = service_user(conf)
    except HdfsdError:
        return None  # A client's machine need not have the user.
    return None if user is None else user.pw_uid


def _wrong_owner(paths: Sequence[str], uid: int | None) -> str:
    if uid in (None, 0):
        return ""
    owners = (os.stat(path).st_uid for path in paths if os.path.exists(path))
    return next((user_name(owner) for owner in owners if owner != uid), "")


def _directory(daemon: str, path: str, uid: int | None = None) -> Directory:
    try:
        disk = os.statvfs(path)
        current = os.path.join(path, "current")
        return Directory(
            daemon,
            path,
            version=_version(os.path.join(current, "VERSION")),
            edits_location=_text(os.path.join(current, LOCATION)).strip(),
            user_pid=_locked_by(os.path.join(path, LOCK_NAME)),
            total=disk.f_blocks * disk.f_frsize,
            free=disk.f_bavail * disk.f_frsize,
            wrong_owner="" if daemon == SHARED else _wrong_owner((path, current), uid),
            is_read_only=is_read_only(path),
            image_txid=_newest_image(current) if daemon.startswith(NAMENODE) else None,
        )
    except FileNotFoundError:
        return Directory(daemon, path, exists=False)
    except (OSError, HdfsdError) as error:
        return Directory(daemon, path, error=str(error))


def _newest_image(current: str) -> int | None:
    try:
        return next((txid for txid, _ in images_with_txids([Path(current)])), None)
    except OSError:  # The other facts about a directory that can't be listed are still useful.
        return None


def _locked_by(path: str) -> int:
    """Returns the pid of the process that has locked a file, or 0. The query takes no lock."""
    try:
        with open(path, "rb") as file:
            asked = struct.pack(_FLOCK, fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0)
            kind, _, _, _, pid = struct.unpack(_FLOCK, fcntl.fcntl(file, fcntl.F_GETLK, asked))
    except FileNotFoundError:
        return 0
    return 0 if kind == fcntl.F_UNLCK else int(pid)


def _version(path: str) -> Mapping[str, str] | None:
    text = _text(path)
    return version_file.parse(text, path) if text else None


def _text(path: str) -> str:
    try:
        with open(path, "rb") as source:
            return source.read(SMALL_FILE_BYTES_MAX).decode(errors="replace")
    except FileNotFoundError:
        return ""


def _mounts(conf: Configuration) -> Iterator[tuple[str, tuple[str, str]]]:
    """Yields the lock directory and shared edits directories, each with the type and options of its
    file system."""
    wanted = [conf.get("hdfsd.ha.lock.dir") or ""]
    for service in members(conf):
        if isinstance(service.journal, SharedDirectory):
            wanted.append(service.journal.path)
    try:
        mounts = psutil.disk_partitions(all=True)
    except OSError:
        return
    for path in filter(None, wanted):
        above = [one for one in mounts if f"{path}/".startswith(f"{one.mountpoint.rstrip('/')}/")]
        if above:
            # If several file systems are mounted on one directory, the last one is visible.
            mount = max(reversed(above), key=lambda one: len(one.mountpoint))
            yield path, (mount.fstype, mount.opts)
