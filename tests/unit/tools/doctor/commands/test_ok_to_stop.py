"""Wrong use of `hdfsd ok-to-stop` is never a yes."""

from __future__ import annotations

import pytest

from hdfsd.tools.doctor.commands.ok_to_stop import main


@pytest.mark.parametrize(
    "words",
    [[], [""], ["a", "--wait"], ["a", "--wait", "nan"], ["a", "--timeout", "0"], ["a", "-x"]],
)
def test_wrong_arguments(words, capsys):
    assert main(words) == 3
    assert capsys.readouterr().err.startswith("hdfsd ok-to-stop: ")
