"""Lists of machines: addresses, ranges, names, and `*` alone."""

from __future__ import annotations

import pytest

from hdfsd.protocol.security.machine_list import parse_machines

ADDRESSES = {"gateway": ("10.0.0.7", "fe80::7%eth0")}


@pytest.mark.parametrize(
    ("entries", "inside", "outside"),
    [
        (["*"], ["10.0.0.1", "::1", "nonsense"], []),
        (["*", "10.0.0.1"], ["10.0.0.1"], ["10.0.0.2"]),
        (["10.0.0.1"], ["10.0.0.1", "::ffff:10.0.0.1"], ["10.0.0.2", "nonsense"]),
        (["10.1.0.0/16", "fd00::/8"], ["10.1.2.3", "fd00::1"], ["10.2.0.1", "fe00::1"]),
        (["gateway", "unknown"], ["10.0.0.7", "fe80::7%eth1"], ["10.0.0.8"]),
        ([], [], ["10.0.0.1"]),
    ],
)
def test_lists(entries: list[str], inside: list[str], outside: list[str]) -> None:
    machines = parse_machines(entries, lambda host: ADDRESSES.get(host, ()))
    assert [a for a in inside + outside if machines.includes(a)] == inside


def test_a_bad_range_is_refused() -> None:
    with pytest.raises(ValueError, match=r"10\.1\.0\.0/99"):
        parse_machines(["10.1.0.0/99"], lambda host: ())


def test_hosts_that_are_looked_up_again() -> None:
    machines = parse_machines(["gateway", "other"], lambda host: ADDRESSES.get(host, ()))
    moved = machines.with_hosts({"other": ["10.0.0.9"]})
    assert moved.includes("10.0.0.9")
    assert moved.includes("10.0.0.7")
