"""Core. Verifies the JSON web tokens of single sign-on, which Apache Knox puts into a cookie."""

from __future__ import annotations

import base64
import re
from typing import Any

from hdfsd.base.config.http.web_logins import PUBLIC_KEY, SingleSignOn
from hdfsd.base.errors import AccessControl, ConfigError
from hdfsd.protocol.security.directory.passwords import is_user_name

ALGORITHMS = ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512")
"""The accepted signatures. With a symmetric one, the public key would be enough to sign."""
SKEW_MS = 60_000
"""How far the provider's clock may be ahead, for the beginning of a token's validity."""


class SignOnTokens:
    def __init__(self, settings: SingleSignOn) -> None:
        """Reads the provider's key. Raises ConfigError."""
        self._settings = settings
        self._key = _rsa_key(settings.public_key)

    def user_in(self, cookies: str, wall_ms: int) -> str | None:
        """Returns the user whose token is in a Cookie header, or None if it has no token. Raises
        AccessControl if the token is not valid."""
        import jwt

        pairs = (cookie.strip().partition("=") for cookie in cookies.split(";"))
        token = next((text for name, _, text in pairs if name == self._settings.cookie_name), "")
        if not token:
            return None
        audiences = self._settings.audiences
        try:
            encoded = token.strip('"').encode("ascii", "replace")
            named = jwt.get_unverified_header(encoded).get("alg")
            claims = jwt.decode(
                encoded,
                jwt.Key.load(self._key, named if named in ALGORITHMS else ALGORITHMS[0]),
                algorithms=list(ALGORITHMS),
                audience=audiences or None,
                # The times are compared below, with the caller's clock.
                options={
                    "verify_aud": bool(audiences),
                    "verify_exp": False,
                    "verify_nbf": False,
                    "verify_iat": False,
                },
            )
        except jwt.PyJWTError as error:
            reason = type(error).__name__  # The message may repeat parts of the token.
            raise AccessControl(f"The token of single sign-on is not valid: {reason}") from None
        if "exp" in claims and not wall_ms < _time_ms(claims["exp"]):
            raise AccessControl("The token of single sign-on has expired")
        if "nbf" in claims and not _time_ms(claims["nbf"]) <= wall_ms + SKEW_MS:
            raise AccessControl("The token of single sign-on is not valid yet")
        user = claims.get("sub")
        if not isinstance(user, str) or not is_user_name(user):
            raise AccessControl("The token of single sign-on names no user")
        return user

    def is_browser(self, user_agent: str) -> bool:
        agent = user_agent.lower()
        return bool(agent) and not any(one.lower() in agent for one in self._settings.non_browsers)

    def login_url(self, original_url: str) -> str:
        """Returns the provider's page that leads back to a URL. Knox expects that URL unescaped."""
        url = self._settings.provider_url
        return f"{url}{'&' if '?' in url else '?'}originalUrl={original_url}"


def _time_ms(seconds: object) -> float:
    if not isinstance(seconds, int | float):
        raise AccessControl("The token of single sign-on has a time that is not a number")
    return seconds * 1000


def _rsa_key(text: str) -> Any:
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPublicKey
    from cryptography.hazmat.primitives.serialization import load_der_public_key
    from cryptography.x509 import load_der_x509_certificate

    key: object
    try:
        content = base64.b64decode(re.sub("-----[A-Z ]+-----", "", text))
        try:
            key = load_der_x509_certificate(content).public_key()
        except ValueError:
            key = load_der_public_key(content)
    except ValueError, UnsupportedAlgorithm:
        key = None
    if not isinstance(key, RSAPublicKey):
        raise ConfigError(
            f"{PUBLIC_KEY} has no RSA key: write the provider's certificate, which is the text"
            " between BEGIN CERTIFICATE and END CERTIFICATE"
        )
    return key
