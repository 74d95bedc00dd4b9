"""Hadoop's commands and ours print the same on the mount tables of two clusters.

The transcripts of data/viewfs are the answers of Hadoop's commands, except for differences.txt,
which has ours. With `HDFSD_RECORD=1` the tests record them again; review the diff.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path

import pytest

from tests.interop.hadoop import DATA, Hadoop
from tests.interop.java_shell import Answer, JavaShell, Shell
from tests.interop.our_shell import OurShell
from tests.interop.shell_transcripts import (
    assert_equal,
    commands_of,
    expected,
    local_files,
    record,
    transcript,
)
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.two_nameservices import TARGETS, two_nameservices

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

SCRIPTS = [DATA / f"viewfs/{name}.txt" for name in ("reading", "writing", "tools")]
DIFFERENCES = DATA / "viewfs/differences.txt"
FORMS = (
    (re.compile(r"(?m)^(FSCK .*) at \w{3} \w{3} .*"), r"\1 at DATE"),
    (re.compile(r"(?<=\.Trash/root/)\d{12}"), "TIME"),
    # Hadoop also logs the error that it prints.
    (re.compile(r"(?m)^.* WARN \S+: Failed to initialize filesystem .*\n"), ""),
    # hdfsd adds the cure to some errors.
    (re.compile(r"(?m)^hdfsd: (a mount table is no|run `hdfsd mover) .*\n"), ""),
    # Except for these two operations, Hadoop names only what remains after the internal directory.
    (re.compile(r"(operation (?!rename |delete )\w+ not permitted on path) .*"), r"\1 PATH"),
)
UNORDERED = re.compile(r" -df\b| (-du|-ls -R) /$")
"""The commands in which Hadoop lists mount points in the order of a hash table."""


@pytest.fixture(scope="module")
def conf(start_cluster: StartCluster, tmp_path_factory: pytest.TempPathFactory) -> Path:
    return two_nameservices(start_cluster, tmp_path_factory.mktemp("conf"))


@pytest.fixture(scope="module")
def local(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return local_files(tmp_path_factory.mktemp("local"))


@pytest.fixture(scope="module")
def theirs(module_hadoop: Hadoop, conf: Path, local: Path) -> JavaShell:
    return JavaShell(module_hadoop, conf, local, logging="")


@pytest.fixture
def ours(conf: Path, local: Path) -> OurShell:
    """Our commands, on clusters that have only the targets of the links and a few files."""
    shell = OurShell(conf, local)
    for name, paths in TARGETS.items():
        shell.must("dfs", "-rm", "-r", "-f", "-skipTrash", f"hdfs://{name}/*")
        shell.must("dfs", "-mkdir", "-p", *(f"hdfs://{name}/{path}" for path in paths))
    shell.must("dfs", "-put", "a.txt", "dir", "hdfs://one/data")
    shell.must("dfs", "-put", "a.txt", "hdfs://two/logs")
    return shell


def answers(script: Path, shell: Shell, local: Path) -> list[str]:
    """Returns the transcript, without what varies between runs or is documented as different."""
    found: list[str] = []
    for command in commands_of(script):
        answer = shell.run(*command.words, user=command.user)
        out, err = answer.out, answer.err
        for pattern, form in FORMS:
            out, err = pattern.sub(form, out), pattern.sub(form, err)
        if UNORDERED.search(command.line):
            out = "\n".join(sorted(out.splitlines(), key=lambda line: line.split()[-1]))
        found += transcript(command.line, Answer(answer.code, out, err))
    shutil.rmtree(local / "fetched", ignore_errors=True)
    return found


def assert_recorded(script: Path, found: list[str]) -> None:
    if os.environ.get("HDFSD_RECORD") == "1":
        record(script, found)
    assert_equal(expected(script), found)


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
@pytest.mark.usefixtures("ours")
@pytest.mark.soak
def test_hadoops_commands(script: Path, theirs: JavaShell, local: Path) -> None:
    assert_recorded(script, answers(script, theirs, local))


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
def test_our_commands(script: Path, ours: OurShell, local: Path) -> None:
    assert_equal(expected(script), answers(script, ours, local))


def test_our_own_answers(ours: OurShell, local: Path) -> None:
    assert_recorded(DIFFERENCES, answers(DIFFERENCES, ours, local))


@pytest.mark.usefixtures("ours")
def test_hadoop_has_another_answer_to_each_of_them(theirs: JavaShell, local: Path) -> None:
    both = expected(DIFFERENCES), answers(DIFFERENCES, theirs, local)
    first, second = (set("\n".join(["", *lines]).split("\n$ ")[1:]) for lines in both)
    assert first & second == set()
