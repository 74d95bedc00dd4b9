"""Adapter. The file system that fsspec opens for `hdfsd://`."""

from __future__ import annotations

import errno
import inspect
import io
import os
import stat
import time
import weakref
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import UTC, datetime
from functools import partial
from glob import has_magic
from pathlib import PurePath
from shutil import copyfileobj
from typing import Any, Self

from fsspec.callbacks import DEFAULT_CALLBACK, Callback
from fsspec.utils import isfilelike, stringify_path

from hdfsd.base import paths, uris
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConfigError, HdfsdError, NotBuilt
from hdfsd.base.ids import Address
from hdfsd.client.file_reader import FileRanges
from hdfsd.client.fs.clusters import Clusters
from hdfsd.client.fs.filesystem_types import FileSystem, NotFound, status_or_none
from hdfsd.client.fs.mount_table import has_table
from hdfsd.client.fs.os_errors import os_error, os_errors
from hdfsd.client.namenodes.proxy import namenodes_behind
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.fsspec import infos, locations
from hdfsd.fsspec.downloads import local_file
from hdfsd.fsspec.files import ReadFile, WriteFile
from hdfsd.fsspec.infos import Info
from hdfsd.fsspec.many_files import ManyFiles
from hdfsd.fsspec.overlap import WIDTH, outcomes, width_of
from hdfsd.fsspec.read_ahead import ReadAhead
from hdfsd.fsspec.uploads import Creation, EndingTransaction, WholeFile
from hdfsd.io.security.login import login_of
from hdfsd.io.site import read_configuration

StrPath = str | os.PathLike[str]
OnError = str | Callable[[OSError], None]
_VARIABLES = (
    *("HADOOP_CONF_DIR", "HADOOP_USER_NAME", "HADOOP_PROXY_USER"),
    *("HADOOP_TOKEN_FILE_LOCATION", "HADOOP_TOKEN"),
)
REQUEST_BYTES_MIN = 64 << 10
"""The size of a request after a seek, unless the program has chosen a `block_size`."""
_MISSING = (FileNotFoundError, NotADirectoryError)


class _Environment:
    """The variables that choose the cluster and the user. They are part of the key of fsspec's
    instance cache, which would otherwise return the file system of an earlier cluster."""

    def __get__(self, instance: object, owner: type) -> tuple[str | None, ...]:
        return tuple(map(os.environ.get, _VARIABLES))


class _StripProtocol:
    """The method `_strip_protocol`, which fsspec calls on both the class and its instances. Only an
    instance can resolve a relative path, and refuse the URL of another cluster."""

    def __get__(self, instance: HdfsdFileSystem | None, owner: type) -> Callable[[Any], Any]:
        return partial(self._strip, instance)

    def _strip(self, instance: HdfsdFileSystem | None, path: Any) -> Any:
        if isinstance(path, list):
            return [self._strip(instance, item) for item in path]
        if instance is None:
            return locations.split(stringify_path(path))[2]
        return instance._absolute(path)


