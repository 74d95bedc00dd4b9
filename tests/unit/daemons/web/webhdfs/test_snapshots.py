"""Operations of WebHDFS on snapshots."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.unit.daemons.web.webhdfs.requests import carry_out


def test_a_new_snapshot() -> None:
    response = client_namenode.CreateSnapshotResponseProto(snapshotPath="/w/.snapshot/s1")
    calls, _, reply = carry_out("PUT /w?op=CREATESNAPSHOT&SnapshotName=s1", response)
    assert calls[0].request == client_namenode.CreateSnapshotRequestProto(
        snapshotRoot="/w", snapshotName="s1"
    )
    assert reply == {"Path": "/w/.snapshot/s1"}
    unnamed = carry_out("PUT /w?op=CREATESNAPSHOT&snapshotname=", response)[0][0].request
    assert unnamed == client_namenode.CreateSnapshotRequestProto(snapshotRoot="/w")


def test_a_difference() -> None:
    report = hdfs.SnapshotDiffReportProto(snapshotRoot="/w", fromSnapshot="a", toSnapshot="")
    response = client_namenode.GetSnapshotDiffReportResponseProto(diffReport=report)
    line = "GET /w?op=GETSNAPSHOTDIFF&oldsnapshotname=a"
    calls, _, reply = carry_out(line, response)
    assert calls[0].request == client_namenode.GetSnapshotDiffReportRequestProto(
        snapshotRoot="/w", fromSnapshot="a", toSnapshot=""
    )
    assert isinstance(reply, dict)
    assert reply["SnapshotDiffReport"]["fromSnapshot"] == "a"


def test_a_page_of_a_difference() -> None:
    response = client_namenode.GetSnapshotDiffReportListingResponseProto(
        diffReport=hdfs.SnapshotDiffReportListingProto(isFromEarlier=True)
    )
    first = "GET /w?op=GETSNAPSHOTDIFFLISTING&oldsnapshotname=a&snapshotname=b"
    later = f"{first}&snapshotdiffstartpath=x/y&snapshotdiffindex=3"
    cursors = [carry_out(line, response)[0][0].request.cursor for line in (first, later)]  # type: ignore[attr-defined]
    assert [(cursor.startPath, cursor.index) for cursor in cursors] == [(b"", -1), (b"x/y", 3)]


def test_lists() -> None:
    none = client_namenode.GetSnapshottableDirListingResponseProto()
    reply = carry_out("GET /?op=GETSNAPSHOTTABLEDIRECTORYLIST", none)[2]
    assert reply == {"SnapshottableDirectoryList": None}
    empty = client_namenode.GetSnapshotListingResponseProto(
        snapshotList=hdfs.SnapshotListingProto()
    )
    calls, _, reply = carry_out("HEAD /w?op=GETSNAPSHOTLIST", empty)
    assert calls[0].request == client_namenode.GetSnapshotListingRequestProto(snapshotRoot="/w")
    assert reply == {"SnapshotList": []}
