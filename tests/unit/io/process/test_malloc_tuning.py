"""Freed memory is returned to the operating system."""

from __future__ import annotations

import platform
import subprocess
import sys

import pytest

RESIDENT = """
def resident_kib():
    with open("/proc/self/statm") as statm:
        return int(statm.read().split()[1]) * 4
"""
PROGRAM = """
import sys
from hdfsd.io.process.malloc_tuning import return_large_blocks

if sys.argv[1] == "returned":
    return_large_blocks()
# One block that is freed makes glibc keep blocks of its size for reuse.
bytes(1 << 20)
bytes(1 << 20)
before = resident_kib()
blocks = [b"x" * (1 << 20) for _ in range(32)]
last = blocks.pop()
del blocks
print(resident_kib() - before)
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="of glibc")
def test_large_blocks_do_not_stay() -> None:
    def kept_kib(how: str) -> int:
        command = [sys.executable, "-c", RESIDENT + PROGRAM, how]
        return int(subprocess.run(command, capture_output=True, text=True, check=True).stdout)

    assert kept_kib("returned") < 4096 < kept_kib("kept")


SCATTERED = """
from hdfsd.io.process.malloc_tuning import return_free_pages

blocks = [b"x" * (64 << 10) for _ in range(512)][63::64]
before = resident_kib()
return_free_pages()
print(before - resident_kib())
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="of glibc")
def test_pages_between_small_blocks_are_returned() -> None:
    assert int(subprocess.check_output([sys.executable, "-c", RESIDENT + SCATTERED])) > 16 << 10
