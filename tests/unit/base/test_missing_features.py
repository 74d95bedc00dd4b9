"""Refused calls name the feature that they need."""

from __future__ import annotations

import pytest

from hdfsd.base.missing_features import FEATURES, is_missing, refusal
from hdfsd.daemons.web.webhdfs.operations import NAMES
from hdfsd.protocol.wire.packets import Op
from hdfsd.protocol.wire.services import PROTOCOLS


def test_every_listed_call_exists() -> None:
    methods = {name for protocol in PROTOCOLS.values() for name in protocol.methods}
    operations = {name for names in NAMES.values() for name in names} | {op.name for op in Op}
    listed = [name for names in FEATURES.values() for name in names.split()]
    assert set(listed) <= methods | operations
    assert len(set(listed)) == len(listed)


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("getFoo", "getFoo is not implemented in hdfsd; see docs/reference/coverage.md"),
        (
            "getBlockLocalPathInfo",
            "getBlockLocalPathInfo needs the legacy local block reader, which is not implemented in"
            " hdfsd; see docs/reference/coverage.md",
        ),
    ],
)
def test_texts(name: str, text: str) -> None:
    assert refusal(name) == text


def test_whether_a_call_is_missing() -> None:
    assert is_missing("getBlockLocalPathInfo")
    assert not is_missing("MKDIRS")
