"""The exit codes that a shell sees."""

from __future__ import annotations

from hdfsd.tools.balancing.exit_status import ExitStatus


def test_negative_values_wrap_around() -> None:
    assert (ExitStatus.SUCCESS.code, ExitStatus.IO_EXCEPTION.code) == (0, 252)
