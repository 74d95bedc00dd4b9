"""Adapter. Runs `hdfsd distcp` in this process, on trees that are given as dictionaries."""

from __future__ import annotations

import io
from contextlib import redirect_stderr, redirect_stdout
from typing import NamedTuple

from hdfsd.tools.copying.handles import plain_file
from hdfsd.tools.copying.places import Place
from hdfsd.tools.distcp import command

Tree = dict[str, bytes | None]
"""The content of each file by its relative path, and None for each directory."""


class Outcome(NamedTuple):
    code: int
    output: str


def distcp(*words: object) -> Outcome:
    with redirect_stdout(io.StringIO()) as output, redirect_stderr(output):
        code = command.main(["-Ddfs.replication=1", "-m", "1", *map(str, words)])
    return Outcome(code, output.getvalue())


def build(top: Place, tree: Tree) -> None:
    top.handle.make_directory()
    for path, data in tree.items():
        (top / path if data is None else (top / path).parent).handle.make_directory()
        if data is not None:
            (top / path).handle.write(iter([data]), plain_file(0o022))


def tree_of(top: Place) -> Tree:
    return {
        path: None if status.is_directory else b"".join((top / path).handle.read())
        for path, status in top.walk()
        if path
    }


def take_snapshot(name: str, *directories: Place) -> None:
    for directory in directories:
        directory.hdfs.snapshots.allow(directory.path)
        directory.hdfs.snapshots.create(directory.path, name)
