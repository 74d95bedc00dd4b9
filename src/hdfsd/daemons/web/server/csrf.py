"""Core. Distinguishes requests that a page of another site sent from those that the user meant to
send.

A browser sends a GET for any page that embeds or links it, so a change needs a POST whose `Origin`
is this address. Fetch metadata alone would not do: browsers send it only to HTTPS and to localhost.
Programs such as curl and Hadoop's `daemonlog` serve no foreign pages, and may use GET.
"""

from __future__ import annotations

import re
from collections.abc import Mapping

_BROWSERS = re.compile("Mozilla|Opera")
"""The beginnings of browsers' user agents, as in Hadoop's RestCsrfPreventionFilter."""


def may_change(method: str, headers: Mapping[str, str]) -> bool:
    """Returns whether a request may change anything. `headers` have names in lower case."""
    if is_foreign(headers):
        return False
    if "origin" in headers:
        return method == "POST"
    return "sec-fetch-site" not in headers and not _BROWSERS.match(headers.get("user-agent", ""))


def is_foreign(headers: Mapping[str, str]) -> bool:
    """Returns whether a browser reports that a page of another site sent the request."""
    site, origin = headers.get("sec-fetch-site"), headers.get("origin")
    if site is not None:
        return site in ("cross-site", "same-site")
    if origin is None:
        return False
    shown = origin.partition("://")[2].lower()
    return not shown or shown != headers.get("host", "").lower()
