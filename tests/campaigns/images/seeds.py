"""The campaign `images`: a random namespace is saved, loaded, viewed, damaged and followed.

Each seed draws a namespace (`namespaces`) and checks its round trip through an image (`loads`).
It then runs some of the other checks, each with sizes of its own:

- `usage_reports`, `viewers` and `xml_documents` compare the offline tools with the namespace.
- `damaged_images` gives the loader and the tools images that `damages` has changed.
- `standbys` replays edits through a tailer, and `uploads` sends checkpoints to unreliable peers.
"""

from __future__ import annotations

from unittest.mock import patch

from hdfsd.base import native
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from tests.campaigns.images import (
    damaged_images,
    loads,
    namespaces,
    standbys,
    uploads,
    usage_reports,
    viewers,
    xml_documents,
)

CHECKS = {
    usage_reports.check: 2,
    viewers.check: 2,
    xml_documents.check: 2,
    damaged_images.check_loads: 5,
    damaged_images.check_tools: 4,
    damaged_images.check_forgotten_changes: 2,
    standbys.check: 1,
    uploads.check: 1,
}
CHECKS_PER_SEED = 3


def run_seed(seed: int) -> None:
    dice = SimDice(f"images {seed}")
    with patch.object(native, "AVAILABLE", dice.chance(0.7) and native.AVAILABLE):
        sample = namespaces.draw_sample(dice.fork("namespace"))
        loads.check_round_trip(sample, dice.fork("round trip"))
        checks = some_kinds(CHECKS, dice)
        for number in range(CHECKS_PER_SEED):
            namespaces.weighted(checks, dice)(sample, dice.fork(f"check {number}"))
