"""Core. The cookie `hadoop.auth`, which stands for a user name or a ticket in later requests.

Format and signature are those of Hadoop's AuthToken and Signer, so servers of both kinds that
share a secret accept each other's cookies.
"""

from __future__ import annotations

import base64
import copy
import hashlib
import hmac
import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

NAME = "hadoop.auth"
TYPE = "simple-dt"
"""The token type that Hadoop's HttpFS uses for user names that are accepted without proof."""
_SIGNATURE = "&s="
_COOKIE = re.compile(r'(?:^|[;,])\s?hadoop\.auth="?([^";]*)')
_TOKEN = re.compile(
    r"u=(?P<user>[^&]+)&p=(?P<principal>[^&]+)&t=(?P<type>[^&]+)"
    r"(?:&i=(?P<idle_ms>[0-9]{1,18}))?&e=(?P<expires_ms>[0-9]{1,18})"
)
Secrets = Callable[[], Sequence[bytes]]
"""A source of secrets that change. The first one signs new cookies, and all are accepted."""


class Names(NamedTuple):
    user: str
    principal: str


def fits_in_cookie(name: str) -> bool:
    return name.isascii() and name.isprintable() and set(name).isdisjoint('&";\\')


def cookie_in(header: str) -> str:
    """Returns the value of the cookie in a Cookie or Set-Cookie header; "" if it has none."""
    found = _COOKIE.search(header)
    return found[1] if found else ""


class CookieSigner:
    """The signer and verifier of cookies. All servers behind one address need the same secret."""

    def __init__(
        self,
        secret: bytes | Secrets,
        *,
        validity_ms: int,
        domain: str | None = None,
        kind: str = TYPE,
    ) -> None:
        """Creates a signer that accepts only cookies of this `kind` of authentication."""
        self._secrets: Secrets = (lambda: [secret]) if isinstance(secret, bytes) else secret
        self._validity_ms = validity_ms
        self._domain = f"; Domain={domain}" if domain else ""
        self._kind = kind

    def of_kind(self, kind: str) -> CookieSigner:
        """Returns a signer with the same secret for the cookies of another kind of login."""
        other = copy.copy(self)
        other._kind = kind
        return other

    def cookie(self, user: str, wall_ms: int, principal: str = "", *, secure: bool = False) -> str:
        """Returns the value of the Set-Cookie header for names that pass `fits_in_cookie`. Clients
        send a `secure` cookie only through TLS."""
        token = f"u={user}&p={principal or user}&t={self._kind}&e={wall_ms + self._validity_ms}"
        signature = _sign(self._secrets()[0], token)
        return f'{NAME}="{token}{_SIGNATURE}{signature}"{self._attributes(secure)}'

    @property
    def no_cookie(self) -> str:
        """Returns the value of Set-Cookie that deletes the cookie."""
        return f"{NAME}={self._attributes(secure=False)}"

    def _attributes(self, secure: bool) -> str:
        return f"; Path=/{self._domain}{'; Secure' if secure else ''}; HttpOnly"

    def user_of(self, header: str, wall_ms: int) -> str | None:
        """Returns the user in a request's Cookie header, or None if it has no valid cookie."""
        names = self.names_of(header, wall_ms)
        return None if names is None else names.user

    def names_of(self, header: str, wall_ms: int) -> Names | None:
        """Returns the names in a request's Cookie header, or None if it has no valid cookie."""
        token, _, signature = cookie_in(header).rpartition(_SIGNATURE)
        parsed = _TOKEN.fullmatch(token)
        if parsed is None or parsed["type"] != self._kind:
            return None
        if min(int(ms) for ms in parsed.group("idle_ms", "expires_ms") if ms) <= wall_ms:
            return None
        given = signature.encode("utf-8", "replace")
        is_ours = any(hmac.compare_digest(_sign(s, token).encode(), given) for s in self._secrets())
        return Names(parsed["user"], parsed["principal"]) if is_ours else None


def _sign(secret: bytes, token: str) -> str:
    data = token.encode("utf-8", "surrogatepass")
    return base64.b64encode(hmac.digest(secret, data, hashlib.sha256)).decode()
