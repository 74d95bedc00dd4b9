"""Core. Encodes a reply in pieces, which keep Java's client waiting until the result is known.

The client's time-out applies to each read. The reply announces a fixed length and then repeats its
field `status`. Protobuf keeps the last value of a field, so the real reply at the end decides.
"""

from __future__ import annotations

from hdfsd.protocol.wire.messages import data_transfer
from hdfsd.protocol.wire.packets import delimited

_LENGTH = b"\x80\x10"
_LENGTH_BYTES = 2048
_FILLER = b"\x08\x01"
_ODD_FILLER = b"\x08\x81\x00"
_RESULT_BYTES_MAX = 1536
_TEXT_BYTES_MAX = 700


class HeldReply:
    """One BlockOpResponseProto with a status, a message and a bad link."""

    has_begun = has_ended = False
    _left_bytes = _LENGTH_BYTES

    def next_piece(self) -> bytes:
        """Returns bytes that do not decide the reply, or none if no more of them fit."""
        if self.has_ended or self._left_bytes <= _RESULT_BYTES_MAX:
            return b""
        piece = _FILLER if self.has_begun else _LENGTH + _FILLER
        self.has_begun = True
        self._left_bytes -= len(_FILLER)
        return piece

    def end(self, reply: data_transfer.BlockOpResponseProto) -> bytes:
        """Returns the rest of the reply. Long texts are cut if the length has been sent."""
        is_open, self.has_ended = self.has_begun and not self.has_ended, True
        if not is_open:
            return delimited(reply)
        result = data_transfer.BlockOpResponseProto(
            status=reply.status, firstBadLink=_cut(reply.firstBadLink), message=_cut(reply.message)
        ).SerializeToString()
        if (self._left_bytes - len(result)) % 2:
            result = _ODD_FILLER + result
        return _FILLER * ((self._left_bytes - len(result)) // 2) + result


def _cut(text: str) -> str:
    return text.encode()[:_TEXT_BYTES_MAX].decode(errors="ignore")
