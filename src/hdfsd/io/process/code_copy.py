"""Adapter. Lets a daemon run from a copy of its installation, which no upgrade changes.

Python reads a module, a library or a data file when it is first needed, which may be after pip or
dpkg has replaced it. Loading everything at the start would cost each daemon time and memory, and
would not help its children. A copy on disk costs neither.

A copy's name is a digest of the names, sizes and times of the installed files, so all daemons of
one user and one installation share it. They hold a shared lock on it, which also keeps
systemd-tmpfiles away. The daemon that makes a new copy removes the unused ones.
"""

from __future__ import annotations

import fcntl
import hashlib
import logging
import os
import re
import shutil
import stat
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib import metadata
from importlib.machinery import ModuleSpec, PathFinder
from importlib.util import cache_from_source
from pathlib import Path
from typing import NamedTuple

import hdfsd

log = logging.getLogger(__name__)

VARIABLE = "HDFSD_CODE_DIR"
RECENT_S = 600
"""A copy is kept for at least this long after a process has started from it. Otherwise, two
installations that are used alternately would keep deleting each other's copies."""
LOCK_WAIT_S = 60
_LIBRARY = re.compile(r"\.so(\.\d+)*$")

_copy = ""


def run_from_copy(extra: str = "") -> None:
    """Makes this process and its children load all further code from a copy, including the
    dependencies of hdfsd's `extra`. Logs a warning if no directory can take the copy."""
    global _copy
    if _copy or os.environ.get(VARIABLE) == "off":
        return
    failures = []
    for place in _places():
        try:
            files = installed_files(extra)
            _copy = _held_copy(f"{os.path.abspath(place)}/hdfsd-code-{os.geteuid()}", files)
        except OSError as error:
            failures.append(f"{place}: {error}")
        else:
            _redirect_imports(_copy, files)
            return
    log.warning(
        "can't keep a copy of the program (%s). Stop this process before you upgrade hdfsd, or set"
        " %s to a directory for the copy",
        "; ".join(failures),
        VARIABLE,
    )


def _places() -> list[str]:
    if chosen := os.environ.get(VARIABLE):
        return [chosen]
    of_unit = os.environ.get("CACHE_DIRECTORY", "").partition(":")[0]
    return list(filter(os.path.isabs, (of_unit, "/var/tmp", os.path.expanduser("~/.cache"))))


def _held_copy(store: str, files: Sequence[InstalledFile]) -> str:
    """Returns a complete copy in `store`, which stays locked until this process ends."""
    _require_own_parents(store)
    os.makedirs(store, 0o700, exist_ok=True)
    status = os.lstat(store)
    if status.st_uid != os.geteuid() or status.st_mode & 0o022:
        raise PermissionError(f"{store} is a link, or another user can change it")
    if os.statvfs(store).f_flag & os.ST_NOEXEC:
        raise PermissionError("its file system is mounted with noexec")
    copy = f"{store}/{_digest(files)}"
    with _locked(store, LOCK_WAIT_S):
        # An interrupted start or a cleaner of old files may have left only a part.
        if missing := [file for file in files if not os.access(f"{copy}/{file.name}", os.F_OK)]:
            for name in os.listdir(store):
                other = f"{store}/{name}"
                if other != copy and time.time() - os.stat(other).st_mtime > RECENT_S:
                    _remove_if_unused(other)
            try:
                for file in missing:
                    _add(file, copy)
            except OSError:
                _remove_if_unused(copy)
                raise
        os.utime(copy)
        fcntl.flock(os.open(copy, os.O_RDONLY), fcntl.LOCK_SH)
    return copy


def _require_own_parents(store: str) -> None:
    """Raises PermissionError if another user could rename the store or a directory above it."""
    parent = Path(store).parent
    for directory in {parent, *parent.parents, parent.resolve(), *parent.resolve().parents}:
        with suppress(FileNotFoundError):
            status = directory.stat()
            is_open = status.st_mode & 0o002 and not status.st_mode & stat.S_ISVTX
            if is_open or status.st_uid not in (0, os.geteuid()):
                raise PermissionError(f"another user can change {directory}")


def _digest(files: Sequence[InstalledFile]) -> str:
    digest = hashlib.sha256(repr(files).encode())
    # Copies are not synced to disk, so a copy from before a power failure must not be used.
    digest.update(Path("/proc/sys/kernel/random/boot_id").read_bytes())
    return digest.hexdigest()[:16]


@contextmanager
def _locked(directory: str, wait_s: float) -> Iterator[None]:
    """Locks a directory exclusively. The wait is limited, because the holder may be frozen."""
    descriptor, deadline_s = os.open(directory, os.O_RDONLY), time.monotonic() + wait_s
    try:
        while True:
            with suppress(BlockingIOError):
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                break
            if time.monotonic() >= deadline_s:
                raise TimeoutError(f"another process has locked {directory}")
            time.sleep(0.01)
        yield
    finally:
        os.close(descriptor)


def _remove_if_unused(copy: str) -> None:
    with suppress(OSError), _locked(copy, 0):
        shutil.rmtree(copy)


