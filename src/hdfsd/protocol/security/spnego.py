"""Core. The headers of Kerberos over HTTP (RFC 4559), and texts without HTTP's credentials."""

from __future__ import annotations

import base64
import re
from collections.abc import Iterable

from hdfsd.base.errors import KerberosFailed

NEGOTIATE = "Negotiate"
SERVICE = "HTTP"
"""The first component of the principal of every web server."""
_SECRET = re.compile(
    r"""(\b(?:delegation|token)=)[^&\s'"]+
      | ((?:authorization|cookie|delegation-token)\s*:|\bnegotiate\ |hadoop\.auth=)[^\r\n]+""",
    re.IGNORECASE | re.VERBOSE,
)


def negotiate_header(token: bytes) -> str:
    """Returns the value of Authorization or WWW-Authenticate that carries a token of GSSAPI."""
    return f"{NEGOTIATE} {base64.b64encode(token).decode()}"


def negotiate_offer(headers: Iterable[str]) -> str:
    """Returns the one of a reply's WWW-Authenticate headers that is for SPNEGO, or ""."""
    return next((header for header in headers if header.lower().startswith("negotiate")), "")


def negotiate_token(header: str) -> bytes | None:
    """Returns the token in the value of Authorization or WWW-Authenticate. The token is empty in a
    challenge, and None for another scheme. Raises KerberosFailed."""
    scheme, _, rest = header.strip().partition(" ")
    if scheme.lower().removesuffix(",") != NEGOTIATE.lower():
        return None
    if scheme.endswith(","):
        return b""
    try:
        return base64.b64decode(rest.partition(",")[0].strip(), validate=True)
    except ValueError:
        raise KerberosFailed(f"the token after {NEGOTIATE} is not base64") from None


def without_secrets(text: str) -> str:
    """Hides the tokens, tickets and cookies in a text that quotes a URL or a header."""
    return _SECRET.sub(lambda found: f"{found[1] or found[2]}<redacted>", text)
