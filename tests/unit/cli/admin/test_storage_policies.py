"""`hdfsd storagepolicies`."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hdfsd.base.errors import ConnectFailed, FileNotFound, HadoopIllegalArgument, UnsupportedAction
from hdfsd.cli.admin.storage_policies import COMMANDS, main
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls
from tests.support.fakes.snapshot_calls import status

Capture = pytest.CaptureFixture[str]
DISK, SSD = hdfs.DISK, hdfs.SSD
ONE_SSD = "BlockStoragePolicy{ONE_SSD:10, storageTypes=[SSD, DISK], creationFallbacks=[SSD, DISK], "
PATH = ("-path", "/d")


def types(*found: hdfs.StorageTypeProto) -> hdfs.StorageTypesProto:
    return hdfs.StorageTypesProto(storageTypes=found)


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    with daemon_calls(monkeypatch) as found:
        policy = hdfs.BlockStoragePolicyProto(
            policyId=10,
            name="ONE_SSD",
            creationPolicy=types(SSD, DISK),
            creationFallbackPolicy=types(SSD, DISK),
            replicationFallbackPolicy=types(),
        )
        found.answers["getStoragePolicies"] = client_namenode.GetStoragePoliciesResponseProto(
            policies=[policy]
        )
        yield found


def file_with(policy: int | None) -> client_namenode.GetFileInfoResponseProto:
    if policy is None:
        return client_namenode.GetFileInfoResponseProto()
    found = status("")
    found.storagePolicy = policy
    return client_namenode.GetFileInfoResponseProto(fs=found)


def test_the_list(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE, "-listPolicies"]) == 0
    shown = f"Block Storage Policies:\n\t{ONE_SSD}replicationFallbacks=[]}}\n"
    assert capsys.readouterr().out == shown


def test_the_policy_of_a_path(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getFileInfo"] = [file_with(10), file_with(0), file_with(None), file_with(3)]
    assert [main([*ONE, "-getStoragePolicy", *PATH]) for _ in range(4)] == [0, 0, 2, 2]
    out, err = capsys.readouterr()
    assert out.splitlines() == [
        "The storage policy of /d:",
        f"{ONE_SSD}replicationFallbacks=[]}}",
        "The storage policy of /d is unspecified",
    ]
    assert err.startswith("File/Directory does not exist: /d\n")


def test_changes(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["setStoragePolicy"] = [None, HadoopIllegalArgument("no policy X\n\tat Y")]
    calls.answers["unsetStoragePolicy"] = [None, FileNotFound("no /d")]
    calls.answers["satisfyStoragePolicy"] = [None, ConnectFailed("nn: refused")]
    change = [*ONE, "-setStoragePolicy", *PATH, "-policy", "hot"]
    assert [main(change), main(change)] == [0, 2]
    for command in ("-unsetStoragePolicy", "-satisfyStoragePolicy"):
        assert [main([*ONE, command, *PATH]) for _ in range(2)] == [0, 2]
    out, err = capsys.readouterr()
    assert out.splitlines() == [
        "Set storage policy hot on /d",
        "Unset storage policy from /d",
        "Scheduled blocks to move based on the current storage policy on /d",
    ]
    assert err.splitlines() == [
        "RemoteException: no policy X",
        "FileNotFoundException: no /d",
        "ConnectException: nn: refused",
    ]


def test_setting_a_policy_prints_no_warning(calls: DaemonCalls, capsys: Capture) -> None:
    assert main([*ONE, "-setStoragePolicy", *PATH, "-policy", "cold"]) == 0
    assert capsys.readouterr() == ("Set storage policy cold on /d\n", "")


def test_a_satisfier_keeps_its_file_open(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["getFileInfo"] = [file_with(None), file_with(0), file_with(0)]
    closed = client_namenode.IsFileClosedResponseProto
    calls.answers["isFileClosed"] = [closed(result=True), closed(result=False)]
    assert [main([*ONE, "-isSatisfierRunning"]) for _ in range(3)] == [0, 0, 0]
    assert capsys.readouterr().out == "no\nno\nyes\n"


MISUSES = [
    ([], 1, "Usage: bin/hdfs storagepolicies [COMMAND]"),
    (["-what"], 1, "Can't understand command '-what'"),
    (["listPolicies"], 1, "Command names must start with dashes."),
    (["-getStoragePolicy"], 1, "Please specify the path with -path."),
    (["-setStoragePolicy", *PATH], 1, "Please specify the policy name."),
    (["-setStoragePolicy", "-path"], 255, "option -path requires 1 argument."),
    (["-getStoragePolicy", "-path", "file:///x"], 255, "only HDFS has storage policies"),
    (["-help"], 1, "[-unsetStoragePolicy -path <path>]"),
    (["-help", "listPolicies"], 0, "Lists the storage policies."),
    (["-help", "what"], 1, "Valid help command names are:"),
    (["-help", "a", "b"], 1, "exactly one argument"),
]


@pytest.mark.parametrize(("words", "code", "message"), MISUSES)
def test_misuse(
    calls: DaemonCalls, capsys: Capture, words: list[str], code: int, message: str
) -> None:
    assert main([*ONE, *words]) == code
    out, err = capsys.readouterr()
    assert (out, message in err) == ("", True)


def test_every_needed_option_is_in_the_usage() -> None:
    for command in COMMANDS.values():
        assert list(command.needed) == list(command.syntax.options)


def test_a_satisfier_that_is_off_is_explained(calls: DaemonCalls, capsys: Capture) -> None:
    off = UnsupportedAction("storage policy satisfier feature has been disabled by admin.")
    calls.answers["satisfyStoragePolicy"] = [off]
    assert main([*ONE, "-satisfyStoragePolicy", *PATH]) == 2
    assert "dfs.storage.policy.satisfier.mode=external" in capsys.readouterr().err
