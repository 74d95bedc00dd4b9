from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.errors import FileNotFound
from hdfsd.journal.editlog import codec, ops
from hdfsd.journal.editlog.receipts import (
    ERROR_CHARS_MAX,
    CallReader,
    Outcome,
    Receipt,
    encode,
    encode_error,
    receipt_in,
)
from hdfsd.namenode.namespace.query.inotify_events import events_of

CLIENT = b"0123456789abcdef"
LEADING = Receipt(CLIENT, 7, 1_700_000_000_000, Outcome.CHANGED)
CHMOD = ops.SetPermissionsOp("/f", 0o600)


def op_of(receipt: Receipt) -> Any:
    return codec.decode_frame(encode(receipt, 5), 0)[0]


def calls_in(*edits: ops.EditOp) -> list[Receipt | None]:
    reader = CallReader()
    return [reader.completed_by(op, txid) for txid, op in enumerate(edits, 1)]


@pytest.mark.parametrize("outcome", Outcome)
def test_a_receipt_survives_the_codec_and_has_no_event(outcome: Outcome) -> None:
    receipt = LEADING._replace(call_id=(1 << 31) - 1, outcome=outcome, reply=bytes(range(256)))
    op = op_of(receipt)
    assert codec.encode(op, 5) == encode(receipt, 5)
    assert receipt_in(op) == receipt
    assert events_of(op) == []


def test_the_stored_form_stays() -> None:
    token = ops.DelegationTokenIdentifier(
        "hdfsd.call", "30313233343536373839616263646566", "CAA=", 0, 1_700_000_000_000, 7, 1
    )
    receipt = LEADING._replace(outcome=Outcome.UNCHANGED, reply=b"\x08\x00")
    assert op_of(receipt) == ops.CancelDelegationTokenOp(token)


@pytest.mark.parametrize(
    "fields",
    [
        {"issue_date": 1},
        {"owner": "ann"},
        {"renewer": "x"},
        {"real_user": "a"},
        {"master_key_id": 3},
    ],
    ids=str,
)
def test_other_cancellations_are_no_receipts(fields: dict[str, object]) -> None:
    assert receipt_in(ops.CancelDelegationTokenOp(op_of(LEADING).token._replace(**fields))) is None


def test_a_change_counts_only_with_its_last_edit() -> None:
    assert calls_in(op_of(LEADING), CHMOD, CHMOD) == [None, LEADING, None]
    assert calls_in(op_of(LEADING), ops.StartLogSegmentOp(), CHMOD) == [None] * 3


def test_a_receipt_does_not_wait_for_a_later_edit() -> None:
    """A NameNode that has taken over behind the receipt replays the edits of a later successor."""
    reader = CallReader()
    assert reader.completed_by(op_of(LEADING), 1) is None
    assert reader.completed_by(CHMOD, 9) is None


def test_a_call_without_a_change_counts_at_once() -> None:
    unchanged = LEADING._replace(outcome=Outcome.UNCHANGED)
    assert calls_in(op_of(unchanged), CHMOD) == [unchanged, None]


def test_a_receipt_overrides_the_ids_of_its_edit() -> None:
    deletion = ops.DeleteOp("/f", 0, CLIENT[::-1], 9)
    _, overridden, own = calls_in(op_of(LEADING), deletion, deletion)
    assert overridden == LEADING
    assert own == Receipt(CLIENT[::-1], 9, 0, Outcome.CHANGED)


def test_an_error_keeps_its_class_and_the_start_of_its_message() -> None:
    error = LEADING._replace(reply=encode_error(FileNotFound("a \ud800 b" + "c" * 5_000))).error
    assert type(error) is FileNotFound
    assert error.message == "a ? b".ljust(ERROR_CHARS_MAX, "c")
