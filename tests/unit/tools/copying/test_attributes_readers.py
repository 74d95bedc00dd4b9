"""A copy is at no moment readable by a user who may read neither its source nor its earlier state.

The NameNode itself judges the rights after every change, so a kill at any point is covered too.
"""

from __future__ import annotations

import os
import random
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.errors import AccessControl, RemoteFault
from hdfsd.client.acl_texts import acl_entry_text, parse_acl_spec
from hdfsd.tools.copying.attributes import HandleAttributes
from hdfsd.tools.copying.handles import LocalHandle, ShellHandle
from hdfsd.tools.copying.places import Place
from hdfsd.tools.mirror import pairing
from hdfsd.tools.mirror.rounds import Rounds
from hdfsd.tools.mirror.target import RULES
from tests.soak.seeds import FRESH_SEED
from tests.support.distcp_runs import build, distcp, take_snapshot
from tests.support.fakes.memory_clusters import SUPERUSER, MemoryClusters, memory_clusters
from tests.support.real.trees import contents

USERS = ("bob", "eve")
"""Each is in the group with that name and the ending `-group`."""
WAYS = ("-update", "-update -append", "-update -diff s1 s2", "mirror")


def set_acl(place: Place, spec: str) -> None:
    place.hdfs.attributes.modify_acl(place.path, parse_acl_spec(spec, with_permissions=True))


def readable(world: MemoryClusters, top: Place) -> set[tuple[str, bytes]]:
    """Returns the pieces of data that each user can read. Every piece has four random bytes."""
    found = set()
    for path, data in contents(top).items():
        for world.user in USERS:
            with suppress(AccessControl):
                top.hdfs.check_access((top / path).path, "READ")
                found |= {(world.user, data[at : at + 4]) for at in range(0, len(data), 4)}
    world.user = SUPERUSER
    return found


@contextmanager
def watched(world: MemoryClusters, source: Place, top: Place) -> Iterator[None]:
    """Checks the readers below `top` after each change that the block makes."""
    allowed, checked = readable(world, source) | readable(world, top), -1
    leaks: list[object] = []

    def check(authority: str, method: str, request: Any) -> None:
        nonlocal checked
        if checked != world.changes:
            checked, world.before_call = world.changes, lambda *_: None
            leaks.extend((one, method, str(request)) for one in readable(world, top) - allowed)
            world.before_call = check

    world.before_call = check
    yield
    check("", "the end", "")
    world.before_call = lambda *_: None
    assert not leaks, f"a user can read too much: {leaks[0]}"


def change(top: Place, dice: random.Random, count: int, *, deletes: bool) -> None:
    hdfs = top.hdfs
    for _ in range(count):
        entries = [(top / path, status) for path, status in top.walk()]
        old, status = dice.choice(entries)
        new = dice.choice([one for one, it in entries if it.is_directory]) / dice.choice("abxy")
        mode = dice.choice([0o755, 0o750, 0o705, 0o700]) & (0o777 if status.is_directory else 0o666)
        user, data = dice.choice(USERS), iter([dice.randbytes(4)])
        call, *arguments = dice.choice(
            [
                *[(hdfs.write, new.path, data, False), (new.handle.make_directory,)] * 3,
                *[(hdfs.set_mode, old.path, mode)] * 3,
                *[(hdfs.move, old.path, new.path)] * (3 * (deletes and old != top)),
                (hdfs.append, old.path, data, False),
                (hdfs.set_owner, old.path, None, f"{user}-group"),
                (set_acl, old, f"user:{user}:{dice.choice(['r-x', '---'])}"),
            ]
        )
        with suppress(RemoteFault):
            call(*arguments)


