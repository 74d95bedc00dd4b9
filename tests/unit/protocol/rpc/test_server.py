"""The server with a transport that records its calls."""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Awaitable, Callable, Generator, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from hdfsd.base.errors import (
    AuthorizationFailed,
    ConfigError,
    FileNotFound,
    InvariantBroken,
    IOFault,
    NotBuilt,
    RemoteFault,
    StandbyError,
)
from hdfsd.base.ids import Address
from hdfsd.protocol.rpc.access.impersonation import Impersonation
from hdfsd.protocol.rpc.calling.client_connection import ClientConnection, Refused, Response
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.connection_budget import ConnectionBudget
from hdfsd.protocol.rpc.frames import Disconnect
from hdfsd.protocol.rpc.server import (
    DEFERRED,
    Call,
    Deferred,
    Result,
    RpcServer,
    ServerLimits,
    handlers_of,
)
from hdfsd.protocol.wire.framing import delimited, frame
from hdfsd.protocol.wire.messages import Message, client_namenode, ha_service, protocol_info
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    HA_SERVICE_PROTOCOL,
    PROTOCOL_META_INFO,
    PROTOCOLS,
    Method,
)
from tests.support.fakes.clocks import ManualClock
from tests.support.fakes.recording_transport import OneAddress, RecordingTransport
from tests.support.fakes.stages import set_stages

CLIENT_ID = b"0123456789abcdef"
METHODS = PROTOCOLS[CLIENT_PROTOCOL].methods
Delete = client_namenode.DeleteRequestProto
FileInfo = client_namenode.GetFileInfoRequestProto
Mkdirs = client_namenode.MkdirsRequestProto


class Namespace:
    """Handlers of every kind: synchronous, deferred, asynchronous, failing."""

    def __init__(self) -> None:
        self.parked: list[Call] = []
        self.on_parked: Callable[[Call], None] = lambda call: None
        self.calls: list[Call] = []
        self.may_go = asyncio.Event()

    def get_file_info(self, request: Any, call: Call) -> Result:
        self.calls.append(call)
        if request.src == "/missing":
            raise FileNotFound("/missing is not there")
        if request.src == "/bug":
            raise KeyError("bug")
        if request.src == "/full":
            raise OSError(28, "No space left on device", "/data")
        if request.src == "/later":
            raise NotBuilt("symlinks")
        if request.src == "/broken":
            raise InvariantBroken("P1: lost")
        if request.src == "/big" and call.found != "checked":
            return self.check()
        if request.src == "/too many" and call.found != "freed":
            fault = IOFault("too many files")
            fault.awaits_removal = True
            raise fault
        response = client_namenode.GetFileInfoResponseProto()
        if request.src == "/half":
            response.fs.path = b"half"
        return response

    def check(self) -> Generator[None, None, str]:
        yield
        return "checked"

    def delete(self, request: Any, call: Call) -> Deferred:
        self.parked.append(call)
        self.on_parked(call)
        return DEFERRED

    async def mkdirs(self, request: Any, call: Call) -> Message:
        await self.may_go.wait()
        if request.src == "/denied":
            raise StandbyError("not here")
        return client_namenode.MkdirsResponseProto(result=True)


class Conversation:
    """One connection to a server under test."""

    def __init__(
        self, server: RpcServer, network: OneAddress, user: str, real_user: str | None = None
    ) -> None:
        assert network.factory is not None
        self.client = ClientConnection(CLIENT_ID)
        self.transport = RecordingTransport()
        self.protocol = self.transport.protocol = network.factory()
        self.protocol.connection_made(self.transport)
        self.say(self.client.opening(CLIENT_PROTOCOL, user, real_user))

    def say(self, data: bytes) -> None:
        self.protocol.data_received(data)

    def request(self, name: str, request: Message, call_id: int, **more: Any) -> bytes:
        payload = request.SerializeToString()
        return self.client.request(METHODS[name], payload, call_id=call_id, **more)

    def call(self, name: str, request: Message, call_id: int, **more: Any) -> None:
        self.say(self.request(name, request, call_id, **more))

    def answers(self) -> list[Response]:
        """All answers since the last call."""
        events = self.client.receive(b"".join(self.transport.writes))
        self.transport.writes.clear()
        assert all(isinstance(event, Response) for event in events), events
        return events  # type: ignore[return-value]

    def refusal(self) -> RemoteFault:
        """The error with which the server refused the whole connection."""
        (event,) = self.client.receive(b"".join(self.transport.writes))
        self.transport.writes.clear()
        assert isinstance(event, Refused)
        assert self.transport.log[-1] == "close"
        return event.fault


