"""Driver. Finds the method and the handlers that the header of a request names."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass

from hdfsd.base.errors import (
    InvalidProtocolBuffer,
    NoSuchMethod,
    NoSuchProtocol,
    RpcVersionMismatch,
    Unsupported,
)
from hdfsd.base.missing_features import refusal
from hdfsd.base.twins import restated_in
from hdfsd.protocol.rpc.call import Call, Handler
from hdfsd.protocol.rpc.connection import (
    missing_fields,
)
from hdfsd.protocol.rpc.policy import CallPolicy
from hdfsd.protocol.rpc.runs import RunHandler
from hdfsd.protocol.wire.messages import DecodeError, Message, rpc_engine
from hdfsd.protocol.wire.services import PROTOCOLS, Method
from hdfsd.protocol.wire.strings import bad_string

ROUTES_MAX = 4096
HEADER_BYTES_MAX = 512
"""The number and the size of the cached request headers. Others are parsed on each call."""


@dataclass(frozen=True, slots=True)
class Route:
    """The method and the handlers of calls with one request header."""

    method: Method
    parse: Callable[[bytes], Message]
    handler: Handler
    run_handler: RunHandler | None


def handlers_of(protocol: str, service: object) -> Mapping[str, Handler]:
    """Returns the handlers that `service` has for a protocol, by the method's name on the wire."""
    found = {}
    for name, method in PROTOCOLS[protocol].methods.items():
        handler = getattr(service, method.handler, None)
        if handler is not None:
            found[name] = handler
    return found


class Routes:
    def __init__(self, services: Mapping[str, object], policy: CallPolicy) -> None:
        self._handlers = {p: handlers_of(p, s) for p, s in services.items()}
        self._policy = policy
        self.cached: dict[bytes, Route] = {}
        """The routes found so far, by request header."""

    def find(self, header: bytes) -> Route:
        """Finds method and handler for a request header; raises RemoteFault if there are none."""
        route = self.cached.get(header)
        if route is None:
            route = self._find_route(header)
            if len(self.cached) < ROUTES_MAX and len(header) <= HEADER_BYTES_MAX:
                self.cached[header] = route
        return route

    def handler(self, protocol: str, name: str) -> Handler:
        """Returns the handler of a method. For a method that is not built, that handler refuses the
        call."""
        handler, audit = self._handlers[protocol].get(name), self._policy.stages.audit
        if handler is None:
            return _not_built
        return handler if audit is None else audit.watch(PROTOCOLS[protocol].methods[name], handler)

    def _find_route(self, data: bytes) -> Route:
        header = _parse_request_header(data)
        protocol = header.declaringClassProtocolName
        table, handlers = PROTOCOLS.get(protocol), self._handlers.get(protocol)
        if table is None or handlers is None:
            raise NoSuchProtocol(f"Unknown protocol: {protocol}")
        if header.clientProtocolVersion != table.version:
            raise RpcVersionMismatch(
                f"Protocol {protocol} version mismatch. "
                f"(client = {header.clientProtocolVersion}, server = {table.version})"
            )
        method = table.methods.get(header.methodName)
        if method is None:
            raise NoSuchMethod(f"Unknown method {header.methodName} called on {protocol} protocol.")
        return self.of_method(method)

    def of_method(self, method: Method) -> Route:
        run_handler = self._policy.stages.runs.get((method.protocol, method.name))
        handler = self.handler(method.protocol, method.name)
        return Route(method, method.request.FromString, handler, run_handler)


def _not_built(request: Message, call: Call) -> Message:
    raise Unsupported(refusal(call.method.name))


def _parse_request_header(data: bytes) -> rpc_engine.RequestHeaderProto:
    try:
        header = rpc_engine.RequestHeaderProto.FromString(data)
    except DecodeError as error:
        raise InvalidProtocolBuffer(str(error)) from error
    if not header.IsInitialized():
        raise InvalidProtocolBuffer(missing_fields(header))
    return header


@restated_in("writes::handle")
def parse_parameter(route: Route, parameter: bytes | None) -> Message:
    if parameter is None:
        raise InvalidProtocolBuffer("the frame ends before the parameter of the call")
    try:
        message = route.parse(parameter)
    except DecodeError as error:
        raise InvalidProtocolBuffer(str(error)) from error
    if not message.IsInitialized():
        raise InvalidProtocolBuffer(missing_fields(message))
    if not parameter.isascii() and (field := bad_string(message, parameter)):
        raise InvalidProtocolBuffer(f"String field {field} is not UTF-8")
    return message
