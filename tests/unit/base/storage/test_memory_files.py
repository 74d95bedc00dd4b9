"""Files in memory, with and without the C library's function for them."""

from __future__ import annotations

import os
from types import SimpleNamespace

import pytest

from hdfsd.base.storage import memory_files
from hdfsd.base.storage.memory_files import create_memory_file, seal_size


@pytest.fixture(autouse=True, params=["new glibc", "old glibc"])
def _library(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    if request.param == "old glibc":
        old = SimpleNamespace(syscall=memory_files._LIBC.syscall)
        monkeypatch.setattr(memory_files, "_LIBC", old)


def test_a_sealed_file_can_be_written_but_not_resized() -> None:
    with open(create_memory_file("test"), "r+b", buffering=0) as file:
        assert not os.get_inheritable(file.fileno())
        seal_size(file.fileno(), 4)
        file.write(b"ab")
        for size in (3, 5):
            with pytest.raises(PermissionError):
                file.truncate(size)
        assert os.pread(file.fileno(), 10, 0) == b"ab\0\0"


def test_a_refusal_has_the_kernels_reason() -> None:
    with pytest.raises(OSError, match="Invalid argument"):
        create_memory_file("x" * 1000)
