"""Every cause of a failover that concerns the lock, with each lock, in a real cluster."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest

from tests.system.lock_site import CAUSES, LOCKS, LockSite, causes_of

pytestmark = [pytest.mark.system, pytest.mark.zookeeper, pytest.mark.soak]


@pytest.mark.parametrize("lock", LOCKS)
@pytest.mark.usefixtures("network_namespaces")
def test_writes_continue_after_each_cause(
    lock: str,
    tmp_path: Path,
    zookeeper_command: list[str],
    need_program: Callable[[str, str], str],
    request: pytest.FixtureRequest,
) -> None:
    need_program("faketime", "faketime")
    if lock in ("etcd", "kubernetes"):
        request.getfixturevalue(f"{lock}_programs")
    with LockSite(tmp_path, lock, zookeeper_command) as site:
        for name in causes_of(lock):
            site.suffer(CAUSES[name])
        site.until_whole()
