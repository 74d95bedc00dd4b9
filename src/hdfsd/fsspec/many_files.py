"""Adapter. The calls of the file system that take many files.

Reads overlap by default. Writes do so only with `batch_size`, because programs rely on their order,
and because each open file takes a whole block of a quota. Without overlap, fsspec's own loops run.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Sequence
from functools import lru_cache, partial
from typing import Any

from fsspec.callbacks import DEFAULT_CALLBACK, Callback

from hdfsd.fsspec.literal_names import LiteralNames, LocalNames
from hdfsd.fsspec.overlap import WIDTH, outcomes, overlapped
from hdfsd.fsspec.overlapped_writes import CopyPlan, copy_all, write_all


class ManyFiles(LiteralNames):
    """The base class of HdfsdFileSystem, which implements `_width` and `_slices`."""

    def _width(self, paths: Iterable[object], default: int, batch_size: int | None = None) -> int:
        """Returns how many threads may work on these paths."""
        raise NotImplementedError

    def _slices(self, path: Any) -> Callable[[int | None, int | None], bytes]:
        """Looks up the blocks of a file, and returns a function that reads slices of it."""
        raise NotImplementedError

    # -- reads

    def sizes(self, paths: Iterable[Any], batch_size: int | None = None) -> list[int]:
        paths = list(paths)
        return overlapped(self.size, paths, self._width(paths, WIDTH, batch_size))

    def cat(
        self, path: Any, recursive: bool = False, on_error: str = "raise", **kwargs: Any
    ) -> Any:
        """Returns the content of a file, or a dictionary for a list, a pattern or a tree."""
        if (width := self._width((), WIDTH, kwargs.get("batch_size"))) == 1:
            return super().cat(path, recursive, on_error, **kwargs)
        names = self.expand_path(path, recursive=recursive, **kwargs)
        read: Callable[[str], bytes] = partial(self.cat_file, **kwargs)
        if len(names) == 1 and not isinstance(path, list) and names == [self._strip_protocol(path)]:
            return read(names[0])
        found = outcomes(read, names, () if on_error == "raise" else (Exception,), width)
        pairs = zip(names, found, strict=True)
        return {name: one for name, one in pairs if on_error == "return" or isinstance(one, bytes)}

    def cat_ranges(
        self,
        paths: Any,
        starts: Any,
        ends: Any,
        max_gap: int | None = None,
        on_error: str = "return",
        **kwargs: Any,
    ) -> Any:
        """Returns a range of each path. Ranges of one file share its block locations."""
        if max_gap is not None:
            raise NotImplementedError("max_gap is not supported")
        if not isinstance(paths, list):
            raise TypeError("paths must be a list")
        width = self._width(paths, WIDTH, kwargs.get("batch_size"))
        bounds = [one if isinstance(one, list) else [one] * len(paths) for one in (starts, ends)]
        if width == 1 or any(len(one) != len(paths) for one in bounds):
            return super().cat_ranges(paths, starts, ends, on_error=on_error, **kwargs)
        slices = lru_cache(maxsize=4 * width)(self._slices)
        items = list(zip(paths, *bounds, strict=True))
        caught = (Exception,) if on_error == "return" else ()
        return outcomes(lambda item: slices(item[0])(*item[1:]), items, caught, width)

    # -- writes

    def get(
        self,
        rpath: Any,
        lpath: Any,
        recursive: bool = False,
        callback: Callback = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        batch_size: int | None = None,
        **kwargs: Any,
    ) -> None:
        rpath, lpath = self._paired(rpath, lpath, LocalNames(), recursive, maxdepth, kwargs)
        get = partial(super().get, rpath, lpath, recursive, maxdepth=maxdepth, **kwargs)
        pairs, width = self._plan(get, batch_size, kwargs)
        if width > 1 and _are_distinct([os.path.realpath(local) for local, _ in pairs]):
            copy_all(partial(self.get_file, **kwargs), pairs, callback, width, is_reversed=True)
        else:
            get(callback=callback)

    def put(
        self,
        lpath: Any,
        rpath: Any,
        recursive: bool = False,
        callback: Callback = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        batch_size: int | None = None,
        **kwargs: Any,
    ) -> None:
        lpath, rpath = LocalNames()._paired(lpath, rpath, self, recursive, maxdepth, kwargs)
        put = partial(super().put, lpath, rpath, recursive, maxdepth=maxdepth, **kwargs)
        pairs, width = self._plan(put, batch_size, kwargs)
        if width > 1 and _are_distinct([self._strip_protocol(remote) for _, remote in pairs]):
            copy_all(partial(self.put_file, **kwargs), pairs, callback, width)
        else:
            put(callback=callback)

    def copy(
        self,
        path1: Any,
        path2: Any,
        recursive: bool = False,
        maxdepth: int | None = None,
        on_error: str | None = None,
        **kwargs: Any,
    ) -> None:
        path1, path2 = self._paired(path1, path2, self, recursive, maxdepth, kwargs)
        super().copy(path1, path2, recursive, maxdepth, on_error, **kwargs)

    def pipe(
        self, path: Any, value: bytes | None = None, batch_size: int | None = None, **kwargs: Any
    ) -> None:
        def write(name: Any, _: Callback) -> None:
            self.pipe_file(name, path[name], **kwargs)

        width = self._write_width(path, batch_size, kwargs) if isinstance(path, dict) else 1
        if width > 1 and _are_distinct(self._strip_protocol(list(path))):
            write_all(((partial(write, name), DEFAULT_CALLBACK) for name in path), width)
        else:
            super().pipe(path, value, **kwargs)

    def _plan(
        self, copy: Callable[..., None], batch_size: int | None, options: dict[str, Any]
    ) -> tuple[Sequence[tuple[Any, Any]], int]:
        """Returns the local and remote paths of a copy that may overlap, and its width."""
        if self._write_width((), batch_size, options) == 1:
            return (), 1
        copy(callback=(plan := CopyPlan()))
        paths = (path for pair in plan.pairs for path in pair)
        return plan.pairs, self._write_width(paths, batch_size, options)

    def _write_width(
        self, paths: Iterable[object], batch_size: int | None, options: dict[str, Any]
    ) -> int:
        # A transaction renames its files in order. The mode "create" would refuse a directory that
        # the copy of a child has created first. With `outfile`, all files have one target.
        needs_order = self._intrans or options.get("mode") == "create" or "outfile" in options
        return 1 if needs_order else self._width(paths, 1, batch_size)


def _are_distinct(targets: Sequence[str]) -> bool:
    return len(set(targets)) == len(targets)
