"""Adapter. Random sequences of commands, run by several shells and by the model in shell_model."""

from __future__ import annotations

import random
from collections.abc import Mapping, Sequence
from pathlib import Path

from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import read_configuration
from tests.interop.java_shell import Answer, Shell
from tests.interop.shells.shell_model import LOCAL, LOCAL_TREE, ROOT, Tree, random_command


def check_random_commands(seed: int, count: int, shells: Sequence[tuple[Shell, Path]]) -> None:
    """After each command, all exit codes and trees must be those of the model."""
    dice, tree = random.Random(seed), Tree()
    done: list[str] = []
    servers = [FileSystems(read_configuration(str(shell.conf))) for shell, _ in shells]
    for shell, local in shells:
        _make_local_files(local)
        shell.must("dfs", "-rm", "-r", "-f", "-skipTrash", ROOT)
        shell.must("dfs", "-mkdir", ROOT)
    try:
        for _ in range(count):
            words, work = random_command(dice, tree)
            code = work()
            done.append(" ".join(words))
            for (shell, _), server in zip(shells, servers, strict=True):
                answer = shell.run("dfs", *words)
                found = _tree(server, ROOT)
                expected = {path: None if c is None else len(c) for path, c in tree.entries.items()}
                same = (answer.code % 256, found) == (code, expected)
                assert same, _difference(seed, shell, done, answer, code, expected, found)
        for server in servers:
            files = {path: c for path, c in tree.entries.items() if c is not None}
            assert {path: b"".join(server.of("/").read(path)) for path in files} == files
    finally:
        for server in servers:
            server.close()


def _make_local_files(directory: Path) -> None:
    for name, content in LOCAL.items():
        (directory / name).write_bytes(content)
    for name, inner in {"": None, **LOCAL_TREE}.items():
        path = directory / "mtree" / name
        if inner is None:
            path.mkdir(exist_ok=True)
        else:
            path.write_bytes(inner)


def _tree(server: FileSystems, path: str) -> dict[str, int | None]:
    """The length of each file below a directory, and None for directories."""
    found: dict[str, int | None] = {path: None}
    for status in server.of("/").children(path):
        if status.is_directory:
            found |= _tree(server, status.path)
        else:
            found[status.path] = status.length
    return found


def _difference(
    seed: int,
    shell: Shell,
    done: Sequence[str],
    answer: Answer,
    code: int,
    expected: Mapping[str, int | None],
    found: Mapping[str, int | None],
) -> str:
    missing = sorted(expected.items() - found.items(), key=str)
    surplus = sorted(found.items() - expected.items(), key=str)
    return "\n".join(
        [
            f"seed {seed}, {type(shell).__name__}: exit code {answer.code}, expected {code}",
            f"missing {missing}, surplus {surplus}",
            *done[-12:],
            answer.err,
        ]
    )
