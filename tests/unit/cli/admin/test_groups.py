"""`hdfsd groups`."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import StandbyError
from hdfsd.cli.admin.groups import main
from hdfsd.client.namenodes.proxy import NameNodeProxy
from hdfsd.protocol.wire.messages import Message, get_user_mappings
from hdfsd.protocol.wire.services import GET_USER_MAPPINGS_PROTOCOL, PROTOCOLS
from tests.support.fakes.daemon_calls import CLUSTER, ONE

Capture = pytest.CaptureFixture[str]
GROUPS = {"ann": ["staff", "users"], "root": ["root"]}


@pytest.fixture(autouse=True)
def namenode(monkeypatch: pytest.MonkeyPatch) -> None:
    async def call(self: NameNodeProxy, method: str, request: Message) -> Message:
        assert isinstance(request, PROTOCOLS[GET_USER_MAPPINGS_PROTOCOL].methods[method].request)
        assert isinstance(request, get_user_mappings.GetGroupsForUserRequestProto)
        if request.user == "fault":
            raise StandbyError("not active\n\tat X")
        groups = GROUPS.get(request.user, [])
        return get_user_mappings.GetGroupsForUserResponseProto(groups=groups)

    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setenv("HADOOP_USER_NAME", "root")
    monkeypatch.setattr(NameNodeProxy, "call", call)


def test_one_line_for_each_user(capsys: Capture) -> None:
    assert main([*CLUSTER, "ann", "nobody"]) == 0
    assert main(ONE) == 0
    assert capsys.readouterr().out == "ann : staff users\nnobody :\nroot : root\n"


def test_the_first_error_ends_it(capsys: Capture) -> None:
    assert main([*ONE, "ann", "fault", "root"]) == 1
    assert capsys.readouterr() == ("ann : staff users\n", "groups: not active\n")
    assert main(["ann"]) == 1
    assert "file:/// is not an HDFS file system" in capsys.readouterr().err


def test_help(capsys: Capture) -> None:
    assert main(["--help"]) == 0
    assert "[USER ...]" in capsys.readouterr().out
