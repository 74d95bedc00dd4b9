"""Driver. WebHDFS of a NameNode: each operation becomes calls to its own client service.

So the same checks apply as to any client: HA state, permissions, durability before the reply. With
Kerberos, the caller has a ticket or a token; otherwise it names itself, as in an RPC.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from email.utils import formatdate
from functools import lru_cache
from typing import Any

from hdfsd.base.config.http.web import WebHdfsSettings
from hdfsd.base.errors import ObserverRetryOnActive, RemoteFault, StandbyError
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.base.ports.login import Login
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.tokens import Token
from hdfsd.daemons.web.server.cross_site import CSRF_REFUSAL, cross_origin_headers, is_forged
from hdfsd.daemons.web.server.csrf import is_foreign
from hdfsd.daemons.web.server.page_access import cookie_of, user_in_cookie
from hdfsd.daemons.web.server.proven_callers import caller_with_token
from hdfsd.daemons.web.server.text_responses import text_with_reason
from hdfsd.daemons.web.webhdfs.direct_listings import DirectListings
from hdfsd.daemons.web.webhdfs.execute import (
    carried_out,
    client_names,
    in_startup,
    listing_by,
    refusal,
)
from hdfsd.daemons.web.webhdfs.operations import NAMES, Rules, given_by, understood, with_proof
from hdfsd.daemons.web.webhdfs.parameters import ParameterRules
from hdfsd.daemons.web.webhdfs.query import Given
from hdfsd.daemons.web.webhdfs.steps import AnyDataNode, ListRows, Page, Surroundings
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.security.sasl import TokenOwner
from hdfsd.protocol.security.tokens.delegation import require_password
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

METHODS = "GET, HEAD, PUT, POST, DELETE, OPTIONS"
_CLIENT_METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods


def _no_datanode(client: str, excluded: Collection[str]) -> None:
    """Finds no DataNode. This is used until the NameNode has its registry of DataNodes."""


class WebHdfs:
    """The handler of the paths below /webhdfs/v1."""

    def __init__(
        self,
        policy: CallPolicy,
        settings: WebHdfsSettings,
        *,
        clock: Clock,
        dice: Dice,
        login: Login | None = None,
        ha: bool = False,
    ) -> None:
        """Creates the handler. `policy` is that of the NameNode's RPC servers, and `login` has the
        rules for the names of tokens' owners."""
        self._ha = ha
        self._short_name = str if login is None else login.short_name
        self._policy = policy
        self._settings = settings
        self._rules = Rules(
            ParameterRules(settings.user_pattern, settings.acl_pattern),
            settings.homes,
            settings.anybody,
        )
        self._clock = clock
        self._client_names = client_names(dice)
        self.name_for_datanodes = ""
        """The name by which DataNodes address this NameNode: its nameservice, or its address
        without HA."""
        self.token_service = ""
        """The address of this NameNode's RPC server, as new tokens name it."""
        self.any_datanode: AnyDataNode = _no_datanode
        """The function that chooses the DataNode that a client sends a new file to."""
        self.awaits_recovery: Callable[[int], bool] = lambda block_id: False
        """A function that returns whether a block under construction awaits recovery, so that no
        DataNode can report its length."""
        self.listings: DirectListings | None = None
        """The fast path for LISTSTATUS, if there is one."""

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Handles one request."""
        readable = cross_origin_headers(self._settings.cross_origin, request)
        # A form of any site can send a POST; browsers ask before they send a PUT or DELETE.
        is_form = request.method == "POST" and not readable and is_foreign(request.headers)
        if is_form or is_forged(self._settings.csrf, request):
            return text_with_reason(400, CSRF_REFUSAL)
        headers = {**usual_headers(self._clock.wall_ms() // 1000), **readable}
        if request.method not in NAMES and request.method != "HEAD":
            status = 200 if request.method == "OPTIONS" else 405
            return HttpResponse(status, headers | {"Allow": METHODS})
        try:
            given = given_by(request)
            user = given["user.name"][0] if "user.name" in given else ""
            if request.proof is not None:
                given = with_proof(given, request.proof)
            elif not user and (remembered := user_in_cookie(request)):
                given = {**given, "user.name": (remembered,)}
            elif user and "cookie" not in request.headers:
                headers |= cookie_of(user)
            response = await self._answer(request, given)
        except ObserverRetryOnActive as error:
            # Most clients of WebHDFS know only this exception as a reason to ask another NameNode.
            response = refusal(StandbyError(error.message))
        except RemoteFault as error:
            response = refusal(error)
        headers.update(response.headers)
        if self._policy.terms.at(request.opened_ns).has_ended:
            headers["Connection"] = "close"
        return HttpResponse(response.status, headers, response.body)

    async def _answer(self, request: HttpRequest, given: Given) -> HttpResponse:
        if request.proof is None:
            caller = self._rules.caller(given, request.peer, request.peer_port)
        else:
            caller = caller_with_token(request, self._owner_of, self._short_name)
        waiting = self._policy.impersonation.authorize(caller)
        if waiting is not None:
            await waiting
        direct = self._policy.direct
        if direct is None:
            raise in_startup(ha=self._ha)
        around = Surroundings(
            request.peer,
            request.secure,
            self.name_for_datanodes,
            self.any_datanode,
            self.awaits_recovery,
            self.token_service,
            needs_tokens=request.proof is not None,
            client_decrypts=request.headers.get("x-hadoop-accept-ez", "").lower() == "true",
        )
        name = next(self._client_names)
        wanted = understood(request, given, caller, self._rules, name, around)

        async def call(method: str, message: Message) -> Any:
            self._policy.terms.at(request.opened_ns).check(_CLIENT_METHODS[method])
            return await direct(caller, method, message)

        async def page(rows: ListRows) -> Page:
            found = await self.listings.page(caller, rows) if self.listings else None
            return found or await by_rpc(rows)

        by_rpc = listing_by(call)
        return await carried_out(wanted, call, page)

    def _owner_of(self, token: Token) -> TokenOwner:
        """Verifies a token. Raises InvalidToken, or an error that makes the client try again."""
        verify = self._policy.stages.verify_token
        if verify is None:
            raise in_startup(ha=self._ha)
        owner = verify(token.identifier)
        require_password(owner, token)
        return owner


@lru_cache(1)
def usual_headers(wall_s: int) -> Mapping[str, str]:
    """Returns the headers of Hadoop's HTTP servers that make replies expire at once and keep them
    out of other web sites' frames."""
    return {
        "Cache-Control": "no-cache",
        "Expires": formatdate(wall_s, usegmt=True),
        "Pragma": "no-cache",
        "X-Content-Type-Options": "nosniff",
        "X-FRAME-OPTIONS": "SAMEORIGIN",
        "X-XSS-Protection": "1; mode=block",
    }