class World:
    def __init__(self, services: Mapping[str, object] | None = None, **options: Any) -> None:
        """`services`: besides ClientProtocol."""
        self.clock = ManualClock()
        self.namespace = Namespace()
        self.network = OneAddress()
        served = {CLIENT_PROTOCOL: self.namespace, **(services or {})}
        self.server = RpcServer(served, clock=self.clock, **options)

    def connect(self, user: str = "alice", real_user: str | None = None) -> Conversation:
        return Conversation(self.server, self.network, user, real_user)


def run(story: Callable[[World], Awaitable[None]], **options: Any) -> None:
    async def whole() -> None:
        world = World(**options)
        await world.server.start(world.network, Address("127.0.0.1", 0))
        try:
            await story(world)
        finally:
            await world.server.stop()

    asyncio.run(whole())


@contextmanager
def logged(caplog: pytest.LogCaptureFixture, text: str) -> Iterator[None]:
    caplog.clear()
    yield
    assert text in caplog.text


async def turns(count: int = 3) -> None:
    """Runs the callbacks that are ready in the event loop."""
    for _ in range(count):
        await asyncio.sleep(0)


def fault(response: Response) -> tuple[str, str]:
    assert response.fault is not None
    return response.fault.wire_class, response.fault.message


# -- successful calls


def test_a_batch_is_one_write_in_order() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.say(b"".join(talk.request("getFileInfo", FileInfo(src=f"/{n}"), n) for n in range(50)))
        assert len(talk.transport.writes) == 1
        assert [answer.call_id for answer in talk.answers()] == list(range(50))

    run(story)


def test_what_is_left_for_the_end_of_a_batch_is_answered_with_it() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        parked, works = world.namespace.parked, []

        def work() -> None:
            works.append(len(parked))
            for call in parked:
                call.reply(client_namenode.DeleteResponseProto(result=True))

        world.namespace.on_parked = lambda call: call.after_batch(work)
        wanted = [Delete(src=f"/{n}", recursive=False) for n in range(3)]
        talk.say(b"".join(talk.request("delete", each, n) for n, each in enumerate(wanted)))
        assert works == [3]
        assert len(talk.transport.writes) == 1
        assert [answer.call_id for answer in talk.answers()] == [0, 1, 2]
        # Outside a batch, work runs at once.
        parked[0].after_batch(lambda: works.append(0))
        assert works == [3, 0]
        await turns()
        assert talk.transport.writes == []

    run(story)


def test_a_handler_gets_the_fields_of_the_call() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 7, retry_count=2, state_id=99)
        (call,) = world.namespace.calls
        assert (call.call_id, call.client_id, call.retry_count) == (7, CLIENT_ID, 2)
        assert call.state_id == 99
        assert call.method is METHODS["getFileInfo"]
        assert (call.caller.user, call.caller.real_user) == ("alice", None)
        assert call.caller.address == "10.1.2.3"
        assert repr(call) == "Call(getFileInfo#7 of alice)"

    run(story)


def test_the_state_id_goes_with_every_answer() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        talk.call("getFileInfo", FileInfo(src="/missing"), 2)
        assert [answer.state_id for answer in talk.answers()] == [4711, 4711]

    run(story, state_id=lambda: 4711)


def test_without_a_state_context_there_is_no_state_id() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 1, state_id=5)
        assert talk.answers()[0].state_id is None

    run(story)


# -- looking up callers


class Introductions:
    """Looks up callers; calls of unknown ones wait for `answered`."""

    def __init__(self, server: RpcServer) -> None:
        self.known = False
        self.asked = 0
        self.answered = asyncio.Event()
        set_stages(server.policy, look_up=self.look_up)

    def look_up(self, caller: Caller) -> Awaitable[None] | None:
        self.asked += 1
        return None if self.known or caller.user != "alice" else self._wait()

    async def _wait(self) -> None:
        await self.answered.wait()


def test_calls_wait_in_order_for_the_lookup_of_their_caller() -> None:
    async def story(world: World) -> None:
        introductions = Introductions(world.server)
        talk, other = world.connect(), world.connect(user="bob")
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        talk.say(b"".join(talk.request("getFileInfo", FileInfo(src="/b"), n) for n in (2, 3)))
        await turns()
        assert talk.transport.log == ["pause"], "no more is read than was sent already"
        assert talk.answers() == []
        other.call("getFileInfo", FileInfo(src="/a"), 1)
        assert [answer.call_id for answer in other.answers()] == [1]
        introductions.answered.set()
        await turns()
        assert [answer.call_id for answer in talk.answers()] == [1, 2, 3]
        assert talk.transport.log == ["pause", "resume"]
        introductions.known = True
        asked = introductions.asked
        talk.say(b"".join(talk.request("getFileInfo", FileInfo(src="/a"), n) for n in range(4, 9)))
        assert [answer.call_id for answer in talk.answers()] == [4, 5, 6, 7, 8]
        assert introductions.asked == asked + 1, "once for what came together"

    run(story)


