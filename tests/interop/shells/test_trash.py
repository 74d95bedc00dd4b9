"""`-rm` and `-expunge`: Java's shell and ours do the same on Hadoop's NameNode and on ours."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, HDFSD, Hadoop, NewHadoop
from tests.interop.java_shell import JavaShell
from tests.support.real.commands import run_hdfsd

pytestmark = [pytest.mark.soak, pytest.mark.interop, pytest.mark.timeout(600)]

SETTINGS = {
    "fs.trash.interval": "60",
    "hadoop.user.group.static.mapping.overrides": "root=root,supergroup;alice=staff",
}
BEFORE = """
root -mkdir -p /t/a/b/c /t/full/closed/x /user/alice /t/x
root -chown -R alice /t /user/alice
root -chown -R root /t/full/closed
root -touchz /t/a/f /t/a/b/g /t/file
"""
SCRIPT = """
alice -rm /t/none
alice -rm /t/a
alice -rm /t/file
alice -mkdir -p /t/file/below/it
alice -touchz /t/file/one
alice -rm /t/file/one
alice -rm -r /t/file
alice -rm -r /t/a/b
alice -mkdir -p /t/a/b/new
alice -rm -r /t/a/b
alice -rm -r /t/full
alice -rm -r /user/alice
alice -rm -r /
alice -rm -r /user/alice/.Trash/Current/t/a
alice -rm -r -skipTrash /t/x
alice -expunge more
alice -expunge
alice -ls -R /t /user
alice -rm -r /t/a
alice -expunge
alice -ls -R /t /user
alice -expunge -immediate
alice -expunge -immediate
alice -ls -R /t /user
"""
"""Each line: user, command."""
Run = Callable[[str, str], tuple[int, list[str]]]


def plain(text: str) -> list[str]:
    """The text without times, addresses, and what only one of the shells prints."""
    text = re.sub(r"hdfs://[^/\s']*", "hdfs:", text)
    text = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d(:\d\d,\d{3})?", "DATE", text)
    text = re.sub(r"(?<=\D)\d{12}(-\d+)?(?=\D|$)", "CHECKPOINT", text)
    text = re.sub(r"(?<=\D)\d{13}(?=\D|$)|(?<=\w)1\d{12}\b", "MOMENT", text)
    # Hadoop's NameNode appends its stack trace to the reason; the hint follows it.
    text = text.replace(". Consider using -skipTrash option", "")
    return [line.rstrip() for line in text.splitlines() if "TrashPolicyDefault" not in line]


@contextmanager
def java(hadoop: Hadoop, conf: Path) -> Iterator[Run]:
    shell = JavaShell(hadoop, conf, hadoop.root)

    def run(user: str, command: str) -> tuple[int, list[str]]:
        answer = shell.run("dfs", *command.split(), user=user)
        return answer.code & 255, plain(answer.out + answer.err)

    try:
        yield run
    finally:
        shell.close()


def ours(conf: Path) -> Run:
    def run(user: str, command: str) -> tuple[int, list[str]]:
        environment = {**os.environ, "HADOOP_CONF_DIR": str(conf), "HADOOP_USER_NAME": user}
        done = run_hdfsd("dfs", *command.split(), env=environment)
        return done.returncode, plain(done.stdout.decode() + done.stderr.decode())

    return run


def played(run: Run) -> list[str]:
    for line in BEFORE.strip().splitlines():
        user, _, command = line.partition(" ")
        assert run(user, command)[0] == 0, line
    lines = []
    for line in SCRIPT.strip().splitlines():
        user, _, command = line.partition(" ")
        code, text = run(user, command)
        lines += [f"$ {line}", *text, f"= {code}"]
    run("root", "-rm -r -skipTrash /t /user")
    return lines


@pytest.fixture(scope="module")
def servers(new_hadoop: NewHadoop) -> Iterator[tuple[Path, Path]]:
    """The configuration directories of Hadoop's NameNode and ours."""
    with (
        running_server(new_hadoop(), HADOOP, SETTINGS) as theirs,
        running_server(new_hadoop(), HDFSD, SETTINGS) as own,
    ):
        yield theirs.conf, own.conf


def test_the_same_with_either_shell_and_server(servers: tuple[Path, Path], hadoop: Hadoop) -> None:
    theirs, own = servers
    with java(hadoop, theirs) as run:
        expected = played(run)
    with java(hadoop, own) as run:
        assert played(run) == expected
    assert played(ours(theirs)) == expected
    assert played(ours(own)) == expected


def test_a_file_in_the_way_is_no_reason_to_lose_anything(servers: tuple[Path, Path]) -> None:
    """Hadoop's shell refuses the second `-rm` and suggests -skipTrash."""
    run = ours(servers[1])
    for command in (
        "-mkdir -p /w",
        "-touchz /w/name",
        "-rm /w/name",
        "-mkdir -p /w/name/a/b",
        "-rm -r /w/name/a/b",
    ):
        assert run("root", command)[0] == 0, command
    _, found = run("root", "-ls -R /user/root/.Trash/Current")
    assert [line.split()[-1].removeprefix("/user/root/.Trash/Current") for line in found] == [
        "/w",
        "/w/name",
        "/w/nameMOMENT",
        "/w/nameMOMENT/a",
        "/w/nameMOMENT/a/b",
    ]
