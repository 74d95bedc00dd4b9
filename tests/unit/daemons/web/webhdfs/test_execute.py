"""Responses of WebHDFS: whole, in pieces, and as redirects."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import Any

import pytest

from hdfsd.base.errors import FileNotFound, StandbyError
from hdfsd.base.ports.http import HttpResponse, StreamBody
from hdfsd.daemons.web.webhdfs.execute import carried_out, refusal
from hdfsd.daemons.web.webhdfs.operations import Understood
from hdfsd.daemons.web.webhdfs.steps import ListRows, Operation, Page, Redirect, Steps
from hdfsd.protocol.wire.messages import Message
from tests.unit.daemons.web.webhdfs.requests import ask


async def no_call(method: str, request: Message) -> Any:
    raise AssertionError(method)


def test_a_redirect() -> None:
    def steps(asked: object) -> Steps:
        yield from ()
        return Redirect("http://dn1/f?op=OPEN")

    def response(line: str) -> HttpResponse:
        wanted = replace(ask(line), operation=Operation(steps))
        return asyncio.run(carried_out(wanted, no_call))

    plain = response("GET /f?op=GETFILESTATUS")
    assert (plain.status, plain.headers["Location"]) == (307, "http://dn1/f?op=OPEN")
    told = response("GET /f?op=GETFILESTATUS&noredirect=true")
    assert (told.status, told.body) == (200, b'{"Location":"http://dn1/f?op=OPEN"}')


async def listed(wanted: Understood, pages: list[Page | Exception]) -> list[object]:
    """The pieces of a long listing, and the turns that another task gets between them."""
    seen: list[object] = []

    async def page(rows: ListRows) -> Page:
        found = pages.pop(0)
        if isinstance(found, Exception):
            raise found
        return found

    async def other() -> None:
        while True:
            seen.append("turn")
            await asyncio.sleep(0)

    response = await carried_out(wanted, no_call, page)
    assert isinstance(response.body, StreamBody)
    task = asyncio.create_task(other())
    try:
        async for piece in response.body.chunks:
            seen.append(piece)
    finally:
        task.cancel()
    return seen


def test_a_long_listing_leaves_time_to_others() -> None:
    pages: list[Page | Exception] = [Page(['"a"'], 2, b"a"), Page(['"b"'], 1, b"b")]
    seen = asyncio.run(listed(ask("GET /?op=LISTSTATUS"), [*pages, Page(['"c"'], 0, b"c")]))
    assert seen == [
        b'{"FileStatuses":{"FileStatus":[\n"a"',
        "turn",
        b',\n"b"',
        "turn",
        b',\n"c"\n]}}\n',
    ]


def test_a_directory_that_is_deleted_meanwhile_cuts_the_reply() -> None:
    with pytest.raises(FileNotFound):
        asyncio.run(
            listed(ask("GET /?op=LISTSTATUS"), [Page(['"a"'], 1, b"a"), FileNotFound("gone")])
        )


def test_a_refusal() -> None:
    response = refusal(StandbyError("no"))
    assert response.status == 403
    assert b'"exception":"StandbyException"' in bytes(response.body)  # type: ignore[arg-type]
