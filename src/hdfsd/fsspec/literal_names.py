"""Adapter. Takes an existing name such as `a[1]` for itself in every call, and never for `a1`.

fsspec takes each path with `*`, `?` or `[` for a pattern. Here, a pattern begins only after the
longest part of the path that exists.
"""

from __future__ import annotations

import os
from contextlib import suppress
from glob import escape, has_magic
from typing import Any

from fsspec import AbstractFileSystem
from fsspec.implementations.local import LocalFileSystem, trailing_sep
from fsspec.utils import other_paths, stringify_path


class LiteralNames(AbstractFileSystem):  # type: ignore[misc]
    """The base class of a file system that implements `_has_name`."""

    def _has_name(self, path: str) -> bool:
        raise NotImplementedError

    def _split(self, path: Any) -> tuple[str, str]:
        """Divides a path after the last existing name that looks like a pattern. The first part is
        empty if there is no such name."""
        name, end = self._strip_protocol(path), 0
        parts = name.split("/") if has_magic(name) else []
        for count in (at + 1 for at, part in enumerate(parts) if has_magic(part)):
            if not self._has_name(prefix := "/".join(parts[:count])):
                break
            end = len(prefix)
        return name[:end], name[end:]

    def glob(self, path: Any, maxdepth: int | None = None, **kwargs: Any) -> Any:
        text = stringify_path(path)
        literal, rest = self._split(text)
        if not literal:
            return super().glob(text, maxdepth, **kwargs)
        if has_magic(rest):
            return super().glob(
                escape(literal) + rest + "/" * trailing_sep(text), maxdepth, **kwargs
            )
        found = [literal + rest] if self._has_name(literal + rest) else []
        return {name: self.info(name) for name in found} if kwargs.get("detail") else found

    def expand_path(
        self, path: Any, recursive: bool = False, maxdepth: int | None = None, **kwargs: Any
    ) -> list[str]:
        names, others = set(), []
        for one in _listed(path):
            literal, rest = ("", "") if kwargs.get("assume_literal") else self._split(one)
            if not literal or has_magic(rest):
                others.append(one)
            elif not recursive:
                names.add(literal + rest)
            elif self._has_name(name := literal + rest):
                names.update([name], self.find(name, maxdepth, withdirs=True, **kwargs))
        with suppress(*[FileNotFoundError] if names else []):
            if others or not names:
                names.update(super().expand_path(others or path, recursive, maxdepth, **kwargs))
        return sorted(names)

    def _paired(
        self,
        source: Any,
        target: Any,
        targets: AbstractFileSystem,
        recursive: bool,
        maxdepth: int | None,
        options: dict[str, Any],
    ) -> tuple[Any, Any]:
        """Returns the arguments for fsspec's `get`, `put` or `copy` from this file system. If a
        source has an existing name that looks like a pattern, they are lists of all pairs, with the
        targets that fsspec would choose for any other name."""
        if isinstance(source, list) and isinstance(target, list):
            return source, target
        parts = [self._split(one) for one in _listed(source)]
        if not any(literal for literal, _ in parts):
            return source, target
        is_text = isinstance(source, str)
        names = self.expand_path(source, recursive=recursive, maxdepth=maxdepth, **options)
        if is_text and (not recursive or maxdepth is not None):
            names = [name for name in names if not self.isdir(name)]
        if any(".." in name.split("/") for name in names):
            raise ValueError(f"a name below {source!r} would lead out of the target")
        if not names:
            return [], []
        if isinstance(target, list):
            return names, other_paths(names, target)
        is_directory = trailing_sep(stringify_path(target)) or targets.isdir(target)
        if has_magic(parts[0][1]):
            is_inside = len(names) == 1
        else:
            is_inside = is_text and is_directory and not trailing_sep(source)
        target = targets._strip_protocol(target)
        return names, other_paths(names, target, is_inside, flatten=not is_text)


class LocalNames(LiteralNames, LocalFileSystem):  # type: ignore[misc]
    """The local file system, for the sources of `put`."""

    def _has_name(self, path: str) -> bool:
        return os.path.lexists(path)


def _listed(paths: Any) -> list[Any]:
    return [paths] if isinstance(paths, str | os.PathLike) else list(paths)
