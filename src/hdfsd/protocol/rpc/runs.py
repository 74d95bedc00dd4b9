"""Data. A run: calls of one method that one connection or several have received together.

A run handler answers as many of them as it can in one go, without an object for each call (D19).
The first call that it leaves goes to the method's ordinary handler.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from hdfsd.protocol.rpc.connection import Caller, ServerEvent

type LineParts = tuple[str, Mapping[bytes, str]]
"""The text of an audit line up to the path, and the text after the permission by caller context."""
type RunAudit = tuple[
    str, Mapping[bytes, str], Callable[[Caller], LineParts], Callable[[bytes], None]
]
"""A handler's inputs for the audit log: the LineParts of the run's caller, the function that
returns those of another caller, and the function that takes the lines."""


class Sender(Protocol):
    """The connection on which a call has arrived."""

    @property
    def caller(self) -> Caller | None: ...


@dataclass(slots=True)
class Run:
    caller: Caller
    """The caller of all calls, or one that is equal in all that `Stages.run_key` names."""
    events: list[ServerEvent]
    start: int
    """The index of the run's first call in `events`."""
    header: bytes
    """The request header of its calls. The run ends before the first event that is not a request
    with this header."""
    retried: Mapping[tuple[bytes, int], int]
    """The calls that the handler must leave, because they may be late (late_calls.repeats)."""
    state_id: int | None
    """The state id for the replies; None if they carry no state id."""
    bytes_max: int
    """The size of the replies at which the handler stops."""
    audit: RunAudit | None = None
    """The audit log of the answered calls; None if they are not logged."""
    senders: Sequence[Sender] | None = None
    """The list of each event's connection, if several share the run. Permissions, the audit log
    and the order of replicas follow their callers."""


class Replies(Protocol):
    """Frames that are not encoded yet. They show the state at the time of their run."""

    def start_sending(self, socket: int) -> None:
        """Lets another core encode them and write them to this descriptor, as far as it takes them
        at once. Nothing else may be written to it until `finish`."""
        ...

    def finish(self) -> tuple[int, bytes]:
        """Waits for the other core. Returns the number of bytes that it has sent, and the rest,
        which the caller must send."""
        ...


type Frames = bytes | Replies
type Answered = tuple[int, Frames]
"""The number of answered calls, and the frames of their replies."""
NONE_ANSWERED: Answered = (0, b"")
type RunHandler = Callable[[Run], Answered]
"""A function that answers the first calls of a run. It may raise RemoteFault before it has changed
anything; all calls then go to the ordinary handler."""
