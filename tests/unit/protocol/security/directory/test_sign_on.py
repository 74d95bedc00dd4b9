"""The tokens of single sign-on."""

from __future__ import annotations

import time
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web_logins import PUBLIC_KEY, SingleSignOn
from hdfsd.base.errors import AccessControl, ConfigError
from hdfsd.protocol.security.directory.sign_on import SignOnTokens
from tests.support.sign_on import PREFIX, bad_tokens, public_pem, sign_on_keys, token


def tokens(changes: dict[str, str] | None = None) -> SignOnTokens:
    conf = Configuration.parse([], sign_on_keys() | (changes or {}))
    return SignOnTokens(SingleSignOn.from_configuration(conf))


def test_a_token_is_valid_until_it_expires() -> None:
    cookies = f'a=b; hadoop-jwt="{token(exp=10)}"'
    assert tokens().user_in(cookies, 9999) == "alice"
    with pytest.raises(AccessControl, match="expired"):
        tokens().user_in(cookies, 10_000)


def test_bad_tokens_are_refused() -> None:
    for bad in (*bad_tokens().values(), "é.é.é"):
        with pytest.raises(AccessControl):
            tokens().user_in(f"hadoop-jwt={bad}", time.time_ns() // 10**6)


@pytest.mark.parametrize(
    "claims",
    [{"sub": None}, {"sub": ""}, {"sub": "a\n"}, {"exp": "9"}, {"exp": float("nan")}, {"nbf": 61}],
)
def test_bad_claims_are_refused(claims: dict[str, Any]) -> None:
    with pytest.raises(AccessControl):
        tokens().user_in(f"hadoop-jwt={token(**claims)}", 0)


def test_the_cookie_and_the_audiences_are_settings() -> None:
    own = tokens({f"{PREFIX}jwt.cookie.name": "sso", f"{PREFIX}expected.jwt.audiences": ""})
    assert own.user_in(f"sso={token(aud='any')}", 0) == "alice"
    assert own.user_in(f"hadoop-jwt={token()}", 0) is None


def test_the_key_may_lack_a_certificate() -> None:
    assert tokens({PUBLIC_KEY: public_pem().decode()}).user_in(f"hadoop-jwt={token()}", 0)
    with pytest.raises(ConfigError, match="has no RSA key"):
        tokens({PUBLIC_KEY: "/etc/knox.pem"})
