"""Adapter. Leaves files open, as a client does that dies while it appends to them."""

from __future__ import annotations

import json
import sys
from collections.abc import Mapping
from pathlib import Path

from tests.support.real.processes import Processes

APPENDER = """
import json, sys, time
from hdfsd.fsspec import HdfsdFileSystem
fs = HdfsdFileSystem(conf_dir=sys.argv[1])
files = [(fs.open(path, "ab"), text) for path, text in json.loads(sys.argv[2]).items()]
for file, text in files:
    if text:
        file.write(text.encode())
        file.flush()
print("appended", flush=True)
time.sleep(600)
"""


def append_and_die(processes: Processes, conf: Path, texts: Mapping[str, str]) -> None:
    """Appends a text to each path and flushes it. Then the writer is killed."""
    appender = processes.start(
        "appender", [sys.executable, "-c", APPENDER, conf, json.dumps(texts)]
    )
    appender.wait_for_output("appended")
    appender.kill()
