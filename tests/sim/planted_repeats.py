"""Plausible bugs of the retry cache and its receipts, which the world `repeats` must find."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import pytest

from hdfsd.journal.editlog.ops import EditOp
from hdfsd.journal.editlog.receipts import CallReader, Outcome, Receipt, receipt_in
from hdfsd.namenode.calls import native_calls
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.ha.follower import Follower
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.runs import NONE_ANSWERED


def _without_the_extension(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(native_calls, "_change", lambda *arguments: NONE_ANSWERED)
    patch.setattr(Follower, "_replay_run", lambda self, edits: (edits.offset, 0))


def _omit(patch: pytest.MonkeyPatch, omitted: Outcome) -> None:
    honest = HandlerContext._receipt

    def receipt(self: HandlerContext, call: Any, outcome: Outcome, reply: bytes) -> Receipt | None:
        return None if outcome is omitted else honest(self, call, outcome, reply)

    _without_the_extension(patch)
    patch.setattr(HandlerContext, "_receipt", receipt)


def log_only_the_ids_that_hadoop_logs(patch: pytest.MonkeyPatch) -> None:
    _omit(patch, Outcome.CHANGED)


def log_no_call_without_a_change(patch: pytest.MonkeyPatch) -> None:
    _omit(patch, Outcome.UNCHANGED)


def log_no_refusal(patch: pytest.MonkeyPatch) -> None:
    _omit(patch, Outcome.REFUSED)


def count_a_receipt_without_its_edit(patch: pytest.MonkeyPatch) -> None:
    """A call counts as done although the journal has lost the edit behind its receipt."""
    honest = CallReader.completed_by

    def completed_by(self: CallReader, op: EditOp, txid: int) -> Receipt | None:
        return receipt_in(op) or honest(self, op, txid)

    _without_the_extension(patch)
    patch.setattr(CallReader, "completed_by", completed_by)


def log_the_receipt_after_the_change(patch: pytest.MonkeyPatch) -> None:
    """The journal may keep a change, and lose the receipt behind it."""

    def commit_call(self: HandlerContext, call: Any, ops: Sequence[EditOp], *reply: Any) -> None:
        self.commit(ops)

    _without_the_extension(patch)
    patch.setattr(HandlerContext, "commit_call", commit_call)


def recall_no_receipt_before_the_image(patch: pytest.MonkeyPatch) -> None:
    honest = NameNodeState.recall

    def recall(self: NameNodeState, call: Receipt, op: EditOp, now_ms: int) -> None:
        if hasattr(op, "client_id"):
            honest(self, call, op, now_ms)

    patch.setattr(NameNodeState, "recall", recall)
