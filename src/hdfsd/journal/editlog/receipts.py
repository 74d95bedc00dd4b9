"""Core. Defines receipts, which are extra edits that record the client id and call id of a call.
With them, every NameNode recognises a repetition of the call. Enforces P4.

Hadoop's format has fields for a call's ids in only some ops, and a call that changes nothing has no
op at all. A receipt is the cancellation of a delegation token that never existed, so it changes
nothing in any NameNode that replays it, and readers of inotify get no event for it.
docs/reference/protocol.md lists the fields.

A takeover may keep only a prefix of the edits. The receipt of a change therefore directly precedes
the last edit of that change, and counts only together with it. If that edit was lost, the next one
is the start of the successor's segment.
"""

from __future__ import annotations

from binascii import a2b_base64, b2a_base64, hexlify
from enum import IntEnum
from typing import NamedTuple

from hdfsd.base.errors import RemoteFault
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import codec, ops
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.protocol.wire.writables import write_bytes, write_text, write_vlong

OWNER = "hdfsd.call"
_HEAD = b"\0" + write_text(OWNER) + write_vlong(32)
"""The token's version and owner, and the length of the client id in hexadecimal digits."""
ERROR_CHARS_MAX = 2_000
"""The length at which the message of an error is cut. It may quote a request of any size."""


class Outcome(IntEnum):
    """What the call of a receipt has done."""

    CHANGED = 0
    """The next edit completes the call."""
    UNCHANGED = 1
    REFUSED = 2


_OUTCOMES = {outcome.value: outcome for outcome in Outcome}


class Receipt(NamedTuple):
    client_id: bytes
    call_id: int
    wall_ms: int
    outcome: Outcome
    reply: bytes = b""
    """The serialized reply or the error. It is empty if the reply only confirms success, or follows
    from the next edit."""

    @property
    def error(self) -> RemoteFault:
        """The error of a refused call."""
        java_class, _, message = self.reply.decode().partition(" ")
        return RemoteFault.of(java_class, message)


def encode_error(error: RemoteFault) -> bytes:
    return f"{error.wire_class} {error.message[:ERROR_CHARS_MAX]}".encode(errors="replace")


@restated_in("edits::receipt")
def encode(receipt: Receipt, txid: int) -> bytes:
    """Returns the frame of a receipt. About half of the changes that a typical application makes
    need one, so this writes the token's fields directly instead of making an op."""
    client_id, call_id, wall_ms, outcome, reply = receipt
    fields = b"%b%b%b\0%b%b%c" % (
        _HEAD,
        hexlify(client_id),
        write_bytes(b2a_base64(reply, newline=False)),
        write_vlong(wall_ms),
        write_vlong(call_id),
        outcome,
    )
    return codec.framed(ops.CancelDelegationTokenOp.OPCODE, txid, fields)


def receipt_in(op: EditOp) -> Receipt | None:
    """Returns the receipt that an edit holds, or None for any other edit."""
    if type(op) is not ops.CancelDelegationTokenOp:
        return None
    token = op.token
    # A user of that name can't forge a receipt, because every real token has a date of issue.
    if token.owner != OWNER or token.issue_date:
        return None
    try:
        client_id, reply = bytes.fromhex(token.renewer), a2b_base64(token.real_user)
        outcome = _OUTCOMES[token.master_key_id]
    except ValueError, KeyError:
        return None  # For Hadoop, this is a valid edit all the same.
    return Receipt(client_id, token.sequence_number, token.max_date, outcome, reply)


class CallReader:
    """Finds the calls in consecutive edits."""

    def __init__(self) -> None:
        self._leading: Receipt | None = None
        self.awaited_txid = 0
        """The txid of the edit that must follow the last receipt to complete its call, or 0."""

    def completed_by(self, op: EditOp, txid: int) -> Receipt | None:
        """Takes the next edit, and returns the call that it completes. A receipt overrides the ids
        in the edit itself."""
        if txid == self.awaited_txid:
            self.awaited_txid = 0
            if type(op) is not ops.StartLogSegmentOp:
                return self._leading
        if client_id := getattr(op, "client_id", ops.NO_CLIENT_ID):
            return Receipt(client_id, getattr(op, "call_id", ops.NO_CALL_ID), 0, Outcome.CHANGED)
        receipt = receipt_in(op)
        if receipt is not None and receipt.outcome is Outcome.CHANGED:
            self._leading, self.awaited_txid = receipt, txid + 1
            return None
        return receipt
