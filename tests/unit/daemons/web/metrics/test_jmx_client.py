from __future__ import annotations

import asyncio
import json
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hdfsd.base.errors import ConnectFailed, CorruptData
from hdfsd.base.ports.http import PAGE_BYTES_MAX
from hdfsd.daemons.web.metrics.jmx_client import (
    FAILOVER_BEAN,
    STATUS_BEAN,
    read_bean,
    read_last_txid,
    read_transitions,
)

URL = "http://nn1:9870"


class Reply:
    headers: dict[str, str] = {}
    reason = ""

    def __init__(self, status: int, body: bytes) -> None:
        self.status = status
        self._body = body
        self.closed = False

    async def chunks(self) -> AsyncIterator[bytes]:
        for start in range(0, len(self._body), 1 << 16):
            yield self._body[start : start + (1 << 16)]

    async def close(self) -> None:
        self.closed = True


class Http:
    def __init__(self, body: bytes | Exception, status: int = 200) -> None:
        self._body = body
        self._status = status
        self.urls: list[str] = []
        self.replies: list[Reply] = []

    async def request(self, method: str, url: str, **_: Any) -> Reply:
        self.urls.append(url)
        if isinstance(self._body, Exception):
            raise self._body
        self.replies.append(Reply(self._status, self._body))
        return self.replies[-1]


def page(*beans: dict[str, Any]) -> bytes:
    return json.dumps({"beans": beans}).encode()


def ask(http: Any) -> dict[str, Any]:
    return asyncio.run(read_bean(http, URL, STATUS_BEAN, timeout_ms=100))


def test_a_bean() -> None:
    http = Http(page({"name": STATUS_BEAN, "State": "active"}))
    assert ask(http)["State"] == "active"
    name = "Hadoop%3Aservice%3DNameNode%2Cname%3DNameNodeStatus"
    assert http.urls == [f"http://nn1:9870/jmx?qry={name}"]
    assert http.replies[0].closed


def test_another_bean_is_not_the_one_that_was_requested() -> None:
    assert ask(Http(page({"name": "other", "State": "active"}))) == {}


def test_transitions() -> None:
    def read(http: Any) -> list[str]:
        return asyncio.run(read_transitions(http, URL, timeout_ms=100))

    assert read(Http(page({"name": FAILOVER_BEAN, "Timeline": ["one", "two"]}))) == ["one", "two"]
    assert read(Http(page({"name": FAILOVER_BEAN, "Epoch": 3}))) == []
    assert read(Http(page())) == []
    assert read(Http(b"not here", status=404)) == []


@pytest.mark.parametrize("body", [b"", b"<html>", b"[]", b'{"beans": 7}', b'{"beans": [7]}'])
def test_a_page_that_can_not_be_read(body: bytes) -> None:
    http = Http(body)
    with pytest.raises(CorruptData, match="not a page of JMX beans"):
        ask(http)
    assert http.replies[0].closed


def test_a_page_that_is_too_long() -> None:
    http = Http(bytes(PAGE_BYTES_MAX + 1))
    with pytest.raises(CorruptData, match="longer than its limit"):
        ask(http)
    assert http.replies[0].closed


def test_a_daemon_that_does_not_answer() -> None:
    with pytest.raises(ConnectFailed):
        ask(Http(ConnectFailed("refused")))


def test_the_last_transaction() -> None:
    info = {"name": "x", "JournalTransactionInfo": '{"LastAppliedOrWrittenTxId":"17"}'}
    http: Any = Http(page(info))
    assert asyncio.run(read_last_txid(http, URL, timeout_ms=100)) == 17
    assert http.urls[0].endswith("name%3DNameNodeInfo%3A%3AJournalTransactionInfo")
    for body in (page(), page({"name": "x"}), page({"name": "x", "JournalTransactionInfo": "{}"})):
        nothing: Any = Http(body)
        with pytest.raises(CorruptData, match="no transaction"):
            asyncio.run(read_last_txid(nothing, URL, timeout_ms=100))