def test_calls_are_dispatched_after_a_lookup_without_result() -> None:
    """The handler then reports the error; the lookup is not repeated for the same calls."""

    async def story(world: World) -> None:
        introductions = Introductions(world.server)
        introductions.answered.set()
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/missing"), 1)
        await turns()
        assert fault(talk.answers()[0])[1] == "/missing is not there"
        assert introductions.asked == 1

    run(story)


def test_a_slow_reader_whose_lookup_is_pending() -> None:
    async def story(world: World) -> None:
        introductions = Introductions(world.server)
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        talk.protocol.pause_writing()
        introductions.answered.set()
        await turns()
        assert talk.answers() == [], "it is known now, and its answers would find no room"
        introductions.known = True
        talk.protocol.resume_writing()
        assert [answer.call_id for answer in talk.answers()] == [1]
        assert talk.transport.log == ["pause", "resume"]

    run(story)


def test_a_lookup_ends_with_its_connection() -> None:
    async def story(world: World) -> None:
        introductions = Introductions(world.server)
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        talk.transport.abort()
        introductions.answered.set()
        await turns()
        assert world.namespace.calls == []

    run(story)


# -- proxy users


class Proxies(Impersonation):
    """etl may act for alice, and perhaps for bob, when `decided`."""

    def __init__(self) -> None:
        super().__init__()
        self.decided = asyncio.Event()
        self.fault: Exception | None = None

    def authorize(self, caller: Caller) -> Awaitable[None] | None:
        if caller.user == "bob":
            return self._later()
        return None if caller.user == "alice" else super().authorize(caller)

    async def _later(self) -> None:
        await self.decided.wait()
        if self.fault is not None:
            raise self.fault


def test_a_proxy_user_without_a_rule_is_refused_for_good() -> None:
    """Later data on the connection is ignored."""

    async def story(world: World) -> None:
        talk = world.connect("joe", "etl")
        refusal = talk.refusal()
        assert isinstance(refusal, AuthorizationFailed)
        assert refusal.message == "User: etl is not allowed to impersonate joe"
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        assert (talk.transport.writes, world.namespace.calls) == ([], [])

    run(story)


@pytest.mark.parametrize("real_user", ["alice", "", None])
def test_who_acts_for_itself_is_no_proxy_user(real_user: str | None) -> None:
    async def story(world: World) -> None:
        talk = world.connect("alice", real_user)
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        assert [answer.call_id for answer in talk.answers()] == [1]
        assert world.namespace.calls[0].caller.real_user is None

    run(story)


def test_calls_of_a_proxy_user_wait_for_the_decision() -> None:
    async def story(world: World) -> None:
        proxies = world.server.policy.impersonation = Proxies()
        allowed, refused = world.connect("bob", "etl"), world.connect("bob", "etl")
        for talk in (allowed, refused):
            talk.call("getFileInfo", FileInfo(src="/a"), 1)
        await turns()
        assert world.namespace.calls == []
        world.connect("alice", "etl").call("getFileInfo", FileInfo(src="/b"), 1)
        (call,) = world.namespace.calls
        assert (call.caller.user, call.caller.real_user) == ("alice", "etl")
        proxies.decided.set()
        await turns()
        assert [answer.call_id for answer in allowed.answers()] == [1]

    run(story)


def test_a_late_refusal_of_a_proxy_user() -> None:
    async def story(world: World) -> None:
        proxies = world.server.policy.impersonation = Proxies()
        proxies.fault = AuthorizationFailed("no")
        talk, gone = world.connect("bob", "etl"), world.connect("bob", "etl")
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        gone.transport.abort()
        proxies.decided.set()
        await turns()
        assert talk.refusal().message == "no"
        assert (gone.transport.writes, world.namespace.calls) == ([], [])

    run(story)


