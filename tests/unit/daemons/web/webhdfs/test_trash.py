"""Trash directories, as WebHDFS names them."""

from __future__ import annotations

from typing import Any

from hdfsd.base.errors import AccessControl
from hdfsd.protocol.wire.messages import acl, client_namenode, encryption, hdfs
from tests.unit.daemons.web.webhdfs.requests import carry_out

Status = hdfs.HdfsFileStatusProto
NO_ZONES = encryption.ListEncryptionZonesResponseProto(hasMore=False)


def defaults(*, snapshot_trash: bool = False) -> client_namenode.GetServerDefaultsResponseProto:
    found = hdfs.FsServerDefaultsProto(snapshotTrashRootEnabled=snapshot_trash)
    return client_namenode.GetServerDefaultsResponseProto(serverDefaults=found)


def zone(path: str = "") -> encryption.GetEZForPathResponseProto:
    found = encryption.EncryptionZoneProto(path=path) if path else None
    return encryption.GetEZForPathResponseProto(zone=found)


def directory(name: str) -> Status:
    mode = acl.FsPermissionProto(perm=0o700)
    return Status(
        fileType=Status.IS_DIR, path=name.encode(), permission=mode, owner=name or "ann", group="g"
    )


def info(name: str | None) -> client_namenode.GetFileInfoResponseProto:
    return client_namenode.GetFileInfoResponseProto(fs=None if name is None else directory(name))


def listing(*names: str) -> client_namenode.GetListingResponseProto:
    rows = [directory(name) for name in names]
    return client_namenode.GetListingResponseProto(
        dirList=hdfs.DirectoryListingProto(partialListing=rows, remainingEntries=0)
    )


def snapshottable(parent: str, name: str) -> Any:
    row = hdfs.SnapshottableDirectoryStatusProto(
        dirStatus=directory(name), parent_fullpath=parent.encode()
    )
    return client_namenode.GetSnapshottableDirListingResponseProto(
        snapshottableDirList=hdfs.SnapshottableDirectoryListingProto(snapshottableDirListing=[row])
    )


def test_the_trash_of_a_path() -> None:
    line = "GET /a/b/c?op=GETTRASHROOT&user.name=ann"
    assert carry_out(line, defaults(), zone())[2] == {"Path": "/user/ann/.Trash"}
    assert carry_out(line, defaults(), zone("/a"))[2] == {"Path": "/a/.Trash/ann"}
    found = carry_out(line, defaults(snapshot_trash=True), snapshottable("/a", "b"), zone("/a"))
    assert found[2] == {"Path": "/a/b/.Trash/ann"}
    other = line.replace("/b/", "/b2/")
    beside = carry_out(other, defaults(snapshot_trash=True), snapshottable("/a", "b"), zone())
    assert beside[2] == {"Path": "/user/ann/.Trash"}
    root = carry_out(line, defaults(snapshot_trash=True), snapshottable("/", ""), zone())
    assert root[2] == {"Path": "/.Trash/ann"}


def test_a_users_trash_directories() -> None:
    line = "GET /?op=GETTRASHROOTS&user.name=ann"
    assert carry_out(line, info(None), NO_ZONES, defaults())[2] == {"Paths": None}
    forbidden = AccessControl("no")
    assert carry_out(line, forbidden, forbidden, defaults())[2] == {"Paths": None}
    everybody = "GET /?op=GETTRASHROOTS&allusers=true"
    assert carry_out(everybody, forbidden, NO_ZONES, defaults())[2] == {"Paths": None}
    reply: Any = carry_out(line, info(""), NO_ZONES, defaults())[2]
    assert reply["Paths"] == [
        {
            "access_time": 0,
            "block_replication": 0,
            "blocksize": 0,
            "group": "g",
            "isdir": True,
            "length": 0,
            "modification_time": 0,
            "owner": "ann",
            "path": "/user/ann/.Trash",
            "permission": "700",
        }
    ]


def test_the_trash_directories_of_everybody() -> None:
    line = "GET /?op=GETTRASHROOTS&allusers=true"
    reply: Any = carry_out(
        line,
        listing("ann", "bob"),
        info(None),
        info(""),
        NO_ZONES,
        defaults(snapshot_trash=True),
        snapshottable("", "s"),
        listing("eve"),
    )[2]
    assert [row["path"] for row in reply["Paths"]] == ["/user/bob/.Trash", "/s/.Trash/eve"]
