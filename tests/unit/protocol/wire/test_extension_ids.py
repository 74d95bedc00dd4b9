"""Daemons of different versions exchange these identifiers, so they must not change."""

from __future__ import annotations

from hdfsd.protocol.wire import extension_ids


def test_identifiers_do_not_change() -> None:
    assert extension_ids.EXPLAIN == "hdfsd.failover.explain"
    assert extension_ids.CATCH_UP == "hdfsd.namenode.catch-up"
    assert extension_ids.UNKNOWN_EXTENSION == 255
