"""Which NameNode a checkpoint directory belongs to, and which segments a checkpoint needs."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hdfsd.base.errors import StorageError
from hdfsd.base.ids import TxId
from hdfsd.namenode.secondary.signature import (
    Segment,
    Signature,
    WrongNameNode,
    check_history,
    check_namespace,
    segments_to_merge,
)
from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.storage_info import storage_message
from tests.support.fakes.small_namenode import INFO, POOL


def segment(first: int, last: int) -> Segment:
    return Segment(TxId(first), TxId(last))


def signature(image: int, current: int) -> Signature:
    return Signature(INFO, TxId(image), TxId(current))


def test_a_signature_comes_from_its_message() -> None:
    message = hdfs_server.CheckpointSignatureProto(
        blockPoolId=POOL,
        mostRecentCheckpointTxId=7,
        curSegmentTxId=12,
        storageInfo=storage_message(INFO.storage),
    )
    assert Signature.from_message(message) == signature(7, 12)


@pytest.mark.parametrize(
    ("offered", "wanted"),
    [
        ([segment(8, 9), segment(10, 11)], 2),
        ([segment(10, 11), segment(8, 9)], 2),
        ([segment(1, 7), segment(8, 11)], 1),
        ([segment(5, 9), segment(10, 11)], 2),
        ([segment(8, 11), segment(12, 20)], 2),
    ],
    ids=["all", "in any order", "older ones", "one around the image", "another roll meanwhile"],
)
def test_the_segments_after_the_image_are_merged(offered: list[Segment], wanted: int) -> None:
    assert (
        segments_to_merge(signature(7, 12), offered)
        == tuple(sorted(offered, key=str_key))[-wanted:]
    )


def str_key(found: Segment) -> int:
    return found.first_txid


def test_nothing_is_merged_when_the_image_is_current() -> None:
    assert segments_to_merge(signature(11, 12), [segment(8, 11)]) == ()


@pytest.mark.parametrize(
    ("offered", "said"),
    [
        ([], "Found no edit logs to download on NN since txid 7"),
        ([segment(9, 11)], r"Bad edit log manifest \(expected txid = 8: \[\[9,11\]\]\)"),
        ([segment(8, 8), segment(10, 11)], "expected txid = 9"),
        ([segment(8, 9)], "expected txid = 10"),
    ],
)
def test_missing_edits_are_named(offered: list[Segment], said: str) -> None:
    with pytest.raises(StorageError, match=said):
        segments_to_merge(signature(7, 12), offered)


def test_a_directory_belongs_to_one_namespace() -> None:
    check_namespace(None, INFO, "/c")
    check_namespace(INFO, INFO, "/c")
    other = replace(INFO, storage=replace(INFO.storage, cluster_id="CID-y"))
    with pytest.raises(WrongNameNode, match=r"Inconsistent checkpoint fields.*/c.*CID-x.*CID-y"):
        check_namespace(INFO, other, "/c")


@pytest.mark.parametrize("ours", [None, INFO])
def test_a_namenode_of_another_version_is_refused(ours: object) -> None:
    newer = replace(INFO, storage=replace(INFO.storage, layout_version=-68))
    with pytest.raises(WrongNameNode, match=r"layout version -68.*-67: run the same release"):
        check_namespace(INFO if ours else None, newer, "/c")


def test_an_upgraded_namenode_is_the_same() -> None:
    check_namespace(INFO, replace(INFO, storage=replace(INFO.storage, ctime_ms=9)), "/c")


def test_a_namenode_that_is_behind_was_restored() -> None:
    check_history(None, signature(7, 12), "/c")
    check_history(TxId(11), signature(7, 12), "/c")
    with pytest.raises(WrongNameNode, match=r"/c has transactions up to 12, .* only up to 11: it"):
        check_history(TxId(12), signature(7, 12), "/c")
