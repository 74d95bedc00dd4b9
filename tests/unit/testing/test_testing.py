"""The reference page names everything that hdfsd.testing makes public."""

from __future__ import annotations

import inspect
import re
from pathlib import Path

import pytest

from hdfsd import testing

PAGE = (Path(__file__).parents[3] / "docs/reference/testing-api.md").read_text()


@pytest.mark.parametrize("name", testing.__all__)
def test_the_reference_has_each_class_with_its_members(name: str) -> None:
    public = getattr(testing, name)
    names = {name, *vars(public), *inspect.signature(testing.Cluster).parameters}
    documented = set(re.findall(r"\w+", " ".join(re.findall("`(.+?)`", PAGE))))
    assert {name for name in names if not name.startswith("_")} - documented == set()
