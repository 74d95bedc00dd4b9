from __future__ import annotations

import pytest

from hdfsd.protocol.security.keystores.rc2 import decrypted


@pytest.mark.parametrize(
    ("key", "plain", "sealed"),
    [
        ("ffffffffffffffff", "ffffffffffffffff", "278b27e42e2f0d49"),
        ("3000000000000000", "1000000000000001", "30649edf9be7d2c2"),
    ],
)
def test_the_examples_of_rfc_2268(key: str, plain: str, sealed: str) -> None:
    assert decrypted(bytes.fromhex(key), bytes(8), bytes.fromhex(sealed)).hex() == plain