def copy_twice(way: str, seed: int, filters: Path) -> None:
    dice = random.Random(seed)
    filters.write_text(dice.choice(["", ".*/[xy]"]))
    with memory_clusters() as world:
        source, above = world.place("hdfs://east/s"), world.place("hdfs://west/above")
        target, letters = above / "t", dice.choice(["-pugpa", "-pugp"])
        build(source, {"a/b/f": dice.randbytes(4), "x/y/f": dice.randbytes(4)})
        build(above, {})
        above.hdfs.set_owner(above.path, None, "eve-group")
        if letters == "-pugpa":  # Otherwise a copy is meant to keep the entries that it inherits.
            set_acl(above, "default:user:bob:rwx")

        def copy(options: str) -> None:
            with watched(world, source, above):
                if way == "mirror":
                    with pairing.paired(source, target, replace(RULES, workers=1), print) as side:
                        Rounds(source, side).run_one()
                else:
                    words = [*options.split(), "-filters", filters, letters, source, target]
                    code, output = distcp(*words)
                    assert code == 0, output

        change(source, dice, 20, deletes=True)
        copy(dice.choice(["", "-atomic", "-update -updateRoot"]))
        if "-diff" in way:
            take_snapshot("s1", source, target)
        # Without a diff, a file that the source has moved would stay where it was.
        change(source, dice, 12, deletes=way not in WAYS[:2])
        if "-diff" in way:
            take_snapshot("s2", source)
        copy(f"{way} -updateRoot")


@pytest.mark.parametrize(
    "seeds", [range(4), pytest.param(range(FRESH_SEED, FRESH_SEED + 60), marks=pytest.mark.soak)]
)
@pytest.mark.parametrize("way", WAYS)
def test_nobody_reads_more_meanwhile(way: str, seeds: range, tmp_path: Path) -> None:
    for seed in seeds:
        try:
            copy_twice(way, seed, tmp_path / "filters")
        except AssertionError as error:
            pytest.fail(f"seed {seed}: {error}")


def test_an_excluded_directory_opens_only_after_its_changed_files(tmp_path: Path) -> None:
    copy_twice("-update -diff s1 s2", 255717420, tmp_path / "filters")


BUGS: dict[str, tuple[type, str, Callable[..., object], str]] = {
    "starts with the final mode": (
        HandleAttributes,
        "first_mode",
        lambda self: self._status.mode | 0o700,
        "-update",
    ),
    "restricts last": (HandleAttributes, "restrict", lambda self, present: present, "-update"),
    "parks in the open": (
        ShellHandle,
        "make_directory",
        lambda self, mode=0o777: self.filesystem.make_directory(
            self.path, 0o777 if ".diff." in self.path else mode, True
        ),
        "mirror",
    ),
}


@pytest.mark.soak
@pytest.mark.planted
@pytest.mark.parametrize("bug", BUGS)
def test_the_model_finds_a_planted_bug(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, bug: str
) -> None:
    owner, name, member, way = BUGS[bug]
    monkeypatch.setattr(owner, name, member)
    with pytest.raises(AssertionError, match="can read too much"):
        for seed in range(100):
            copy_twice(way, seed, tmp_path / "filters")


@pytest.fixture
def world() -> Iterator[MemoryClusters]:
    with memory_clusters() as world:
        yield world


@pytest.mark.parametrize("pattern", ["", ".*/x"])
@pytest.mark.parametrize("opened", ["/s", "/s/x"])
@pytest.mark.parametrize("refused", ["", "delete", "create"])
def test_a_directory_opens_only_after_its_deletions(
    world: MemoryClusters, tmp_path: Path, refused: str, opened: str, pattern: str
) -> None:
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    (filters := tmp_path / "filters").write_text(pattern)
    words = "-update", "-delete", "-updateRoot", "-p", "-filters", filters, source, target
    build(source, {"x/y/secret": b"data", "x/z/public": b"more"})
    source.hdfs.set_mode(opened, 0o700)
    assert distcp(*words).code == 0
    (source / "x/y/secret").handle.delete()
    build(source, {"new": b"last"})
    source.hdfs.set_mode(opened, 0o755)

    def refuse(authority: str, method: str, request: Any) -> None:
        if method == refused:
            raise AccessControl("Permission denied")

    if refused:
        world.before_call = refuse
        assert distcp(*words).code == 25
        assert ("bob", b"data") not in readable(world, target)
    with watched(world, source, target):
        assert distcp(*words).code == 0
    assert readable(world, target) == readable(world, source) != set()


