"""Adapter. The start and the end of the commands that move replicas, and their local files."""

from __future__ import annotations

import time
from collections.abc import Callable
from datetime import datetime

from hdfsd.base.errors import ConfigError, HdfsdError, InvariantBroken, IOFault, RemoteFault
from hdfsd.base.texts import plain_text
from hdfsd.io.process.background_start import report_start
from hdfsd.io.small_files import read_small
from hdfsd.tools.balancing.exit_status import ExitStatus
from hdfsd.tools.console.interruptions import cleaning_up_at_signals


def run_tool(
    work: Callable[[], ExitStatus], last_line: Callable[[int], str] | None = None
) -> ExitStatus:
    """Runs the work and prints its error as Hadoop's tools do, and then the `last_line` for the
    milliseconds that it took. A ConfigError propagates."""
    report_start()
    began_s = time.monotonic()
    try:
        with cleaning_up_at_signals():
            return work()
    except ConfigError, InvariantBroken:
        raise
    except HdfsdError as error:
        fault = error if isinstance(error, RemoteFault) else IOFault(str(error))
        print(f"{fault.wire_class}: {fault.message}.  Exiting ...")
        return ExitStatus.IO_EXCEPTION
    except KeyboardInterrupt:
        print("Interrupted.  Exiting ...")
        return ExitStatus.INTERRUPTED
    finally:
        if last_line is not None:
            print(f"{date_now():<24} {last_line(int((time.monotonic() - began_s) * 1000))}")


def date_now() -> str:
    """Formats the local time like `Mar 5, 2027, 4:07:09 PM` (DateFormat.getDateTimeInstance)."""
    now = datetime.now().astimezone()
    return f"{now:%b} {now.day}, {now.year}, {now.hour % 12 or 12}:{now:%M:%S %p}"


def local_text(path: str) -> str:
    """Reads a local file in UTF-8 or UTF-16. Raises ConfigError."""
    try:
        return plain_text(read_small(path))
    except OSError as error:
        raise ConfigError(f"{path}: {error.strerror}") from None
    except UnicodeError:
        raise ConfigError(f"{path}: the file is neither UTF-8 nor UTF-16") from None
