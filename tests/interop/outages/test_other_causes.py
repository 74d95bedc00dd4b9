"""One site for each kind of lock goes through all causes of outages that need no special disks."""

from __future__ import annotations

from collections.abc import Callable, Iterator

import pytest

from tests.interop.outages.applications import JAVA, OURS, OURS_OLD
from tests.interop.outages.causes import CAUSES, DISK_CAUSES
from tests.interop.outages.checks import assert_no_call_fails
from tests.interop.outages.init_site import ETCD, ZOOKEEPER, InitSite

pytestmark = [
    pytest.mark.interop,
    pytest.mark.soak,
    pytest.mark.timeout(1200),
    pytest.mark.usefixtures("site_programs"),
]


@pytest.fixture(scope="module")
def site(
    request: pytest.FixtureRequest,
    etcd_programs: None,
    need_program: Callable[[str, str], str],
    tmp_path_factory: pytest.TempPathFactory,
) -> Iterator[InitSite]:
    need_program("cc", "gcc")
    with InitSite(tmp_path_factory.mktemp("site"), lock=request.param, slow_disks=True) as site:
        yield site


@pytest.mark.parametrize(
    ("site", "name"),
    [
        (lock, n)
        for lock in (ZOOKEEPER, ETCD)
        for n in CAUSES
        if CAUSES[n].lock == lock and n not in DISK_CAUSES and not CAUSES[n].without_services
    ],
    indirect=["site"],
    scope="module",
)
def test_no_call_fails(site: InitSite, name: str) -> None:
    assert_no_call_fails(site, CAUSES[name], (JAVA, OURS, OURS_OLD))
