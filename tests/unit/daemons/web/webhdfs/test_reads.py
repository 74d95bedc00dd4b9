"""Operations of WebHDFS that read: listings in pages, summaries, policies."""

from __future__ import annotations

import json
from typing import Any

import pytest

from hdfsd.base.errors import FileNotFound
from hdfsd.protocol.wire.messages import acl, client_namenode, erasure_coding, hdfs, security
from tests.unit.daemons.web.webhdfs.requests import carry_out

Status = hdfs.HdfsFileStatusProto


def status(name: str) -> Status:
    mode = acl.FsPermissionProto(perm=0o644)
    return Status(
        fileType=Status.IS_FILE, path=name.encode(), length=1, permission=mode, owner="o", group="g"
    )


def page(*names: str, left: int = 0) -> client_namenode.GetListingResponseProto:
    rows = [status(name) for name in names]
    return client_namenode.GetListingResponseProto(
        dirList=hdfs.DirectoryListingProto(partialListing=rows, remainingEntries=left)
    )


def names_in(body: bytes) -> list[str]:
    return [row["pathSuffix"] for row in json.loads(body)["FileStatuses"]["FileStatus"]]


def test_a_long_listing_is_sent_page_by_page() -> None:
    calls, pieces, end = carry_out("GET /d?op=LISTSTATUS", page("a", "b", left=1), page("c"))
    assert [call.request.startAfter for call in calls] == [b"", b"b"]  # type: ignore[attr-defined]
    assert isinstance(end, bytes)
    assert len(pieces) == 1
    assert names_in(pieces[0] + end) == ["a", "b", "c"]


def test_a_listing_whose_last_files_are_deleted_meanwhile() -> None:
    _, pieces, end = carry_out("GET /d?op=LISTSTATUS", page("a", left=1), page())
    assert isinstance(end, bytes)
    assert names_in(b"".join(pieces) + end) == ["a"]


@pytest.mark.parametrize("names", [(), ("a",), ("a", "b")])
def test_a_short_listing_is_one_piece(names: tuple[str, ...]) -> None:
    _, pieces, end = carry_out("GET /d?op=LISTSTATUS", page(*names))
    assert isinstance(end, bytes)
    assert not pieces
    assert names_in(end) == list(names)


def test_one_page() -> None:
    calls, _, body = carry_out("GET /d?op=LISTSTATUS_BATCH&startAfter=ö", page("a", left=7))
    assert calls[0].request.startAfter == "ö".encode()  # type: ignore[attr-defined]
    assert isinstance(body, bytes)
    found = json.loads(body)["DirectoryListing"]
    assert found["remainingEntries"] == 7
    assert [row["pathSuffix"] for row in found["partialListing"]["FileStatuses"]["FileStatus"]] == [
        "a"
    ]


@pytest.mark.parametrize(
    ("line", "response", "message"),
    [
        (
            "GET /d?op=LISTSTATUS",
            client_namenode.GetListingResponseProto(),
            "File /d does not exist.",
        ),
        (
            "GET /d?op=GETFILESTATUS",
            client_namenode.GetFileInfoResponseProto(),
            "File does not exist: /d",
        ),
    ],
)
def test_missing_files(line: str, response: Any, message: str) -> None:
    with pytest.raises(FileNotFound) as caught:
        carry_out(line, response)
    assert caught.value.message == message


def test_an_acl() -> None:
    entry = acl.AclEntryProto(
        type=acl.AclEntryProto.USER, scope=acl.AclEntryProto.DEFAULT, permissions=6, name="b"
    )
    found = acl.AclStatusProto(
        owner="o",
        group="g",
        sticky=True,
        entries=[entry],
        permission=acl.FsPermissionProto(perm=0o1755),
    )
    response = acl.GetAclStatusResponseProto(result=found)
    assert carry_out("GET /d?op=GETACLSTATUS", response)[2] == {
        "AclStatus": {
            "entries": ["default:user:b:rw-"],
            "group": "g",
            "owner": "o",
            "permission": "1755",
            "stickyBit": True,
        }
    }


def test_erasure_coding() -> None:
    none = erasure_coding.GetErasureCodingPolicyResponseProto()
    assert carry_out("GET /d?op=GETECPOLICY", none)[2] is None
    schema = hdfs.ECSchemaProto(codecName="rs", dataUnits=6, parityUnits=3)
    policy = hdfs.ErasureCodingPolicyProto(
        id=1, name="RS", cellSize=9, schema=schema, state=hdfs.ENABLED
    )
    shown = {
        "cellSize": 9,
        "codecName": "rs",
        "id": 1,
        "name": "RS",
        "numDataUnits": 6,
        "numParityUnits": 3,
        "replicationPolicy": False,
        "schema": {"codecName": "rs", "extraOptions": {}, "numDataUnits": 6, "numParityUnits": 3},
        "systemPolicy": True,
    }
    one = erasure_coding.GetErasureCodingPolicyResponseProto(ecPolicy=policy)
    assert carry_out("GET /d?op=GETECPOLICY", one)[2] == shown
    everyone = erasure_coding.GetErasureCodingPoliciesResponseProto(ecPolicies=[policy])
    rows = [{"policy": shown, "state": "ENABLED"}]
    assert carry_out("GET /?op=GETECPOLICIES", everyone)[2] == {
        "ErasureCodingPolicies": {"ErasureCodingPolicyInfo": rows}
    }
    codec = erasure_coding.CodecProto(codec="rs", coders="rs_native, rs_java")
    codecs = erasure_coding.GetErasureCodingCodecsResponseProto(codec=[codec])
    assert carry_out("GET /?op=GETECCODECS", codecs)[2] == {
        "ErasureCodingCodecs": {"rs": "rs_native, rs_java"}
    }


def test_tokens() -> None:
    none = security.GetDelegationTokenResponseProto()
    calls, _, reply = carry_out("GET /?op=GETDELEGATIONTOKEN&user.name=ann", none)
    assert calls[0].request == security.GetDelegationTokenRequestProto(renewer="ann")
    assert reply == {"Token": None}
    token = security.TokenProto(identifier=b"i", password=b"p", kind="HDFS", service="s")
    given = security.GetDelegationTokenResponseProto(token=token)
    # The parts with their lengths: i, p, WEBHDFS delegation, s.
    assert carry_out("GET /?op=GETDELEGATIONTOKEN", given)[2] == {
        "Token": {"urlString": "AWkBcBJXRUJIREZTIGRlbGVnYXRpb24Bcw"}
    }
