"""Whether the host in a breadcrumb is another machine than the configured one."""

from __future__ import annotations

import pytest

from hdfsd.failover.fence.former_host import is_other_machine


@pytest.mark.parametrize(
    ("recorded", "recorded_ips", "configured", "configured_ips", "is_other"),
    [
        ("Node1", [], "node1", [], False),
        ("node1", ["10.0.0.1"], "node1.example", ["10.0.0.1"], False),
        ("localhost", ["127.0.0.1", "::1"], "127.0.0.1", [], False),
        ("known-only-there", [], "10.0.0.1", [], False),
        ("0.0.0.0", [], "node1", ["10.0.0.1"], False),
        ("localhost", ["127.0.0.1"], "node1", ["10.0.0.1"], False),
        ("old", ["10.0.0.9"], "node1", ["10.0.0.1"], True),
        ("old", ["10.0.0.9"], "10.0.0.1", [], True),
        ("10.0.0.9", [], "10.0.0.1", [], True),
        ("127.0.0.2", [], "127.0.0.1", [], True),
        ("removed-from-dns", [], "node1", ["10.0.0.1"], True),
    ],
)
def test_table(
    recorded: str,
    recorded_ips: list[str],
    configured: str,
    configured_ips: list[str],
    is_other: bool,
) -> None:
    assert is_other_machine(recorded, recorded_ips, configured, configured_ips) is is_other
