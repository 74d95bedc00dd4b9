"""Adapter. Asks a daemon what a kubelet's readiness probe asks."""

from __future__ import annotations

from urllib.error import HTTPError
from urllib.request import ProxyHandler, build_opener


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
