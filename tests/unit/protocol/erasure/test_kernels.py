from __future__ import annotations

import platform
import subprocess
import sys

import pytest

from hdfsd.protocol.erasure.kernels import NumpyKernel, chosen


@pytest.mark.skipif(platform.machine() not in ("x86_64", "aarch64"), reason="pyeclib has no wheel")
def test_the_pinned_wheel_has_isal_where_it_is_expected() -> None:
    assert not isinstance(chosen(), NumpyKernel)


def test_an_import_loads_no_library() -> None:
    code = "import sys, hdfsd.protocol.erasure.coder\n"
    code += "print({'cffi', 'numpy', 'pyeclib'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "set()\n"
