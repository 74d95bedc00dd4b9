"""Driver. Answers the requests below /kms/v1: identifies the caller, and runs the operation."""

from __future__ import annotations

import json
import logging
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from typing import Protocol
from urllib.parse import parse_qs, quote

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.errors import DENIALS, IllegalArgument, IOFault, RemoteFault
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse, Proof
from hdfsd.base.ports.key_provider import KeyOptions
from hdfsd.daemons.web.kms.acls import Acls
from hdfsd.daemons.web.kms.operations import OPERATIONS, Call, operation_of
from hdfsd.daemons.web.metrics.beans import Attributes
from hdfsd.daemons.web.server.page_access import user_in_cookie
from hdfsd.daemons.web.server.proven_callers import TOKEN_HEADER, parameter, token_text
from hdfsd.daemons.web.server.text_responses import OPTIONS, TEXT
from hdfsd.daemons.web.server.token_operations import CANCEL, JSON, TokenOperations, refusal
from hdfsd.protocol.kms import messages
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.kms.settings import KmsSettings
from hdfsd.protocol.rpc.access.service_authorization import GroupsOf
from hdfsd.protocol.rpc.caller import Caller

log = logging.getLogger(__name__)

ROOT = "/kms/v1"
REQUEST_BYTES_MAX = 4 << 20
NO_NAME = HttpResponse(
    401,
    {**TEXT, "WWW-Authenticate": "PseudoAuth"},
    b"Authentication required: add the parameter user.name\n",
    "Authentication required",
)
FAILURES = ("invalid", "unauthorized", "unauthenticated")
METERS = (*dict.fromkeys(operation.meter for operation in OPERATIONS.values()), *FAILURES)


class KeyStore(Protocol):
    """The durable keys. Both methods raise IOFault, and whatever `work` raises."""

    async def read[T](self, work: Callable[[Keyring], T]) -> T: ...

    async def change[T](self, work: Callable[[Keyring], tuple[Keyring, T]]) -> T:
        """Stores the keyring that `work` returns. Changes run one at a time."""
        ...


