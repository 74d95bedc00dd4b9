"""The JSON of a backup's table of contents."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.tools.backup.manifest import Manifest
from tests.support.saved_namespace import SAVED


def test_a_manifest_is_read_back() -> None:
    manifest = Manifest((SAVED,), {"keys/store": "00"}, "keys/store", ("a note",))
    assert Manifest.decode(manifest.encode(), "m") == manifest


@pytest.mark.parametrize("name", ["site/../../x", "/x", ""])
def test_a_name_outside_of_the_backup_is_refused(name: str) -> None:
    with pytest.raises(CorruptData, match="invalid name"):
        Manifest.decode(Manifest((), {name: "00"}).encode(), "m")
