"""Several issuers on one set of znodes."""

from __future__ import annotations

import asyncio
import secrets

import pytest

from hdfsd.base.errors import InvalidToken, OutcomeUnknown, StorageError
from hdfsd.base.ports.znodes import Znode
from hdfsd.daemons.web.server.shared_issuer import SharedIssuer
from hdfsd.protocol.security.tokens.delegation import TokenLifetimes
from hdfsd.protocol.security.tokens.encoding import parse_identifier
from tests.support.event_loop import in_loop
from tests.support.fakes.memory_bookkeeper import Fault, MemoryZnodes, World

LIFETIMES = TokenLifetimes(key_update_ms=100, max_lifetime_ms=1000, renew_interval_ms=200)


def pair(world: World) -> list[SharedIssuer]:
    return [
        SharedIssuer(MemoryZnodes(world), "/r", "kind", LIFETIMES, secrets.token_bytes)
        for _ in range(2)
    ]


def stored(world: World) -> set[str]:
    names = (path.rpartition("/")[2] for path in world.znodes)
    return {name for name in names if name.startswith(("DT_", "DK_"))}


@in_loop
async def test_tokens_that_are_issued_at_once_differ_and_work_everywhere() -> None:
    issuers = pair(World(0))
    tokens = await asyncio.gather(*(one.issue("ann", "rm", 0) for one in issuers * 5))
    assert len({parse_identifier(token.identifier).sequence_number for token in tokens}) == 10
    for one in issuers:
        assert {(await one.verify(token, 1)).name for token in tokens} == {"ann"}


@pytest.mark.parametrize("renews_first", [True, False])
@in_loop
async def test_a_simultaneous_renewal_does_not_revive_a_cancelled_token(renews_first: bool) -> None:
    one, two = pair(World(0))
    token = await one.issue("ann", "rm", 0)
    calls = [one.renew(token, "rm", 1), two.cancel(token, "ann", "ann")]
    await asyncio.gather(*(calls if renews_first else calls[::-1]), return_exceptions=True)
    for issuer in (one, two):
        with pytest.raises(InvalidToken, match="can't be found"):
            await issuer.verify(token, 2)


@pytest.mark.parametrize("fault", [Fault.LOST_REQUEST, Fault.LOST_ANSWER, Fault.LATE_REQUEST])
@pytest.mark.parametrize("call", range(1, 7))
@in_loop
async def test_a_failed_change_harms_no_later_token(call: int, fault: Fault) -> None:
    world = World(0)
    one, two = pair(world)
    world.faults[call] = fault
    with pytest.raises(OutcomeUnknown):
        await one.issue("ann", "rm", 0)
    token = await two.issue("bob", "rm", 0)
    world.deliver()
    assert (await one.verify(token, 1)).name == "bob"


@in_loop
async def test_keys_change_and_only_expired_znodes_are_removed() -> None:
    world = World(0)
    one, two = pair(world)
    renewed, _ = await one.issue("ann", "rm", 0), await two.issue("ann", "rm", 0)
    await two.issue("ann", "rm", 150)
    assert await two.renew(renewed, "rm", 150) == 350
    await one.remove_expired(300)
    assert stored(world) == {"DK_1", "DK_2", "DT_1", "DT_3"}
    assert (await one.verify(renewed, 300)).name == "ann"
    await one.remove_expired(1200)
    assert stored(world) == {"DK_2"}


@in_loop
async def test_a_foreign_znode_is_named() -> None:
    world = World(0)
    world.znodes["/r/ZKDTSMKeyIdRoot"] = Znode(b"x", 0)
    with pytest.raises(StorageError, match="/r/ZKDTSMKeyIdRoot has unknown content"):
        await pair(world)[0].issue("ann", "rm", 0)
