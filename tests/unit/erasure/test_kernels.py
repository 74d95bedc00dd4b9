from __future__ import annotations

import platform
import subprocess
import sys
from collections.abc import Sequence

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.erasure.kernels import LOADERS, Bytes, Kernel, chosen, first_working
from hdfsd.erasure.matrices import Matrix


class WrongAtTheEnd:
    def multiply(self, matrix: Matrix, inputs: Sequence[Bytes]) -> list[bytearray]:
        outputs = LOADERS["numpy"]().multiply(matrix, inputs)
        outputs[-1][-1] ^= 1
        return outputs


def absent() -> Kernel:
    raise OSError("no such library")


def test_absent_and_wrong_back_ends_are_passed_over(caplog: pytest.LogCaptureFixture) -> None:
    loaders = {"absent": absent, "wrong": WrongAtTheEnd}
    assert first_working({**loaders, "numpy": LOADERS["numpy"]})[0] == "numpy"
    assert "does not use wrong" in caplog.text
    with pytest.raises(IOFault, match="tried absent, wrong"):
        first_working(loaders)


@pytest.mark.skipif(platform.machine() not in ("x86_64", "aarch64"), reason="pyeclib has no wheel")
def test_the_pinned_wheel_has_isal_where_it_is_expected() -> None:
    assert chosen()[0] == "ISA-L of pyeclib"


def test_an_import_loads_no_library() -> None:
    code = "import sys, hdfsd.erasure.coder; print({'cffi', 'numpy', 'pyeclib'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "set()\n"
