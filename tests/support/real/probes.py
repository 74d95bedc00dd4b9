"""Adapter. Asks a daemon for its readiness, as a kubelet does, or for a bean."""

from __future__ import annotations

import json
from ssl import SSLContext
from typing import Any
from urllib.error import HTTPError
from urllib.request import ProxyHandler, build_opener, urlopen

from tests.support.waiting import PATIENCE_S


def ask_readiness(url: str) -> tuple[bool, str]:
    """Returns whether the daemon at this web address is ready, and its status."""
    try:
        with build_opener(ProxyHandler({})).open(f"{url}/isReady", timeout=60) as page:
            return True, page.read().decode()
    except HTTPError as refusal:
        with refusal:
            if refusal.code != 503:
                raise
            return False, refusal.read().decode()
    except OSError as error:
        return False, str(error)


def bean_at(url: str, query: str, tls: SSLContext | None = None) -> dict[str, Any]:
    """Returns the first matching bean of the daemon at this web address. The result is empty if
    none matches, as while the daemon starts."""
    with urlopen(f"{url}/jmx?qry={query}", timeout=PATIENCE_S, context=tls) as answer:
        return next(iter(json.load(answer)["beans"]), {})
