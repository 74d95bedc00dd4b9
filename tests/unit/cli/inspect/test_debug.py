"""`hdfsd debug`: leases, erasure coding and its help."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.cli.inspect import debug
from hdfsd.cli.inspect.debug import COMMANDS, main
from hdfsd.protocol.wire.messages import client_namenode
from tests.support.fakes.daemon_calls import ONE, DaemonCalls, daemon_calls
from tests.support.fakes.snapshot_calls import status

Capture = pytest.CaptureFixture[str]
RECOVER = [*ONE, "recoverLease", "-path", "f"]
VERIFY = [*ONE, "verifyEC", "-file", "/f"]


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[DaemonCalls]:
    monkeypatch.setattr(debug, "RETRY_MS", 1)
    with daemon_calls(monkeypatch) as found:
        yield found


def recovered(*results: bool) -> list[client_namenode.RecoverLeaseResponseProto]:
    return [client_namenode.RecoverLeaseResponseProto(result=result) for result in results]


def test_a_lease_is_recovered(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["recoverLease"] = [*recovered(False), AccessControl("no"), *recovered(True)]
    assert main([*RECOVER, "-retries", "3"]) == 0
    request = calls.asked[0][2]
    assert isinstance(request, client_namenode.RecoverLeaseRequestProto)
    assert request.src == "/user/root/f"
    out, err = capsys.readouterr()
    assert out == "recoverLease SUCCEEDED on f\n"
    assert err.splitlines() == [
        "recoverLease returned false.",
        "Retrying in 1 ms...",
        "Retry #1",
        "recoverLease got exception: no",
        "Retrying in 1 ms...",
        "Retry #2",
    ]


def test_a_lease_that_can_not_be_recovered(calls: DaemonCalls, capsys: Capture) -> None:
    calls.answers["recoverLease"] = [*recovered(False, False, False), FileNotFound("no f\n\tat X")]
    assert [main(RECOVER), main([*RECOVER, "-retries", "2"]), main(RECOVER)] == [1, 1, 1]
    shown = capsys.readouterr().err.splitlines()
    assert shown[1] == "Giving up on recoverLease for f after 1 try."
    assert shown[-3:] == [
        "Giving up on recoverLease for f after 2 tries.",
        "recoverLease got exception: no f",
        "Giving up on recoverLease for f after 1 try",
    ]


MISUSES = [
    (["recoverLease", "-retries", "1"], "You must supply a -path argument"),
    (["recoverLease", "-path", "f", "-retries", "x"], 'For input string: "x"'),
    (["recoverLease", "-path", "file:///f"], "needed scheme hdfs, but got: file"),
    (["verifyEC", "-skipFailureBlocks"], "You must specify a file with -file"),
]


@pytest.mark.parametrize(("words", "message"), MISUSES)
def test_misuse(calls: DaemonCalls, capsys: Capture, words: list[str], message: str) -> None:
    assert main([*ONE, *words]) == 1
    assert message in capsys.readouterr().err


def test_erasure_coding(calls: DaemonCalls, capsys: Capture) -> None:
    info, closed = (
        client_namenode.GetFileInfoResponseProto,
        client_namenode.IsFileClosedResponseProto,
    )
    file = status("", directory=False)
    files = [None, status(""), file, file]
    calls.answers["getFileInfo"] = [info(fs=found) for found in files]
    calls.answers["isFileClosed"] = [closed(result=result) for result in (False, True)]
    assert [main(VERIFY) for _ in files] == [1] * 4
    assert capsys.readouterr().err.splitlines() == [
        "File /f does not exist.",
        "File /f is not a regular file.",
        "File /f is not closed.",
        "File /f is not erasure coded.",
    ]


def test_help(capsys: Capture) -> None:
    assert [main([]), main(["what"]), main(["help"]), main(["-help", "-what"])] == [0] * 4
    shown = capsys.readouterr().out
    assert all(f"\n{name} -" in shown for name in COMMANDS)
    assert main(["help", "verifyMeta"]) == 0
    assert main(["verifyMeta"]) == 1
    first, second = capsys.readouterr().out.split("\n\n")[:2]
    assert first == second
