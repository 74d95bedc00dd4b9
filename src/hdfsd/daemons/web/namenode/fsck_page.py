"""Driver. /fsck of a NameNode, as Hadoop's FsckServlet: checks files while it answers.

The tree is checked in steps between other calls (P7), and the report is sent as it is written. The
check pauses for a client that reads slowly, and ends if the client disconnects.
"""

from __future__ import annotations

import logging
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ports.http import HttpRequest, HttpResponse, StreamBody
from hdfsd.daemons.web.server.csrf import may_change
from hdfsd.daemons.web.server.proven_callers import kerberos_caller
from hdfsd.daemons.web.server.text_responses import TEXT, text_with_reason
from hdfsd.daemons.web.webhdfs.operations import ANYBODY
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.fsck.options import FsckOptions, options_of
from hdfsd.namenode.fsck.report import Report
from hdfsd.namenode.state.background_work import values_in_steps
from hdfsd.protocol.rpc.connection import Caller

log = logging.getLogger(__name__)

FSCK = "/fsck"
Repair = Callable[[Caller, str, FsckOptions, int | None], Awaitable[bool]]
"""A function that moves or deletes a damaged file, as the options ask. It gets the file's path
and inode id, and returns False if it has failed."""


def caller_of(request: HttpRequest) -> Caller:
    """Returns the caller that `user.name` or else `ugi` names, who may act for the user in `doas`
    (JspHelper.getUGI). With Kerberos, only the proven name counts. Raises RemoteFault."""
    if request.proof is not None:
        return kerberos_caller(request)
    query = request.query
    user = query.get("user.name") or query.get("ugi", "").partition(",")[0] or ANYBODY
    other = query.get("doas")
    if not other or other == user:
        return Caller(user, None, request.peer)
    return Caller(other, user, request.peer)


class FsckPage:
    """The handler of /fsck."""

    def __init__(self, context: HandlerContext, reads: DirectReads, repair: Repair) -> None:
        self._context = context
        self._reads = reads
        self._repair = repair

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Starts to send a report. Later errors appear in the report's text."""
        options = options_of(request.query)
        changes = options.move or options.delete or options.replicate
        if changes and not may_change(request.method, request.headers):
            return text_with_reason(403, "a browser may not repair files: run hdfs fsck")
        try:
            caller = caller_of(request)
            await self._reads.admit(caller)
            await self._reads.catch_up()
        except RemoteFault as error:
            # Hadoop's servlet answers with this status too.
            return text_with_reason(500, str(error))
        return HttpResponse(200, TEXT, StreamBody(self._report(caller, options)))

    async def _report(self, caller: Caller, options: FsckOptions) -> AsyncGenerator[bytes]:
        clock, state = self._context.clock, self._context.state
        began_ms = clock.now_ms()
        report = Report(state.namespace, state.blocks, state.info, options, began_ms)
        first = report.first_line(caller.described(), caller.address, clock.wall_ms())
        log.info("%s", first.rstrip())
        # Hadoop logs a check as allowed even if its report ends with a denial.
        ids = options.block_ids
        source = options.path if ids is None else f"blocksIds=[{', '.join(ids)}]"
        self._reads.audit(caller, "null", "fsck", source, allowed=True)
        repaired = True
        try:
            steps = values_in_steps(report.body(self._context.who(caller), first), state)
            async with aclosing(steps):
                async for damaged in steps:
                    if damaged is not None:
                        repaired &= await self._repair(caller, damaged, options, report.checked_id)
                    self._reads.check_state()
                    if text := report.take_text():
                        await self._reads.settle()
                        yield text.encode()
            last = report.end(
                clock.wall_ms(), clock.now_ms() - began_ms, repairs_failed=not repaired
            )
        except RemoteFault as error:
            log.warning("fsck on path '%s' failed: %s", options.path, error.message)
            last = report.failure(clock.wall_ms(), clock.now_ms() - began_ms, error.message)
        await self._reads.settle()
        yield (report.take_text() + last).encode()
