"""Fixed seeds of the campaign `images`. `make campaigns` runs more."""

from __future__ import annotations

import pytest

from tests.campaigns.run import run_seed
from tests.soak.seeds import soak_after

pytestmark = pytest.mark.sim


@pytest.mark.parametrize("seed", soak_after(range(20), 8))
def test_images_load_and_show_their_namespace(seed: int) -> None:
    run_seed("images", seed)
