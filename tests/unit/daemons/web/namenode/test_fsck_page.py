"""/fsck: the report of Hadoop's servlet, sent while the files are checked."""

from __future__ import annotations

import asyncio
from dataclasses import replace

import pytest

from hdfsd.base.ports.http import HttpRequest, HttpResponse, StreamBody
from hdfsd.daemons.web.namenode.fsck_page import FsckPage, caller_of
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.fsck.options import FsckOptions
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.rpc.policy import CallPolicy
from tests.support.fakes.checked_files import CheckedFiles
from tests.support.fakes.stages import set_stages
from tests.support.fixed_states import gate_for
from tests.support.http_requests import nothing
from tests.support.sizes import SetSizes


def request(**query: str) -> HttpRequest:
    named = {name.replace("user_name", "user.name"): value for name, value in query.items()}
    return HttpRequest("GET", "/fsck", named, {}, nothing(), "10.0.0.9")


class Page:
    """The page of a NameNode; `repairs` has what was to be repaired."""

    def __init__(self, files: CheckedFiles) -> None:
        self.policy = CallPolicy()
        self.repairs: list[tuple[str, str]] = []
        self.repair_works = True
        self.page = FsckPage(files.rig.context, DirectReads(self.policy), self._repair)

    async def _repair(
        self, caller: Caller, path: str, options: FsckOptions, inode_id: int | None
    ) -> bool:
        self.repairs.append((caller.user, path))
        self.repaired_id = inode_id
        return self.repair_works

    async def chunks(self, **query: str) -> list[str]:
        response = await self.page.handle(request(**query))
        assert response.headers["Content-Type"] == "text/plain;charset=utf-8"
        assert isinstance(response.body, StreamBody)
        return [chunk.decode() async for chunk in response.body.chunks]

    def text(self, **query: str) -> str:
        return "".join(asyncio.run(self.chunks(**query)))


@pytest.fixture
def files() -> CheckedFiles:
    made = CheckedFiles("a", "b")
    made.add("/d/f", 10)
    return made


def test_who_asks() -> None:
    assert caller_of(request(ugi="ann,staff")) == Caller("ann", None, "10.0.0.9")
    assert caller_of(request(ugi="ann", user_name="bob")).user == "bob"
    assert caller_of(request()).user == "dr.who"
    assert caller_of(request(ugi="hue", doas="ann")) == Caller("ann", "hue", "10.0.0.9")


def test_a_report_comes_in_parts(files: CheckedFiles, set_sizes: SetSizes) -> None:
    set_sizes(fsck_step=1)
    chunks = asyncio.run(Page(files).chunks(ugi="hdfs", path="/d", files="1"))
    assert chunks[0].startswith("FSCK started by hdfs (auth:SIMPLE) from /10.0.0.9 for path /d at ")
    assert len(chunks) == 6
    assert chunks[-1].endswith("\n\nThe filesystem under path '/d' is HEALTHY")


def test_errors_end_the_report(files: CheckedFiles) -> None:
    page = Page(files)
    files.mkdirs("/secret", 0o700)
    text = page.text(ugi="eve")
    assert 'Permission denied: user=eve, access=READ_EXECUTE, inode="/secret"' in text
    assert text.endswith("\n\n\nFsck on path '/' FAILED")
    set_stages(page.policy, check_state=gate_for(HAState.STANDBY, allow_stale_reads=False))
    assert "\nOperation category READ is not supported in state standby." in page.text(ugi="hdfs")


def test_proxy_users_need_a_rule(files: CheckedFiles) -> None:
    async def ask() -> HttpResponse:
        return await Page(files).page.handle(request(ugi="hue", doas="ann"))

    response = asyncio.run(ask())
    assert response.status == 500
    assert response.reason == (
        "org.apache.hadoop.security.authorize.AuthorizationException:"
        " User: hue is not allowed to impersonate ann"
    )


def test_damaged_files_are_repaired_as_the_user_wants(files: CheckedFiles) -> None:
    (block,) = files.add("/d/lost", 10, on=("a",))
    files.lose(block, "a")
    page = Page(files)
    assert page.text(ugi="hdfs").endswith("is CORRUPT")
    assert page.repairs == []
    assert page.text(ugi="hdfs", move="1").endswith("is CORRUPT")
    assert page.repairs == [("hdfs", "/d/lost")]
    assert files.rig.state.namespace.path_of(page.repaired_id) == "/d/lost"
    page.repair_works = False
    text = page.text(ugi="hdfs", delete="1")
    assert text.endswith("fsck encountered internal errors!\n\n\nFsck on path '/' FAILED")


def test_a_client_that_has_gone_ends_the_check(files: CheckedFiles) -> None:
    async def story() -> None:
        response = await Page(files).page.handle(request(ugi="hdfs"))
        assert isinstance(response.body, StreamBody)
        await anext(response.body.chunks)
        await response.body.chunks.aclose()
        assert files.rig.state.long_works == 0

    asyncio.run(story())


def test_a_link_in_a_browser_repairs_nothing(files: CheckedFiles) -> None:
    page = Page(files)
    asked = replace(request(ugi="hdfs", delete="1"), headers={"user-agent": "Mozilla/5.0"})
    response = asyncio.run(page.page.handle(asked))
    assert (response.status, page.repairs) == (403, [])
