"""Signals that end a command let it clean up."""

from __future__ import annotations

import os
import signal

import pytest

from hdfsd.tools.console.interruptions import cleaning_up_at_signals


def test_sigterm_ends_with_its_exit_code() -> None:
    def ended() -> None:
        with cleaning_up_at_signals():
            os.kill(os.getpid(), signal.SIGTERM)
            signal.sigtimedwait([], 60)

    before = signal.signal(signal.SIGTERM, signal.SIG_DFL)
    try:
        with pytest.raises(SystemExit) as caught:
            ended()
        assert caught.value.code == 128 + signal.SIGTERM
        assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
    finally:
        signal.signal(signal.SIGTERM, before)


def test_ignored_signals_stay_ignored() -> None:
    before = signal.signal(signal.SIGHUP, signal.SIG_IGN)
    try:
        with cleaning_up_at_signals():
            os.kill(os.getpid(), signal.SIGHUP)
    finally:
        signal.signal(signal.SIGHUP, before)
