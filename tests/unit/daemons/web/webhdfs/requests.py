"""Adapter. Makes WebHDFS requests for tests, and runs their operations without a server."""

from __future__ import annotations

from collections.abc import AsyncIterator
from typing import Any

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.webhdfs.operations import Rules, Understood, given_by, understood
from hdfsd.daemons.web.webhdfs.reads import page_of, rows_request
from hdfsd.daemons.web.webhdfs.steps import ListRows, Reply, Rpc, Surroundings


async def nothing() -> AsyncIterator[bytes]:
    return
    yield b""


def request(line: str, peer: str = "10.0.0.1") -> HttpRequest:
    """From `PUT /d?op=MKDIRS`."""
    verb, _, target = line.partition(" ")
    path, _, query = target.partition("?")
    return HttpRequest(
        verb,
        "not used",
        {},
        {},
        nothing(),
        peer,
        query_text=query,
        raw_path=f"/webhdfs/v1{path}",
    )


def ask(line: str, surroundings: Surroundings | None = None) -> Understood:
    """What a request asks for. Raises RemoteFault."""
    found, rules = request(line), Rules()
    given = given_by(found)
    caller = rules.caller(given, "")
    return understood(found, given, caller, rules, "DFSClient_1", surroundings)


def carry_out(
    line: str, *responses: Any, surroundings: Surroundings | None = None
) -> tuple[list[Rpc], list[bytes], Reply]:
    """The RPCs of an operation that gets these responses, and the pieces and end of its reply."""
    wanted = ask(line, surroundings)
    steps = wanted.operation.steps(wanted.asked)
    calls: list[Rpc] = []
    pieces: list[bytes] = []
    left = list(responses)
    try:
        step = next(steps)
        while True:
            if isinstance(step, ListRows):
                calls.append(rows_request(step))
                step = steps.send(page_of(left.pop(0), step.path))
            elif isinstance(step, Rpc):
                calls.append(step)
                response = left.pop(0)
                failed = isinstance(response, Exception)
                step = steps.throw(response) if failed else steps.send(response)
            else:
                pieces.append(step)
                step = next(steps)
    except StopIteration as end:
        assert not left
        return calls, pieces, end.value