def test_an_ended_connection_leaves_nothing_to_the_garbage_collector() -> None:
    """Cycles could leak: the collector skips what survived a long pass (`io.process.gc_tuning`)."""

    async def story(world: World) -> None:
        gc.freeze()
        talk = world.connect()
        # Only errors that are not logged: the test's log would keep references to the calls.
        for call_id, path in enumerate(("/", "/missing", "/later")):
            talk.call("getFileInfo", FileInfo(src=path), call_id)
        world.namespace.may_go.set()
        talk.call("mkdirs", Mkdirs(src="/denied", masked={"perm": 0o755}, createParent=True), 9)
        await turns(9)
        assert len(talk.answers()) == 4
        talk.protocol.connection_lost(None)
        world.namespace.calls.clear()
        del talk
        await turns()
        gc.set_debug(gc.DEBUG_SAVEALL)
        gc.collect()

    gc.disable()
    try:
        run(story)
        kinds = {type(each) for each in gc.garbage}
    finally:
        gc.set_debug(0)
        gc.garbage.clear()
        gc.enable()
    assert not [kind for kind in kinds if kind.__module__.startswith("hdfsd.")]


def test_a_call_behind_its_own_repetition_is_not_carried_out() -> None:
    async def story(world: World) -> None:
        old, new = world.connect(), world.connect()
        new.call("getFileInfo", FileInfo(src="/a"), 7, retry_count=1)
        old.call("getFileInfo", FileInfo(src="/a"), 7, retry_count=0)
        old.call("getFileInfo", FileInfo(src="/a"), 8, retry_count=0)
        assert [call.call_id for call in world.namespace.calls] == [7, 8]
        late, other = old.answers()
        assert fault(late)[1].startswith("The client has already retried this call")
        assert other.fault is None

    run(story)


# -- errors

RUNTIME = "java.lang.RuntimeException"
UNSUPPORTED = "java.lang.UnsupportedOperationException"


@pytest.mark.parametrize(
    ("src", "java_class", "text"),
    [
        ("/missing", "java.io.FileNotFoundException", "/missing is not there"),
        ("/bug", RUNTIME, "KeyError: 'bug'"),
        ("/full", "java.io.IOException", "[Errno 28] No space left on device: '/data'"),
        ("/later", UNSUPPORTED, "symlinks (see docs/reference/coverage.md)"),
    ],
)
def test_errors_of_handlers(src: str, java_class: str, text: str) -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src=src), 1)
        talk.call("getFileInfo", FileInfo(src="/a"), 2)
        wrong, right = talk.answers()
        assert fault(wrong) == (java_class, text)
        assert right.fault is None

    run(story)


def test_a_bug_is_logged_with_its_place(caplog: pytest.LogCaptureFixture) -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        with logged(caplog, "in get_file_info"):
            talk.call("getFileInfo", FileInfo(src="/bug"), 1)

    run(story)


def test_an_answer_that_lacks_a_field_is_an_error_of_ours(caplog: pytest.LogCaptureFixture) -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        with logged(caplog, "can't be serialised"):
            talk.call("getFileInfo", FileInfo(src="/half"), 1)
        (answer,) = talk.answers()
        assert fault(answer)[0] == RUNTIME

    run(story)


def header(method: str, protocol: str = CLIENT_PROTOCOL, version: int = 1) -> bytes:
    from hdfsd.protocol.wire.messages import rpc_engine

    return delimited(
        rpc_engine.RequestHeaderProto(
            methodName=method,
            declaringClassProtocolName=protocol,
            clientProtocolVersion=version,
        ).SerializeToString()
    )


RPC_HEADER = delimited(b"\x08\x02\x10\x00\x18\x0a\x22\x10" + CLIENT_ID + b"\x28\x00")
INVALID_BUFFER = "org.apache.hadoop.thirdparty.protobuf.InvalidProtocolBufferException"


@pytest.mark.parametrize(
    ("body", "java_class", "text"),
    [
        (
            header("nope") + b"\x00",
            "org.apache.hadoop.ipc.RpcNoSuchMethodException",
            f"Unknown method nope called on {CLIENT_PROTOCOL} protocol.",
        ),
        (
            header("getFileInfo", "nope") + b"\x00",
            "org.apache.hadoop.ipc.RpcNoSuchProtocolException",
            "Unknown protocol: nope",
        ),
        (
            header("getServiceStatus", HA_SERVICE_PROTOCOL) + b"\x00",
            "org.apache.hadoop.ipc.RpcNoSuchProtocolException",
            f"Unknown protocol: {HA_SERVICE_PROTOCOL}",
        ),
        (
            header("getFileInfo", version=7) + b"\x00",
            "org.apache.hadoop.ipc.RPC$VersionMismatch",
            f"Protocol {CLIENT_PROTOCOL} version mismatch. (client = 7, server = 1)",
        ),
        (
            header("msync") + b"\x00",
            UNSUPPORTED,
            "msync is not implemented in hdfsd; see docs/reference/coverage.md",
        ),
        (header("getFileInfo") + b"\x00", INVALID_BUFFER, "Message missing required fields: src"),
        (header("getFileInfo"), INVALID_BUFFER, "the frame ends before the parameter of the call"),
        (header("getFileInfo") + b"\x09\x0a", INVALID_BUFFER, "the frame ends before"),
        (header("getFileInfo") + b"\x02\xff\xff", INVALID_BUFFER, "Wire format was corrupt"),
        (header("getFileInfo") + b"\x03\x0a\x01\xff", INVALID_BUFFER, "src is not UTF-8"),
        (b"", INVALID_BUFFER, "Message missing required fields: methodName"),
        (b"\x02\xff\xff\x00", INVALID_BUFFER, "RequestHeaderProto"),
    ],
)
def test_calls_that_reach_no_handler(body: bytes, java_class: str, text: str) -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.say(frame(RPC_HEADER + body))
        talk.call("getFileInfo", FileInfo(src="/a"), 6)
        wrong, right = talk.answers()
        assert wrong.call_id == 5
        assert fault(wrong)[0] == java_class
        assert text in fault(wrong)[1]
        assert right.fault is None

    run(story)


