"""The metrics of DNS, the KDC and LDAP."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

from hdfsd.base.last_good import Health
from hdfsd.daemons.web.metrics.outside_services import OutsideServices


def test_each_service_shows_its_outage_and_the_end_of_its_answers() -> None:
    services = {"DNS": Health(), "KDC": Health(7_000, "silent", 60_000), "LDAP": Health(0, "no")}
    process: Any = SimpleNamespace(figures=lambda: SimpleNamespace(services=services))
    failing, valid = (
        {sample.labels["name"]: sample.value for sample in family.samples}
        for family in OutsideServices(process).collect()
    )
    assert failing == {"DNS": 0, "KDC": 7, "LDAP": 0.001}
    assert valid == {"KDC": 60}
