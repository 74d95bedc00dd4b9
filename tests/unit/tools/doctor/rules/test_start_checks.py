"""The objections of the daemons' readers, and the severity that doctor gives them."""

from __future__ import annotations

import pytest

from hdfsd.tools.doctor.diagnosis import diagnose
from hdfsd.tools.doctor.findings import Severity
from hdfsd.tools.doctor.rules.start_checks import objections
from tests.support.fakes.described_cluster import healthy, settings

CODEC = {"dfs.image.compress": "true", "dfs.image.compression.codec": "org.example.Codec"}


def test_a_sound_configuration() -> None:
    assert objections(settings()) == []


def test_a_reader_goes_on_after_its_first_error() -> None:
    first, second = objections(settings(dfs__blocksize="large", **CODEC))
    assert "dfs.blocksize" in f"{first} {second}"
    assert "org.example.Codec" in f"{first} {second}"


def test_the_removal_of_a_key_causes_no_further_error() -> None:
    (error,) = objections(settings(**{"dfs.namenode.rpc-address.ns.nn1": "node1:port"}))
    assert "node1:port" in str(error)


@pytest.mark.parametrize(
    ("keys", "severity"),
    [
        (CODEC, Severity.CRITICAL),
        ({"dfs.datanode.data.dir": "[PROVIDED]/data"}, Severity.CRITICAL),
        ({"dfs.namenode.handler.count": "many"}, Severity.CRITICAL),
        ({"dfs.namenode.max.objects": "many"}, Severity.CRITICAL),
    ],
)
def test_doctor_calls_critical_what_stops_a_daemon(
    keys: dict[str, str], severity: Severity
) -> None:
    (finding,) = diagnose(healthy(settings(**keys)))
    assert (finding.rule, finding.severity) == ("invalid-value", severity)
