import os
import subprocess
import sys
from pathlib import Path

import pytest

from hdfsd import __version__
from hdfsd.base import native

SHOW = "from hdfsd.base import native; print(native.AVAILABLE, native.WHY_MISSING)"


def output_of(code: str, switch: str) -> str:
    environment = {**os.environ, "HDFSD_NATIVE": switch}
    return subprocess.check_output([sys.executable, "-c", code], env=environment, text=True)


@pytest.mark.usefixtures("extension")
def test_the_extension_has_the_version_of_the_package() -> None:
    assert __version__ == native.extension.VERSION


@pytest.mark.usefixtures("extension")
def test_a_variable_turns_it_off() -> None:
    assert output_of(SHOW, "0") == "False HDFSD_NATIVE=0 turns it off\n"


def test_an_installation_without_it_knows_why() -> None:
    without = "import sys; sys.modules['hdfsd.base._native'] = None"
    assert output_of(f"{without}; {SHOW}", "").startswith("False this installation was built")


@pytest.mark.soak
@pytest.mark.usefixtures("extension")
def test_loom_finds_no_race_between_the_loop_and_its_helpers() -> None:
    models = Path(__file__).parents[3] / "native/models"
    output = subprocess.check_output(["cargo", "test", "--locked", "--lib"], cwd=models, text=True)
    assert "ok. 2 passed" in output
