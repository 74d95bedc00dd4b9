"""Core. The URL that a client has requested, for redirects to the same server."""

from __future__ import annotations

from hdfsd.base.ports.http import HttpRequest

FORWARDED = "x-forwarded-proto"
"""The header in which a load balancer that terminates TLS reports the client's scheme."""


def url_without(request: HttpRequest, *names: str, keep_query: bool = False, more: str = "") -> str:
    """Returns the request's URL without its query, or with `keep_query`, without only the
    parameters in `names`. `more` is put in front of the remaining parameters."""
    forwarded = request.headers.get(FORWARDED, "").lower()
    is_secure = request.secure or forwarded == "https"
    url = (
        f"{'https' if is_secure else 'http'}://{request.headers.get('host', '')}{request.raw_path}"
    )
    kept = [part for part in request.query_text.split("&") if part] if keep_query else []
    kept = [part for part in kept if part.partition("=")[0].lower() not in names]
    query = "&".join([*filter(None, (more,)), *kept])
    return f"{url}?{query}" if query else url
