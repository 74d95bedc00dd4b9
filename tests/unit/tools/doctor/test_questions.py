"""What becomes of the answers of web servers, and of errors."""

from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator, Mapping
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import (
    AccessControl,
    ConnectFailed,
    DeadlineExceeded,
    HdfsdError,
    NoSuchProtocol,
    OutcomeUnknown,
    PeerError,
)
from hdfsd.base.ids import Address
from hdfsd.tools.doctor.description import Contact
from hdfsd.tools.doctor.questions import Questions, trouble_of

NO_SITE = Configuration.defaults()
AT = Address("node1", 9870)
NOW = 1_700_000_000_000


class Reply:
    def __init__(self, status: int, body: bytes, headers: Mapping[str, str]) -> None:
        self.status, self.reason, self.headers = status, "", headers
        self._body = body

    async def chunks(self) -> AsyncIterator[bytes]:
        yield self._body

    async def close(self) -> None:
        pass


class Http:
    """Gives the same answer to every request; None: it never answers."""

    def __init__(self, reply: Reply | HdfsdError | None) -> None:
        self._reply = reply

    async def request(self, *_: Any, **__: Any) -> Reply:
        if self._reply is None:
            await asyncio.Event().wait()
        if isinstance(self._reply, HdfsdError):
            raise self._reply
        assert self._reply is not None
        return self._reply

    async def close(self) -> None:
        pass


class Clock:
    def now_ms(self) -> int:
        return 0

    def now_ns(self) -> int:
        return self.now_ms() * 1_000_000

    def wall_ms(self) -> int:
        return NOW


def questions(reply: Reply | HdfsdError | None, **more: Any) -> Questions:
    nothing: Any = None
    return Questions(
        network=nothing,
        http=Http(reply),
        dice=nothing,
        clock=Clock(),
        user="me",
        timeout_ms=30,
        **more,
    )


def page(content: object, **headers: str) -> Reply:
    return Reply(200, json.dumps(content).encode(), headers)


@pytest.mark.parametrize(
    ("error", "contact"),
    [
        (ConnectFailed("refused"), Contact.UNREACHABLE),
        (DeadlineExceeded("late"), Contact.SILENT),
        (AccessControl("only superusers"), Contact.REFUSED),
        (NoSuchProtocol("Unknown protocol"), Contact.FOREIGN),
        (PeerError("not RPC"), Contact.FOREIGN),
        (OutcomeUnknown("closed"), Contact.FOREIGN),
    ],
)
def test_what_an_error_says(error: HdfsdError, contact: Contact) -> None:
    reply = trouble_of(error)
    assert reply.contact is contact
    assert reply.detail in str(error)


def test_a_page_has_beans_and_the_time_of_its_server() -> None:
    bean = {"name": "a:b=c", "x": 1}
    sent = page({"beans": [bean]}, date="Tue, 14 Nov 2023 22:13:30 GMT")
    value = asyncio.run(questions(sent).page(AT)).value
    assert value is not None
    assert value.bean("a:b=c") == bean
    assert value.bean("other") == {}
    assert value.clock_ahead_ms == (10_000, 11_000)
    undated = asyncio.run(questions(page({"beans": []}, date="now")).page(AT)).value
    assert undated is not None
    assert undated.clock_ahead_ms is None


def test_settings_are_those_that_somebody_set() -> None:
    rows = [
        {"key": "dfs.replication", "value": "2", "isFinal": False, "resource": "hdfs-site.xml"},
        {"key": "dfs.blocksize", "value": "1", "isFinal": False, "resource": "hdfs-default.xml"},
        {"key": "a.password", "value": "<redacted>", "isFinal": False, "resource": "hdfs-site.xml"},
    ]
    conf = asyncio.run(questions(page({"properties": rows})).settings(AT, NO_SITE)).value
    assert conf is not None
    assert [key for key, _ in conf.set_keys()] == ["dfs.replication"]


def test_a_hidden_setting_is_never_taken_for_its_default() -> None:
    key = "dfs.namenode.name.dir"
    sent = {"properties": [{"key": key, "value": "<redacted>", "resource": "hdfs-site.xml"}]}
    assert asyncio.run(questions(page(sent)).settings(AT, NO_SITE)).contact is Contact.REFUSED
    own = NO_SITE.with_overrides({key: "/data"})
    conf = asyncio.run(questions(page(sent)).settings(AT, own)).value
    assert conf is not None
    assert conf.get(key) == "/data"


@pytest.mark.parametrize(
    ("reply", "contact"),
    [
        (Reply(200, b"<html>", {}), Contact.FOREIGN),
        (page(["no", "beans"]), Contact.FOREIGN),
        (page({"other": 1}), Contact.FOREIGN),
        (Reply(404, b"", {}), Contact.REFUSED),
        (ConnectFailed("refused"), Contact.UNREACHABLE),
        (None, Contact.SILENT),
    ],
)
def test_answers_of_something_else(reply: Reply | HdfsdError | None, contact: Contact) -> None:
    assert asyncio.run(questions(reply).page(AT)).contact is contact


def test_a_host_without_an_address_is_not_asked() -> None:
    reply = asyncio.run(questions(None, unknown_hosts=["node1"]).page(AT))
    assert reply.contact is Contact.UNREACHABLE
    assert reply.detail == "node1 has no address"
