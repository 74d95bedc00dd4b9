"""Driver. Writes the audit log of a NameNode, by wrapping the handlers of the logged methods.

A NameNode without an audit log has no wrappers, so its calls pay nothing. The level of the logger
`hdfsd.audit` decides what is written, but the lines bypass `logging`, which is too slow for them.
"""

from __future__ import annotations

import logging
from collections.abc import Awaitable, Callable, Iterable, Mapping
from inspect import isawaitable
from typing import Any, NamedTuple

from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.base.errors import AccessControl, SnapshotReadOnly
from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.base.ports.audit_output import AuditOutput
from hdfsd.base.ports.clock import Clock
from hdfsd.namenode.calls.audit_lines import NULL, caller_fields, escaped, is_plain, line_end
from hdfsd.namenode.calls.audit_rules import (
    RULE_MAKERS,
    RULES,
    TOKEN_METHODS,
    Entry,
    PathRule,
    Rule,
    permission_at,
    token_rule,
)
from hdfsd.namenode.state.background_work import repeat
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.rpc.call import Call, DirectCall, Handler, Result
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.runs import NONE_ANSWERED, Answered, LineParts, Run, RunAudit, RunHandler
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS, Method

log = logging.getLogger(AUDIT)

DENIALS = (AccessControl, SnapshotReadOnly)
"""The errors that are an AccessControlException in Hadoop."""
RPC, WEBHDFS = "rpc", "webhdfs"
CACHED_MAX = 10_000
"""The number of cached callers and contexts at which the cache is emptied."""
CACHED_CHARS_MAX = 1024
REFRESH_NS = 1_000_000


class _Read(NamedTuple):
    """A read that no handler serves."""

    caller: Caller
    protocol: str
    context: bytes = b""


class _CallerTexts(dict[bytes, str]):
    """The parts of one caller's lines that rarely change. It maps contexts to the ends of lines."""

    __slots__ = ("_cache", "_caller", "_protocol", "allowed", "denied")

    def __init__(self, cache: _TextCache, caller: Caller, protocol: str) -> None:
        self._cache, self._caller, self._protocol = cache, caller, protocol
        fields = caller_fields(caller)
        self.allowed = f"allowed=true\t{fields}\tcmd="
        self.denied = f"allowed=false\t{fields}\tcmd="

    def __missing__(self, context: bytes) -> str:
        caller = self._caller
        token = b"" if caller.identity is None else caller.identity.token
        end = line_end(self._cache.settings, self._protocol, caller.port, context, token)
        if self._cache.admits(len(context)):
            self[context] = end
        return end


class _TextCache:
    """The texts of recent callers. A connection has one Caller, whose id is the cheapest key; the
    texts keep the Caller alive, so that the id is not reused."""

    def __init__(self, settings: AuditSettings) -> None:
        self.settings = settings
        self.by_id: dict[int, _CallerTexts] = {}
        self._count = 0

    def add(self, caller: Caller, protocol: str) -> _CallerTexts:
        texts = _CallerTexts(self, caller, protocol)
        if protocol == RPC and self.admits(len(texts.denied)):
            self.by_id[id(caller)] = texts
        return texts

    def admits(self, chars: int) -> bool:
        """Returns whether a text may be cached, and makes room for it."""
        self._count += 1
        if self._count > CACHED_MAX:
            self.by_id.clear()
            self._count = 0
        return chars <= CACHED_CHARS_MAX


