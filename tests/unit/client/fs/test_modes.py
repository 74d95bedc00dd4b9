"""Modes for chmod as Hadoop's shell interprets them."""

from __future__ import annotations

import pytest

from hdfsd.base.globs import PatternError
from hdfsd.client.fs.modes import ModeChange, permission_text

# (mode, permission before, is a directory, permission after), recorded from Hadoop 3.4.1
MODES = [
    ("755", 0o644, False, 0o755),
    ("1777", 0o755, True, 0o1777),
    ("0755", 0o1777, True, 0o755),
    ("755", 0o1777, True, 0o755),
    ("+0755", 0o600, False, 0o755),
    ("u+x", 0o644, False, 0o744),
    ("a-w", 0o666, False, 0o444),
    ("+x", 0o644, False, 0o755),
    ("=r", 0o777, False, 0o444),
    ("u+x,g-r,o=w", 0o644, False, 0o702),
    ("go=", 0o644, False, None),
    ("a+X", 0o644, False, 0o644),
    ("a+X", 0o644, True, 0o755),
    ("a+X", 0o744, False, 0o755),
    ("a+rX,o-w", 0o702, False, 0o750),
    ("+t", 0o755, True, 0o1755),
    ("-t", 0o1755, True, 0o755),
    ("u+t", 0o755, True, 0o755),
    ("o=rx", 0o1777, True, 0o775),
    ("ug+rw,o-rwx", 0o444, False, 0o660),
    ("u+-x", 0o755, False, 0o655),
]


@pytest.mark.parametrize(("text", "before", "is_directory", "after"), MODES)
def test_modes(text: str, before: int, is_directory: bool, after: int | None) -> None:
    if after is None:
        with pytest.raises(PatternError):
            ModeChange.parse(text)
    else:
        assert ModeChange.parse(text).apply(before, is_directory) == after


@pytest.mark.parametrize("text", ["", "zz", "88", "7777", "u+z", "u+x,,g+x", "2755"])
def test_modes_that_are_none(text: str) -> None:
    with pytest.raises(PatternError, match="does not match the expected pattern"):
        ModeChange.parse(text)


def test_permission_text() -> None:
    shown = [permission_text(mode) for mode in (0o755, 0, 0o1777, 0o1776, 0o640)]
    assert shown == ["rwxr-xr-x", "---------", "rwxrwxrwt", "rwxrwxrwT", "rw-r-----"]
