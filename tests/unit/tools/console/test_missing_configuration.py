"""The notice of a command that has no configuration."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.cli.main import run
from hdfsd.tools.console.missing_configuration import report_missing_cluster

NOTICE = "hdfsd: no configuration was found"
Captured = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def _no_configuration(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.chdir(tmp_path)
    Path("f").write_text("x")


def test_the_shell_says_once_that_it_uses_the_local_disk(capsys: Captured) -> None:
    assert run("dfs", ["-cat", "f", "f"]) == 0
    out, err = capsys.readouterr()
    assert out == "xx"
    (line,) = err.splitlines()
    assert line.startswith(f"{NOTICE}, so paths without a scheme are on the local disk. Set ")


@pytest.mark.parametrize(
    "line", ["-cat file://{}/f", "-put f file://{}/g", "-fs file:/// -cat f", "-help cat"]
)
def test_the_shell_is_silent_if_the_user_chose_the_disk(line: str, capsys: Captured) -> None:
    assert run("dfs", line.format(Path.cwd()).split()) == 0
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize(
    "line",
    ["dfsadmin -report", "haadmin -getAllServiceState", "fsck /", "debug recoverLease -path /f"],
)
def test_a_tool_says_that_it_found_no_cluster(line: str, capsys: Captured) -> None:
    command, *words = line.split()
    code = run(command, words)
    without = capsys.readouterr()
    notice, _, rest = without.err.partition("\n")
    assert notice.startswith(f"{NOTICE}, so no cluster is known")
    Path("core-site.xml").write_text("<configuration/>")
    assert run(command, ["--config", ".", *words]) == code
    assert tuple(capsys.readouterr()) == (without.out, rest)


@pytest.mark.parametrize(
    "line", ["hdfs://nn/", "-getDatanodeInfo dn:9867", "-conf f", "-D dfs.nameservices=a -report"]
)
def test_a_command_line_may_name_the_cluster(line: str, capsys: Captured) -> None:
    report_missing_cluster(line.split())
    assert capsys.readouterr().err == ""


def test_an_empty_directory_is_no_configuration_but_a_variable_is(
    monkeypatch: pytest.MonkeyPatch, capsys: Captured
) -> None:
    monkeypatch.setenv("HADOOP_CONF_DIR", ".")
    report_missing_cluster([])
    assert NOTICE in capsys.readouterr().err
    monkeypatch.setenv("CORE-SITE.XML_fs.defaultFS", "hdfs://nn")
    report_missing_cluster([])
    assert capsys.readouterr().err == ""
