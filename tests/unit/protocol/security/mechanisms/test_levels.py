"""The choice of a protection level."""

import pytest

from hdfsd.base.config.protection.security import Protection
from hdfsd.base.errors import SaslFailed
from hdfsd.protocol.security.mechanisms.levels import strongest_common

AUTHENTICATION, INTEGRITY, PRIVACY = Protection


def test_the_strongest_common_level_wins() -> None:
    assert strongest_common([AUTHENTICATION, INTEGRITY], Protection, "key") is INTEGRITY


def test_without_a_common_level_the_error_names_both_sides_and_the_key() -> None:
    with pytest.raises(SaslFailed, match="has integrity and the server privacy; give the_key a"):
        strongest_common([INTEGRITY], [PRIVACY], "the_key")
