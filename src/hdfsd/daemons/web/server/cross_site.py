"""Core. Requests that browsers send for pages of other web sites: which replies those pages may
read, and which requests are refused because a user may not know of them.

Rules and texts are those of Hadoop's CrossOriginFilter and RestCsrfPreventionFilter.
"""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.config.http.web import CrossOriginSettings, CsrfSettings
from hdfsd.base.ports.http import HttpRequest

CSRF_REFUSAL = "Missing Required Header for CSRF Vulnerability Protection"


def is_forged(settings: CsrfSettings, request: HttpRequest) -> bool:
    """Returns whether a browser may have sent this request for another web site. The answer must
    then be 400, with CSRF_REFUSAL."""
    if not settings.enabled or request.method in settings.ignored_methods:
        return False
    if settings.header.lower() in request.headers:
        return False
    agent = request.headers.get("user-agent", "")
    return any(browser.fullmatch(agent) for browser in settings.browsers)


def cross_origin_headers(settings: CrossOriginSettings, request: HttpRequest) -> Mapping[str, str]:
    """Returns the CORS headers by which a browser decides whether a page may read the response."""
    origin = request.headers.get("origin", "").strip()
    if not settings.enabled or not origin or not _is_allowed(settings, request, origin):
        return {}
    return {
        "Access-Control-Allow-Origin": origin,
        "Access-Control-Allow-Credentials": "true",
        "Access-Control-Allow-Methods": ",".join(settings.methods),
        "Access-Control-Allow-Headers": ",".join(settings.headers),
        "Access-Control-Max-Age": settings.max_age,
    }


def _is_allowed(settings: CrossOriginSettings, request: HttpRequest, origin: str) -> bool:
    if settings.origins and not any(
        pattern.fullmatch(part) for part in origin.split() for pattern in settings.origins
    ):
        return False
    method = request.headers.get("access-control-request-method")
    if method is not None and method not in settings.methods:
        return False
    wanted = request.headers.get("access-control-request-headers")
    if wanted is None:
        return True
    allowed = {name.lower() for name in settings.headers}
    return all(name.strip().lower() in allowed for name in wanted.split(","))
