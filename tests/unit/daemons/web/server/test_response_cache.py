"""Large answers are collected one after another, and shared by those who wait."""

from __future__ import annotations

import asyncio

from hdfsd.daemons.web.server.response_cache import SharedAnswers


def test_requests_that_wait_for_the_same_share_it() -> None:
    async def run() -> None:
        answers, begun, may_go = SharedAnswers(), [], asyncio.Event()

        def collector(key: str) -> asyncio.Task[bytes]:
            async def collect() -> bytes:
                begun.append(key)
                await may_go.wait()
                return f"{key}{len(begun)}".encode()

            return asyncio.ensure_future(answers.get(key, collect))

        first = collector("a")
        await asyncio.sleep(0.01)
        later = [collector("a"), collector("b"), collector("a")]
        await asyncio.sleep(0.01)
        assert begun == ["a"]
        later.pop(0).cancel()
        may_go.set()
        assert await first == b"a1"
        assert await asyncio.gather(*later) == [b"b3", b"a2"]
        assert begun == ["a", "a", "b"]

    asyncio.run(run())
