"""The headers of SPNEGO, and texts without credentials."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import KerberosFailed
from hdfsd.protocol.security.spnego import (
    negotiate_header,
    negotiate_offer,
    negotiate_token,
    without_secrets,
)


@pytest.mark.parametrize(
    ("header", "token"),
    [
        (negotiate_header(b"\xff\x00ticket"), b"\xff\x00ticket"),
        (" negotiate  YWJj ", b"abc"),
        ("Negotiate", b""),
        ("Negotiate, Basic realm=x", b""),
        ("Basic YWJj", None),
        ("", None),
    ],
)
def test_the_token_in_a_header(header: str, token: bytes | None) -> None:
    assert negotiate_token(header) == token


@pytest.mark.parametrize("text", ["YWJ", "YW!j", "ö", "\udc80"])
def test_a_token_that_is_not_base64(text: str) -> None:
    with pytest.raises(KerberosFailed, match="not base64"):
        negotiate_token(f"Negotiate {text}")


def test_the_offer_among_several() -> None:
    assert negotiate_offer(["Basic realm=x", "Negotiate YWJj"]) == "Negotiate YWJj"
    assert negotiate_offer(["PseudoAuth"]) == ""


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("/f?Delegation=SECRET&op=OPEN: cut", "/f?Delegation=<redacted>&op=OPEN: cut"),
        ("url='/?op=X&token=SECRET'", "url='/?op=X&token=<redacted>'"),
        ("Authorization: Negotiate SECRET", "Authorization:<redacted>"),
        ('Cookie: a=b; hadoop.auth="u=a&s=SECRET"\nnext', "Cookie:<redacted>\nnext"),
        ("X-Hadoop-Delegation-Token: SECRET", "X-Hadoop-Delegation-Token:<redacted>"),
        ("/f?op=GETDELEGATIONTOKEN&renewer=a", "/f?op=GETDELEGATIONTOKEN&renewer=a"),
    ],
)
def test_credentials_are_hidden(text: str, shown: str) -> None:
    assert without_secrets(text) == shown
