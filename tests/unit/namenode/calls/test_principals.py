"""Groups of callers: cached, looked up in the background, and never twice at the same time."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from hdfsd.base.errors import IOFault, RetriableError
from hdfsd.base.ports.groups import EXPIRY_LIFETIMES, LookupTooLong
from hdfsd.namenode.calls import principals
from hdfsd.namenode.calls.principals import Lifetimes, Principals, Rights
from hdfsd.protocol.rpc.access import group_cache
from hdfsd.protocol.rpc.connection import Caller
from tests.support.fakes.small_namenode import ManualClock

LIVES = Lifetimes(known_ms=300_000, unknown_ms=30_000)
STRANGER = "stranger"


def caller(user: str) -> Caller:
    return Caller(user, None, "10.0.0.1")


class Database:
    """Answers once `answers` is set."""

    def __init__(self) -> None:
        self.asked: list[str] = []
        self.answers = asyncio.Event()
        self.answers.set()
        self.error: OSError | None = None

    async def of(self, user: str) -> tuple[str, ...]:
        self.asked.append(user)
        number = len(self.asked)
        await self.answers.wait()
        if self.error is not None:
            raise self.error
        return () if user == STRANGER else (f"{user}-{number}",)


class World:
    def __init__(self) -> None:
        self.database = Database()
        self.clock = ManualClock()
        rights = Rights("hdfs", "supergroup", permissions_enabled=True)
        self.principals = Principals(self.database, self.clock, rights, LIVES)

    async def meet(self, user: str) -> bool:
        """Introduces a user as a new connection does; returns whether it had to wait."""
        waiting = self.principals.look_up(caller(user))
        if waiting is not None:
            await waiting
        return waiting is not None

    def groups(self, user: str) -> frozenset[str]:
        return self.principals.of(user).groups

    def pass_ms(self, ms: int) -> None:
        self.clock.ms += ms


def run(story: Callable[[World], Awaitable[None]]) -> None:
    async def whole() -> None:
        world = World()
        try:
            await story(world)
        finally:
            await world.principals.close()

    asyncio.run(whole())


def test_calls_of_an_unknown_user_wait_once() -> None:
    async def story(world: World) -> None:
        assert await world.meet("alice")
        assert not await world.meet("alice")
        assert world.groups("alice") == {"alice-1"}
        assert not world.principals.of("alice").is_superuser
        assert world.database.asked == ["alice"]

    run(story)


def test_a_hundred_connections_of_one_user_ask_once_and_one_that_ends_takes_nothing_along() -> None:
    async def story(world: World) -> None:
        world.database.answers.clear()
        waits = [asyncio.ensure_future(world.meet("alice")) for _ in range(100)]
        await asyncio.sleep(0)
        waits.pop().cancel()
        await asyncio.sleep(0)
        world.database.answers.set()
        assert all(await asyncio.gather(*waits))
        assert world.database.asked == ["alice"]
        assert world.groups("alice") == {"alice-1"}

    run(story)


@pytest.mark.parametrize(("user", "life_ms"), [("alice", 300_000), (STRANGER, 30_000)])
def test_an_old_entry_is_used_while_it_is_refreshed(user: str, life_ms: int) -> None:
    async def story(world: World) -> None:
        await world.meet(user)
        before = world.groups(user)
        world.pass_ms(life_ms - 1)
        assert not await world.meet(user)
        assert world.database.asked == [user]
        world.pass_ms(1)
        world.database.answers.clear()
        for _ in range(3):
            assert not await world.meet(user)
            await asyncio.sleep(0)
            assert world.groups(user) == before
        assert world.database.asked == [user, user], "one lookup is on its way"
        world.database.answers.set()
        await asyncio.sleep(0.01)
        assert world.groups(user) == (set() if user == STRANGER else {"alice-2"})
        assert not await world.meet(user)
        assert world.database.asked == [user, user]

    run(story)


def test_calls_wait_for_the_refresh_of_an_expired_entry() -> None:
    async def story(world: World) -> None:
        await world.meet("alice")
        world.pass_ms(EXPIRY_LIFETIMES * LIVES.known_ms)
        assert await world.meet("alice")
        assert world.groups("alice") == {"alice-2"}

    run(story)


def test_the_next_call_looks_up_an_expired_user() -> None:
    async def story(world: World) -> None:
        await world.meet("alice")
        world.principals.expire_all()
        assert world.groups("alice") == {"alice-1"}, "a call that is under way finds her"
        assert await world.meet("alice")
        assert world.groups("alice") == {"alice-2"}
        assert not await world.meet("alice")

    run(story)


def test_the_groups_of_a_user_are_looked_up_anew(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(principals, "LOOKUP_TIMEOUT_S", 0.01)

    async def story(world: World) -> None:
        await world.meet("alice")
        assert await world.principals.groups_of("alice") == ("alice-2",)
        world.database.error = OSError(5, "no network")
        with pytest.raises(IOFault, match=r"groups of alice can't be looked up: .*no network"):
            await world.principals.groups_of("alice")
        world.database.answers.clear()
        with pytest.raises(IOFault, match="groups of alice can't be looked up"):
            await world.principals.groups_of("alice")

    run(story)


def test_a_lookup_that_fails_changes_nothing(caplog: pytest.LogCaptureFixture) -> None:
    async def story(world: World) -> None:
        await world.meet("alice")
        world.database.error = OSError(5, "the directory is gone")
        world.pass_ms(LIVES.known_ms)
        assert not await world.meet("alice")
        await asyncio.sleep(0.01)
        assert world.groups("alice") == {"alice-1"}
        assert "the groups of alice can't be looked up: [Errno 5] the directory" in caplog.text
        assert await world.meet("bob")
        with pytest.raises(
            RetriableError, match=r"groups of bob are not known: .*directory is gone"
        ):
            world.groups("bob")

    run(story)


def test_a_database_that_never_answers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group_cache, "LOOKUP_TIMEOUT_S", 0.01)

    async def story(world: World) -> None:
        world.database.answers.clear()
        assert await world.meet("alice")
        with pytest.raises(RetriableError, match=r"alice are not known: .* has not answered"):
            world.groups("alice")
        # The process owner is always a superuser, so health checks need no group lookup.
        assert not await world.meet("hdfs")
        assert world.principals.of("hdfs").is_superuser
        assert world.database.asked == ["alice"]
        world.database.answers.set()
        await asyncio.sleep(0.01)
        assert world.groups("alice") == {"alice-1"}

    run(story)


def test_a_withdrawn_group_ends_at_the_stated_time_also_during_an_outage() -> None:
    async def story(world: World) -> None:
        await world.meet("alice")
        world.database.error = OSError("down")
        world.pass_ms(EXPIRY_LIFETIMES * LIVES.known_ms - 1)
        assert not await world.meet("alice")
        await asyncio.sleep(0)
        assert world.groups("alice") == {"alice-1"}
        world.pass_ms(1)
        assert await world.meet("alice")
        with pytest.raises(RetriableError, match="down"):
            world.groups("alice")

    run(story)


def test_an_answer_that_was_on_its_way_does_not_outlast_a_refresh() -> None:
    async def story(world: World) -> None:
        world.database.answers.clear()
        meeting = asyncio.ensure_future(world.meet("alice"))
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert world.database.asked == ["alice"]
        world.principals.expire_all()
        world.database.answers.set()
        await meeting
        assert world.groups("alice") == {"alice-2"}

    run(story)


def test_a_search_beyond_the_time_limit_ends_the_calls_and_is_not_repeated_at_once() -> None:
    async def story(world: World) -> None:
        world.database.error = LookupTooLong("the search has exceeded its time limit")
        for waits in (True, False):
            assert await world.meet("alice") is waits
            with pytest.raises(IOFault, match=r"alice .* time limit") as refused:
                world.groups("alice")
            assert not isinstance(refused.value, RetriableError)
        world.database.error = None
        world.pass_ms(LIVES.unknown_ms)
        assert await world.meet("alice")
        assert world.groups("alice") == {"alice-2"}

    run(story)


def test_made_up_names_fill_no_memory(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group_cache, "USERS_MAX", 3)

    async def story(world: World) -> None:
        for name in "abcd":
            await world.meet(name)
        assert await world.meet("a"), "the one with the oldest answer went"
        assert not await world.meet("d")

    run(story)


@pytest.mark.parametrize(
    ("user", "groups", "enabled", "mighty"),
    [
        ("hdfs", (), True, True),
        ("root", ("supergroup", "root"), True, True),
        ("alice", ("staff",), True, False),
        ("supergroup", (), True, False),
        ("alice", ("staff",), False, False),
        ("hdfs", (), False, True),
    ],
)
def test_who_is_a_superuser(
    user: str, groups: tuple[str, ...], enabled: bool, mighty: bool
) -> None:
    found = Rights("hdfs", "supergroup", enabled).principal(user, groups)
    assert (found.user, found.groups, found.is_superuser) == (user, frozenset(groups), mighty)
    assert found.is_unrestricted == (mighty or not enabled)
