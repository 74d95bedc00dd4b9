"""A copy is complete under its final name, or absent; and what `-ptopax` keeps."""

from __future__ import annotations

import errno
from collections.abc import Iterator
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import AccessControl, HdfsdError
from hdfsd.cli.dfs.file_copy import (
    PLAIN_ATTRIBUTES,
    Attribute,
    CopyOptions,
    keep_attributes,
    refuse_one_raw,
    write_file,
)
from hdfsd.client.fs.filesystems import FileSystems, LocalFileSystem
from hdfsd.protocol.wire.messages import acl, client_namenode, xattr
from hdfsd.tools.console.paths_and_commands import Item, item_at
from tests.support.fakes.snapshot_calls import snapshot_calls, status

OVERWRITE = CopyOptions(overwrite=True)
DIRECT = CopyOptions(overwrite=True, direct=True)


def item(path: Path) -> Item:
    found = Item(LocalFileSystem(), str(path), str(path), None)
    found.refresh()
    return found


def ending_with(error: BaseException) -> Iterator[bytes]:
    yield b"half"
    raise error


@pytest.mark.parametrize("options", [OVERWRITE, DIRECT])
@pytest.mark.parametrize(
    "error",
    [KeyboardInterrupt(), SystemExit(143), OSError(errno.ENOSPC, "No space left on device")],
)
def test_nothing_stays_of_an_interrupted_copy(
    tmp_path: Path, options: CopyOptions, error: BaseException
) -> None:
    with pytest.raises(type(error)):
        write_file(ending_with(error), item(tmp_path / "f"), options)
    assert list(tmp_path.iterdir()) == []


def test_an_interrupted_copy_keeps_the_old_file(tmp_path: Path) -> None:
    (tmp_path / "f").write_bytes(b"old")
    with pytest.raises(KeyboardInterrupt):
        write_file(ending_with(KeyboardInterrupt()), item(tmp_path / "f"), OVERWRITE)
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [b"old"]
    write_file(iter([b"new"]), item(tmp_path / "f"), OVERWRITE)
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [b"new"]


def test_a_file_that_can_not_be_replaced_stays(monkeypatch: pytest.MonkeyPatch) -> None:
    with snapshot_calls(monkeypatch) as calls:
        filesystems = FileSystems(Configuration.parse([], {"fs.defaultFS": "hdfs://nn:8020"}))
        calls.answers["create"] = AccessControl("Permission denied")
        with pytest.raises(AccessControl):
            write_file(iter([b"new"]), item_at(filesystems, "/d/f"), DIRECT)
    assert [method for method, _ in calls.asked] == ["create"], "nothing is deleted"


def test_a_file_that_appears_meanwhile_is_not_replaced(tmp_path: Path) -> None:
    target = item(tmp_path / "f")
    (tmp_path / "f").write_bytes(b"other")
    with pytest.raises(FileExistsError):
        write_file(iter([b"new"]), target, CopyOptions())
    assert [path.read_bytes() for path in tmp_path.iterdir()] == [b"other"]


def test_acls_and_extended_attributes_are_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    with snapshot_calls(monkeypatch) as calls:
        source = status("", directory=False)
        source.flags = 1  # It has an ACL.
        source.permission.perm = 0o640
        calls.files |= {"/d/source": source, "/d/f": status("", directory=False)}
        bruce = acl.AclEntryProto(type=0, scope=0, permissions=4, name="bruce")  # type: ignore[arg-type]
        group = acl.AclEntryProto(type=1, scope=0, permissions=0)  # type: ignore[arg-type]
        result = acl.AclStatusProto(owner="a", group="b", sticky=False, entries=[bruce, group])
        calls.answers["getAclStatus"] = acl.GetAclStatusResponseProto(result=result)
        origin = xattr.XAttrProto(namespace=xattr.XAttrProto.USER, name="origin", value=b"x")
        calls.answers["getXAttrs"] = xattr.GetXAttrsResponseProto(xAttrs=[origin])
        filesystems = FileSystems(Configuration.parse([], {"fs.defaultFS": "hdfs://nn:8020"}))
        items = item_at(filesystems, "/d/source"), item_at(filesystems, "/d/f")
        keep_attributes(*items, PLAIN_ATTRIBUTES)
        assert [method for method, _ in calls.asked] == [
            "getAclStatus",
            *("setTimes", "setOwner", "setPermission"),
        ]
        assert calls.asked[-1][1].permission.perm == 0o600, "the mask is not the group's right"
        calls.asked.clear()
        keep_attributes(*items, {Attribute.ACL, Attribute.XATTRS})
    asked = dict(calls.asked)
    assert list(asked) == ["getAclStatus", "setAcl", "setPermission", "getXAttrs", "setXAttr"]
    assert asked["setPermission"] == client_namenode.SetPermissionRequestProto(
        src="/d/f", permission=acl.FsPermissionProto(perm=0o640)
    )
    entries = asked["setAcl"].aclSpec  # type: ignore[attr-defined]
    assert [(e.type, e.name, e.permissions) for e in entries] == [
        (0, "", 6),
        (0, "bruce", 4),
        (1, "", 0),
        (2, "", 4),
        (3, "", 0),
    ]
    assert asked["setXAttr"].xAttr == origin  # type: ignore[attr-defined]


def test_raw_files_are_copied_only_with_each_other() -> None:
    plain = Item(LocalFileSystem(), "a", "/a", None)
    raw = Item(LocalFileSystem(), "b", "/.reserved/raw/b", None)
    refuse_one_raw(plain, plain)
    refuse_one_raw(raw, raw)
    with pytest.raises(HdfsdError, match=r"copy from '/.reserved/raw' to non '/.reserved/raw'"):
        refuse_one_raw(raw, plain)
    with pytest.raises(HdfsdError, match=r"must be in '/.reserved/raw' or neither"):
        refuse_one_raw(plain, raw)
