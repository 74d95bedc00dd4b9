"""The command line of `hdfsd diskbalancer`, as far as it needs no cluster."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.cli.admin.disk_balancer import main


@pytest.mark.parametrize(
    ("line", "code", "text"),
    [
        ("", 1, "[command] [options]"),
        ("-help", 0, "-cancel <planfile | planID>"),
        ("--help plan", 0, "-thresholdPercentage <percent>"),
        ("-balance", 1, "Unrecognized option: -balance"),
        ("-report now", 1, "Invalid or extra Arguments: now"),
        ("-plan -v", 1, "Missing argument for option: plan"),
        ("-report -plan a", 1, "Invalid argument found for command plan : report"),
        ("-plan a -bandwidth fast", 1, 'For input string: "fast"'),
        ("-plan a -maxerror -1", 1, "-maxerror must not be negative"),
        ("-fs file:/// -report", 1, "is not an HDFS file system"),
    ],
)
def test_help_and_wrong_use(
    capsys: pytest.CaptureFixture[str], line: str, code: int, text: str
) -> None:
    assert main(line.split()) == code
    assert text in "".join(capsys.readouterr())


@pytest.mark.parametrize(
    ("content", "reason"),
    [
        (b"{", "Parsing plan failed"),
        ("{}".encode("utf-16"), "volumeSetPlans is missing"),
        (b"{\xe9}", "neither UTF-8 nor UTF-16"),
    ],
)
def test_a_file_that_is_no_plan_is_refused(
    capsys: pytest.CaptureFixture[str], tmp_path: Path, content: bytes, reason: str
) -> None:
    (tmp_path / "plan").write_bytes(content)
    assert main(["-execute", f"file://{tmp_path}/plan"]) == 1
    assert reason in capsys.readouterr().err
