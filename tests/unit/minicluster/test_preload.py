"""The launcher's imports leave the daemons the garbage collector that they need."""

from __future__ import annotations

import os
import subprocess
import sys

PROGRAM = """
import gc, os, sys
from hdfsd.minicluster.preload import preload

preload(["hdfsd.daemons.failover"])
print(gc.isenabled(), "kazoo" in sys.modules, os.environ["SSL_CERT_FILE"])
"""


def test_the_collector_runs_again_and_kazoo_is_loaded_on_demand() -> None:
    variables = os.environ | {"SSL_CERT_FILE": "kept"}
    printed = subprocess.check_output([sys.executable, "-c", PROGRAM], text=True, env=variables)
    assert printed == "True False kept\n"
