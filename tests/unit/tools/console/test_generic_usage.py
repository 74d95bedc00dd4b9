"""The generic options that help texts and completion name."""

from __future__ import annotations

import pytest

from hdfsd.io.site import generic_options
from hdfsd.tools.console.generic_usage import GENERIC


@pytest.mark.parametrize("name", GENERIC)
def test_every_generic_option_is_taken_out_with_its_value(name: str) -> None:
    assert generic_options([name, "hdfs://a=b", "-ls"]).rest == ["-ls"]
