"""Core. Lets a retry join the work that an earlier attempt of its call has started.

A client whose time-out is shorter than the work would otherwise start it again with each attempt,
and never get a result. The outcome is taken when it is sent, so it is durable by then (P6).
"""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.late_calls.repeats import CLIENT_ID_BYTES
from hdfsd.protocol.wire.messages import Message

KEPT_MS = 60_000
"""The time for which an outcome that has reached no client waits for a retry."""


@dataclass(slots=True)
class Job:
    """The work of one call."""

    first: Call
    retry: Call | None = None
    """The latest attempt that waits for the outcome."""
    outcome: Message | Exception | None = None
    ended_ms: int = 0


class Joins:
    """The calls of one server whose work is running, or has ended while their client was away."""

    def __init__(self) -> None:
        self.jobs: dict[tuple[bytes, int], Job] = {}

    def begin(self, call: Call) -> None:
        if len(call.client_id) == CLIENT_ID_BYTES:
            self.jobs.setdefault((call.client_id, call.call_id), Job(call))

    def join(self, retry: Call) -> Job | None:
        """Returns the job of an earlier attempt, if there is one. A job that has ended is
        forgotten. Ids alone prove nothing, so user, method and parameter must be equal too."""
        key = retry.client_id, retry.call_id
        job = self.jobs.get(key)
        if job is None or _subject(job.first) != _subject(retry):
            return None
        if job.outcome is not None:
            del self.jobs[key]
        return job

    def end(
        self, call: Call, outcome: Message | Exception, now_ms: int, *, is_delivered: bool
    ) -> Call | None:
        """Records that an attempt is answered. Returns the retry that needs the same answer."""
        key = call.client_id, call.call_id
        job = self.jobs.get(key)
        if job is None or call is not job.first:
            return None
        if (retry := job.retry) is not None:
            job.first, job.retry = retry, None
        elif is_delivered:
            del self.jobs[key]
        else:
            job.outcome, job.ended_ms = outcome, now_ms
        return retry

    def expire(self, now_ms: int) -> None:
        for key, job in list(self.jobs.items()):
            if job.outcome is not None and now_ms - job.ended_ms > KEPT_MS:
                del self.jobs[key]


def _subject(call: Call) -> object:
    return call.caller.user, call.method.name, call.request.parameter
