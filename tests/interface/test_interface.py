"""A program that follows the user docs of the last release keeps working."""

from __future__ import annotations

import json
import re
import urllib.request
from itertools import filterfalse
from pathlib import Path
from typing import Any

import pytest

from hdfsd import __version__
from hdfsd.cli.main import COMMANDS
from tests.interface import recorder
from tests.interface.recorder import Interface, interface_of

pytestmark = [pytest.mark.system, pytest.mark.timeout(300)]

RECORDED = Path(__file__).with_name("recorded.json")
OF_THE_EXTENSION = re.compile(r"Native(Answered|Declined)$|hdfsd_rpc_native_calls_total")
"""These counters exist only once the optional extension has been offered such a call."""


@pytest.fixture(scope="module")
def offered(cluster: Any) -> Interface:
    return interface_of(cluster.directory)


def test_what_the_last_release_offered_is_still_there(offered: Interface) -> None:
    recorded = json.loads(RECORDED.read_text())
    lost = {
        part: sorted(filterfalse(OF_THE_EXTENSION.search, set(names) - offered[part]))
        for part, names in recorded.items()
    }
    assert {part: names for part, names in lost.items() if names} == {}


def test_every_daemon_names_the_version_of_hadoop_first(cluster: Any) -> None:
    for row in cluster.status():
        with urllib.request.urlopen(f"http://{row['http']}/jmx", timeout=60) as answer:
            beans = [bean for bean in json.load(answer)["beans"] if "Version" in bean]
        ours = [bean for bean in beans if not bean["name"].startswith("java.lang:")]
        found = [(bean["Version"], bean["SoftwareVersion"]) for bean in ours]
        assert found == [(f"3.4.1, hdfsd {__version__}", "3.4.1")], row["id"]


def test_the_recorder_knows_every_command() -> None:
    assert set(recorder.COMMANDS) == set(COMMANDS)
