"""A DataNode's call has no effect after newer ones have overtaken it."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.call_order import CALL_IDS, Origin, is_late

OLD, NEW = object(), object()
KNOWN = Origin(b"running", 10, NEW)


@pytest.mark.parametrize(
    ("call", "as_report", "as_registration"),
    [
        (Origin(b"running", 11, NEW), False, False),
        (Origin(b"running", 9, NEW), False, False),
        (Origin(b"running", 11, OLD), False, False),
        (Origin(b"running", 10, OLD), False, False),
        (Origin(b"running", 9, OLD), True, True),
        (Origin(b"running", CALL_IDS - 1, OLD), True, True),
        (Origin(b"another", 11, OLD), True, False),
        (Origin(b"another", 1, OLD), True, False),
    ],
)
def test_the_ids_decide(call: Origin, as_report: bool, as_registration: bool) -> None:
    assert is_late(call, KNOWN) is as_report
    assert is_late(call, KNOWN, registers=True) is as_registration
    assert not is_late(call, None)


def test_call_ids_may_wrap_around() -> None:
    assert not is_late(Origin(b"running", 0, NEW), Origin(b"running", CALL_IDS - 1, OLD))
