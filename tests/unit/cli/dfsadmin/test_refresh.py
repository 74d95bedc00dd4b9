"""`hdfsd dfsadmin -refresh…`."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import AccessControl, IllegalArgument
from hdfsd.cli.dfsadmin.command import main
from hdfsd.cli.dfsadmin.refresh import REFRESHES
from hdfsd.protocol.wire.messages import generic_refresh
from tests.support.fakes.daemon_calls import CLUSTER, NN1, NN2, ONE, DaemonCalls, daemon_calls

Capture = pytest.CaptureFixture[str]
AT = "127.0.0.1:8020"


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> DaemonCalls:
    with daemon_calls(monkeypatch) as found:
        yield found  # type: ignore[misc]


@pytest.mark.parametrize("word", REFRESHES)
def test_every_namenode_refreshes(calls: DaemonCalls, capsys: Capture, word: str) -> None:
    calls.answers[8021, word[1:]] = AccessControl("not you")
    assert main([*CLUSTER, word]) == 255
    assert calls.methods() == [(8020, word[1:]), (8021, word[1:])]
    shown, name = capsys.readouterr(), REFRESHES[word].name
    assert shown.out == f"{name} successful for {NN1}\n"
    assert shown.err == f"{name} failed for {NN2}\n{word[1:]}: not you\n"
    assert main([*ONE, word]) == 0
    assert capsys.readouterr().out == f"{name} successful\n"


def test_a_key_of_any_daemon(calls: DaemonCalls, capsys: Capture) -> None:
    def answer(*codes: int) -> generic_refresh.GenericRefreshResponseCollectionProto:
        return generic_refresh.GenericRefreshResponseCollectionProto(
            responses=[
                generic_refresh.GenericRefreshResponseProto(
                    exitStatus=code, userMessage="told", senderName="x" if code else ""
                )
                for code in codes
            ]
        )

    calls.answers["refresh"] = [answer(0), answer(0, 3), answer(2, 3), IllegalArgument("no key")]
    codes = [main(["-refresh", AT, "key", "a", "b"]) for _ in range(4)]
    assert codes == [0, 3, 255, 255]
    assert calls.asked[0][2] == generic_refresh.GenericRefreshRequestProto(
        identifier="key", args=["a", "b"]
    )
    shown = capsys.readouterr()
    assert shown.out.startswith(
        "Refresh Responses:\n\ntold (exit 0)\n"
        "Refresh Responses:\n\ntold (exit 0)\nx: told (exit 3)\n"
    )
    assert shown.out.endswith("Failed to get response.\n\n")
    assert shown.err == "refresh: no key\n"
