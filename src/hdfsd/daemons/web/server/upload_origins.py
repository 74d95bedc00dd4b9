"""Driver. Decides from which web pages a browser may upload files to a DataNode.

These are the pages of the NameNodes, and of sites that hadoop.http.cross-origin.* allows. Hadoop's
DataNodes allow uploads from every site, so any site could replace files in the name of its
visitors.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest
from hdfsd.client.gateway.known_namenodes import known_as
from hdfsd.daemons.web.server.cross_site import cross_origin_headers
from hdfsd.protocol.rpc.access.impersonation import AddressesOf

DEFAULT_PORTS = {"http": 80, "https": 443}


class UploadOrigins:
    def __init__(
        self, settings: WebHdfsSettings, pages: Collection[Address], addresses_of: AddressesOf
    ) -> None:
        """Creates the check. `pages` are the addresses of the NameNodes' web pages."""
        self._settings = settings
        self._pages = pages
        self._addresses_of = addresses_of

    async def headers(self, request: HttpRequest) -> Mapping[str, str]:
        """Returns the headers for a browser that asks (OPTIONS) whether it may send a file."""
        origin = request.headers.get("origin")
        allowed = cross_origin_headers(self._settings.cross_origin, request)
        if origin is not None and not allowed and not await self._is_ours(origin):
            return {}
        # Hadoop's DataNodes allow only the first of these headers.
        names = ("accept", self._settings.csrf.header)
        return {
            "Access-Control-Allow-Origin": "*",
            "Access-Control-Allow-Headers": ",".join(names[: 1 + self._settings.csrf.enabled]),
            "Access-Control-Allow-Methods": "PUT",
            "Access-Control-Max-Age": "1728000",
        }

    async def _is_ours(self, origin: str) -> bool:
        scheme, _, place = origin.partition("://")
        try:
            shown = Address.parse(place, DEFAULT_PORTS.get(scheme))
        except ValueError:
            return False
        return await known_as(shown, self._pages, self._addresses_of) is not None
