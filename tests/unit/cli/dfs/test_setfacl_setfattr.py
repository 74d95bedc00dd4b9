"""`-setfacl` and `-setfattr`: options, messages, and the requests to the NameNode."""

from __future__ import annotations

import pytest

from hdfsd.cli.dfs.shell import main
from hdfsd.client.acl_texts import parse_acl_spec
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs, xattr
from tests.support.fakes.snapshot_calls import HDFS, SnapshotCalls, snapshot_calls, status

Capture = pytest.CaptureFixture[str]
CREATE_OR_REPLACE = 3


def listing(calls: SnapshotCalls) -> None:
    """Makes /d list its file f."""
    children = hdfs.DirectoryListingProto(
        partialListing=[status("f", directory=False)], remainingEntries=0
    )
    calls.answers["getListing"] = client_namenode.GetListingResponseProto(dirList=children)


def test_each_option_is_one_request(monkeypatch: pytest.MonkeyPatch) -> None:
    typed = "user:bruce:rwx,default:user:eve:r--"
    with snapshot_calls(monkeypatch) as calls:
        assert main([*HDFS, "-setfacl", "-m", typed, "/d"]) == 0
        assert main([*HDFS, "-setfacl", "--set", typed, "/d"]) == 0
        assert main([*HDFS, "-setfacl", "-x", "user:bruce", "/d"]) == 0
        assert main([*HDFS, "-setfacl", "-k", "/d"]) == 0
        assert main([*HDFS, "-setfacl", "-b", "/d"]) == 0
    entries = parse_acl_spec(typed, with_permissions=True)
    removed = parse_acl_spec("user:bruce", with_permissions=False)
    assert calls.asked == [
        ("modifyAclEntries", acl.ModifyAclEntriesRequestProto(src="/d", aclSpec=entries)),
        ("setAcl", acl.SetAclRequestProto(src="/d", aclSpec=entries)),
        ("removeAclEntries", acl.RemoveAclEntriesRequestProto(src="/d", aclSpec=removed)),
        ("removeDefaultAcl", acl.RemoveDefaultAclRequestProto(src="/d")),
        ("removeAcl", acl.RemoveAclRequestProto(src="/d")),
    ]


def test_files_get_no_default_entries(monkeypatch: pytest.MonkeyPatch) -> None:
    typed = "user:bruce:rwx,default:user:eve:r--"
    with snapshot_calls(monkeypatch) as calls:
        listing(calls)
        assert main([*HDFS, "-setfacl", "-R", "-m", typed, "/d"]) == 0
        assert main([*HDFS, "-setfacl", "-R", "-m", "default:user:eve:r--", "/d"]) == 0
    changes = [request for method, request in calls.asked if method == "modifyAclEntries"]
    assert [(change.src, len(change.aclSpec)) for change in changes] == [
        ("/d", 2),
        ("/d/f", 1),
        ("/d", 1),
    ]


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (("-b", "-k", "/d"), "Specified flags contains both remove and modify flags"),
        (("--set", "-x", "a", "/d"), "Specified flags contains both remove and modify flags"),
        (("-m",), "Missing arguments: <acl_spec> <path>"),
        (("-m", "/d"), "Missing either <acl_spec> or <path>"),
        (("-m", ",", "/d"), "Missing <acl_spec> entry"),
        (("-m", "user:a", "/d"), "Invalid <aclSpec> : user:a"),
        (("-b",), "<path> is missing"),
        (("-b", "/d", "/e"), "Too many arguments"),
        (("/d",), "Expected one of -b, -k, -m, -x or --set options"),
    ],
)
def test_wrong_words_of_setfacl(
    monkeypatch: pytest.MonkeyPatch, capsys: Capture, words: tuple[str, ...], reason: str
) -> None:
    with snapshot_calls(monkeypatch) as calls:
        assert main([*HDFS, "-setfacl", *words]) == 255
    assert capsys.readouterr().err.splitlines()[0] == f"-setfacl: {reason}"
    assert calls.asked == []


def test_extended_attributes_are_set_and_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    with snapshot_calls(monkeypatch) as calls:
        assert main([*HDFS, "-setfattr", "-n", "user.a", "-v", "0x00ff", "/d"]) == 0
        assert main([*HDFS, "-setfattr", "-n", "user.a", "/d"]) == 0
        assert main([*HDFS, "-setfattr", "-x", "user.a", "/d"]) == 0
    user = xattr.XAttrProto.USER
    with_value = xattr.XAttrProto(namespace=user, name="a", value=b"\0\xff")
    without = xattr.XAttrProto(namespace=user, name="a")
    assert calls.asked == [
        (
            "setXAttr",
            xattr.SetXAttrRequestProto(src="/d", xAttr=with_value, flag=CREATE_OR_REPLACE),
        ),
        ("setXAttr", xattr.SetXAttrRequestProto(src="/d", xAttr=without, flag=CREATE_OR_REPLACE)),
        ("removeXAttr", xattr.RemoveXAttrRequestProto(src="/d", xAttr=without)),
    ]


@pytest.mark.parametrize(
    ("words", "code", "reason"),
    [
        (("/d",), 255, "-setfattr: Must specify '-n name' or '-x name' option."),
        (
            ("-n", "user.a", "-x", "user.a", "/d"),
            255,
            "-setfattr: Can not specify both '-n name' and '-x name' option.",
        ),
        (("-n", "user.a"), 255, "-setfattr: <path> is missing."),
        (("-n", "user.a", "/d", "/e"), 255, "-setfattr: Too many arguments."),
        (("/d", "-n"), 255, "-setfattr: option -n requires 1 argument."),
        (("-n", "user.", "/d"), 255, "-setfattr: XAttr name cannot be empty."),
        (
            ("-n", "user.a", "-v", "0x1", "/d"),
            1,
            "setfattr: org.apache.commons.codec.DecoderException: Odd number of characters.",
        ),
        (
            ("-n", "user.a", "file:///"),
            1,
            "setfattr: file:///: only files in HDFS have ACLs and extended attributes",
        ),
    ],
)
def test_wrong_words_of_setfattr(
    monkeypatch: pytest.MonkeyPatch,
    capsys: Capture,
    words: tuple[str, ...],
    code: int,
    reason: str,
) -> None:
    with snapshot_calls(monkeypatch) as calls:
        assert main([*HDFS, "-setfattr", *words]) == code
    assert capsys.readouterr().err.splitlines()[0] == reason
    assert calls.asked == []
