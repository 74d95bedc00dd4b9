"""Growth between two images."""

from __future__ import annotations

from hdfsd.namenode.image.usage.growth import EarlierUsage
from tests.support.usage_images import Planted


def test_directories_are_matched_by_their_paths() -> None:
    planted = Planted()
    planted.write("/same/f", 1000)
    planted.write("/shrinks/f", 50, owner="bob")
    planted.write("/grows/old", 7)
    planted.write("/before/f", 20)
    whole, new = (EarlierUsage(planted.usage(), path) for path in ("/", "/many"))
    planted.delete("/shrinks/f")
    planted.write("/grows/new", 300, owner="cy")
    planted.rename("/before", "/after")
    for number in range(4):
        planted.write(f"/many/f{number}", 0)

    growth = whole.growth(planted.usage(), 10)
    assert growth["total"] == {"files": 4, "bytes": 250, "disk_bytes": 750}
    grown = [(row["path"], row["bytes"]) for row in growth["directories"]]
    assert grown == [("/grows", 300), ("/after", 20)]
    assert growth["files"][0] == {"path": "/many", "files": 4, "bytes": 0, "disk_bytes": 0}
    assert [(row["owner"], row["files"]) for row in growth["owners"]] == [("cy", 1), ("ann", 4)]
    assert new.growth(planted.usage(), 10)["total"]["files"] == 4
