"""The columns of a batch equal what the parser finds in each inode."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from hdfsd.base.errors import CorruptData
from hdfsd.namenode.image.columns import inode_tags
from hdfsd.namenode.image.columns.inode_batches import InodeBatches
from hdfsd.namenode.image.sections import ImageReader
from tests.support.sizes import SetSizes
from tests.support.written_images import WrittenImage

GOLDEN = Path(__file__).resolve().parents[4] / "golden/data"


def read(data: bytes) -> tuple[list[dict[str, object]], int]:
    """Returns the values of each inode, and how many inodes the parser has read."""
    rows, parsed = [], 0
    for batch in InodeBatches(ImageReader(data, "image")):
        columns = {key: one for key, one in batch.columns.items() if not key.startswith("name_")}
        columns["name_quota"] = batch.columns["name_quota"]
        for at, name in enumerate(batch.names(np.arange(len(batch.positions)))):
            rows.append({"name": name} | {key: one[at] for key, one in columns.items()})
        parsed += len(batch.parsed)
    return rows, parsed


@pytest.mark.parametrize("name", ["plain", "striped", "snapshots", "compressed"])
def test_like_the_parser(name: str, monkeypatch: pytest.MonkeyPatch, set_sizes: SetSizes) -> None:
    data = (GOLDEN / f"fsimage_{name}").read_bytes()
    rows, parsed = read(data)
    assert parsed < len(rows)
    set_sizes(decoded_inodes=3)
    assert read(data) == (rows, parsed)
    monkeypatch.setattr(inode_tags, "ID", 0)  # No id fits then.
    assert read(data) == (rows, len(rows))


def test_an_unknown_policy_is_refused() -> None:
    image = WrittenImage()
    image.add_file(17000, "f", 1).file.erasureCodingPolicyID = 99
    with pytest.raises(CorruptData, match="99"):
        read(image.data({}))
