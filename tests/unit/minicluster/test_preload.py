"""The launcher's imports leave the daemons the environment and the collector that they need."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from hdfsd.minicluster.preload import TRUSTED_FILE

PROGRAM = """
import gc, os, sys
from hdfsd.minicluster.preload import TRUSTED_FILE, preload

preload(["hdfsd.daemons.failover"])
print(os.environ.get(TRUSTED_FILE), gc.isenabled(), "kazoo" in sys.modules)
"""


@pytest.mark.parametrize("trusted", [None, "authorities.pem"])
def test_daemons_trust_what_the_user_does_and_load_kazoo_on_demand(trusted: str | None) -> None:
    environment = {key: value for key, value in os.environ.items() if key != TRUSTED_FILE}
    if trusted is not None:
        environment[TRUSTED_FILE] = trusted
    printed = subprocess.check_output([sys.executable, "-c", PROGRAM], env=environment, text=True)
    assert printed == f"{trusted} True False\n"
