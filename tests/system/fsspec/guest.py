"""A program that forks, and ends without closing anything. Its argument is a directory's URL."""

from __future__ import annotations

import asyncio
import errno
import gc
import logging
import os
import signal
import sys
import threading
import warnings

import fsspec


def process_state() -> object:
    handlers = [signal.getsignal(number) for number in signal.valid_signals()]
    collector = gc.isenabled(), gc.get_threshold(), gc.get_freeze_count()
    logs = list(logging.root.handlers), logging.root.level
    return handlers, collector, logs, asyncio.get_event_loop_policy(), dict(os.environ)


warnings.filterwarnings("ignore", ".*(fork|event_loop_policy)", DeprecationWarning)
before = process_state()
fs, path = fsspec.url_to_fs(sys.argv[1])
left_open = fs.open(f"{path}/left open", "w")
left_open.write("before, ")
left_open.flush()
reading = fs.open(f"{path}/left open")
assert process_state() == before

if os.fork() == 0:
    assert reading.read() == b"before, "
    try:
        left_open.buffer.write(b"from the child")
    except OSError as error:
        fs.pipe_file(f"{path}/child", errno.errorcode[error.errno].encode())
    # The child runs its finalizers, none of which may touch the parent's connections.
    sys.exit(0)
assert os.wait()[1] == 0
left_open.write("after")


def outlive_the_main_thread() -> None:
    threading.main_thread().join()
    late, _ = fsspec.url_to_fs(sys.argv[1], skip_instance_cache=True)
    late.pipe_file(f"{path}/late", b"late")


threading.Thread(target=outlive_the_main_thread).start()
