"""Adapter. Runs one part for one side, in mount, network and process namespaces of its own.

However the part ends, the kernel then removes its processes, mounts, devices and TCP settings.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

from bench.dense import delay, replicas, streams
from bench.dense.datanode import Site
from bench.dense.meter import Meter
from bench.dense.namenode import ScriptedNameNode
from bench.report.machine_facts import ROOT

PARTS = {"replicas": replicas.measure, "streams": streams.measure, "delay": delay.measure}
DESCRIPTORS = 20_000
ISOLATED = (
    *("setpriv", "--pdeathsig", "KILL", "unshare", "--mount", "--net", "--pid", "--fork"),
    *("--propagation", "slave", "--mount-proc", "--kill-child"),
)


def figures_of(side: str, part: str, size: int, kept: Path) -> dict[str, float]:
    """Returns the figures that the directory has, and measures them first if it has none."""
    result = kept / f"{side}-{part}-{size}.json"
    if result.exists():
        print(f"Reusing {result}", flush=True)
    else:
        program = f"import sys, {__name__} as parts; parts._measure(*sys.argv[1:])"
        with tempfile.TemporaryDirectory(dir=kept) as directory:
            arguments = side, part, str(size), directory, result
            command = [*ISOLATED, sys.executable, "-c", program, *arguments]
            if subprocess.run(command, cwd=ROOT, check=False).returncode:
                for log in Path(directory).glob("*/log"):
                    print(f"--- {log}\n{log.read_text()[-3000:]}", file=sys.stderr)
                raise SystemExit(f"the part {part} has failed for {side}")
    return dict(json.loads(result.read_text()))


def _measure(side: str, part: str, size: str, directory: str, result: str) -> None:
    """Runs as the first process of the new namespaces."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    site = Site(side, ScriptedNameNode(), Path(directory), Path(result).parent)
    site.data.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=24g", "data", site.data], check=True)
    meter = Meter(side)
    PARTS[part](site, meter, int(size))
    Path(result).write_text(json.dumps(meter.figures, indent=1))