class HdfsdFileSystem(ManyFiles):
    """HDFS through hdfsd's own client. Several threads may share an instance."""

    protocol = locations.SCHEME
    root_marker = "/"
    transaction_type = EndingTransaction
    _environment = _Environment()
    _extra_tokenize_attributes = ("_environment",)
    _strip_protocol = _StripProtocol()
    _get_kwargs_from_urls = staticmethod(locations.options_of)

    def __init__(
        self,
        host: str | None = None,
        port: int | str | None = None,
        *,
        conf_dir: StrPath | None = None,
        user: str | None = None,
        settings: Mapping[str, object] | None = None,
        replication: int | None = None,
        block_size: int | str | None = None,
        skip_instance_cache: bool = False,
        use_listings_cache: bool = False,
        listings_expiry_time: float | None = None,
        max_paths: int | None = None,
        asynchronous: bool = False,
        loop: object = None,
        batch_size: int | None = None,
    ) -> None:
        """Reads the configuration, but does not connect yet. Raises ValueError if it is unusable.

        `host` is a nameservice, a mount table or the host of a NameNode (default: fs.defaultFS).
        `conf_dir` has the site files (default: $HADOOP_CONF_DIR), and `settings` override their
        keys. `user` defaults to the owner of a ticket or token, then to $HADOOP_USER_NAME, then to
        the user of the process. `replication` and `block_size` apply to new files. `batch_size` is
        the number of files on which one call may work at a time (default: 8 reads, or one write).

        Libraries pass the remaining options to every file system. They change nothing here, as in
        fsspec's local one: listings are always current, and `async_impl` tells callers such as Zarr
        to run the methods in threads.
        """
        super().__init__()
        self._batch_size = batch_size
        port = None if port in (0, "0") else port  # pyarrow passes 0 if there is no port.
        chosen = {"dfs.replication": replication, "dfs.blocksize": block_size}
        values = {**(settings or {}), **{k: v for k, v in chosen.items() if v is not None}}
        try:
            self._conf = read_configuration(
                None if conf_dir is None else os.fspath(conf_dir)
            ).with_overrides({key: str(value) for key, value in values.items()}, "settings")
            self._settings = ClientSettings.from_configuration(self._conf)
            if host == "default" and not port and not has_table(self._conf, host):
                host = port = None  # pyarrow names fs.defaultFS in this way.
            named = host, port, self._settings.default_fs
            mounted = locations.table_of(self._conf, *named)
            self._authority, table = mounted or (locations.authority_of(*named), None)
            self._namenodes = set() if table else self._namenodes_of(self._authority)
            self.user: str = user or login_of(self._settings.security).user
        except (ConfigError, NotBuilt) as error:
            raise ValueError(str(error).replace("--config=", "conf_dir=")) from error
        self._clusters = Clusters(
            self._conf, self._settings, self.user, self._authority, table, keeps_connections=True
        )
        weakref.finalize(self, self._clusters.close_forgotten)

    def close(self, *, complete: bool = True) -> None:
        """Closes the files that are being written, the connections and the threads. If `complete`
        is false, those files stay open in HDFS, and nothing waits for the cluster. A later
        operation connects again, because fsspec may share an instance between callers."""
        self._clusters.close(complete=complete)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @contextmanager
    def _at(self, path: StrPath) -> Iterator[tuple[FileSystem, str]]:
        """Yields the client and the absolute path, and translates the client's errors."""
        absolute = self._absolute(path)
        with os_errors(absolute):
            yield self._clusters.files, absolute

    def _width(self, paths: Iterable[object], default: int, batch_size: int | None = None) -> int:
        width = width_of(batch_size or self._batch_size, default)
        # Helper threads must not run the program's own methods or classes of paths.
        may_overlap = (
            width > 1
            and all(isinstance(path, str | PurePath) for path in paths)
            and vars(self).keys().isdisjoint(_METHODS)
            and all(getattr(type(self), name) is method for name, method in _METHODS.items())
            and isinstance(inspect.getattr_static(self, "_strip_protocol"), _StripProtocol)
        )
        return width if may_overlap else 1

    # -- names

    def _absolute(self, path: StrPath) -> str:
        text = stringify_path(path)
        if locations.is_plain(text):
            return str(text)
        user, authority, name = locations.split(text)
        if user not in ("", self.user):
            raise ValueError(f"Wrong FS: {text}, because this file system acts as {self.user}")
        if authority not in ("", self._authority) and not self._is_own(authority):
            raise ValueError(f"Wrong FS: {text}, expected: {self.unstrip_protocol('/')}")
        try:
            name.encode()
        except UnicodeEncodeError:
            raise _error(errno.EILSEQ, name, "HDFS has no names that are not UTF-8") from None
        if name.startswith("/"):
            return name
        return uris.normalized(f"{self._clusters.home}/{name}")

    def _namenodes_of(self, authority: str) -> set[Address]:
        return set(namenodes_behind(authority, self._conf, self._settings)[0])

    def _is_own(self, authority: str) -> bool:
        try:
            return self._namenodes_of(authority) <= self._namenodes
        except ConfigError, NotBuilt:
            return False

    def unstrip_protocol(self, name: str) -> str:
        """Returns the URL of a path, including the cluster."""
        return f"{self.protocol}://{self._authority}{self._absolute(name)}"

    @property
    def fsid(self) -> str:
        return f"{self.protocol}_{self._authority}"

    # -- listings

    def info(self, path: StrPath, **kwargs: Any) -> Info:
        path = self._absolute(path)
        try:
            return infos.of_path(self._clusters.files, path)
        except NotFound:
            raise _error(errno.ENOENT, path) from None
        except HdfsdError as error:
            raise os_error(error, path) from error

    def ls(self, path: StrPath, detail: bool = True, **kwargs: Any) -> list[Any]:
        with self._at(path) as (hdfs, path):
            children = infos.of_children(hdfs, path)
        return children if detail else [child["name"] for child in children]

    def _type(self, path: StrPath) -> str | None:
        """Returns "file", "directory" or None. fsspec's own `exists`, `isfile` and `isdir` would
        also take an unreachable cluster for a missing file."""
        try:
            return str(self.info(path)["type"])
        except _MISSING:
            return None

    def _has_name(self, path: str) -> bool:
        try:
            return status_or_none(self._clusters.files, path) is not None
        except HdfsdError as error:
            failure = os_error(error, path)
            if failure.errno in (errno.ENOENT, errno.ENOTDIR, errno.EACCES, errno.EINVAL):
                return False
            raise failure from error

    def exists(self, path: StrPath, **kwargs: Any) -> bool:
        return self._type(path) is not None

    def isdir(self, path: StrPath) -> bool:
        return self._type(path) == "directory"

    def isfile(self, path: StrPath) -> bool:
        return self._type(path) == "file"

    def modified(self, path: StrPath) -> datetime:
        return datetime.fromtimestamp(self.info(path)["mtime"], UTC)

    def walk(
        self,
        path: StrPath,
        maxdepth: int | None = None,
        topdown: bool = True,
        on_error: OnError = "omit",
        **kwargs: Any,
    ) -> Iterator[tuple[str, Any, Any]]:
        """Walks a tree like os.walk. The default omits missing and forbidden directories, but
        raises all other errors."""
        # The inherited method passes only `kwargs` on to the walks of subdirectories.
        on_error = kwargs.setdefault("inherited_on_error", on_error)
        yield from super().walk(path, maxdepth, topdown, partial(_handle, on_error), **kwargs)

    def find(
        self,
        path: StrPath,
        maxdepth: int | None = None,
        withdirs: bool = False,
        detail: bool = False,
        on_error: OnError = "raise",
        **kwargs: Any,
    ) -> Any:
        """Lists the files of a tree. A forbidden directory raises PermissionError by default, so
        that no copy or data set silently lacks a part."""
        if maxdepth is not None and maxdepth < 1:
            raise ValueError("maxdepth must be at least 1")
        found: dict[str, Info] = {}
        top = self._absolute(path)

        def listing(directory: str) -> list[Info]:
            children = self.ls(directory)
            if withdirs and directory == top:
                found[top] = self.info(top)
            return children

        handled = (OSError,) if callable(on_error) else (*_MISSING, PermissionError)
        width = 1 if callable(on_error) else self._width((), WIDTH, kwargs.get("batch_size"))
        pending = [(top, 1)]
        listed: dict[str, list[Info] | Exception] = {}
        while pending:
            if pending[-1][0] not in listed:
                # Each thread lists several of the next directories ahead. Their errors are still
                # handled in the order of the walk.
                names = [name for name, _ in pending[-width * width :][::-1] if name not in listed]
                listed.update(zip(names, outcomes(listing, names, handled, width), strict=True))
            directory, depth = pending.pop()
            children = listed.pop(directory)
            if isinstance(children, OSError) and not isinstance(children, _MISSING):
                _handle(on_error, children)
            for child in () if isinstance(children, Exception) else children:
                is_directory = child["type"] == "directory"
                if withdirs or not is_directory:
                    found[child["name"]] = child
                if is_directory and depth != maxdepth:
                    pending.append((child["name"], depth + 1))
        return dict(sorted(found.items())) if detail else sorted(found)

    def glob(self, path: StrPath, maxdepth: int | None = None, **kwargs: Any) -> Any:
        """Returns the matching paths. Like Python's glob, it omits forbidden directories."""
        return super().glob(path, maxdepth, **{"on_error": "omit", **kwargs})

    def du(
        self,
        path: StrPath,
        total: bool = True,
        maxdepth: int | None = None,
        withdirs: bool = False,
        **kwargs: Any,
    ) -> Any:
        """Returns the bytes of the files in a tree, without replicas and snapshots."""
        if total and maxdepth is None:
            with self._at(path) as (hdfs, there):
                summary = hdfs.content_summary(there)
            if not summary.missing_field:
                return summary.length - summary.snapshot_length
        self.info(path)
        found = self.find(path, maxdepth, withdirs, detail=True, **kwargs)
        sizes = {name: info["size"] for name, info in found.items()}
        return sum(sizes.values()) if total else sizes

    # -- directories, deletion and renaming

    def mkdir(
        self, path: StrPath, create_parents: bool = True, permission: int = 0o777, **kwargs: Any
    ) -> None:
        with self._at(path) as (hdfs, path):
            if self.exists(path):
                raise _error(errno.EEXIST, path)
            hdfs.make_directory(path, permission, create_parents)

    def makedirs(self, path: StrPath, exist_ok: bool = False) -> None:
        if not exist_ok:
            self.mkdir(path)
            return
        with self._at(path) as (hdfs, path):
            hdfs.make_directory(path, 0o777, with_parents=True)

    def rmdir(self, path: StrPath) -> None:
        if self.isfile(path):
            raise _error(errno.ENOTDIR, self._absolute(path))
        self._delete(path, recursive=False)

    def rm_file(self, path: StrPath) -> None:
        if self.isdir(path):
            raise _error(errno.EISDIR, self._absolute(path))
        self._delete(path, recursive=False)

    def rm(
        self,
        path: StrPath | Sequence[StrPath],
        recursive: bool = False,
        maxdepth: int | None = None,
    ) -> None:
        """Deletes paths, bypassing the trash. A whole tree takes one atomic call."""
        names = self._matches(path)
        if recursive and maxdepth is not None:
            trees = [self.find(name, maxdepth, withdirs=True) or [name] for name in names]
            names, recursive = [name for tree in trees for name in tree], False
        # Children come before their parents, with which they would otherwise be gone already.
        for name in sorted(set(names), reverse=True):
            self._delete(name, recursive=recursive)

    def _delete(self, path: StrPath, *, recursive: bool) -> None:
        with self._at(path) as (hdfs, path):
            if path == "/":
                raise _error(errno.EPERM, path, "the root directory can't be deleted")
            if not hdfs.delete(path, recursive):
                raise _error(errno.ENOENT, path)

    def _matches(self, paths: StrPath | Sequence[StrPath]) -> list[str]:
        names: list[str] = []
        for path in [paths] if isinstance(paths, str | os.PathLike) else paths:
            name = self._absolute(path)
            is_pattern = has_magic(name) and not self.exists(name)
            names += (self.glob(path) or [name]) if is_pattern else [name]
        return names

    def mv(
        self,
        path1: StrPath | Sequence[StrPath],
        path2: StrPath | Sequence[StrPath],
        recursive: bool = False,
        maxdepth: int | None = None,
        **kwargs: Any,
    ) -> None:
        """Renames files or whole directories, each atomically. A source replaces an existing file,
        or moves into an existing directory. Missing parents are created."""
        if maxdepth is not None:
            raise ValueError("maxdepth is not supported: a rename moves a whole directory")
        if not isinstance(path2, str | os.PathLike):
            if isinstance(path1, str | os.PathLike) or len(path1) != len(path2):
                raise ValueError("a list of targets needs a list of as many sources")
            for old, new in zip(path1, path2):
                self._rename(self._absolute(old), self._absolute(new))
            return
        sources, target = self._matches(path1), self._absolute(path2)
        is_single = isinstance(path1, str | os.PathLike) and sources == [self._absolute(path1)]
        into = not is_single or os.fspath(path2).endswith("/") or self.isdir(target)
        for source in sources:
            inside = f"{target.rstrip('/')}/{source.rpartition('/')[2]}"
            self._rename(source, inside if into and source != target else target)

    def _rename(self, source: str, target: str) -> None:
        kind = self.info(source)["type"]
        if source == target:
            return
        if target.startswith(f"{source.rstrip('/')}/"):
            raise _error(errno.EINVAL, source, f"a path can't be moved into itself ({target})")
        with os_errors(source):
            self._clusters.check_rename(source, target)
        if (replaced := self._type(target)) not in (None, kind):
            raise _error(errno.EISDIR if kind == "file" else errno.ENOTDIR, target)
        if replaced is None and not self.exists(parent := self._parent(target)):
            self.makedirs(parent, exist_ok=True)
        with self._at(source) as (hdfs, _):
            hdfs.move(source, target, overwrite=True)

    # -- attributes

    def touch(self, path: StrPath, truncate: bool = True, **kwargs: Any) -> None:
        """Creates an empty file. Without `truncate`, an existing path only gets a new time."""
        if truncate or not self.exists(path):
            self.open(path, "wb" if truncate else "xb", **kwargs).close()
            return
        with self._at(path) as (hdfs, path):
            hdfs.set_times(path, time.time_ns() // 1_000_000, -1)

    def chmod(self, path: StrPath, mode: int) -> None:
        with self._at(path) as (hdfs, path):
            hdfs.set_mode(path, stat.S_IMODE(mode))

    def chown(self, path: StrPath, owner: str | None = None, group: str | None = None) -> None:
        with self._at(path) as (hdfs, path):
            hdfs.set_owner(path, owner, group)

    def set_replication(self, path: StrPath, replication: int) -> None:
        """Changes the replication of a file. The cluster adds or removes replicas later."""
        with self._at(path) as (hdfs, path):
            if not hdfs.set_replication(path, _positive("replication", replication)):
                if (status := status_or_none(hdfs, path)) is None or status.is_directory:
                    raise _error(errno.ENOENT if status is None else errno.EISDIR, path)
                raise _error(errno.ENOTSUP, path, "an erasure-coded file has no replication")

    # -- content

    def open(self, path: StrPath, mode: str = "rb", *args: Any, **kwargs: Any) -> Any:
        """Opens a file with the mode r, w, a or x. A new file takes `replication`, `permission` and
        `block_size`. For reading, `block_size` is the size of the buffer."""
        file = super().open(path, mode, *args, **kwargs)
        if isinstance(file, io.TextIOWrapper) and file.writable():
            # The garbage collector may close the file before its text wrapper, so the wrapper must
            # not buffer any data.
            file.reconfigure(write_through=True)
        return file

    def _open(
        self,
        path: str,
        mode: str = "rb",
        block_size: int | None = None,
        autocommit: bool = True,
        cache_options: Mapping[str, Any] | None = None,
        whole: WholeFile | None = None,
        **kwargs: Any,
    ) -> ReadFile | WriteFile:
        path = self._absolute(path)
        if mode == "rb":
            return self._reader(path, block_size=block_size, cache_options=cache_options, **kwargs)
        if mode not in ("wb", "xb", "ab"):
            raise NotImplementedError(f"HDFS has no mode {mode!r}: use r, w, a or x")
        kwargs.pop("cache_type", None)
        mode = "xb" if whole and whole.is_exclusive else mode
        new = self._new_file(block_size, overwrite=mode == "wb", **kwargs)
        if mode != "ab":
            return self._create(path, mode, new, whole, autocommit=autocommit)
        if not autocommit:
            raise NotImplementedError("an append can't be undone, so no transaction can have one")
        with self._at(path) as (hdfs, _):
            status = status_or_none(hdfs, path)
        if status is None:
            return self._create(path, mode, new, None, autocommit=True)
        with os_errors(path):
            session, there = self._clusters.holding(path, "append")
            # The last group of an erasure-coded file can't grow.
            writer = session.hdfs.reopen(there, new_block=bool(status.erasure_coding))
        return WriteFile(self, path, mode, session.upload(path, writer), offset=status.length)

    def _reader(self, path: str, /, **options: Any) -> ReadFile:
        ranges, clusters = self._ranges(path), self._clusters
        file = ReadFile(self, path, ranges.length, partial(self._read, path, ranges), **options)
        if "cache_type" not in options:
            size = file.blocksize
            least = REQUEST_BYTES_MIN if size == ReadFile.DEFAULT_BLOCK_SIZE else size
            file.use_read_ahead(
                ReadAhead(path, ranges, lambda: clusters.holding(path, "open")[0], least, size)
            )
        return file

    def _new_file(
        self,
        block_size: int | None,
        *,
        overwrite: bool,
        replication: int | None = None,
        permission: int | None = None,
        favored_nodes: Sequence[str] = (),
    ) -> NewFile:
        if not all(name.rpartition(":")[2].isdigit() and ":" in name for name in favored_nodes):
            raise ValueError(f"favored_nodes must be a list of HOST:PORT, not {favored_nodes!r}")
        settings = self._settings
        size = _positive("block_size", settings.block_size if block_size is None else block_size)
        if size % settings.data.bytes_per_checksum:
            raise ValueError(
                f"the block size {size} is no multiple of dfs.bytes-per-checksum"
                f" ({settings.data.bytes_per_checksum})"
            )
        mode = 0o666 if permission is None else permission
        return NewFile(
            FLAGS["CREATE"] | (FLAGS["OVERWRITE"] if overwrite else 0),
            mode=mode & ~settings.umask,
            unmasked_mode=mode,
            replication=None if replication is None else _positive("replication", replication),
            block_size=size,
            favored_nodes=tuple(favored_nodes),
            keeps_access=permission is None,
        )

    def _create(
        self, path: str, mode: str, new: NewFile, whole: WholeFile | None, *, autocommit: bool
    ) -> WriteFile:
        kind = None if autocommit else self._type(path)
        if kind == "directory" or (kind and mode == "xb"):
            raise _error(errno.EEXIST if mode == "xb" else errno.EISDIR, path)
        try:
            with os_errors(path):
                creation = Creation(self._clusters, path)
                return creation.open(
                    self, mode, new, whole, autocommit=autocommit, exists=bool(kind)
                )
        except OSError as error:
            if mode == "xb" and error.errno in (errno.EISDIR, errno.EBUSY):
                raise _error(errno.EEXIST, path, error.strerror) from error
            raise

    def _ranges(self, path: str) -> FileRanges:
        with os_errors(path):
            session, there = self._clusters.holding(path, "open")
            return session.hdfs.open_ranges(there)

    def _read(self, path: str, ranges: FileRanges, start: int, end: int) -> bytes:
        # Unlike a join, the buffer never holds the data twice.
        data = io.BytesIO()
        with os_errors(path):
            session, _ = self._clusters.holding(path, "open")
            data.writelines(session.hdfs.read_range(ranges, start, end))
        return data.getvalue()

    def cat_file(
        self, path: StrPath, start: int | None = None, end: int | None = None, **kwargs: Any
    ) -> bytes:
        """Returns the bytes that the slice `[start:end]` of the content would have."""
        return self._slices(path)(start, end)

    def _slices(self, path: StrPath) -> Callable[[int | None, int | None], bytes]:
        ranges = self._ranges(name := self._absolute(path))
        return lambda start, end: self._read(
            name, ranges, *slice(start, end).indices(ranges.length)[:2]
        )

    def pipe_file(
        self, path: StrPath, value: bytes, mode: str = "overwrite", **kwargs: Any
    ) -> None:
        """Writes a whole file. The mode "create" fails atomically if the file exists."""
        if mode not in ("overwrite", "create"):
            raise ValueError(f'mode is {mode!r}, but must be "overwrite" or "create"')
        view, letters = memoryview(value), "xb" if mode == "create" else "wb"
        with WholeFile() as whole, self.open(path, letters, whole=whole, **kwargs) as file:
            file.write(view)

    def write_text(self, path: StrPath, value: str, *args: Any, **kwargs: Any) -> int:
        with WholeFile() as whole:
            return int(super().write_text(path, value, *args, whole=whole, **kwargs))

    def put_file(
        self,
        lpath: StrPath,
        rpath: StrPath,
        callback: Callback = DEFAULT_CALLBACK,
        mode: str = "overwrite",
        **kwargs: Any,
    ) -> None:
        with WholeFile(is_exclusive=mode == "create") as whole:
            # The inherited method would create the parents of a relative path under the root.
            super().put_file(lpath, self._absolute(rpath), callback, mode, whole=whole, **kwargs)

    def get_file(
        self,
        rpath: StrPath,
        lpath: Any = None,
        callback: Callback = DEFAULT_CALLBACK,
        outfile: Any = None,
        **kwargs: Any,
    ) -> None:
        if outfile is not None or isfilelike(lpath):
            super().get_file(rpath, lpath, callback, outfile, **kwargs)
        elif self.isdir(rpath):
            os.makedirs(lpath, exist_ok=True)
        else:
            os.makedirs(os.path.dirname(os.path.abspath(lpath)), exist_ok=True)
            with self.open(rpath, "rb", **kwargs) as reading, local_file(lpath) as writing:
                callback.set_size(getattr(reading, "size", None))
                count = None
                while count != 0:
                    callback.relative_update(count := writing.write(reading.read(self.blocksize)))

    def cp_file(self, path1: StrPath, path2: StrPath, **kwargs: Any) -> None:
        """Copies a file through this process, because HDFS can't copy."""
        source, target = self._absolute(path1), self._absolute(path2)
        if any(f"{path}/".startswith(f"{paths.RESERVED_RAW}/") for path in (source, target)):
            reason = "a raw copy would lose the keys of encrypted files: use `hdfsd dfs -cp`"
            raise _error(errno.ENOTSUP, source, reason)
        if self.isdir(source):
            self.makedirs(target, exist_ok=True)
            return
        with self.open(source, "rb", cache_type="none") as reading:
            if source == target:
                raise _error(errno.EINVAL, source, "the source and the target are the same file")
            with WholeFile() as whole, self.open(target, "wb", whole=whole, **kwargs) as writing:
                copyfileobj(reading, writing, self.blocksize)


_METHODS = {
    name: method
    for name, method in inspect.getmembers(HdfsdFileSystem, inspect.isfunction)
    if not name.startswith("__")
}
"""The methods as they are before a program overrides or patches any."""


def _handle(on_error: OnError, error: OSError) -> None:
    if callable(on_error):
        on_error(error)
    elif on_error == "raise" or not isinstance(error, (*_MISSING, PermissionError)):
        raise error


def _error(number: int, path: str, message: str | None = None) -> OSError:
    return OSError(number, message or os.strerror(number), path)


def _positive(name: str, value: int) -> int:
    if not isinstance(value, int) or value < 1:
        raise ValueError(f"{name} is {value!r}, but must be a positive int")
    return value
