"""`hdfsd doctor` on a configuration alone: arguments, output and exit codes."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

import pytest

from hdfsd.tools.doctor.commands import doctor
from hdfsd.tools.doctor.diagnosis import diagnose
from hdfsd.tools.doctor.findings import advice, critical, warning
from tests.support.fakes.described_cluster import HA, SINGLE, healthy, namenode_says, settings


@pytest.fixture
def write(tmp_path: Path) -> object:
    """Writes a configuration and returns the options that name it."""

    def site(values: Mapping[str, str]) -> tuple[str, ...]:
        rows = "".join(
            f"<property><name>{key}</name><value>{value}</value></property>"
            for key, value in values.items()
        )
        (tmp_path / "hdfs-site.xml").write_text(f"<configuration>{rows}</configuration>")
        return "--config", str(tmp_path), "--offline"

    return site


def test_a_good_configuration(write, capsys: pytest.CaptureFixture[str]) -> None:  # type: ignore[no-untyped-def]
    assert doctor.main(write(HA)) == 0
    summary, estimate = capsys.readouterr().out.split("\n\n")
    assert summary == "Checked the configuration: nothing is wrong"
    assert "calls of a running client: 120 s (2.0 s with the settings below)" in estimate
    assert "  ipc.client.rpc-timeout.ms=2000\n" in estimate


def test_findings_and_exit_codes(write, capsys: pytest.CaptureFixture[str]) -> None:  # type: ignore[no-untyped-def]
    options = write({**HA, "dfs.permissions.enabled": "false", "dfs.replicatoin": "2"})
    assert doctor.main(options) == 1
    lines = capsys.readouterr().out.splitlines()
    assert lines[0] == "Checked the configuration: 1 warning, 1 advice"
    assert lines[2].startswith("WARNING [permissions-off] dfs.permissions.enabled: ")
    assert lines[3].startswith("  To do: ")
    ignored = ("--ignore", "permissions-off", "--ignore", "misspelt-key")
    assert doctor.main([*options, *ignored]) == 0
    capsys.readouterr()
    assert doctor.main([*write({**HA, "dfs.replication": "x"}), "--json"]) == 2
    shown = json.loads(capsys.readouterr().out)
    assert [finding["rule"] for finding in shown["findings"]] == ["invalid-value"]
    assert shown["notChecked"] == []


@pytest.mark.parametrize(
    "words",
    [["--nonsense"], ["--ignore"], ["--ignore", "no-such-rule"], ["--timeout", "soon"], ["x"]],
)
def test_wrong_use(words: list[str], capsys: pytest.CaptureFixture[str]) -> None:
    assert doctor.main(words) == 3
    assert words[-1] in capsys.readouterr().err


def test_a_configuration_that_cant_be_read(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (tmp_path / "hdfs-site.xml").write_text("<configuration>")
    assert doctor.main(["--config", str(tmp_path)]) == 3
    assert "hdfs-site.xml" in capsys.readouterr().err


def test_the_exit_code_is_that_of_the_most_urgent_finding() -> None:
    assert doctor.exit_code([]) == 0
    assert doctor.exit_code([advice("", "", "")]) == 1
    assert doctor.exit_code([advice("", "", ""), warning("", "", "")]) == 1
    assert doctor.exit_code([critical("", "", ""), warning("", "", "")]) == 2


def test_the_first_line_is_a_summary() -> None:
    cluster = namenode_says(healthy(), "=FSNamesystem", MissingBlocks=1)
    text = doctor.as_text(cluster, diagnose(cluster))
    expected = "Checked the configuration and 2 NameNodes, 3 JournalNodes, 3 DataNodes: 1 critical"
    assert text[0] == expected
    alone = doctor.as_text(healthy(settings(SINGLE)), [])
    expected = "Checked the configuration and 1 NameNode, 3 DataNodes: nothing is wrong"
    assert alone == [expected]