def test_a_request_cut_at_every_byte_is_answered_or_awaited() -> None:
    async def story(world: World) -> None:
        whole = RPC_HEADER + header("getFileInfo") + b"\x03\x0a\x01/"
        for length in range(len(RPC_HEADER), len(whole)):
            talk = world.connect()
            talk.say(frame(whole[:length]))
            (answer,) = talk.answers()
            assert fault(answer)[0] == INVALID_BUFFER
        talk = world.connect()
        talk.say(frame(whole))
        assert talk.answers()[0].fault is None

    run(story)


def test_a_fatal_error_closes_after_the_answers_before_it() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.say(talk.request("getFileInfo", FileInfo(src="/a"), 1) + frame())
        assert talk.transport.log == ["close"]
        answers = talk.client.receive(b"".join(talk.transport.writes))
        assert isinstance(answers[0], Response)
        assert len(answers) == 2

    run(story)


def test_the_gate_comes_before_the_handler() -> None:
    async def story(world: World) -> None:
        def closed(method: Method) -> None:
            assert method is METHODS["getFileInfo"]
            raise StandbyError("Operation category READ is not supported in state standby")

        set_stages(world.server.policy, check_state=closed)
        talk = world.connect()
        talk.call("getFileInfo", FileInfo(src="/a"), 1)
        assert fault(talk.answers()[0])[0] == "org.apache.hadoop.ipc.StandbyException"
        assert world.namespace.calls == []

    run(story)


def test_a_coordinated_call_waits_and_is_checked_again() -> None:
    async def story(world: World) -> None:
        asked: list[int | None] = []
        doors: list[asyncio.Future[None]] = []

        def wait_for_state(state_id: int | None) -> Awaitable[None] | None:
            asked.append(state_id)
            doors.append(asyncio.get_running_loop().create_future())
            return doors[-1] if len(asked) < 4 else None

        def closed(method: Method) -> None:
            raise StandbyError("not any more")

        set_stages(world.server.policy, wait_for_state=wait_for_state)
        talk = world.connect()
        for n in range(3):
            talk.call("getFileInfo", FileInfo(src=f"/{n}"), n)
        talk.call("delete", Delete(src="/", recursive=True), 7)
        await turns()
        assert [call.call_id for call in world.namespace.parked] == [7], "it is not coordinated"
        assert (asked, world.namespace.calls) == ([None] * 3, [])
        doors[1].set_result(None)
        doors[2].set_exception(StandbyError("too far"))
        await turns()
        second, third = talk.answers()
        assert (second.call_id, second.fault) == (1, None)
        assert "too far" in fault(third)[1]
        set_stages(world.server.policy, check_state=closed)
        doors[0].set_result(None)
        await turns()
        assert "not any more" in fault(talk.answers()[0])[1]
        set_stages(world.server.policy, check_state=None)
        talk.call("getFileInfo", FileInfo(src="/"), 9)
        assert talk.answers()[0].call_id == 9, "who needs not wait is answered at once"

    run(story)


