"""Adapter. File names with unusual characters, and the shell commands that are tested with them."""

from __future__ import annotations

import contextlib
import io
import re
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path
from urllib.parse import unquote

from hypothesis import strategies as st

from hdfsd.cli.dfs.shell import main
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of

Shell = Callable[..., str]
"""Runs one shell command that must succeed; returns its output."""
NAME_BYTES_MAX = 255
TRICKY = "#?%;&+ =@,\\*[]{}^!$'\"`|<>~-_.\t\n\r0aé"
"""Characters with a meaning in URIs, globs or shells; they are drawn often."""

_characters = st.one_of(
    st.sampled_from(TRICKY),
    st.characters(exclude_characters="/:\0", exclude_categories=["Cs"]),
)
names = st.text(_characters, min_size=1, max_size=24).filter(
    lambda name: name not in (".", "..") and len(name.encode()) <= NAME_BYTES_MAX
)
"""All names that HDFS allows."""


def typed(path: str) -> str:
    """The path with its wildcards escaped."""
    return re.sub(r"([*?{\[\\])", r"\\\1", path)


def neighbours(name: str) -> set[str]:
    """Names that a command would hit if it treated a character of `name` as special."""
    cut = {re.split(mark, name)[0] for mark in ("#", r"\?", ";", "%", r"\s", r"\\")}
    near = {*cut, unquote(name), name.strip(), name.replace("\\", ""), "aa"}
    return {n for n in near if n not in ("", ".", "..", name) and "/" not in n and ":" not in n}


class OurShell:
    """`hdfsd dfs` in this process, and direct access to the names in a directory."""

    def __init__(self, conf_dir: Path) -> None:
        self._options = ("--config", str(conf_dir))
        conf, _ = configuration_of(self._options)
        self._filesystems = FileSystems(conf)
        self._files = self._filesystems.of("/")
        self.uri = self._files.uri

    def __call__(self, *words: str) -> str:
        out, err = io.StringIO(newline=""), io.StringIO(newline="")
        with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
            code = main([*self._options, *words])
        assert code == 0, f"{words}: {code}\n{err.getvalue()}"
        return out.getvalue()

    def close(self) -> None:
        self._filesystems.close()

    def names(self, directory: str) -> set[str]:
        """The names that the NameNode reports, without a shell in between."""
        return {status.name for status in self._files.children(directory)}

    def make(self, directory: str, names: Iterable[str]) -> None:
        """Creates directories, also without a shell."""
        for name in names:
            self._files.make_directory(f"{directory}/{name}", 0o755, True)


def check_name(
    name: str, directory: str, ours: OurShell, shells: Sequence[Shell], source: Path
) -> None:
    """Checks that put, list, move and delete affect only this name. The shells take turns."""
    near = neighbours(name)
    ours.make(directory, near)
    path, moved = f"{directory}/{name}", f"{directory}/{name}moved"
    put, show, move, back, delete = (shells[i % len(shells)] for i in range(5))
    put("-put", str(source), typed(ours.uri + path))
    assert ours.names(directory) == {*near, name}
    assert show("-ls", "-C", typed(path)) == f"{path}\n"
    move("-mv", typed(path), typed(ours.uri + moved))
    assert ours.names(directory) == {*near, f"{name}moved"}
    back("-mv", typed(ours.uri + moved), typed(path))
    assert ours.names(directory) == {*near, name}
    delete("-rm", "-r", "-skipTrash", typed(ours.uri + path))
    assert ours.names(directory) == near