def _add(file: InstalledFile, copy: str) -> None:
    """Copies a file with its time, so that its bytecode stays valid. The file appears only when it
    is complete."""
    source, target = f"{file.root}/{file.name}", f"{copy}/{file.name}"
    partial = f"{target}.partial"
    os.makedirs(os.path.dirname(target), exist_ok=True)
    with suppress(FileNotFoundError):
        os.unlink(partial)
    if source.endswith(".py"):
        with suppress(OSError):  # Python compiles a module whose bytecode is missing.
            bytecode = cache_from_source(target)
            os.makedirs(os.path.dirname(bytecode), exist_ok=True)
            _link_or_copy(cache_from_source(source), partial)
            os.rename(partial, bytecode)
        with suppress(FileNotFoundError):  # Renaming does nothing if both names are one file.
            os.unlink(partial)
    if _LIBRARY.search(source):
        _link_or_copy(os.path.realpath(source), partial)
    else:
        shutil.copyfile(source, partial)
        os.utime(partial, ns=(file.mtime_ns, file.mtime_ns))
    status = os.stat(source)
    if (status.st_size, status.st_mtime_ns) != (file.size, file.mtime_ns):
        raise OSError(f"{source} has changed during the start")
    os.rename(partial, target)


def _link_or_copy(source: str, target: str) -> None:
    """Makes a hard link if possible, to save space. This is safe for libraries and bytecode,
    because an upgrade creates new files for them instead of writing into the old ones."""
    try:
        os.link(source, target)
    except OSError:
        shutil.copyfile(source, target)


def _redirect_imports(copy: str, files: Sequence[InstalledFile]) -> None:
    """Puts the copy on `sys.path`, and points the modules that are already loaded to it."""
    copied = {f"{file.root}/{file.name}": f"{copy}/{file.name}" for file in files}
    for module in list(sys.modules.values()):
        names = getattr(module, "__dict__", {})
        if path := copied.get(names.get("__file__", "")):
            names["__file__"] = path
            if spec := names.get("__spec__"):
                spec.origin = spec.loader.path = path  # `importlib.resources` uses these.
            if path.endswith("/__init__.py"):
                names["__path__"][:1] = [os.path.dirname(path)]
    roots = {file.name.partition("/")[0]: file.root for file in files}
    sys.path.insert(0, copy)
    sys.meta_path.insert(sys.meta_path.index(PathFinder) + 1, _InstalledFinder(copy, roots))


class _InstalledFinder:
    """An import finder that falls back to the installed files if somebody has deleted the copy."""

    def __init__(self, copy: str, roots: dict[str, str]) -> None:
        self._copy = copy
        self._roots = roots

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        root = self._roots.get(name.partition(".")[0])
        if not root or not path:
            return None
        lost = [folder for folder in path if not os.path.exists(f"{folder}/__init__.py")]
        return PathFinder.find_spec(name, [folder.replace(self._copy, root) for folder in lost])


# --- the installed files of hdfsd and of all distributions that it requires ---

_REQUIREMENT = re.compile(r"([\w.-]+)(?:.*\bextra *== *['\"]([\w.-]+))?")
_UNUSED = re.compile(r"^\.\.|^/|__pycache__/|/tests/|\.(?:pyi|pyx|pxd|c|h|a)$")
"""The pattern of scripts, cached bytecode, and files that serve only builds and tests."""


class InstalledFile(NamedTuple):
    root: str
    """The directory of `sys.path` that contains the file."""
    name: str
    """The path below `root`."""
    size: int
    mtime_ns: int


def installed_files(extra: str = "") -> list[InstalledFile]:
    """Lists the files in a fixed order, with the dependencies of hdfsd's `extra`."""
    found = []
    for name, root in sorted({**dict(_recorded_files(extra)), **dict(_own_files())}.items()):
        if not _UNUSED.search(name):
            with suppress(FileNotFoundError):  # Packagers delete files that RECORD still lists.
                status = os.stat(f"{root}/{name}")
                found.append(InstalledFile(root, name, status.st_size, status.st_mtime_ns))
    return found


def _own_files() -> Iterator[tuple[str, str]]:
    """Walks the package, because the RECORD of an editable installation does not list it."""
    root = os.path.dirname(hdfsd.__path__[0])
    for directory, folders, names in os.walk(hdfsd.__path__[0], followlinks=True):
        folders[:] = set(folders) - {"__pycache__"}
        yield from ((f"{directory[len(root) + 1 :]}/{name}", root) for name in names)


def _recorded_files(extra: str) -> Iterator[tuple[str, str]]:
    wanted = ["hdfsd"]
    for name in wanted:
        try:
            distribution = metadata.distribution(name)
        except metadata.PackageNotFoundError:  # Only other platforms need it.
            continue
        for found in filter(None, map(_REQUIREMENT.match, distribution.requires or ())):
            if found[2] in (None, extra) and _normalized(found[1]) not in wanted:
                wanted.append(_normalized(found[1]))
        if name != "hdfsd":
            root = os.path.abspath(str(distribution.locate_file("")))
            yield from ((str(file), root) for file in distribution.files or ())


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "_", name).lower()
