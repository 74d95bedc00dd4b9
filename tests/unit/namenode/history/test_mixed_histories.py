"""A NameNode without HA loses no edit when its disks are away in turn (P1)."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from simulator.ports.disk import Directory
from tests.support.fakes.single_namenode import SingleNameNode
from tests.support.waiting import until
from tests.unit.namenode.storage.test_failed_directories import (
    check_namespace,
    images,
    names,
    restored,
    storage,
)


class TwoDisks(SingleNameNode):
    """The disks `a` and `b`. Each has one directory, or one for images and one for edits."""

    def __init__(self, *, is_split: bool = False) -> None:
        edits = "/a-edits,/b-edits" if is_split else "/a,/b"
        super().__init__(dfs__namenode__name__dir="/a,/b", dfs__namenode__edits__dir=edits)
        self.root = self.nn.platter.root.entries

    def kill(self) -> None:
        assert self.namenode is not None
        self.namenode.kill()

    @contextmanager
    def bare(self, disk: str) -> Iterator[None]:
        """Puts empty mount points in the place of a disk's directories."""
        away = {name: node for name, node in self.root.items() if name.startswith(disk)}
        self.root.update({name: Directory() for name in away})
        yield
        self.root.update(away)

    async def work(self, *paths: str, checkpoints: int = 0) -> None:
        await self.start()
        await until(lambda: not images(self).failed_directories._is_running)
        for path in paths:
            await self.mkdirs(path)
        for _ in range(checkpoints):
            await images(self).save()

    async def run_without(self, disk: str, *paths: str, checkpoints: int = 0) -> None:
        self.kill()
        with self.bare(disk):
            await self.work(*paths, checkpoints=checkpoints)
            self.kill()

    async def check_refusal(self, text: str) -> None:
        before = {name: names(self, f"/{name}") for name in self.root}
        with pytest.raises(AssertionError, match=text):
            await self.start()
        assert {name: names(self, f"/{name}") for name in self.root} == before


@pytest.mark.parametrize("absent", ["a", "b", "b-edits", "a b"])
def test_an_absent_directory_is_not_created(absent: str) -> None:
    site = TwoDisks(is_split=True)

    async def story() -> None:
        site.kill()
        for name in absent.split():
            del site.root[name]
        await site.check_refusal("it does not exist.* create it as an empty directory")

    site.play(story)


@pytest.mark.parametrize("paths", [("/x",), ("/x", "/z")], ids=["as many", "more"])
@pytest.mark.parametrize(
    ("checkpoints", "is_split", "has_lists"),
    [
        ((0, 0), False, True),
        ((0, 0), True, False),
        ((1, 1), False, False),
        ((3, 0), False, True),
        ((0, 3), True, True),
        ((3, 3), False, True),
    ],
)
def test_each_disk_is_away_in_turn(
    paths: tuple[str, ...], checkpoints: tuple[int, int], is_split: bool, has_lists: bool
) -> None:
    site = TwoDisks(is_split=is_split)

    async def story() -> None:
        await site.run_without("b", *paths, checkpoints=checkpoints[0])
        await site.run_without("a", "/y", checkpoints=checkpoints[1])
        for name in () if has_lists else site.root:
            del site.nn.platter.directory(f"/{name}/current").entries["hdfsd-starts"]
        await site.check_refusal("went on separately.* move `current` out")
        await site.run_without("b")
        check_namespace(site, *paths)

    site.play(story)


@pytest.mark.parametrize("checkpoints", [0, 3])
@pytest.mark.parametrize("is_split", [False, True])
def test_a_disk_that_was_only_away_catches_up(checkpoints: int, is_split: bool) -> None:
    site = TwoDisks(is_split=is_split)

    async def story() -> None:
        await site.run_without("b", "/x", checkpoints=checkpoints)
        await site.work()
        await site.run_without("a", "/y", checkpoints=checkpoints)
        await site.work()
        check_namespace(site, "/x", "/y")

    site.play(story)


@pytest.mark.parametrize("checkpoints", [0, 3])
def test_a_disk_that_is_mounted_late_is_not_overwritten(checkpoints: int) -> None:
    site = TwoDisks()

    async def story() -> None:
        await site.run_without("a", "/only-on-b")
        before = names(site, "/b")
        with site.bare("b"):
            await site.work(checkpoints=checkpoints)
        storage(site).set_aside("/b", "its check has failed")
        await restored(site)
        assert "went on separately" in storage(site).failed_dirs["/b"]
        assert names(site, "/b") == before

    site.play(story)


def test_a_start_completes_a_copy_that_ends_within_the_last_segment() -> None:
    site = TwoDisks()

    async def story() -> None:
        copy = site.nn.platter.file(f"/a/current/edits_inprogress_{1:019d}")
        at_its_failure = bytes(copy.data)
        await site.mkdirs("/late")
        site.kill()
        copy.overwrite(0, at_its_failure)
        await site.work()
        await site.run_without("b")
        check_namespace(site, "/late")

    site.play(story)
