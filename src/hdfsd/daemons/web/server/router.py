"""Driver. Finds the handler of an HTTP request in a table of paths; every daemon uses it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.daemons.web.server.text_responses import OPTIONS, text_with_reason


@dataclass(frozen=True, slots=True)
class Route:
    handler: Handler
    read_only: bool = True
    """Whether methods other than GET and HEAD are refused. If not, the handler checks the
    method."""
    with_subpaths: bool = False
    """Whether paths below this one are served too."""


async def _not_found(request: HttpRequest) -> HttpResponse:
    return text_with_reason(404, f"nothing at {request.path}")


class Router:
    """The handler of an HTTP address."""

    def __init__(
        self, routes: Mapping[str, Route], *, otherwise: Route = Route(_not_found)
    ) -> None:
        """Creates a router in which `otherwise` serves the paths that are not in `routes`."""
        self._routes = routes
        self._otherwise = otherwise

    async def handle(self, request: HttpRequest) -> HttpResponse:
        route = self._find(request.path)
        if route.read_only and request.method == "OPTIONS":
            return OPTIONS
        if route.read_only and request.method not in ("GET", "HEAD"):
            return text_with_reason(405, "only GET is served here")
        return await route.handler(request)

    def _find(self, path: str) -> Route:
        if path in self._routes:
            return self._routes[path]
        for parent, route in self._routes.items():
            if route.with_subpaths and path.startswith(f"{parent}/"):
                return route
        return self._otherwise
