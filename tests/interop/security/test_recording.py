"""Searches all packets of a secure cluster and its clients for file names and contents."""

from __future__ import annotations

import sys
from pathlib import Path

import pytest

from tests.interop.hadoop import ROOT
from tests.interop.security import recorded_cluster
from tests.interop.security.recorded_cluster import CONTENT, NAME, PHRASE
from tests.support.real.processes import Processes

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]


@pytest.mark.usefixtures("kerberos", "network_namespaces", "hadoop_lib")
@pytest.mark.parametrize(
    ("level", "is_visible"),
    [("privacy", False), pytest.param("integrity", True, marks=pytest.mark.soak)],
)
def test_only_privacy_hides_names_and_contents(
    processes: Processes, tmp_path: Path, level: str, is_visible: bool
) -> None:
    command = [sys.executable, "-m", recorded_cluster.__name__, level, tmp_path]
    recording = processes.start("recording", command, cwd=ROOT)
    assert recording.wait(500) == 0, recording.end_of_log()
    packets = (tmp_path / "packets").read_bytes()
    assert len(packets) > 6 * len(CONTENT), "three files have each passed through two DataNodes"
    found = (NAME.encode() in packets, PHRASE in packets)
    assert found == (is_visible, is_visible)
