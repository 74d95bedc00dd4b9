"""The printed steps move an HA cluster of Hadoop 2 without a failed call of its client."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.interop.old_versions.moves import move_ha_cluster
from tests.interop.old_versions.releases import VERSIONS

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(3000)]


@pytest.mark.parametrize("version", [one for one in VERSIONS if one.startswith("2.")])
def test_copy_roll_back_and_finalize(version: str, tmp_path: Path) -> None:
    move_ha_cluster(version, tmp_path)
