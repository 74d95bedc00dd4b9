"""Real threads in a program that gevent has patched."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.slow  # The quick tests run without gevent.

FIRST_THREAD = """
import gevent.monkey

gevent.monkey.patch_all()

from gevent._hub_local import get_hub_if_exists
from hdfsd.client.fs.real_threads import start_thread

join = start_thread(lambda: None, "first")
assert get_hub_if_exists() is not None
join()
"""


def test_the_caller_has_its_hub_before_the_first_thread_makes_another() -> None:
    subprocess.run([sys.executable, "-c", FIRST_THREAD], check=True, timeout=PATIENCE_S)
