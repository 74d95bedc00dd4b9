"""What requests to HttpFS ask for; texts and defaults recorded from Hadoop 3.4.1."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import IllegalArgument, IOFault, RemoteFault, Unsupported
from hdfsd.daemons.web.httpfs.operations import OPERATIONS, HttpFsRequest, understood
from hdfsd.daemons.web.webhdfs.operations import OPERATIONS as SHARED
from hdfsd.daemons.web.webhdfs.operations import given_by
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules
from tests.unit.daemons.web.webhdfs.requests import request

ELSEWHERE = {"OPEN", "CREATE", "APPEND", "GETFILECHECKSUM", "INSTRUMENTATION"}


def ask(line: str) -> HttpFsRequest:
    found = request(line)
    return understood(found.method, found.raw_path, given_by(found), ParameterRules())


def test_every_operation_is_carried_out_by_something() -> None:
    assert len(OPERATIONS) == 58
    assert {name for verb, name in OPERATIONS if (verb, name) not in SHARED} <= ELSEWHERE


@pytest.mark.parametrize(
    ("line", "name", "value"),
    [
        ("PUT /f?op=CREATE", "permission", 0o755),
        ("PUT /f?op=CREATE", "overwrite", False),
        ("PUT /f?op=CREATE&overwrite=true", "overwrite", True),
        ("PUT /f?op=CREATE&permission=600", "permission", 0o600),
        ("PUT /f?op=CREATE&replication=-1&blocksize=-1", "replication", None),
        ("PUT /f?op=SETPERMISSION", "permission", 0o755),
        ("GET /f?op=GETXATTRS", "encoding", "TEXT"),
        ("GET /f?op=CHECKACCESS", "fsaction", "---"),
        ("GET /f?op=OPEN&length=-1", "length", None),
        ("GET /f?op=OPEN&length=&offset=5", "offset", 5),
    ],
)
def test_defaults(line: str, name: str, value: Any) -> None:
    assert ask(line).values[name] == value


def test_data_and_filter() -> None:
    assert ask("PUT /f?op=create&data=TRUE").has_data
    assert not ask("POST /f?op=APPEND").has_data
    assert ask("GET /d?op=LISTSTATUS&filter=*.csv").filter == "*.csv"
    assert ask("GET /d?op=GETFILESTATUS&filter=*.csv").filter == ""


@pytest.mark.parametrize(
    ("path", "found"),
    [("", "/"), ("/", "/"), ("//a//b/", "/a/b"), ("/a/./b/../c", "/a/c"), ("/%2E%2e/b", "/../b")],
)
def test_paths_are_those_of_java(path: str, found: str) -> None:
    assert ask(f"GET {path}?op=GETFILESTATUS").path == found


def test_user_names_are_checked_elsewhere() -> None:
    assert ask("GET /?op=GETHOMEDIRECTORY&user.name=a%20b&doas=1").name == "GETHOMEDIRECTORY"


@pytest.mark.parametrize(
    ("line", "kind", "message"),
    [
        ("GET /f", IllegalArgument, "Missing Operation parameter [op]"),
        ("PUT /f?op=", IllegalArgument, "Invalid Operation []"),
        ("PUT /f?op=SETQUOTA", IllegalArgument, "Invalid Operation [SETQUOTA]"),
        ("GET /f?op=MKDIRS", IOFault, "Invalid HTTP GET operation [MKDIRS]"),
        (
            "GET /w?op=GETHOMEDIRECTORY",
            Unsupported,
            "Operation [GETHOMEDIRECTORY], invalid path [/w], must be /",
        ),
        (
            "PUT /f?op=CREATE&data=maybe",
            IllegalArgument,
            "Parameter [data], invalid value [maybe], value must be [a boolean]",
        ),
    ],
)
def test_refusals(line: str, kind: type[RemoteFault], message: str) -> None:
    with pytest.raises(kind) as caught:
        ask(line)
    assert caught.value.message == message


def test_tokens_are_refused_by_name() -> None:
    with pytest.raises(Unsupported, match=r"RENEWDELEGATIONTOKEN: .* only with Kerberos"):
        ask("PUT /?op=RENEWDELEGATIONTOKEN")