@pytest.mark.parametrize(("path", "found"), [("/big", "checked"), ("/too many", "freed")])
def test_a_handler_runs_again_after_work_in_steps(path: str, found: str) -> None:
    async def story(world: World) -> None:
        done, policy = asyncio.Event(), world.server.policy

        async def repeat(attempt: Callable[[object], Any]) -> Any:
            await done.wait()
            return attempt(found)

        set_stages(policy, repeat=repeat)
        talk = world.connect()
        for call_id, src in enumerate((path, "/small", path)):
            talk.call("getFileInfo", FileInfo(src=src), call_id)
        await turns()
        assert [answer.call_id for answer in talk.answers()] == [1], "others are answered meanwhile"
        done.set()
        await turns()
        assert [(answer.call_id, answer.fault) for answer in talk.answers()] == [
            (0, None),
            (2, None),
        ]

        def closed(method: Method) -> None:
            raise StandbyError("no longer active")

        done.clear()
        talk.call("getFileInfo", FileInfo(src=path), 4)
        set_stages(policy, check_state=closed)
        done.set()
        await turns()
        assert "no longer active" in fault(talk.answers()[0])[1]

    run(story)


# -- deferred answers


def test_deferred_answers_released_together_are_one_write() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        for n in range(10):
            talk.call("delete", Delete(src="/", recursive=True), n)
        assert talk.transport.writes == []
        for call in reversed(world.namespace.parked):
            call.reply(client_namenode.DeleteResponseProto(result=True))
        await turns()
        assert len(talk.transport.writes) == 1
        assert [answer.call_id for answer in talk.answers()] == list(range(9, -1, -1))

    run(story)


def test_a_deferred_call_fails() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("delete", Delete(src="/", recursive=True), 3)
        world.namespace.parked[0].fail(StandbyError("moved"))
        await turns()
        assert fault(talk.answers()[0]) == ("org.apache.hadoop.ipc.StandbyException", "moved")

    run(story)


def test_an_answer_to_a_lost_connection_goes_nowhere() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("delete", Delete(src="/", recursive=True), 3)
        talk.protocol.connection_lost(None)
        world.namespace.parked[0].reply(client_namenode.DeleteResponseProto(result=True))
        await turns()
        assert talk.transport.writes == []
        assert world.server.connection_count == 0

    run(story)


def test_a_disconnect_calls_the_last_listener_of_each_key_once() -> None:
    async def story(world: World) -> None:
        talk, other = world.connect(), world.connect()
        for call_id in range(3):
            talk.call("getFileInfo", FileInfo(src="/a"), call_id)
        other.call("getFileInfo", FileInfo(src="/a"), 0)
        told: list[str] = []
        first, second, third, elsewhere = world.namespace.calls
        assert first.connection is second.connection
        assert first.connection is not elsewhere.connection
        first.on_disconnect("a", lambda: told.append("a, first"))
        second.on_disconnect("a", lambda: told.append("a"))
        third.on_disconnect("b", lambda: told.append("b"))
        elsewhere.on_disconnect("a", lambda: told.append("elsewhere"))
        assert told == []
        talk.protocol.connection_lost(None)
        assert told == ["a", "b"]

    run(story)


def test_coroutines_answer_when_they_are_done() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        for n, src in enumerate(("/a", "/denied")):
            talk.call("mkdirs", Mkdirs(src=src, masked={"perm": 0o755}, createParent=True), n)
        await turns()
        assert talk.transport.writes == []
        world.namespace.may_go.set()
        await turns(5)
        first, second = talk.answers()
        assert first.fault is None
        assert fault(second)[0] == "org.apache.hadoop.ipc.StandbyException"

    run(story)


def test_stop_cancels_coroutines_and_aborts_connections() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("mkdirs", Mkdirs(src="/a", masked={"perm": 0o755}, createParent=True), 1)
        await turns()
        await world.server.stop()
        assert world.network.closed
        assert talk.transport.log == ["abort"]
        assert talk.transport.writes == []
        assert len(asyncio.all_tasks()) == 1

    run(story)


# -- back-pressure


def test_reading_stops_while_the_peer_does_not_read() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.protocol.pause_writing()
        talk.protocol.resume_writing()
        assert talk.transport.log == ["pause", "resume"]

    run(story)


def test_a_batch_waits_in_its_middle_for_a_slow_peer() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.transport.slow = True
        requests = [talk.request("getFileInfo", FileInfo(src="/a"), n) for n in range(10)]
        talk.say(b"".join(requests[:9]))
        assert len(world.namespace.calls) == 2  # 2 answers exceed 50 bytes
        assert talk.transport.log == ["pause"]
        talk.say(requests[9])
        assert len(world.namespace.calls) == 2
        for expected in (4, 6, 8, 10):
            talk.protocol.resume_writing()
            assert len(world.namespace.calls) == expected
        assert [answer.call_id for answer in talk.answers()] == list(range(10))

    run(story, limits=ServerLimits(output_bytes_max=50))


