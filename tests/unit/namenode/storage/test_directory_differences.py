"""What is copied to a name directory that returns, and what is deleted there."""

from __future__ import annotations

from hdfsd.base.ids import TxId
from hdfsd.journal.editlog.files import finalized_name, image_name, inprogress_name
from hdfsd.namenode.storage.directory_differences import (
    Differences,
    edit_differences,
    image_differences,
)


def test_images() -> None:
    others = {
        "/a": [image_name(5), "fsimage_rollback_0000000000000000003", "VERSION"],
        "/b": [image_name(5), image_name(9), "fsimage.ckpt_0000000000000000012"],
    }
    own = [image_name(5), image_name(7), "fsimage.ckpt_0000000000000000008", "seen_txid"]
    assert image_differences(others, own) == Differences(
        (("fsimage_0000000000000000009", "/b"), ("fsimage_rollback_0000000000000000003", "/a")),
        ("fsimage.ckpt_0000000000000000008", image_name(7)),
    )


def test_edits_of_a_directory_that_is_not_written_yet() -> None:
    others = {"/a": [finalized_name(1, 9), finalized_name(10, 12), inprogress_name(13)]}
    own = [finalized_name(1, 9), inprogress_name(10)]
    assert edit_differences(others, own, None) == Differences(
        ((finalized_name(10, 12), "/a"),), (inprogress_name(10),)
    )


def test_the_segment_that_all_write_is_left_alone() -> None:
    others = {"/a": [finalized_name(10, 12), finalized_name(13, 15)]}
    own = [inprogress_name(13)]  # Being renamed in one directory after the other.
    assert edit_differences(others, own, TxId(13)) == Differences(
        ((finalized_name(10, 12), "/a"),), ()
    )


def test_the_longest_copy_of_a_segment_counts() -> None:
    others = {
        "/short": [finalized_name(1, 4), finalized_name(8, 9)],
        "/long": [finalized_name(1, 9)],
    }
    own = [finalized_name(1, 4)]
    assert edit_differences(others, own, None) == Differences(
        ((finalized_name(1, 9), "/long"),), (finalized_name(1, 4),)
    )
