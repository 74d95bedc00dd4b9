"""Beans that are finished or collected in steps."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Generator
from itertools import pairwise

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.metrics.beans import Attributes, Bean, Once, bean_of
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from tests.support.steps import counted


def test_a_finished_bean() -> None:
    bean = bean_of({"name": "hdfsd:service=NameNode,name=Failover", "Epoch": 3})
    assert (bean.name, bean.read()) == ("hdfsd:service=NameNode,name=Failover", {"Epoch": 3})
    assert bean_of(bean) is bean


def test_shared_work_is_done_once() -> None:
    begun = []

    def work() -> Generator[None, None, int]:
        begun.append(1)
        yield
        return 7

    once = Once(work)

    def both() -> Generator[None, None, tuple[int, int]]:
        first = yield from once.get()
        return first, (yield from once.get())

    assert counted(both()) == ((7, 7), 1)
    assert begun == [1]


async def nothing() -> AsyncIterator[bytes]:
    return
    yield b""


def test_other_requests_go_on_between_beans() -> None:
    done: list[str] = []

    def read() -> Attributes:
        done.append("bean")
        return {}

    async def story() -> None:
        beans = [Bean(f"test:name={name}", read) for name in "abc"]
        jmx = monitoring_routes(lambda: beans, collectors=[])["/jmx"].handler
        answer = asyncio.ensure_future(jmx(HttpRequest("GET", "/jmx", {}, {}, nothing())))
        while not answer.done():
            done.append("other")
            await asyncio.sleep(0)

    asyncio.run(story())
    assert done.count("bean") == 3
    assert ("bean", "bean") not in pairwise(done)
