"""Adapter. Works on local trees of any depth, where Python's library would recurse for each
level."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress

_DIRECTORY = os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW


def make_directories(path: str, mode: int = 0o777) -> None:
    """Creates a directory and its missing parents. `mode` is only for the last directory."""
    missing = [path]
    while not os.path.exists(parent := os.path.dirname(missing[-1])):
        missing.append(parent)
    for directory in reversed(missing):
        try:
            os.mkdir(directory, mode if directory == path else 0o777)
        except OSError:
            if not os.path.isdir(directory):
                raise


def entries_below(path: str) -> Iterator[os.DirEntry[str]]:
    """Yields everything below a directory, without following links. Directories that the
    user may not read count as empty."""
    waiting = [path]
    while waiting:
        with suppress(PermissionError), os.scandir(waiting.pop()) as entries:
            for entry in entries:
                yield entry
                if entry.is_dir(follow_symlinks=False):
                    waiting.append(entry.path)


def delete_tree(path: str) -> None:
    """Deletes a directory with its content, using one descriptor at a time.

    Each step is relative to an open directory, so a link that replaces a directory meanwhile is not
    followed, and the length of a path does not matter.
    """
    names = [path]
    # For each directory above the open one: its status, and the subdirectories that are left.
    above: list[tuple[os.stat_result, list[str]]] = []
    descriptor = os.open(path, _DIRECTORY)
    try:
        left = _delete_files(descriptor)
        while left or above:
            if left:
                above.append((os.fstat(descriptor), left))
                descriptor = _change_to(left[-1], descriptor)
                names.append(left.pop())
                left = _delete_files(descriptor)
            else:
                status, left = above.pop()
                descriptor = _change_to("..", descriptor)
                if not os.path.samestat(status, os.fstat(descriptor)):
                    raise OSError(0, "The directory was moved while it was being deleted")
                os.rmdir(names.pop(), dir_fd=descriptor)
    except OSError as error:
        name = [error.filename] if isinstance(error.filename, str) else []
        raise OSError(error.errno, error.strerror, os.path.join(*names, *name)) from None
    finally:
        os.close(descriptor)
    os.rmdir(path)


def _change_to(name: str, descriptor: int) -> int:
    opened = os.open(name, _DIRECTORY, dir_fd=descriptor)
    os.close(descriptor)
    return opened


def _delete_files(descriptor: int) -> list[str]:
    """Deletes all entries of a directory except subdirectories, and returns their names."""
    with os.scandir(descriptor) as entries:
        kinds = {entry.name: entry.is_dir(follow_symlinks=False) for entry in entries}
    for name, is_directory in kinds.items():
        if not is_directory:
            os.unlink(name, dir_fd=descriptor)
    return [name for name, is_directory in kinds.items() if is_directory]
