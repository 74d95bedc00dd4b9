"""Operations of WebHDFS that change something: their RPCs and replies."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.daemons.web.webhdfs.steps import DONE
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.unit.daemons.web.webhdfs.requests import carry_out

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
CALLS = (Path(__file__).parent / "webhdfs_calls.txt").read_text().splitlines()
"""Requests, each followed by its RPC with the parameters. The replies are empty."""


@pytest.mark.parametrize(("line", "expected"), list(zip(CALLS[::2], CALLS[1::2], strict=True)))
def test_calls_without_a_result(line: str, expected: str) -> None:
    name = expected.split()[0]
    calls, pieces, reply = carry_out(line, METHODS[name].response())
    assert [f"{call.method} {' '.join(str(call.request).split())}" for call in calls] == [
        expected.strip()
    ]
    assert isinstance(calls[0].request, METHODS[name].request)
    assert not pieces
    assert str(reply).startswith("Done(kind='application/octet-stream")


@pytest.mark.parametrize(
    ("line", "method", "expected"),
    [
        ("PUT /d?op=MKDIRS", "mkdirs", 'src: "/d" masked { perm: 493 } createParent: true'),
        (
            "PUT /d?op=MKDIRS&permission=777&unmaskedpermission=700",
            "mkdirs",
            'src: "/d" masked { perm: 511 } createParent: true unmasked { perm: 448 }',
        ),
        ("PUT /d?op=RENAME&destination=/e", "rename", 'src: "/d" dst: "/e"'),
        ("PUT /d?op=SETREPLICATION&replication=4", "setReplication", 'src: "/d" replication: 4'),
        ("DELETE /d?op=DELETE&recursive=true", "delete", 'src: "/d" recursive: true'),
        (
            "POST /d?op=TRUNCATE&newlength=5",
            "truncate",
            'src: "/d" newLength: 5 clientName: "DFSClient_1"',
        ),
    ],
)
def test_calls_with_a_result(line: str, method: str, expected: str) -> None:
    calls, _, reply = carry_out(line, METHODS[method].response(result=True))
    assert [call.method for call in calls] == [method]
    assert " ".join(str(calls[0].request).split()) == expected
    assert reply == {"boolean": True}


def test_a_rename_with_options_has_no_result() -> None:
    line = "PUT /d?op=RENAME&destination=/e&renameoptions=NONE"
    calls, _, reply = carry_out(line, client_namenode.Rename2ResponseProto())
    assert [call.method for call in calls] == ["rename2"]
    assert reply == DONE


def test_the_default_replication_is_that_of_the_namenode() -> None:
    defaults = hdfs.FsServerDefaultsProto(replication=5)
    responses = (
        client_namenode.GetServerDefaultsResponseProto(serverDefaults=defaults),
        client_namenode.SetReplicationResponseProto(result=False),
    )
    calls, _, reply = carry_out("PUT /d?op=SETREPLICATION", *responses)
    assert calls[1].request == client_namenode.SetReplicationRequestProto(src="/d", replication=5)
    assert reply == {"boolean": False}
