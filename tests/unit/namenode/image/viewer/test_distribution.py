"""File sizes in ranges."""

from __future__ import annotations

import pytest

from hdfsd.namenode.image.viewer.distribution import Distribution
from tests.support.written_images import WrittenImage

TOTALS = (
    "totalFiles = 5\ntotalDirectories = 1\ntotalBlocks = 5\ntotalSpace = 15090\n"
    "maxFileSize = 5000\n"
)


@pytest.fixture
def image() -> WrittenImage:
    made = WrittenImage()
    for number, sizes in enumerate([(), (10,), (10, 0), (5000,), (10,)]):
        made.add_file(number + 1, str(number), *sizes)
    return made


def test_ranges(image: WrittenImage) -> None:
    distribution = Distribution(100, 10)
    assert list(distribution.read(image.reader({}))) == ["Processed 0 inodes.\n"]
    assert distribution.report() == f"Size\tNumFiles\n0\t1\n10\t3\n100\t1\n{TOTALS}"
    assert distribution.report(readable=True) == (
        f"Size Range\tNumFiles\n[0 B, 0 B]\t1\n(0 B, 10 B]\t3\n(90 B, 4.88 KB]\t1\n{TOTALS}"
    )


def test_sizes_that_can_not_be_used() -> None:
    with pytest.raises(
        ValueError, match=r"^Too many distribution intervals \(maxSize/step\): 1374"
    ):
        Distribution(0, 1)
    with pytest.raises(ValueError, match="must be positive"):
        Distribution(-1, 0)
