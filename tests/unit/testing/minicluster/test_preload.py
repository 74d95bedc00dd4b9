"""The launcher's imports leave the daemons the garbage collector that they need."""

from __future__ import annotations

import subprocess
import sys

PROGRAM = """
import gc, sys
from hdfsd.testing.minicluster.preload import preload

preload(["hdfsd.daemons.failover"])
print(gc.isenabled(), "kazoo" in sys.modules)
"""


def test_the_collector_runs_again_and_kazoo_is_loaded_on_demand() -> None:
    assert subprocess.check_output([sys.executable, "-c", PROGRAM], text=True) == "True False\n"
