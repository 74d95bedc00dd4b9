"""The progress of a decommission, and its way through Hadoop's message."""

from __future__ import annotations

from hdfsd.protocol.wire.leaving_progress import LeavingProgress
from hdfsd.protocol.wire.messages import hdfs


def test_blocks_that_are_found_later_add_to_the_work() -> None:
    progress = LeavingProgress().after(100, 99_000)
    assert (progress.percent, progress.left_ms) == (0, None)
    progress = progress.after(50, 30_000).after(150, 30_000)
    assert (progress.percent, progress.left_ms) == (25, 180_000)


def test_it_survives_the_wire_and_leaves_the_shared_description_alone() -> None:
    identity = hdfs.DatanodeIDProto(
        ipAddr="a", hostName="a", datanodeUuid="a", xferPort=1, infoPort=2, ipcPort=3
    )
    info, progress = hdfs.DatanodeInfoProto(id=identity), LeavingProgress(0, 300, 1 << 40)
    received = hdfs.DatanodeInfoProto.FromString(progress.added_to(info).SerializeToString())
    assert (LeavingProgress.of(received), LeavingProgress.of(info)) == (progress, None)