def test_reading_stops_at_too_many_unanswered_calls() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        for n in range(3):
            assert talk.transport.log == []
            talk.call("delete", Delete(src="/", recursive=True), n)
        assert talk.transport.log == ["pause"]
        world.namespace.parked[0].reply(client_namenode.DeleteResponseProto(result=True))
        assert talk.transport.log == ["pause", "resume"]

    run(story, limits=ServerLimits(unanswered_max=3))


# -- idleness


def test_idle_connections_are_closed_beyond_the_threshold() -> None:
    async def story(world: World) -> None:
        old, busy, fresh = world.connect(), world.connect(), world.connect()
        busy.call("delete", Delete(src="/", recursive=True), 1)
        world.clock.ms += 101
        fresh.call("getFileInfo", FileInfo(src="/a"), 1)
        world.server._close_idle()
        assert old.transport.log == ["close"]
        assert busy.transport.log == fresh.transport.log == []

    run(story, limits=ServerLimits(idle_ms=100, idle_connections_min=2))


def test_few_connections_are_left_alone() -> None:
    async def story(world: World) -> None:
        old = world.connect()
        world.clock.ms += 10**6
        world.server._close_idle()
        assert old.transport.log == []

    run(story, limits=ServerLimits(idle_ms=100, idle_connections_min=2))


def test_when_descriptors_run_out_idle_clients_go_first(monkeypatch: pytest.MonkeyPatch) -> None:
    budget = ConnectionBudget()
    budget.size = 4
    monkeypatch.setattr("hdfsd.protocol.rpc.served_connection.CONNECTIONS", budget)

    async def story(world: World) -> None:
        daemon, busy, idle = world.connect(), world.connect(), world.connect()
        daemon.protocol._core.protocol = HA_SERVICE_PROTOCOL  # type: ignore[attr-defined]
        daemon.call("getFileInfo", FileInfo(src="/a"), 1)
        busy.call("delete", Delete(src="/", recursive=True), 1)
        world.clock.ms += 10
        idle.call("getFileInfo", FileInfo(src="/a"), 1)
        world.clock.ms += 10
        others = [daemon, busy, world.connect(), world.connect()]
        await asyncio.sleep(0)
        assert idle.transport.log == ["abort"]
        assert [talk.transport.log for talk in others] == [[]] * 4

    run(story)


def test_slow_calls_of_one_read_let_other_connections_go_first() -> None:
    class Slow(Namespace):
        clock = ManualClock()

        def get_file_info(self, request: Any, call: Call) -> Result:
            self.clock.ms += 30
            return super().get_file_info(request, call)

    slow = Slow()

    async def story(world: World) -> None:
        slow.clock = world.clock
        talk, other = world.connect(), world.connect()
        talk.say(b"".join(talk.request("getFileInfo", FileInfo(src="/a"), n) for n in range(5)))
        other.call("getFileInfo", FileInfo(src="/a"), 9)
        while len(slow.calls) < 6:  # noqa: ASYNC110 - each turn of the loop makes progress
            await asyncio.sleep(0)
        assert [call.call_id for call in slow.calls] == [0, 1, 9, 2, 3, 4]
        assert len(talk.answers()) == 5
        assert talk.transport.log[-1] == "resume"

    run(story, services={CLIENT_PROTOCOL: slow})


# -- broken invariants


def test_a_broken_invariant_stops_the_server_without_an_answer() -> None:
    told: list[InvariantBroken] = []

    async def story(world: World) -> None:
        running = asyncio.ensure_future(world.server.run())
        talk, other = world.connect(), world.connect()
        talk.call("getFileInfo", FileInfo(src="/broken"), 1)
        assert talk.transport.writes == []
        assert talk.transport.log == other.transport.log == ["abort"]
        assert [str(error) for error in told] == ["P1: lost"]
        with pytest.raises(InvariantBroken, match="P1: lost"):
            await running
        late = world.connect()
        assert late.transport.log == ["abort"]

    run(story, on_broken=told.append)


# -- several protocols


def test_handlers_of_an_object() -> None:
    class Two:
        def get_service_status(self, request: Any, call: Call) -> Message:
            return ha_service.GetServiceStatusResponseProto(state=0)  # type: ignore[arg-type]

        def not_a_method(self) -> None: ...

    assert list(handlers_of(HA_SERVICE_PROTOCOL, Two())) == ["getServiceStatus"]
    assert set(handlers_of(CLIENT_PROTOCOL, Namespace())) == {"getFileInfo", "delete", "mkdirs"}


