"""`hdfsd dfsadmin`: quotas."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import FileNotFound
from hdfsd.cli.dfsadmin.command import main
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls
from tests.support.fakes.snapshot_calls import status

Capture = pytest.CaptureFixture[str]
c = client_namenode
RESET, KEEP = (1 << 64) - 1, (1 << 63) - 1


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    with daemon_calls(monkeypatch) as found:
        found.answers["getFileInfo"] = c.GetFileInfoResponseProto(fs=status(""))
        found.answers["setQuota"] = c.SetQuotaResponseProto()
        yield found  # type: ignore[misc]


@pytest.mark.parametrize(
    ("words", "names", "space", "kind"),
    [
        (["-setQuota", "2k", "/d"], 2048, KEEP, None),
        (["-clrQuota", "/d"], RESET, KEEP, None),
        (["-setSpaceQuota", "0", "/d"], KEEP, 0, None),
        (["-setSpaceQuota", "1t", "-storageType", "ssd", "/d"], KEEP, 1 << 40, hdfs.SSD),
        (["-clrSpaceQuota", "/d"], KEEP, RESET, None),
        (["-clrSpaceQuota", "-storageType", "DISK", "/d"], KEEP, RESET, hdfs.DISK),
    ],
)
def test_requests(
    calls: DaemonCalls, words: list[str], names: int, space: int, kind: int | None
) -> None:
    assert main([*ONE, *words]) == 0
    wanted = c.SetQuotaRequestProto(path="/d", namespaceQuota=names, storagespaceQuota=space)
    if kind is not None:
        wanted.storageType = kind  # type: ignore[assignment]
    assert [request for _, method, request in calls.asked if method == "setQuota"] == [wanted]


@pytest.mark.parametrize(
    ("words", "complaint"),
    [
        (["-setQuota", "5"], "Not enough arguments: expected 2 but got 1"),
        (["-setQuota", "0", "/d"], f"Invalid values for quota : 0 and {KEEP}"),
        (["-setQuota", "a", "/d"], "Invalid size prefix 'a' in 'a'. Allowed prefixes are k, m, "),
        (["-setSpaceQuota", "xk", "/d"], '"xk" is not a valid value for a quota.'),
        (["-setSpaceQuota", "1", "-storageType", "TAPE", "/d"], "Storage type TAPE is not avail"),
        (["-setSpaceQuota", "1", "-storageType", "RAM_DISK", "/d"], "Don't support Quota for sto"),
        (["-clrSpaceQuota"], "Not enough arguments: expected 1 but got 0"),
        (["-clrQuota", "file:///d"], "FileSystem file:/// is not an HDFS file system"),
    ],
)
def test_wrong_use(calls: DaemonCalls, capsys: Capture, words: list[str], complaint: str) -> None:
    assert main([*ONE, *words]) == 255
    first, usage = capsys.readouterr().err.splitlines()
    assert first.startswith(f"{words[0][1:]}: {complaint}")
    assert usage.startswith(f"Usage: hdfs dfsadmin [{words[0]} ")
    assert "setQuota" not in {method for _, method in calls.methods()}


def test_one_directory_that_fails_does_not_keep_it_from_the_next(
    calls: DaemonCalls, capsys: Capture
) -> None:
    calls.answers["setQuota"] = [FileNotFound("Directory does not exist: /a"), None]
    assert main([*ONE, "-setQuota", "5", "/a", "/b"]) == 255
    assert capsys.readouterr().err == "setQuota: Directory does not exist: /a\n"
    assert [r.path for _, m, r in calls.asked if m == "setQuota"] == ["/a", "/b"]  # type: ignore[attr-defined]
