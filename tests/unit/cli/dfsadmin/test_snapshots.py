"""The trash of snapshottable directories in `hdfsd dfsadmin` and the shell."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.cli.dfsadmin.command import main
from hdfsd.client.fs.filesystems import FileSystems, HdfsFileSystem
from hdfsd.protocol.wire.messages import acl, client_namenode, hdfs
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls

c = client_namenode


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    with daemon_calls(monkeypatch) as found:
        yield found


def directory(mode: int, flags: int = 0) -> hdfs.HdfsFileStatusProto:
    return hdfs.HdfsFileStatusProto(
        fileType=hdfs.HdfsFileStatusProto.IS_DIR,
        path=b"",
        length=0,
        permission=acl.FsPermissionProto(perm=mode),
        owner="o",
        group="g",
        modification_time=0,
        access_time=0,
        flags=flags,
    )


def answer(calls: DaemonCalls, **found: hdfs.HdfsFileStatusProto) -> None:
    def info(request: client_namenode.GetFileInfoRequestProto) -> object:
        return c.GetFileInfoResponseProto(fs=found.get(request.src.rpartition("/")[2].lstrip(".")))

    calls.answers["getFileInfo"] = info
    calls.answers["mkdirs"] = c.MkdirsResponseProto(result=True)
    calls.answers["setPermission"] = c.SetPermissionResponseProto()


def test_trash_for_all_users(calls: DaemonCalls, capsys: pytest.CaptureFixture[str]) -> None:
    answer(calls, d=directory(0o755, hdfs.HdfsFileStatusProto.SNAPSHOT_ENABLED))
    assert main([*ONE, "-provisionSnapshotTrash", "/d"]) == 0
    assert capsys.readouterr().out == "Successfully provisioned snapshot trash at /d/.Trash\n"
    (change,) = [request for _, method, request in calls.asked if method == "setPermission"]
    assert (change.src, change.permission.perm) == ("/d/.Trash", 0o1777)  # type: ignore[attr-defined]


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (0, "/d is not a snapshottable directory."),
        (hdfs.HdfsFileStatusProto.SNAPSHOT_ENABLED, "/d/.Trash already exists."),
    ],
)
def test_refusals(
    calls: DaemonCalls, capsys: pytest.CaptureFixture[str], flags: int, message: str
) -> None:
    answer(calls, d=directory(0o755, flags), Trash=directory(0o700))
    assert main([*ONE, "-provisionSnapshotTrash", "/d"]) != 0
    assert message in capsys.readouterr().err


def enable_trash_roots(calls: DaemonCalls) -> None:
    defaults = hdfs.FsServerDefaultsProto(snapshotTrashRootEnabled=True, trashInterval=10)
    calls.answers["getServerDefaults"] = c.GetServerDefaultsResponseProto(serverDefaults=defaults)
    for method in ("allowSnapshot", "disallowSnapshot"):
        calls.answers[method] = c.AllowSnapshotResponseProto()


def changes(calls: DaemonCalls) -> list[str]:
    return [method for _, method, _ in calls.asked if not method.startswith("get")]


def test_the_trash_comes_and_goes_with_the_permission_for_snapshots(
    calls: DaemonCalls, capsys: pytest.CaptureFixture[str]
) -> None:
    enable_trash_roots(calls)
    answer(calls, d=directory(0o755, hdfs.HdfsFileStatusProto.SNAPSHOT_ENABLED))
    assert main([*ONE, "-allowSnapshot", "/d"]) == 0
    assert changes(calls) == ["allowSnapshot", "mkdirs", "setPermission"]
    answer(calls, Trash=directory(0o1777))
    calls.answers["delete"] = c.DeleteResponseProto(result=True)
    for content, code in (([directory(0o700)], 255), ([], 0)):
        listing = hdfs.DirectoryListingProto(partialListing=content, remainingEntries=0)
        calls.answers["getListing"] = c.GetListingResponseProto(dirList=listing)
        assert main([*ONE, "-disallowSnapshot", "/d"]) == code
    assert "Found non-empty trash root at /d/.Trash" in capsys.readouterr().err
    assert changes(calls)[3:] == ["delete", "disallowSnapshot"]


@pytest.mark.parametrize(
    ("path", "trash"), [("/d/f", "/d/.Trash/root"), ("/dd/f", "/user/root/.Trash")]
)
def test_the_shell_uses_that_trash(
    calls: DaemonCalls, monkeypatch: pytest.MonkeyPatch, path: str, trash: str
) -> None:
    monkeypatch.setattr(HdfsFileSystem, "key_provider_uri", lambda _: "")  # It bypasses `calls`.
    enable_trash_roots(calls)
    root = directory(0o755)
    root.path = b"d"
    listing = {"snapshottableDirListing": [{"dirStatus": root, "parent_fullpath": b"/"}]}
    found = c.GetSnapshottableDirListingResponseProto(snapshottableDirList=listing)
    calls.answers["getSnapshottableDirListing"] = found
    with closing(FileSystems(Configuration.parse([], {"fs.defaultFS": ONE[1]}))) as filesystems:
        filesystem = filesystems.of(path)
        assert isinstance(filesystem, HdfsFileSystem)
        assert filesystem.trash_root(path) == trash
        assert filesystem.snapshot_trash_roots() == ["/d/.Trash/root"]
