"""Adapter. Kerberos for HTTP clients: a ticket for a server, and the cookie that replaces it."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from typing import TYPE_CHECKING

from hdfsd.base.config.nameservices import WILDCARDS
from hdfsd.base.errors import KerberosFailed
from hdfsd.io import resolver
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of
from hdfsd.protocol.security.signed_cookie import NAME, cookie_in, fits_in_cookie
from hdfsd.protocol.security.spnego import SERVICE, negotiate_header, negotiate_token

if TYPE_CHECKING:
    from hdfsd.base.ports.login import KerberosContext
    from hdfsd.io.security.login import RealLogin

UNAUTHORIZED, FORBIDDEN = 401, 403


def is_challenge(status: int, authenticate: str) -> bool:
    """Returns whether a reply with this status and `negotiate_offer` asks for a ticket."""
    return status == UNAUTHORIZED and bool(authenticate)


class Ticket:
    """The credentials of one request, which a server accepts only once."""

    def __init__(self, context: KerberosContext, token: bytes) -> None:
        self.context = context
        self.headers = {"Authorization": negotiate_header(token)}

    def check(self, status: int, authenticate: str, *, was_asked: bool) -> None:
        """Verifies the server's token in the reply. A server that `was_asked` for the ticket must
        send its token unless it refuses. Raises KerberosFailed."""
        if token := negotiate_token(authenticate):
            self.context.step(token)
        if was_asked and status < 400 and not self.context.is_complete:
            raise KerberosFailed("the server has not proved its identity (mutual authentication)")


class Negotiation:
    """The credentials of one client. A server is named by its scheme, host and port."""

    def __init__(self, login: RealLogin) -> None:
        self._login = login
        self._cookies: dict[object, str] = {}

    def cookie_for(self, server: object) -> dict[str, str]:
        """Returns the header with the server's cookie, if there is one."""
        cookie = self._cookies.get(server)
        return {"Cookie": f'{NAME}="{cookie}"'} if cookie else {}

    def remember(self, server: object, status: int, set_cookies: Iterable[str]) -> None:
        """Keeps the cookie of a reply, or forgets the one that the server has refused."""
        if status == UNAUTHORIZED:
            self._cookies.pop(server, None)
        for cookie in filter(None, map(cookie_in, set_cookies)):
            if fits_in_cookie(cookie.replace("&", "")):
                self._cookies[server] = cookie

    def replaces(self, ticket: Ticket, status: int) -> bool:
        """Returns whether a checked reply has refused the ticket, and the next one will be new."""
        is_refused = status in (UNAUTHORIZED, FORBIDDEN) and not ticket.context.is_complete
        return is_refused and self._login.replaces_ticket(ticket.context)

    def ticket_for(self, host: str) -> Ticket:
        """Returns a ticket for HTTP/HOST, or else for the host's canonical name. This may wait for
        the KDC and the resolver. Raises KerberosFailed or ConnectFailed."""
        name = (resolver.full_name() if host in WILDCARDS else host).lower()
        try:
            return self._ticket(name)
        except KerberosFailed as error:
            if cause_of(error.message) is Cause.UNKNOWN_PRINCIPAL:
                with suppress(KerberosFailed, UnicodeError):
                    if (canonical := resolver.full_name(name).lower()) != name:
                        return self._ticket(canonical)
            raise

    def _ticket(self, host: str) -> Ticket:
        return Ticket(*self._login.initiate_now(f"{SERVICE}/{host}@", spnego=True))
