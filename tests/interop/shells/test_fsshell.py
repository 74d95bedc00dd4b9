"""Hadoop's shell and ours do the same, on Hadoop's servers and on ours.

Single commands are compared with transcripts, scripts by what they print, and random sequences of
commands with a model. data/fsshell has the answers of Hadoop's shell on a Hadoop cluster;
test_recordings.py checks them against a real one.
"""

from __future__ import annotations

import os
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import read_configuration
from hdfsd.tools.console.paths_and_commands import status_or_none
from tests.interop.clusters import BOTH_KINDS, MixedCluster
from tests.interop.format_samples import LINES
from tests.interop.hadoop import DATA, HDFSD, NAMESERVICE, Hadoop, NewHadoop
from tests.interop.java_shell import SUPERUSER, Answer, JavaShell, printable
from tests.interop.our_shell import OurShell
from tests.interop.shell_schemes import SCHEMES, transcript_at
from tests.interop.shell_transcripts import (
    KEYS,
    SCRIPTS,
    assert_equal,
    expected,
    local_files,
    transcript,
    transcript_of,
)
from tests.interop.shells.hdfs_command import HdfsCommand
from tests.interop.shells.shell_comparison import check_random_commands
from tests.support.real import commands
from tests.support.real.processes import Processes
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

SHELL_SCRIPTS = sorted((DATA / "scripts").glob("*.sh"))
SEEDS = int(os.environ.get("HDFSD_SHELL_SEEDS", "2"))
COMMANDS = 50
"""The number of commands for each seed."""


@pytest.fixture(scope="module")
def our_conf(start_cluster: Callable[..., Any]) -> Path:
    """Our servers."""
    options = [word for key, value in KEYS.items() for word in ("-D", f"{key}={value}")]
    return Path(start_cluster(*options).conf_dir)


@pytest.fixture(scope="module")
def their_conf(new_hadoop: NewHadoop) -> Iterator[Path]:
    """Hadoop's NameNode, with one DataNode of its own. Ours help, because they start faster."""
    with MixedCluster(new_hadoop(), BOTH_KINDS | {"dn2": HDFSD}, KEYS) as cluster:
        cluster.create()
        yield cluster.conf


@pytest.fixture(scope="module")
def hadoops_shell_on_hadoops(
    module_hadoop: Hadoop, their_conf: Path, tmp_path_factory: pytest.TempPathFactory
) -> tuple[JavaShell, Path]:
    local = local_files(tmp_path_factory.mktemp("local"))
    return JavaShell(module_hadoop, their_conf, local, logging=""), local


@pytest.fixture(scope="module")
def hadoops_shell_on_ours(
    module_hadoop: Hadoop, our_conf: Path, tmp_path_factory: pytest.TempPathFactory
) -> tuple[JavaShell, Path]:
    local = local_files(tmp_path_factory.mktemp("local"))
    return JavaShell(module_hadoop, our_conf, local, logging=""), local


@pytest.fixture(scope="module")
def our_shell_on_ours(
    our_conf: Path, tmp_path_factory: pytest.TempPathFactory
) -> tuple[OurShell, Path]:
    local = local_files(tmp_path_factory.mktemp("local"))
    return OurShell(our_conf, local), local


@pytest.fixture(scope="module")
def our_shell_on_hadoops(
    their_conf: Path, tmp_path_factory: pytest.TempPathFactory
) -> tuple[OurShell, Path]:
    local = local_files(tmp_path_factory.mktemp("local"))
    return OurShell(their_conf, local), local


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
@pytest.mark.parametrize(
    "shell",
    [
        "hadoops_shell_on_ours",
        "our_shell_on_ours",
        pytest.param("our_shell_on_hadoops", marks=pytest.mark.soak),
    ],
)
def test_transcript(script: Path, shell: str, request: pytest.FixtureRequest) -> None:
    runner, local = request.getfixturevalue(shell)
    assert_equal(expected(script), transcript_of(script, runner, local))


@pytest.mark.parametrize("script", SCHEMES, ids=lambda script: script.stem)
@pytest.mark.soak
def test_other_schemes(script: Path, our_shell_on_hadoops: tuple[OurShell, Path]) -> None:
    """tests/system/test_httpfs.py runs the same scripts on our servers."""
    runner, local = our_shell_on_hadoops
    found = transcript_at(SCHEMES[script].format(NAMESERVICE), NAMESERVICE, runner, local)
    assert_equal(expected(script), found)


@pytest.mark.parametrize("script", SHELL_SCRIPTS, ids=lambda script: script.stem)
@pytest.mark.soak
def test_script(
    script: Path,
    hadoops_shell_on_hadoops: tuple[JavaShell, Path],
    our_shell_on_ours: tuple[OurShell, Path],
    tmp_path: Path,
) -> None:
    """The scripts of data/scripts with Hadoop's `hdfs` and with one that is ours."""
    printed = []
    for number, (shell, local) in enumerate((hadoops_shell_on_hadoops, our_shell_on_ours)):
        with HdfsCommand(tmp_path / f"bin{number}", shell, SUPERUSER) as command:
            done = subprocess.run(
                ["bash", str(script)],
                env=os.environ | {"PATH": f"{command.directory}:{os.environ['PATH']}"},
                cwd=local,
                capture_output=True,
                timeout=300,
                check=False,
            )
        answer = Answer(done.returncode, printable(done.stdout), printable(done.stderr))
        printed.append(transcript(script.name, answer))
    assert_equal(*printed)


@pytest.mark.parametrize("seed", range(SEEDS))
@pytest.mark.soak
def test_random_commands_do_what_the_model_does(
    seed: int,
    hadoops_shell_on_hadoops: tuple[JavaShell, Path],
    our_shell_on_ours: tuple[OurShell, Path],
) -> None:
    check_random_commands(seed, COMMANDS, [hadoops_shell_on_hadoops, our_shell_on_ours])


@pytest.mark.soak
def test_tail_follows_a_file_that_is_being_written(
    their_conf: Path, processes: Processes, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HADOOP_CONF_DIR", str(their_conf))
    conf = read_configuration()
    write_side, read_side, following = FileSystems(conf), FileSystems(conf), threading.Event()
    first, rest = LINES * 20, b"more " * 50_000

    def chunks() -> Iterator[bytes]:
        yield first
        assert following.wait(PATIENCE_S)
        yield rest

    writer = threading.Thread(target=write_side.of("/").write, args=("/growing", chunks(), True))
    writer.start()
    reader = read_side.of("/")
    wait_for(
        "the first bytes",
        lambda: status_or_none(reader, "/growing") and reader.length("/growing") > 1024,
    )
    command = [*commands.HDFSD, "dfs", "-tail", "-f", "-s", "20", "/growing"]
    with processes.start("tail", command, stdout=True) as tail:
        printed = tail.read(1024)
        following.set()
        printed += tail.read(len(rest))
        while not printed.endswith(rest):
            printed += tail.read(1)
    writer.join()
    for filesystems in (write_side, read_side):
        filesystems.close()
    assert printed.endswith(rest)
    assert (first + rest).endswith(printed)
