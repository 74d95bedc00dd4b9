"""Several servers that sign cookies with the secrets of one znode."""

from __future__ import annotations

import asyncio
import secrets

from hdfsd.daemons.web.server.shared_secrets import SharedSecrets
from hdfsd.protocol.security.signed_cookie import CookieSigner
from tests.support.event_loop import in_loop
from tests.support.fakes.memory_bookkeeper import MemoryZnodes, World


@in_loop
async def test_a_cookie_outlives_one_change_of_the_secret_at_every_server() -> None:
    world = World(0)
    one, two = (SharedSecrets(MemoryZnodes(world), "/a/b", 100, secrets.token_bytes) for _ in "12")
    first, second = (CookieSigner(own.accepted, validity_ms=1000) for own in (one, two))
    assert list(await asyncio.gather(one.refresh(0), two.refresh(0))) == [100, 100]
    old = first.cookie("ann", 0)
    assert await one.refresh(130) == 200
    new = first.cookie("ann", 0)
    assert new != old
    assert second.user_of(new, 0) == "ann", "a server that has not yet seen the change"
    await two.refresh(130)
    assert second.user_of(old, 0) == "ann"
    assert list(await asyncio.gather(one.refresh(950), two.refresh(950))) == [1000, 1000]
    assert one.accepted() == two.accepted()
    assert (second.user_of(old, 0), second.user_of(new, 0)) == (None, "ann")