class AuditLog:
    """The audit stage of a NameNode (rpc.policy.Audit)."""

    def __init__(
        self,
        settings: AuditSettings,
        output: AuditOutput,
        state: NameNodeState,
        clock: Clock,
        check_state: Callable[[Method], None],
        short_name: Callable[[str], str] = str,
    ) -> None:
        self._short_name = short_name
        self._output = output
        self._state = state
        self._check_state = check_state
        self._now_ns = clock.now_ns
        self._debug_commands = frozenset(settings.debug_commands)
        self._texts = _TextCache(settings)
        self._refresh_ns = 0
        self._line_start = ""
        self._is_on = False
        self._hidden: frozenset[str] = frozenset()
        """The commands that the present level leaves out."""

    def watch(self, method: Method, handler: Handler) -> Handler:
        """Returns a handler that also logs its calls."""
        rule = RULES.get(method.protocol, {}).get(method.name)
        if method.name in TOKEN_METHODS:
            rule = token_rule(method.name, self._short_name)
        make_rule = RULE_MAKERS.get(method.name) if rule is None else None
        if rule is None and make_rule is None:
            return handler
        # Health checks, transitions and checkpoints must not wait for the log.
        may_wait = method.protocol == CLIENT_PROTOCOL
        output, state, now_ns, by_id = self._output, self._state, self._now_ns, self._texts.by_id

        def audited(request: Any, call: Call) -> Result:
            if output.holds_calls and may_wait:
                return self._once_there_is_room(audited, request, call)
            chosen = rule if make_rule is None else make_rule(request, state.namespace)
            assert chosen is not None
            try:
                result = handler(request, call)
            except DENIALS:
                self._note(chosen(request, None, state.namespace), call)
                raise
            is_executed = type(result) is method.response and not call.is_repeated
            if not is_executed or type(chosen) is not PathRule:
                return self._noted(result, chosen, request, call)
            texts = by_id.get(id(call.caller))
            if texts is None or now_ns() >= self._refresh_ns:
                texts = self._texts_of(call)
            if self._is_on and chosen.command not in self._hidden:
                path = chosen.path_of(request)
                shown = permission_at(state.namespace, path) if chosen.shows_permission else NULL
                output.write(
                    f"{self._line_start}{texts.allowed}{chosen.command}"
                    f"\tsrc={path if is_plain(path) else escaped(path)}"
                    f"\tdst=null\tperm={shown}{texts[call.context]}".encode()
                )
            return result

        return audited

    def _noted(self, result: Result, rule: Rule, request: Message, call: Call) -> Result:
        """Logs a handler's result, now or when it is ready. After work, the handler runs again."""
        if isinstance(result, Message):
            if not call.is_repeated:
                self._note(rule(request, result, self._state.namespace), call)
        elif isawaitable(result):
            return self._when_done(result, rule, request, call)
        return result

    def watch_runs(
        self, handlers: Mapping[tuple[str, str], RunHandler]
    ) -> dict[tuple[str, str], RunHandler]:
        """Returns handlers of runs that let the extension write the lines."""
        # The command of rename2 includes each call's options, but a run is hidden only as a whole.
        hides_renames = any(command.startswith("rename") for command in self._debug_commands)
        watched = {}
        for (protocol, name), handler in handlers.items():
            method = PROTOCOLS[protocol].methods[name]
            if method.facts.audit is None:
                watched[protocol, name] = handler
            elif name != "rename2" or not hides_renames:
                watched[protocol, name] = self._watch_run(method.operation, handler)
        return watched

    def _watch_run(self, command: str, handler: RunHandler) -> RunHandler:
        output, now_ns = self._output, self._now_ns
        caller: Caller | None = None
        until_ns = 0
        audit: RunAudit | None = None

        def parts_of(one: Caller) -> LineParts:
            texts = self._texts.by_id.get(id(one))
            if texts is None:
                texts = self._texts.add(one, RPC)
            return f"{self._line_start}{texts.allowed}{command}\tsrc=", texts

        def audited(run: Run) -> Answered:
            nonlocal caller, until_ns, audit
            if output.holds_calls:
                return NONE_ANSWERED
            if run.caller is not caller or now_ns() >= until_ns:
                self._refresh()
                caller, until_ns, audit = run.caller, self._refresh_ns, None
                if self._is_on and command not in self._hidden:
                    audit = *parts_of(caller), parts_of, output.write
            run.audit = audit
            return handler(run)

        return audited

    def record(self, caller: Caller, protocol: str, command: str, path: str, allowed: bool) -> None:
        """Logs a read that no handler serves."""
        self._note(((allowed, command, path, None, NULL),), _Read(caller, protocol))

    async def wait_for_room(self) -> None:
        await self._output.wait_for_room()

    async def _once_there_is_room(self, handler: Handler, request: Message, call: Call) -> Message:
        def attempt(found: object) -> Any:
            call.found = found
            self._check_state(call.method)
            call.term.check(call.method)
            return handler(request, call)

        await self._output.wait_for_room()
        result = await repeat(self._state, attempt)
        reply: Message = await result if isawaitable(result) else result
        return reply

    async def _when_done(
        self, pending: Awaitable[Message], rule: Rule, request: Message, call: Call
    ) -> Message:
        try:
            reply = await pending
        except DENIALS:
            self._note(rule(request, None, self._state.namespace), call)
            raise
        self._noted(reply, rule, request, call)
        return reply

    def _refresh(self) -> None:
        """Reads the time and the level once a millisecond. Doing that for every line would double
        its cost."""
        if (now_ns := self._now_ns()) >= self._refresh_ns:
            self._refresh_ns = now_ns + REFRESH_NS
            self._line_start = self._output.line_start()
            self._is_on = log.isEnabledFor(logging.INFO)
            self._hidden = frozenset() if log.isEnabledFor(logging.DEBUG) else self._debug_commands

    def _texts_of(self, call: Call | _Read) -> _CallerTexts:
        self._refresh()
        texts = self._texts.by_id.get(id(call.caller))
        return self._texts.add(call.caller, _protocol_of(call)) if texts is None else texts

    def _note(self, entries: Iterable[Entry], call: Call | _Read) -> None:
        for allowed, command, source, target, permission in entries:
            texts = self._texts_of(call)
            if self._is_on and command not in self._hidden:
                line = (
                    f"{self._line_start}{texts.allowed if allowed else texts.denied}{command}"
                    f"\tsrc={NULL if source is None else escaped(source)}"
                    f"\tdst={NULL if target is None else escaped(target)}"
                    f"\tperm={permission}{texts[call.context]}"
                )
                self._output.write(line.encode())


def _protocol_of(call: Call | _Read) -> str:
    if isinstance(call, _Read):
        return call.protocol
    return WEBHDFS if isinstance(call, DirectCall) else RPC
