"""The JSON of files and directories, in the format of Hadoop 3.4.1."""

from __future__ import annotations

import json

import pytest

from hdfsd.daemons.web.webhdfs.json_replies import encoded
from hdfsd.daemons.web.webhdfs.json_status import Status, file_status, file_status_text
from hdfsd.protocol.wire.messages import acl, hdfs

DIRECTORY = Status(
    fileType=Status.IS_DIR,
    path="ä".encode(),
    length=0,
    permission=acl.FsPermissionProto(perm=0o1755),
    owner="root",
    group="supergroup",
    modification_time=1795852168821,
    access_time=0,
    fileId=16396,
    childrenNum=2,
)
SHOWN = (
    '{"accessTime":0,"blockSize":0,"childrenNum":2,"fileId":16396,"group":"supergroup","length":0,'
    '"modificationTime":1795852168821,"owner":"root","pathSuffix":"ä","permission":"1755",'
    '"replication":0,"storagePolicy":0,"type":"DIRECTORY"}'
)


def changed(**fields: object) -> Status:
    status = Status()
    status.CopyFrom(DIRECTORY)
    status.MergeFrom(Status(**fields))  # type: ignore[arg-type]
    return status


def test_a_directory() -> None:
    assert encoded(file_status(DIRECTORY)).decode() == SHOWN
    assert file_status_text(DIRECTORY) == SHOWN


def test_marks_links_and_erasure_coding() -> None:
    marked = file_status(changed(flags=Status.HAS_ACL | Status.SNAPSHOT_ENABLED))
    assert (marked["aclBit"], marked["snapshotEnabled"]) == (True, True)
    assert "encBit" not in marked
    link = file_status(changed(fileType=Status.IS_SYMLINK, symlink=b"/a"))
    assert (link["type"], link["symlink"]) == ("SYMLINK", "/a")
    policy = hdfs.ErasureCodingPolicyProto(
        id=1,
        name="RS",
        cellSize=9,
        schema=hdfs.ECSchemaProto(codecName="rs", dataUnits=6, parityUnits=3),
    )
    coded = file_status(changed(flags=Status.HAS_EC, ecPolicy=policy))
    assert coded["ecPolicy"] == "RS"
    assert coded["ecPolicyObj"] == {
        "cellSize": 9,
        "codecName": "rs",
        "extraOptions": {},
        "id": 1,
        "name": "RS",
        "numDataUnits": 6,
        "numParityUnits": 3,
    }


@pytest.mark.parametrize(
    "status",
    [
        changed(path='"\\ \n\0 😀 \u2028'.encode(), owner='a"b', group="ö"),
        changed(path=b"\xff"),
        changed(fileType=Status.IS_FILE, blocksize=128, block_replication=3, length=1 << 40),
        changed(flags=Status.HAS_ACL),
        changed(fileType=Status.IS_SYMLINK, symlink=b"/a"),
    ],
)
def test_the_fast_form_is_the_same(status: Status) -> None:
    assert json.loads(file_status_text(status)) == file_status(status)
