"""The audit log of calls that arrive by RPC, with the extension and without it."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from itertools import count, islice
from typing import Any

import pytest

from hdfsd.base import native
from hdfsd.base.errors import StandbyError
from hdfsd.base.logs.logger_names import AUDIT
from hdfsd.namenode.calls import audit
from hdfsd.protocol.rpc.calling.client_connection import Response
from hdfsd.protocol.wire.framing import delimited, frame
from hdfsd.protocol.wire.messages import Message, acl, rpc_header
from hdfsd.protocol.wire.messages import client_namenode as c
from tests.support.fakes.audit_output import RecordedAudit
from tests.support.fakes.served_namenode import METHODS, ServedNameNode, frame_of
from tests.support.fakes.small_namenode import CLIENT
from tests.support.fakes.stages import set_stages
from tests.support.twin_seeds import compare_calls

ROOT = c.GetFileInfoRequestProto(src="/a")
CONTEXTS = {"hadoop__caller__context__enabled": "true"}


def mkdirs(path: str, mode: int = 0o755) -> Message:
    return c.MkdirsRequestProto(
        src=path, masked=acl.FsPermissionProto(perm=mode), createParent=True
    )


def with_context(method: str, request: Message, call_id: int, context: bytes | None) -> bytes:
    header = rpc_header.RpcRequestHeaderProto(
        rpcKind=rpc_header.RPC_PROTOCOL_BUFFER, rpcOp=0, callId=call_id, clientId=CLIENT
    ).SerializeToString()
    if context is not None:
        header += b"\x3a" + delimited(context)
    parameter = delimited(request.SerializeToString())
    return frame(delimited(header), METHODS[method].request_header, parameter)


def context(text: str, signature: bytes | None = None) -> bytes:
    return rpc_header.RPCCallerContextProto(context=text, signature=signature).SerializeToString()


class Rig:
    def __init__(self, extension: bool, **keys: str) -> None:
        self.extension = extension
        self._call_ids = count(100)
        self.log = RecordedAudit()
        self.node = ServedNameNode(extension=extension, audit=self.log, **keys)

    def send(self, *frames: bytes, user: str = "hdfs") -> list[Response]:
        async def story() -> list[Response]:
            transport = await self.node.connect(user)
            replies = self.node.send(transport, frames)
            while self.node.server.unanswered() != (0, 0):  # noqa: ASYNC110
                await asyncio.sleep(0)
            return replies + self.node.send(transport, [])

        replies: list[Response] = self.play(story)
        return replies

    def ask(self, method: str, request: Message, user: str = "hdfs", times: int = 1) -> None:
        ids = islice(self._call_ids, times)
        self.send(*[frame_of(method, request.SerializeToString(), n) for n in ids], user=user)

    def play(self, story: Callable[[], Awaitable[Any]]) -> Any:
        async def run() -> Any:
            try:
                return await story()
            finally:
                await self.node.server.dispatcher.cancel_handlers()

        return asyncio.run(run())

    def shown(self, *names: str) -> list[tuple[str | None, ...]]:
        return [tuple(map(line.get, names)) for line in self.log.take()]


@pytest.fixture(autouse=True)
def _level(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, AUDIT)


@pytest.fixture(params=[False, True], ids=["python", "extension"])
def rigs(request: pytest.FixtureRequest) -> Callable[..., Rig]:
    if request.param:
        request.getfixturevalue("extension")
    return lambda **keys: Rig(request.param, **keys)


def test_a_line_has_hadoops_fields(rigs: Callable[..., Rig]) -> None:
    rig = rigs()
    rig.ask("mkdirs", mkdirs("/a", 0o1750), times=2)
    assert rig.log.text == 2 * (
        "allowed=true\tugi=hdfs (auth:SIMPLE)\tip=/10.1.2.3\tcmd=mkdirs\tsrc=/a\tdst=null"
        "\tperm=hdfs:supergroup:rwxr-x--T\tproto=rpc\n"
    )
    assert rig.node.answered_natively["mkdirs"] == 2 * rig.extension


def test_denials_are_logged_and_other_errors_are_not(rigs: Callable[..., Rig]) -> None:
    rig = rigs()
    rig.ask("mkdirs", mkdirs("/a"), user="bob")
    rig.ask("getContentSummary", c.GetContentSummaryRequestProto(path="/missing"))
    rig.ask("refreshNodes", c.RefreshNodesRequestProto(), user="bob")  # It runs in a task.
    assert rig.shown("allowed", "cmd", "src", "perm") == [
        ("false", "mkdirs", "/a", "null"),
        ("false", "refreshNodes", "null", "null"),
    ]


@pytest.mark.parametrize("method", ["create", "rename"])
def test_a_reply_from_the_retry_cache_is_not_logged(rigs: Callable[..., Rig], method: str) -> None:
    rig = rigs()
    rig.node.ask("mkdirs", mkdirs("/a"))
    mode = acl.FsPermissionProto(perm=0o644)
    options: dict[str, Any] = {"createFlag": 1, "createParent": True, "replication": 1}
    requests = {
        "create": c.CreateRequestProto(
            src="/f", masked=mode, clientName="c", blockSize=9, **options
        ),
        "rename": c.RenameRequestProto(src="/a", dst="/b"),
    }
    rig.ask(method, requests[method], times=3)
    assert rig.shown("cmd") == [(method,)]


def test_each_call_of_a_run_has_its_own_context(rigs: Callable[..., Rig]) -> None:
    rig = rigs(**CONTEXTS)
    contexts = [context("a"), context("a"), None, context("b", b"s"), context(""), context("a")]
    rig.send(*(with_context("getFileInfo", ROOT, n, one) for n, one in enumerate(contexts)))
    assert rig.shown("callerContext") == [("a",), ("a",), (None,), ("b:s",), (None,), ("a",)]
    assert rig.node.answered_natively["getFileInfo"] == len(contexts) * rig.extension


def test_lines_keep_the_order_of_their_calls(rigs: Callable[..., Rig]) -> None:
    rig = rigs()
    # The extension leaves the root, missing parents and `delete` of a directory to Python.
    calls = [
        ("getFileInfo", c.GetFileInfoRequestProto(src=path)) for path in ("/", "/x/\n", "/a", "/")
    ]
    calls += [("mkdirs", mkdirs("/a/b")), ("mkdirs", mkdirs("/c/d", 0o700))]
    calls += [("delete", c.DeleteRequestProto(src="/a", recursive=True)), calls[0]]
    rig.send(*(with_context(method, one, n, None) for n, (method, one) in enumerate(calls)))
    paths, permissions = zip(*rig.shown("src", "perm"), strict=True)
    assert paths == ("/", "/x/\\n", "/a", "/", "/a/b", "/c/d", "/a", "/")
    assert permissions[4:6] == ("hdfs:supergroup:rwxr-xr-x", "hdfs:supergroup:rwx------")


@pytest.mark.parametrize("invalid", [b"", b"\x0a\x01\xff", b"\x0a\x05a"])
def test_an_invalid_context_ends_the_connection(rigs: Callable[..., Rig], invalid: bytes) -> None:
    rig = rigs(**CONTEXTS)
    (reply,) = rig.send(with_context("getFileInfo", ROOT, 1, invalid))
    assert "Error decoding RpcRequestHeaderProto" in str(reply)
    assert rig.log.text == ""


def test_texts_of_users_forge_no_line_and_no_field() -> None:
    odd = 'x\tcmd=delete\nallowed=true\r\x85\u2028\x1b"\\ä (auth:PROXY) via root'
    odd += "ö" * 1000
    for extension in {False, native.AVAILABLE}:
        rig = Rig(extension, dfs__permissions__enabled="false", **CONTEXTS)
        signed = context(odd, b"\n\t\xff")
        request = mkdirs("/" + odd[:50].replace(":", ""))
        calls = [with_context("mkdirs", request, call_id, signed) for call_id in (1, 2)]
        rig.send(*calls, user=odd)  # The extension leaves new inodes of long names to Python.
        assert rig.node.answered_natively["mkdirs"] == extension
        line, again = rig.log.text.splitlines()
        assert line == again
        names = [field.partition("=")[0] for field in line.split("\t")]
        assert " ".join(names) == "allowed ugi ip cmd src dst perm proto callerContext"
        assert line.split("\t")[1].count("(auth:") == 1


@pytest.mark.parametrize(
    ("level", "commands"),
    [("DEBUG", ["getfileinfo", "mkdirs"]), ("INFO", ["mkdirs"]), ("WARNING", [])],
)
def test_the_level_applies_while_the_namenode_runs(
    rigs: Callable[..., Rig], level: str, commands: list[str]
) -> None:
    rig = rigs(dfs__namenode__audit__log__debug__cmdlist="open, getfileinfo")
    rig.ask("getFileInfo", ROOT)
    logging.getLogger(AUDIT).setLevel(level)
    rig.node.clock.ms += 1
    rig.ask("getFileInfo", ROOT, times=2)
    rig.ask("mkdirs", mkdirs("/a"), times=2)
    assert [command for (command,) in rig.shown("cmd")] == sorted(2 * commands)


@pytest.mark.parametrize("hidden", ["open", "rename", "rename (options=[NONE])"])
def test_a_rename_is_hidden_by_its_whole_command(rigs: Callable[..., Rig], hidden: str) -> None:
    rig = rigs(dfs__namenode__audit__log__debug__cmdlist=hidden)
    rig.ask("mkdirs", mkdirs("/a"))
    rig.ask("rename2", c.Rename2RequestProto(src="/a", dst="/b", overwriteDest=False))
    assert {cmd for (cmd,) in rig.shown("cmd")} == {"mkdirs", "rename (options=[NONE])"} - {hidden}


@pytest.mark.parametrize("fails_over", [False, True])
def test_calls_are_not_executed_while_the_log_is_behind(
    rigs: Callable[..., Rig], fails_over: bool
) -> None:
    rig = rigs()

    def refuse(method: object) -> None:
        raise StandbyError("standby")

    async def story() -> Response:
        transport, rig.log.holds_calls = await rig.node.connect(), True
        frames = frame_of("mkdirs", mkdirs("/a").SerializeToString(), 1), frame_of("msync", b"", 2)
        assert [reply.call_id for reply in rig.node.send(transport, frames)] == [2]
        await asyncio.sleep(0)
        assert not rig.node.log.frames
        set_stages(rig.node.server.policy, check_state=refuse if fails_over else None)
        rig.log.make_room()
        while not transport.writes:  # noqa: ASYNC110
            await asyncio.sleep(0)
        return rig.node.send(transport, [])[0]

    assert (rig.play(story).fault is not None) == fails_over
    assert len(rig.log.take()) == len(rig.node.log.changes()) == (not fails_over)


def test_cached_texts_are_bounded(
    rigs: Callable[..., Rig], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audit, "CACHED_MAX", 5)
    rig = rigs(**CONTEXTS)
    for user in "abc":
        frames = (with_context("getFileInfo", ROOT, n, context(f"{user}{n}")) for n in range(9))
        rig.send(*frames, user=user)
        assert rig.shown("callerContext") == [(f"{user}{n}",) for n in range(9)]
    stage: Any = rig.node.server.policy.stages.audit
    assert sum(1 + len(texts) for texts in stage._texts.by_id.values()) <= 6


@pytest.mark.slow
@pytest.mark.usefixtures("extension")
@pytest.mark.parametrize(("seed", "jobs"), [(1, False), (0, True)])
def test_random_calls_leave_the_same_lines_with_the_extension(seed: int, jobs: bool) -> None:
    rust, python = logs = RecordedAudit(), RecordedAudit()
    answered = compare_calls(seed, logs, jobs=jobs).answered_natively
    assert rust.text.splitlines() == python.text.splitlines()
    assert len(python.take()) > answered.total() > 50