class KmsApi(Collector):
    def __init__(
        self,
        settings: KmsSettings,
        *,
        store: KeyStore,
        acls: Callable[[], Acls],
        tokens: TokenOperations,
        groups_of: GroupsOf,
        random: Callable[[int], bytes],
        clock: Clock,
    ) -> None:
        """Creates the API. `acls` returns the rules that are in force."""
        self._settings = settings
        self._defaults = KeyOptions(cipher=settings.default_cipher, bits=settings.default_bits)
        self._store = store
        self._acls = acls
        self._tokens = tokens
        self._groups_of = groups_of
        self._random = random
        self._clock = clock
        self._calls: Counter[str] = Counter()
        self._is_store_readable = True

    async def handle(self, request: HttpRequest) -> HttpResponse:
        """Answers a request. With Kerberos, the guard of the server must have added its proof."""
        if not self._settings.kerberos:
            request = replace(request, proof=_claim_of(request))
        if request.proof is None:
            self._calls["unauthenticated"] += 1
            return NO_NAME
        if request.method == "OPTIONS":
            return OPTIONS  # Java's client fetches its cookie with this request.
        try:
            caller = await self._tokens.caller(request)
        except RemoteFault as error:
            self._calls["unauthenticated"] += 1
            log.warning("a request from %s was refused: %r", request.peer, error.message)
            return refusal(error)
        try:
            about_token = await self._tokens.answer(request, caller)
            return about_token or await self._answer(request, caller)
        except RemoteFault as error:
            is_denied = isinstance(error, DENIALS)
            self._calls["unauthorized" if is_denied else "invalid"] += 1
            status = 403 if is_denied else 400 if isinstance(error, IllegalArgument) else 500
            return _json(status, messages.fault_json(error))

    async def _answer(self, request: HttpRequest, caller: Caller) -> HttpResponse:
        path = request.path.removeprefix(f"{ROOT}/")
        found = operation_of(request.method, path, request.query.get("eek_op"))
        if found is None:
            self._calls["invalid"] += 1
            unknown = IllegalArgument(f"the KMS has no operation {request.method} {request.path}")
            return _json(404, messages.fault_json(unknown))
        acls = self._acls()
        call = Call(
            operation=found[0],
            name=found[1],
            query=parse_qs(request.query_text, keep_blank_values=True),
            body=await _body_of(request),
            caller=caller,
            groups=await self._groups(caller.user) if acls.names_groups else (),
            acls=acls,
            checks_keys=self._settings.checks_keys,
            defaults=self._defaults,
            random=self._random,
            now_ms=self._clock.wall_ms(),
        )
        try:
            result = await self._run(call)
        except RemoteFault as error:
            outcome = "UNAUTHORIZED" if isinstance(error, DENIALS) else "ERROR"
            log.warning("%s%s %r", outcome, _described(call), error.message[:1000])
            raise
        is_change = OPERATIONS[call.operation].change is not None
        log.log(logging.INFO if is_change else logging.DEBUG, "OK%s", _described(call))
        if call.operation == "CREATE_KEY":
            return _json(201, result, {"Location": f"{ROOT}/key/{quote(call.key)}"})
        return _json(200, result)

    async def _run(self, call: Call) -> object:
        operation = OPERATIONS[call.operation]
        self._calls[operation.meter] += 1
        call.require(operation.right)
        read, change = operation.read, operation.change
        if change is not None:
            return await self._store.change(lambda keys: change(keys, call))
        assert read is not None
        return await self._store.read(lambda keys: read(keys, call))

    async def _groups(self, user: str) -> tuple[str, ...]:
        """Refuses the request if the groups are unknown, because a blacklist may name one."""
        try:
            return tuple(await self._groups_of(user))
        except OSError as error:
            raise IOFault(f"the groups of {user} can't be looked up: {error}") from error

    def beans(self) -> list[Attributes]:
        return [
            {"name": f"metrics:name=hadoop.kms.{meter}.calls.meter", "Count": self._calls[meter]}
            for meter in METERS
        ]

    def after_reading_store(self, metrics: Handler) -> Handler:
        """Returns a handler that checks whether the key store can be read, and then calls
        `metrics`. `collect` is synchronous, so it could not wait for the disk itself. If the store
        hangs, the scrape fails."""

        async def handle(request: HttpRequest) -> HttpResponse:
            try:
                self._is_store_readable = await self._store.read(lambda keys: True)
            except IOFault:
                self._is_store_readable = False
            return await metrics(request)

        return handle

    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily(
            "hdfsd_kms_store_readable",
            "1 if the key store can be read",
            value=self._is_store_readable,
        )
        family = CounterMetricFamily("hdfsd_kms_calls", "Requests to the KMS", labels=["kind"])
        for meter in METERS:
            family.add_metric([meter], self._calls[meter])
        yield family


def with_token_to_cancel(request: HttpRequest) -> HttpRequest:
    """Makes a token the credential of the request that cancels it, if that has no other one. Java's
    client sends none, and whoever has the token can act as its owner anyway."""
    is_named = "user.name" in request.query or request.headers.keys() & {"authorization", "cookie"}
    if is_named or parameter(request, "op").upper() != CANCEL:
        return request
    return replace(request, headers={TOKEN_HEADER: parameter(request, "token"), **request.headers})


def _claim_of(request: HttpRequest) -> Proof | None:
    """Returns the credentials of a request without Kerberos, where callers name themselves."""
    if token := token_text(request):
        return Proof(token=token)
    user = request.query.get("user.name") or user_in_cookie(request)
    return Proof(user, user) if user and user.isprintable() else None


async def _body_of(request: HttpRequest) -> object:
    content = bytearray()
    async for chunk in request.body:
        content += chunk
        if len(content) > REQUEST_BYTES_MAX:
            raise IllegalArgument(f"the body exceeds {REQUEST_BYTES_MAX} bytes")
    return messages.parsed(bytes(content)) if content else {}


def _described(call: Call) -> str:
    """Returns the fields of Hadoop's audit log. Line breaks in a key's name are escaped."""
    key = repr(call.key[:1000])[1:-1]
    return f"[op={call.operation}, key={key}, user={call.caller.user}, ip={call.caller.address}]"


def _json(status: int, value: object, headers: Mapping[str, str] | None = None) -> HttpResponse:
    body = b"" if value is None else json.dumps(value).encode()
    return HttpResponse(status, {**JSON, **(headers or {})}, body)
