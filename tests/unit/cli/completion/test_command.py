"""`hdfsd completion`: what a shell gets for a line."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed
from hdfsd.cli.completion import sources
from hdfsd.cli.completion import sources as completion_sources
from hdfsd.cli.completion.command import candidates, main, syntax_of
from hdfsd.cli.main import COMMANDS
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.support.fakes.daemon_calls import CLUSTER, DaemonCalls, daemon_calls
from tests.support.fakes.snapshot_calls import status

SILENT = frozenset(("lsSnapshottableDir", "version"))
"""Commands without any arguments."""


def words(line: str) -> list[str]:
    return candidates(f"hdfsd {line}", "", for_bash=False)


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    """Its root has the directory `data` and the files `data1` to `data4`, two in a reply."""
    names = ["data", "data1", "data2", "data3", "data4", "other"]

    def listing(request: Any) -> client_namenode.GetListingResponseProto:
        after = [name for name in names if name.encode() > request.startAfter]
        rows = [status(name, directory=name == "data") for name in after[:2]]
        page = hdfs.DirectoryListingProto(partialListing=rows, remainingEntries=len(after[2:]))
        return client_namenode.GetListingResponseProto(dirList=page)

    def info(request: Any) -> client_namenode.GetFileInfoResponseProto:
        found = status("data") if request.src == "/data" else None
        return client_namenode.GetFileInfoResponseProto(fs=found)

    with daemon_calls(monkeypatch) as calls:
        calls.answers = {"getListing": listing, "getFileInfo": info}
        yield calls


@pytest.mark.parametrize("name", sorted(set(COMMANDS) - SILENT))
def test_every_command_says_what_it_accepts(name: str) -> None:
    syntax = syntax_of(name)
    assert syntax.commands or syntax.options or syntax.arguments


def test_completion_imports_no_daemon_and_no_viewer() -> None:
    program = """
import sys
from hdfsd.cli.completion.command import syntax_of
from hdfsd.base.java.java_options import DAEMONS
from hdfsd.cli.main import COMMANDS
names = {*DAEMONS, "doctor", "journal", "migrate", "oev", "oiv", "usage"}
assert all(map(syntax_of, names))
print([name for name in names if COMMANDS[name][0] in sys.modules])
"""
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, check=True)
    assert done.stdout == b"[]\n"


OFFERS = [
    ("namenode -format -", "-clusterid -force -nonInteractive"),
    ("namenode -rollingUpgrade ", "rollback started"),
    ("zkfc -", "-formatZK"),
    ("secondarynamenode -checkpoint ", "force"),
    ("dfs -rm -f -", "-R -r -safely -skipTrash"),
    ("dfs -test -e -", "-d -f -r -s -w -z"),
    ("dfsadmin -reconfig datanode livenodes ", "properties start status"),
    ("haadmin -failover --", "--forceactive --forcefence"),
    ("cacheadmin -addDirective -force -", "-path -pool -replication -ttl"),
    ("fsck / -re", "-replicaDetails -replicate"),
    ("oev -p ", "binary stats xml"),
    ("oiv -step ", ""),
    ("cluster status --", "--check --dir --help --json"),
]


@pytest.mark.parametrize(("line", "offered"), OFFERS)
def test_options_and_values_follow_the_declarations(line: str, offered: str) -> None:
    assert words(line) == offered.split()


def test_commands_and_options() -> None:
    assert set(COMMANDS) < set(words(""))
    assert words("getc") == ["getconf"]
    assert words("dfs -copyF") == ["-copyFromLocal"]
    assert words("--config /x dfsadmin -safemode f") == ["forceExit"]
    assert words("--daemon sta") == ["start", "status"]
    assert words("--loglevel INFO --daemon start datan") == ["datanode"]
    assert words("no-such-command ") == []
    assert candidates("A=1 hdfsd getc", "", for_bash=False) == ["getconf"]


def test_the_configuration(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    options = " ".join(CLUSTER)
    assert words(f"haadmin {options} -getServiceState ") == ["nn1", "nn2"]
    assert words(f"haadmin {options} -ns ") == ["ns"]
    assert words("getconf -confKey dfs.blocksi") == ["dfs.blocksize"]
    assert words("dfs -D dfs.blocksi") == ["dfs.blocksize="]
    assert words("haadmin -D x -getServiceState ") == []


def test_local_files(tmp_path: Path) -> None:
    (tmp_path / "my dir").mkdir()
    (tmp_path / "my file").touch()
    (tmp_path / ".hidden").touch()
    line = f"hdfsd dfs -put {tmp_path}/"
    assert candidates(line, ":", for_bash=True) == [
        f"{tmp_path}/my\\ dir/",
        f"{tmp_path}/my\\ file",
    ]
    assert candidates(f"{line}.", ":", for_bash=True) == [f"{tmp_path}/.hidden"]
    assert candidates(f"hdfsd dfs -ls file://{tmp_path}/my\\ d", ":", for_bash=True) == [
        f"//{tmp_path}/my\\ dir/"
    ]


def test_control_characters_are_escaped(tmp_path: Path) -> None:
    (tmp_path / "a\x1b]0;\\\a").touch()
    (tmp_path / "a\n").touch()
    line = f"hdfsd dfs -put {tmp_path}/"
    assert candidates(line, ":", for_bash=True) == [
        f"{tmp_path}/{name}" for name in (r"a$'\x0a'", r"a$'\x1b'\]0\;\\$'\x07'", "a…")
    ]
    assert candidates(line, "", for_bash=False) == [
        f"{tmp_path}/{name}" for name in (r"a\x0a", r"a\x1b]0;\\\x07", "a…")
    ]


def test_paths_of_a_cluster(cluster: DaemonCalls, monkeypatch: pytest.MonkeyPatch) -> None:
    options = " ".join(CLUSTER)
    assert words(f"dfs {options} -ls /data") == ["/data/", "/data1", "/data2", "/data3", "/data4"]
    assert words(f"dfs {options} -ls hdfs://ns/o") == ["hdfs://ns/other"]
    assert words(f"dfs {options} -ls hdfs://n") == []
    assert words(f"storagepolicies {options} -getStoragePolicy -path /ot") == ["/other"]
    monkeypatch.setattr(sources, "CANDIDATES_MAX", 2)
    assert words(f"dfs {options} -ls /data") == ["/data/", "/data1", "/data…"]
    cluster.answers["getListing"] = ConnectFailed("refused")
    assert words(f"dfs {options} -ls /") == []


def test_a_cluster_that_does_not_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    ended: list[int] = []
    monkeypatch.setattr(completion_sources, "TIME_S", 0.0)
    monkeypatch.setattr(os, "_exit", ended.append)

    def wait(*_: object) -> list[str]:
        while not ended:
            pass
        return []

    monkeypatch.setattr(completion_sources, "paths_like", wait)
    assert words("dfs -ls /") == []
    assert ended == [1]


def test_output(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["words", "bash", "hdfsd getc", ":"]) == 0
    assert main(["words", "zsh", "hdfsd nothing-like-it"]) == 0
    assert capsys.readouterr().out == "getconf\n"
    assert [main(["bash"]), main(["zsh"]), main(["--help"]), main(["fish"])] == [0, 0, 0, 1]
    assert "complete -F _hdfsd hdfsd" in capsys.readouterr().out
