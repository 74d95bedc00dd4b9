"""The operations of WebHDFS: their RPCs, their replies, and the errors for invalid requests."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument, RemoteFault, Unsupported
from hdfsd.daemons.web.webhdfs.operations import ANYBODY, NAMES, OPERATIONS, Rules
from hdfsd.daemons.web.webhdfs.query import given_in
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS
from tests.unit.daemons.web.webhdfs.requests import ask, carry_out

METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods


def test_the_root_and_the_user() -> None:
    asked = ask("GET ?op=GETFILESTATUS&User.Name=bob$").asked
    assert (asked.path, asked.user) == ("/", "bob$")
    assert ask("HEAD /?op=GETFILESTATUS").asked.user == ANYBODY


def test_who_calls() -> None:
    rules = Rules(anybody="nobody")
    assert rules.caller({}, "ip") == Caller("nobody", None, "ip")
    assert rules.caller(given_in("user.name=hue&doas=ann"), "ip") == Caller("ann", "hue", "ip")
    assert rules.caller(given_in("user.name=hue&doas="), "ip") == Caller("hue", None, "ip")


@pytest.mark.parametrize(
    ("line", "kind", "message"),
    [
        ("GET /", Unsupported, "op=NULL is not supported"),
        ("GET /?op=", Unsupported, "op=NULL is not supported"),
        ("GET /?op=null", Unsupported, "op=NULL is not supported"),
        (
            "GET /?op=what",
            IllegalArgument,
            'Invalid value for webhdfs parameter "op": what is not a valid GET operation.',
        ),
        (
            "PUT /?op=DELETESNAPSHOT",
            IllegalArgument,
            'Invalid value for webhdfs parameter "op": DELETESNAPSHOT'
            " is not a valid PUT operation.",
        ),
        (
            "DELETE /?op=DELETESNAPSHOT",
            IllegalArgument,
            "Required param snapshotname for op: DELETESNAPSHOT is null or empty",
        ),
        (
            "PUT /?op=SETXATTR&xattr.name=user.a",
            IllegalArgument,
            "Required param flag for op: SETXATTR is null or empty",
        ),
        ("PUT /?op=SETOWNER", IllegalArgument, "Both owner and group are empty."),
        ("PUT /?op=SETSTORAGEPOLICY", IllegalArgument, "Storage policy name is empty."),
        (
            "PUT /?op=SETQUOTABYSTORAGETYPE&storagetype=none",
            IllegalArgument,
            "No enum constant org.apache.hadoop.fs.StorageType.NONE",
        ),
        (
            "GET /?op=GETDELEGATIONTOKEN&delegation=x",
            IllegalArgument,
            "delegation parameter is not null.",
        ),
        (
            "GET /?op=GETSNAPSHOTLIST&user.name=a%20b",
            IllegalArgument,
            'Invalid value for webhdfs parameter "user.name": Invalid value: "a b" does not belong'
            " to the domain ^[A-Za-z_][A-Za-z0-9._-]*[$]?$",
        ),
        (
            "PUT /?op=RENEWDELEGATIONTOKEN",
            IllegalArgument,
            "Required param token for op: RENEWDELEGATIONTOKEN is null or empty",
        ),
    ],
)
def test_refusals(line: str, kind: type[RemoteFault], message: str) -> None:
    with pytest.raises(kind) as caught:
        carry_out(line)
    assert caught.value.message == message


def test_every_operation_is_one_of_hadoops() -> None:
    for verb, name in OPERATIONS:
        assert name in NAMES[verb]
