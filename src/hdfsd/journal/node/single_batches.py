"""Driver. The fast path for the usual request: one batch for an idle journal on a fast disk (D19).

The extension reads the request, checks its edits and prepares the reply. The journal appends and
syncs at once, without its queue. Every other case is left to journal.node.service.

A bare loop from socket to disk, without any checks, is 30 % faster. hdfsd has no such loop, because
it would keep tailers and other journals waiting, outside the simulator's reach.
"""

from __future__ import annotations

from hdfsd.base import native
from hdfsd.base.errors import RemoteFault
from hdfsd.journal.node.effects import Append
from hdfsd.journal.node.node import JournalNode
from hdfsd.protocol.rpc.connection import Request
from hdfsd.protocol.rpc.frames import failure_frame
from hdfsd.protocol.rpc.runs import NONE_ANSWERED, Answered, Run


def answer_single_batch(node: JournalNode, run: Run) -> Answered:
    """Answers the `journal` requests that have arrived together (`run`) if they are a single batch.
    Batches that arrive together are left to the queue, where they share a sync."""
    if len(run.events) > 1 or (found := native.extension.read_batch(run)) is None:
        return NONE_ANSWERED
    (journal_id, head, edits), answered = found
    try:
        is_durable = node.journal(journal_id).append_now(head, Append(*edits))
    except RemoteFault as fault:
        call = run.events[0]
        assert isinstance(call, Request)
        return 1, failure_frame(call.call_id, call.client_id, call.retry_count, fault)
    return answered if is_durable else NONE_ANSWERED
