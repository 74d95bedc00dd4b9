"""The counts in images that Hadoop wrote, and the memory that follows from them."""

from __future__ import annotations

import gzip
from pathlib import Path
from sys import getsizeof

import pytest

from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.tools.migration.image_survey import Survey, survey
from tests.support.fakes.small_namenode import new_state, settings
from tests.support.spaced_images import spaced_image

ROOT = Path(__file__).parents[4]
GOLDEN = ROOT / "tests/golden/data"


@pytest.mark.parametrize("name", ["fsimage_plain", "fsimage_compressed", "fsimage_striped"])
def test_the_counts_are_those_of_hadoops_viewer(name: str) -> None:
    found = survey(ImageReader((GOLDEN / name).read_bytes(), name))
    xml = gzip.decompress((GOLDEN / f"{name}.xml.gz").read_bytes()).decode()
    inodes = xml.partition("<INodeSection>")[2].partition("</INodeSection>")[0]
    assert found.inodes == inodes.count("<inode>")
    assert found.acls == inodes.count("<acls>")
    assert found.striped_files == inodes.count("<blockType>STRIPED")
    if found.striped_files:
        assert found.blocks > inodes.count("<block>")
    else:
        assert found.blocks == inodes.count("<block>")
    assert found.unknown_codecs == ()


def test_the_estimate_counts_files_and_replicas() -> None:
    large = Survey(-67, inodes=10**8, blocks=10**8, replicas=3 * 10**8)
    assert f"{large.memory_bytes / 2**30:.1f}" == "18.8"


def test_the_estimate_includes_what_sparse_ids_cost() -> None:
    inodes = 20_000
    image, state = spaced_image(inodes, 1000), new_state(settings())
    load(image, state.namespace, "image")
    list(state.load_blocks_in_steps())
    index_bytes = 0
    for index in (state.namespace.index, state.blocks.blocks.sequential):
        chunks = [part for chunk in index.scattered.chunks for part in chunk]
        index_bytes += sum(map(getsizeof, (*chunks, *index.pages.values())))
    sparse = survey(ImageReader(image, "image"))
    dense = Survey(-67, sparse.inodes, sparse.blocks, sparse.replicas)
    in_full_pages = 2 * 4 * inodes
    more = sparse.memory_bytes - dense.memory_bytes
    assert more == pytest.approx(index_bytes - in_full_pages, rel=0.15)
