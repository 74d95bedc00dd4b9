"""Core. What an operation of WebHDFS is: a generator that yields RPCs and returns its reply.

So the same operations work at a NameNode, which calls itself, and at a gateway, which calls the
active NameNode.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Generator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from hdfsd.base.errors import IllegalArgument
from hdfsd.daemons.web.webhdfs.parameters import Values
from hdfsd.protocol.wire.messages import Message, hdfs

type AnyDataNode = Callable[[str, Collection[str]], hdfs.DatanodeIDProto | None]
"""A function that returns a DataNode for new data, near a client's address and not excluded."""


@dataclass(frozen=True, slots=True)
class Surroundings:
    """What a redirect depends on besides the parameters of its request."""

    client: str
    """The IP address that the request came from."""
    secure: bool
    """Whether the request arrived through TLS."""
    namenode: str
    """The name by which DataNodes address this NameNode: its nameservice, or `host:port` without
    HA."""
    any_datanode: AnyDataNode
    awaits_recovery: Callable[[int], bool] = lambda block_id: False
    """A function that returns whether a block under construction awaits recovery, so that no
    DataNode can report its length."""
    token_service: str = ""
    """The service of new tokens, which is the address of this NameNode's RPC server."""
    needs_tokens: bool = False
    """Whether a redirect must carry a token, because DataNodes accept nothing else."""
    client_decrypts: bool = False
    """Whether the client decrypts the files of encryption zones itself (X-Hadoop-Accept-EZ)."""


@dataclass(frozen=True, slots=True)
class Asked:
    """A parsed request."""

    path: str
    """The path in HDFS."""
    user: str
    """The effective user."""
    values: Values
    """The values of all parameters of the HTTP method, by name."""
    xattr_names: tuple[str, ...] = ()
    """All values of `xattr.name`, the only parameter that may be repeated."""
    homes: str = "/user"
    """The parent of the home directories (dfs.user.home.dir.prefix)."""
    client_name: str = ""
    """The name that holds the lease if the operation needs one; no two requests share it."""
    surroundings: Surroundings | None = None
    """The context for redirects; None at a gateway, which transfers file contents itself."""


class Rpc(NamedTuple):
    """A call of ClientProtocol; the generator gets its response, or the RemoteFault."""

    method: str
    request: Message


class ListRows(NamedTuple):
    """A request for entries of a directory as JSON; the generator gets a `Page`."""

    path: str
    after: bytes
    """The name of the last entry that is known."""


class Page(NamedTuple):
    rows: Sequence[str]
    remaining: int
    last: bytes
    """The name of the last entry."""


@dataclass(frozen=True, slots=True)
class Done:
    """A reply without a body."""

    kind: str = "application/octet-stream"


@dataclass(frozen=True, slots=True)
class Redirect:
    """A reply that makes the client repeat its request at this URL. With `noredirect`, the URL is
    sent as JSON instead."""

    url: str
    headers: Mapping[str, str] = field(default_factory=dict)


type Reply = Done | Redirect | bytes | Mapping[str, Any] | None
"""The result of an operation. Bytes are encoded JSON."""
type Steps = Generator[Rpc | ListRows | bytes, Any, Reply]
"""The generator of an operation. It yields bytes for the beginning of a long reply, which is sent
while the rest is made."""
type Answer = Callable[[Any, Asked], Reply]


@dataclass(frozen=True, slots=True)
class Operation:
    steps: Callable[[Asked], Steps]
    required: tuple[str, ...] = ()
    """The parameters that must not be empty."""


DONE = Done()
DONE_OTHERWISE = Done("application/octet-stream; charset=utf-8")
"""The empty reply of those operations for which Hadoop leaves the content type to its web
library."""


def reads(
    method: str, request: Callable[[Asked], Message], answer: Answer, *required: str
) -> Operation:
    """Returns an operation that is one RPC, whose response becomes the reply."""

    def steps(asked: Asked) -> Steps:
        response = yield Rpc(method, request(asked))
        return answer(response, asked)

    return Operation(steps, required)


def changes(
    method: str, request: Callable[[Asked], Message], *required: str, reply: Done = DONE
) -> Operation:
    """Returns an operation that is one RPC, and whose reply is empty."""
    return reads(method, request, lambda response, asked: reply, *required)


def result_of(response: Any, asked: Asked) -> Reply:
    """Returns the reply of RPCs that return whether they changed something."""
    return {"boolean": response.result}


def check_required(operation: Operation, name: str, values: Values) -> None:
    """Raises IllegalArgument if a parameter is missing."""
    for needed in operation.required:
        if values[needed] in (None, "", frozenset()):
            raise IllegalArgument(f"Required param {needed} for op: {name} is null or empty")