@pytest.mark.parametrize("has_entries", [False, True])
def test_an_unreadable_directory_keeps_its_parent_closed_if_its_copy_has_entries(
    world: MemoryClusters, has_entries: bool
) -> None:
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    build(source, {"x/y": None})
    build(target, {"x/y/f": b"data"} if has_entries else {"x/y": None})
    target.hdfs.set_mode("/t/x", 0o700)

    def refuse(authority: str, method: str, request: Any) -> None:
        if method == "getListing" and request.src == "/s/x/y":
            raise AccessControl("Permission denied")

    world.before_call = refuse
    assert distcp("-update", "-i", "-p", source, target).code == (25 if has_entries else 0)
    assert target.hdfs.status("/t/x").mode == (0o700 if has_entries else 0o755)


def test_a_continued_first_copy_stays_closed_above_an_outdated_file(world: MemoryClusters) -> None:
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    build(source, {"secret": b"data", "other": b"more"})
    source.hdfs.set_mode("/s", 0o700)

    def refuse(authority: str, method: str, request: Any) -> None:
        if method == "getBlockLocations" and request.src == unreadable:
            raise AccessControl("Permission denied")

    unreadable, world.before_call = "/s/other", refuse
    assert distcp("-p", source, target).code == 25
    source.hdfs.set_mode("/s/secret", 0o600)
    source.hdfs.set_mode("/s", 0o755)
    unreadable = "/s/secret"
    assert distcp("-i", "-p", source, target).code == 25
    world.before_call = lambda *_: None
    assert readable(world, target) <= readable(world, source)
    assert distcp("-p", source, target).code == 0
    assert (contents(target), target.hdfs.status("/t").mode) == (contents(source), 0o755)


@pytest.mark.parametrize("line", ["-update", "-update -delete", "-update -diff s1 s2"])
@pytest.mark.parametrize(("before", "code", "after"), [(0o755, 0, 0o775), (0o750, 25, 0o700)])
def test_an_outdated_file_delays_only_rights_that_could_expose_it(
    world: MemoryClusters, line: str, before: int, code: int, after: int
) -> None:
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    build(source, {"x/f": b"data", "x/old": b"gone"})
    source.hdfs.set_mode("/s/x", before)
    assert distcp("-update", "-pugpa", source, target).code == 0
    take_snapshot("s1", source, target)
    source.hdfs.append("/s/x/f", iter([b"more"]), False)
    (source / "x/old").handle.delete()
    set_acl(source / "x", "user:eve:rwx")
    source.hdfs.set_owner("/s/x", "bob", None)
    take_snapshot("s2", source)

    def refuse(authority: str, method: str, request: Any) -> None:
        if authority.startswith("east") and method == "getBlockLocations":
            raise AccessControl("Permission denied")

    world.before_call = refuse
    assert distcp(*line.split(), "-i", "-pugpa", source, target).code == code
    found = target.hdfs.status("/t/x")
    assert (found.mode, found.owner, found.has_acl) == (after, "bob", not code)


def test_an_owner_updates_a_directory_that_was_read_only(world: MemoryClusters) -> None:
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    for top in source, target:
        build(top, {})
        top.hdfs.set_owner(top.path, "bob", None)
    world.user, words = "bob", ("-update", "-delete", "-pp", source, target)
    build(source, {"x/old": b"data"})
    source.hdfs.set_mode("/s/x", 0o550)
    assert distcp(*words).code == 0
    source.hdfs.set_mode("/s/x", 0o755)
    build(source, {"x/new": b"more"})
    (source / "x/old").handle.delete()
    assert distcp(*words).code == 0
    assert (contents(target), target.hdfs.status("/t/x").mode) == ({"x/new": b"more"}, 0o755)


