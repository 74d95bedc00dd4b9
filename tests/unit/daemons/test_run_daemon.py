"""A daemon on the real event loop: it stops at SIGTERM, and its errors are reported."""

from __future__ import annotations

import asyncio
import os
import signal

import pytest

from hdfsd.base import native
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.daemons.run_daemon import run_daemon


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_it_in_order(number: signal.Signals) -> None:
    steps: list[str] = []

    async def serve() -> None:
        try:
            os.kill(os.getpid(), number)
            await asyncio.Event().wait()
        finally:
            steps.append("shut down")

    assert run_daemon(serve) == 0
    assert steps == ["shut down"]
    assert signal.getsignal(number) in (signal.SIG_DFL, signal.default_int_handler)


def test_start_signal_and_end_are_logged(caplog: pytest.LogCaptureFixture) -> None:
    async def serve() -> None:
        os.kill(os.getpid(), signal.SIGTERM)
        await asyncio.Event().wait()

    with caplog.at_level("INFO"):
        run_daemon(serve, "NameNode")
    started, *about_the_extension, signalled, stopped = caplog.messages
    assert len(about_the_extension) == (0 if native.AVAILABLE else 1)
    assert started.startswith("STARTUP_MSG: Starting NameNode, hdfsd ")
    assert signalled == "RECEIVED SIGNAL 15: SIGTERM"
    assert stopped.startswith("SHUTDOWN_MSG: Shutting down NameNode at ")


def test_sighup_reopens_the_logs_and_ends_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    reopened = asyncio.Event()
    monkeypatch.setattr("hdfsd.daemons.run_daemon.reopen_logs", reopened.set)
    steps: list[str] = []

    async def serve() -> None:
        os.kill(os.getpid(), signal.SIGHUP)
        await reopened.wait()
        steps.append("still here")

    run_daemon(serve)
    assert steps == ["still here"]


def test_sigquit_prints_stacks_and_ends_nothing(capfd: pytest.CaptureFixture[str]) -> None:
    async def serve() -> None:
        os.kill(os.getpid(), signal.SIGQUIT)

    run_daemon(serve)
    assert "(most recent call first)" in capfd.readouterr().err
    assert signal.getsignal(signal.SIGQUIT) is signal.SIG_DFL


def test_its_errors_are_its_callers() -> None:
    async def serve() -> None:
        raise ConfigError("no such thing")

    with pytest.raises(ConfigError, match="no such thing"):
        run_daemon(serve)


def test_worlds_do_not_share_ports() -> None:
    assert RealPorts().disk is not RealPorts().disk
