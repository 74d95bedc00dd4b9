"""The file that running NameNodes of earlier releases import needs nothing that they lack."""

from __future__ import annotations

import pytest

from hdfsd.image.columns.save import saved_rows
from hdfsd.image.saved_snapshots import all_rows
from tests.support.image_ways import varied_namespace


def test_the_namespace_needs_no_sizes(monkeypatch: pytest.MonkeyPatch) -> None:
    ns = varied_namespace(0)
    expected = list(all_rows(ns))
    monkeypatch.delattr(type(ns), "sizes")
    assert [row for batch in saved_rows(ns) for row in batch] == expected
