"""An image and segments become the image that the NameNode itself would save."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hdfsd.base.errors import CorruptData, NotBuilt
from hdfsd.base.ids import TxId
from hdfsd.journal.editlog import ops, segment
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.secondary.merge import SegmentToMerge, merged
from hdfsd.protocol.wire.messages import acl, client_namenode
from tests.support.fakes.small_namenode import INFO, HandlerRig

HEADER = segment.header()


def mkdirs(rig: HandlerRig, path: str) -> None:
    rig.ask(
        "mkdirs",
        client_namenode.MkdirsRequestProto(
            src=path, masked=acl.FsPermissionProto(perm=0o755), createParent=True
        ),
    )


def delete(rig: HandlerRig, path: str) -> None:
    rig.ask("delete", client_namenode.DeleteRequestProto(src=path, recursive=True))


def image(rig: HandlerRig, txid: int) -> bytes:
    return b"".join(save(rig.state.namespace, ImageHeader(77, TxId(txid))))


def of(data: bytes, last_txid: int, *, piece: int = 50) -> SegmentToMerge:
    def pieces() -> Iterator[bytes]:
        yield from (data[start : start + piece] for start in range(0, len(data), piece))

    return SegmentToMerge("/edits", TxId(last_txid), pieces)


def busy() -> tuple[bytes, list[bytes], HandlerRig]:
    """An image, the transactions after it, and the NameNode that wrote them."""
    rig = HandlerRig(ha=False)
    before = image(rig, 0)
    for number in range(40):
        mkdirs(rig, f"/a/b{number}/c")
    delete(rig, "/a/b7")
    delete(rig, "/a/b8")
    for _ in rig.state.free_waiting():
        pass
    return before, rig.log.frames, rig


@pytest.mark.parametrize("piece", [1, 50, 1 << 20])
def test_the_result_is_what_the_namenode_would_save(piece: int) -> None:
    before, frames, rig = busy()
    count = len(frames)
    first = of(HEADER + b"".join(frames[:10]), 10, piece=piece)
    # Padding, and a torn op that was left when the segment was finalized, are ignored.
    second = of(HEADER + b"".join(frames[10:]) + b"\xff" * 99, count, piece=piece)
    found = b"".join(merged(INFO, "/image", lambda: before, [first, second], ""))
    assert found == image(rig, count)


def test_transactions_in_the_image_are_skipped() -> None:
    _, frames, rig = busy()
    count = len(frames)
    between = image(rig, count)
    mkdirs(rig, "/more")
    last_txid = rig.log.last_txid
    segment_around = of(HEADER + b"".join(rig.log.frames), last_txid)
    found = b"".join(merged(INFO, "/image", lambda: between, [segment_around], ""))
    assert found == image(rig, last_txid)


def test_a_segment_that_ends_too_early_is_refused() -> None:
    before, frames, _ = busy()
    short = of(HEADER + b"".join(frames[:3]), 5)
    with pytest.raises(CorruptData, match="it ends with transaction 3, not 5"):
        b"".join(merged(INFO, "/image", lambda: before, [short], ""))


def test_a_gap_is_refused() -> None:
    before, frames, _ = busy()
    with pytest.raises(CorruptData, match="transaction 1 is missing before 5"):
        b"".join(merged(INFO, "/image", lambda: before, [of(HEADER + b"".join(frames[4:]), 9)], ""))


def test_a_damaged_segment_is_named() -> None:
    before, frames, _ = busy()
    data = bytearray(HEADER + b"".join(frames))
    data[200] ^= 1
    with pytest.raises(CorruptData, match="/edits at offset"):
        b"".join(merged(INFO, "/image", lambda: before, [of(bytes(data), len(frames))], ""))


def test_edits_of_a_newer_hadoop_are_refused() -> None:
    before, frames, _ = busy()
    data = segment.header(-68) + b"".join(frames)
    with pytest.raises(NotBuilt, match="layout version -68"):
        b"".join(merged(INFO, "/image", lambda: before, [of(data, len(frames))], ""))


def test_the_image_of_another_namespace_is_refused() -> None:
    rig = HandlerRig(ha=False)
    foreign = b"".join(save(rig.state.namespace, ImageHeader(78, TxId(0))))
    with pytest.raises(CorruptData, match="the image belongs to namespace 78"):
        b"".join(merged(INFO, "/image", lambda: foreign, [], ""))


def test_a_policy_with_cells_above_the_default_limit_stays_enabled() -> None:
    rig = HandlerRig(ha=False)
    schema = ops.ErasureCodingPolicy("rs", 3, 2, 8 << 20, ())
    rig.context.commit(
        [ops.AddErasureCodingPolicyOp(schema), ops.EnableErasureCodingPolicyOp("RS-3-2-8192k")]
    )
    before = image(rig, 2)
    assert b"".join(merged(INFO, "/image", lambda: before, [], "")) == before