def test_every_server_answers_protocol_meta_info() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        method = PROTOCOLS[PROTOCOL_META_INFO].methods["getProtocolSignature"]
        request = protocol_info.GetProtocolSignatureRequestProto(
            protocol="org.apache.hadoop.hdfs.protocolPB.ClientNamenodeProtocolPB",
            rpcKind="RPC_PROTOCOL_BUFFER",
        )
        talk.say(talk.client.request(method, request.SerializeToString(), call_id=1))
        (answer,) = talk.answers()
        response = protocol_info.GetProtocolSignatureResponseProto.FromString(answer.payload)
        assert len(response.protocolSignature[0].methods) == 111

    run(story)


def test_invented_headers_are_not_remembered_for_ever() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        for n in range(20):
            extra = b"\x50" + bytes((n,))  # an unknown field
            body, rest = header("getFileInfo")[1:], b"\x03\x0a\x01/"
            talk.say(frame(RPC_HEADER + delimited(body + extra) + rest))
        assert all(answer.fault is None for answer in talk.answers())
        assert len(world.server.routes.cached) == 8

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("hdfsd.protocol.rpc.routes.ROUTES_MAX", 8)
        run(story)


def test_a_padded_header_is_served_but_not_remembered() -> None:
    async def story(world: World) -> None:
        talk, padded = world.connect(), header("getFileInfo")[1:] + b"\x52" + delimited(bytes(9000))
        talk.say(frame(RPC_HEADER + delimited(padded) + b"\x03\x0a\x01/"))
        assert [answer.fault for answer in talk.answers()] == [None]
        assert not world.server.routes.cached

    run(story)


def test_an_address_that_can_t_be_had() -> None:
    class Taken(OneAddress):
        async def listen(self, address: Address, factory: Any) -> OneAddress:
            raise ConfigError(f"can't listen on {address}: Address already in use")

    async def whole() -> None:
        server = RpcServer({}, clock=ManualClock())
        with pytest.raises(ConfigError, match="in use"):
            await server.start(Taken(), Address("127.0.0.1", 1))
        await server.stop()

    asyncio.run(whole())


def test_unknown_faults_keep_their_class() -> None:
    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("delete", Delete(src="/", recursive=True), 1)
        world.namespace.parked[0].fail(RemoteFault("odd", "com.example.Odd"))
        await turns()
        assert fault(talk.answers()[0]) == ("com.example.Odd", "odd")

    run(story)


def test_hangup_is_not_an_answer() -> None:
    assert ClientConnection(CLIENT_ID).receive(b"\xff\xff\xff\xff") == [
        Disconnect("frame length -1 is not within 0..134217728")
    ]


# -- calls that outlast their client's time-out


@pytest.mark.parametrize("ends_between_attempts", [False, True])
def test_a_retry_gets_the_outcome_of_the_first_attempt(ends_between_attempts: bool) -> None:
    request = Mkdirs(src="/d", masked={"perm": 0}, createParent=True)

    async def story(world: World) -> None:
        for retry_count in range(2):
            gone = world.connect()
            gone.call("mkdirs", request, 1, retry_count=retry_count)
            await turns()
            gone.protocol.connection_lost(None)
        assert len(world.server.dispatcher._tasks) == 1
        if ends_between_attempts:
            world.namespace.may_go.set()
            await turns()
            world.namespace.may_go.clear()
        talk = world.connect()
        talk.call("mkdirs", request, 1, retry_count=2)
        if not ends_between_attempts:
            world.namespace.may_go.set()
        await turns()
        assert [(answer.call_id, answer.fault) for answer in talk.answers()] == [(1, None)]
        assert not world.server.dispatcher._tasks

    run(story)


def test_other_calls_are_answered_while_early_bytes_keep_a_client_waiting() -> None:
    class Saving(Namespace):
        async def save_namespace(self, request: Any, call: Call) -> Message:
            await self.may_go.wait()
            return client_namenode.SaveNamespaceResponseProto(saved=True)

    async def until_early_bytes(talk: Conversation) -> None:
        for _ in range(3):
            while not talk.transport.writes:  # noqa: ASYNC110 - the transport has no event
                await asyncio.sleep(0.001)
            assert talk.answers() == []

    async def story(world: World) -> None:
        talk = world.connect()
        talk.call("saveNamespace", client_namenode.SaveNamespaceRequestProto(), 1)
        await until_early_bytes(talk)
        talk.call("getFileInfo", FileInfo(src="/"), 2)
        assert [answer.call_id for answer in talk.answers()] == [2]
        await until_early_bytes(talk)
        saving.may_go.set()
        await turns()
        assert [(answer.call_id, answer.fault) for answer in talk.answers()] == [(1, None)]
        await asyncio.sleep(0.01)
        assert not talk.transport.writes

    saving = Saving()
    run(story, services={CLIENT_PROTOCOL: saving}, limits=ServerLimits(client_timeout_ms=4))
