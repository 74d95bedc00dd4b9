"""A site with Kerberos loses its active NameNode while its DNS and its KDC are silent."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.interop.outages.applications import JAVA, OURS
from tests.interop.outages.causes import CAUSES
from tests.interop.outages.checks import assert_no_call_fails
from tests.interop.outages.company_site import CompanySite

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.timeout(1200),
    pytest.mark.usefixtures("site_programs", "kerberos"),
]


def test_a_takeover_needs_neither_dns_nor_the_kdc(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("HADOOP_USER_NAME")  # Java's client would ignore its ticket.
    with CompanySite(tmp_path) as site:
        assert assert_no_call_fails(site, CAUSES["without-services"], (JAVA, OURS)) == 1
