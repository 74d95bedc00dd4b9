"""Adapter. The last warnings and errors of this process, in memory."""

from __future__ import annotations

import logging
import re
from collections import OrderedDict
from dataclasses import replace

from hdfsd.base.control_characters import escape_controls
from hdfsd.base.ports.diagnostics import LoggedError

ERRORS_MAX = 100
TEXT_CHARS_MAX = 2000
_AMOUNT = re.compile(r"(?<![\d.,])([.,]*+)\d[\d.,]*+(?= (?:ms|s|bytes|transactions)\b)")
"""The pattern of amounts. Messages that differ only in an amount count as repetitions. Messages may
contain long names that users chose, so the pattern looks at each character only once."""


class RecentErrors(logging.Handler):
    """A log handler that counts the repetitions of a message, which would otherwise displace all
    other messages."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self._errors: OrderedDict[tuple[str, str], LoggedError] = OrderedDict()

    def emit(self, record: logging.LogRecord) -> None:
        try:
            text = _text_of(record)
        except Exception:  # noqa: BLE001 - an invalid message must not end the work that logs it
            self.handleError(record)
            return
        key, now_ms = (record.name, _AMOUNT.sub(r"\1#", text)), int(record.created * 1000)
        known = self._errors.pop(key, None)
        if known is not None:
            self._errors[key] = replace(known, last_ms=now_ms, count=known.count + 1, message=text)
            return
        if len(self._errors) >= ERRORS_MAX:
            self._errors.popitem(last=False)
        self._errors[key] = LoggedError(now_ms, now_ms, 1, record.levelname, record.name, text)

    def newest(self) -> tuple[LoggedError, ...]:
        """Returns the recorded errors, newest first."""
        self.acquire()
        try:
            return tuple(reversed(self._errors.values()))
        finally:
            self.release()


def _text_of(record: logging.LogRecord) -> str:
    """Returns the message, and the exception without its stack, which is in the log."""
    text = record.getMessage()
    error = record.exc_info[1] if record.exc_info else None
    if error is not None:
        text = f"{text}: {type(error).__name__}: {error}"
    text = escape_controls(text)
    return text if len(text) <= TEXT_CHARS_MAX else f"{text[: TEXT_CHARS_MAX - 1]}…"


RECENT_ERRORS = RecentErrors()
"""The warnings and errors of this process since `keep_recent_errors` was called."""


def keep_recent_errors() -> None:
    """Records warnings and errors from now on. Call it after setting up the log files, which
    removes the handler."""
    if RECENT_ERRORS not in logging.root.handlers:
        logging.root.addHandler(RECENT_ERRORS)