@pytest.mark.parametrize("pattern", ["", ".*/x"])
@pytest.mark.parametrize("line", ["-update", "-update -delete", "-update -diff s1 s2"])
@pytest.mark.parametrize(("option", "failing"), [("", "west"), ("", "east"), ("-i", "east")])
def test_a_directory_exposes_no_file_whose_update_has_failed(
    world: MemoryClusters, tmp_path: Path, option: str, failing: str, line: str, pattern: str
) -> None:
    """The target refuses to change the file, or the source refuses to read it."""
    source, target = world.place("hdfs://east/s"), world.place("hdfs://west/t")
    (filters := tmp_path / "filters").write_text(pattern)
    words = *option.split(), "-ppa", "-filters", filters, source, target
    build(source, {"x/y/f": b"data", "z/f": b"open"})
    source.hdfs.set_mode("/s/x", 0o700)
    assert distcp("-update", *words).code == 0
    take_snapshot("s1", source, target)
    source.hdfs.append("/s/x/y/f", iter([b"more"]), False)
    set_acl(source / "x/y/f", "user:bob:---")
    set_acl(source / "z", "user:eve:rwx")
    source.hdfs.set_mode("/s/x", 0o755)
    take_snapshot("s2", source)

    def refuse(authority: str, method: str, request: Any) -> None:
        if authority.startswith(failing) and method in ("create", "getBlockLocations"):
            if "/x/y/" in request.src:
                raise AccessControl("Permission denied")

    world.before_call = refuse
    code, output = distcp(*line.split(), *words)
    world.before_call = lambda *_: None
    assert (code, "FAIL" in output) == (25, True), output
    assert readable(world, target) == {("bob", b"open"), ("eve", b"open")}
    assert distcp(*line.split(), *words).code == 0
    assert readable(world, target) == readable(world, source)


@pytest.mark.parametrize(
    ("line", "above"),
    [("-update -p", 0o755), ("-atomic -tmp hdfs://west/work", 0o700), ("-pg", 0o755)],
)
def test_a_private_tree_stays_private(world: MemoryClusters, line: str, above: int) -> None:
    """In the last case, the umask admits the group, and the target's group is another one."""
    source, west = world.place("hdfs://east/s"), world.place("hdfs://west/")
    build(source, {"f": b"data"})
    build(west, {"above": None, "work": None})
    source.hdfs.set_mode("/s", 0o700)
    west.hdfs.set_mode("/above", above)
    west.hdfs.set_owner("/above", None, "eve-group")
    umask = "027" if line == "-pg" else "022"
    with watched(world, source, west):
        words = f"-Dfs.permissions.umask-mode={umask}", *line.split(), source, west / "above/t"
        assert distcp(*words).code == 0
    assert contents(west) == {"above/t/f": b"data"}
    assert not west.hdfs.children("/work")


@pytest.mark.parametrize(
    ("option", "mode", "group", "has_acl"),
    [("-pt", 0o640, "old", True), ("-pg", 0o640, "new", True), ("-pp", 0o644, "supergroup", False)],
)
def test_a_replaced_file_passes_on_its_access(
    world: MemoryClusters, option: str, mode: int, group: str, has_acl: bool
) -> None:
    source, target = world.place("hdfs://east/f"), world.place("hdfs://west/f")
    for place, text in ((source, "new"), (target, "old")):
        build(place.parent, {"f": text.encode()})
        place.hdfs.set_owner("/f", None, text)
    target.hdfs.set_mode("/f", 0o600)
    set_acl(target, "user:bob:r--")
    assert distcp("-update", option, source, target).code == 0
    found = target.hdfs.status("/f")
    entries = map(acl_entry_text, target.hdfs.attributes.acl("/f", found.mode))
    assert (found.mode, found.group, "user:bob:r--" in entries) == (mode, group, has_acl)
    assert contents(target) == {".": b"new"}


@pytest.mark.parametrize(("scheme", "option"), [("file", "-pt"), ("local", "-i"), ("file", "-pp")])
def test_a_local_copy_is_private_meanwhile(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, scheme: str, option: str
) -> None:
    """The mode 640 comes from the source with `-pp`, and else from the replaced file."""

    def read(handle: LocalHandle, start: int = 0) -> Iterator[bytes]:
        seen.update(one.stat().st_mode & 0o777 for one in tmp_path.glob(".distcp.tmp*"))
        yield Path(handle.path).read_bytes()

    seen: set[int] = set()
    for name in ("source", "target"):
        (tmp_path / name).write_text(name)
        os.chmod(tmp_path / name, 0o640 if (name == "source") == (option == "-pp") else 0o644)
    monkeypatch.setattr(LocalHandle, "read", read)
    words = "-overwrite", option, f"file://{tmp_path}/source", f"{scheme}://{tmp_path}/target"
    assert distcp(*words).code == 0
    assert (seen, (tmp_path / "target").stat().st_mode & 0o777) == ({0o600}, 0o640)
