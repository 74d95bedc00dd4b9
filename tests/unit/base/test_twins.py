"""The mark of a restated rule costs nothing at run time."""

from __future__ import annotations

from unittest.mock import patch

from hdfsd.base.twins import TWINS, restated_in


def test_a_marked_function_is_recorded_and_not_wrapped() -> None:
    def rule() -> None: ...

    with patch.dict(TWINS):
        assert restated_in("writes::rename")(rule) is rule
        assert TWINS[rule] == ("writes::rename",)
