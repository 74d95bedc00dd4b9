"""Core. Judges a restore by its four rules, and requires success where nothing prevents it.

1. Exit code 0 means that everything in the chosen version is back as it was.
2. A restore destroys nothing, says where it moves things, and leaves files with writers alone.
3. Nobody can read more than they could in the snapshot, also during the restore.
4. A restore takes the version that the user means.
"""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import pairwise

from tests.support.restores.model import (
    ACCESS,
    ASIDE,
    COMPARED,
    EXECUTE,
    READ,
    USERS,
    Entry,
    Tree,
    Version,
    ancestors,
    below,
    is_of_a_restore,
    is_within,
    readers,
    words_of,
)
from tests.support.restores.wishes import EXACT, Part, Wish

IN_A_QUICK_SURVEY = tuple(name for name in COMPARED if name not in ("xattrs", "quotas"))


def places_in(output: str) -> list[str]:
    """Returns the directories into which the command says that it moves entries."""
    return re.findall(r"^What the restore replaces is moved to (.*)\.$", output, re.MULTILINE)


def is_named(path: str, output: str, labels: str) -> bool:
    return bool(re.search(f"^({labels}): {re.escape(path)}( - |$)", output, re.MULTILINE))


class Judge:
    """The judge of one wish, whose command may be interrupted and repeated."""

    def __init__(
        self,
        wish: Wish,
        versions: Sequence[Version],
        before: Tree,
        as_shown: Callable[[Part], Tree],
    ) -> None:
        self._wish, self._versions, self._before = wish, versions, before
        self._is_superuser = wish.user not in USERS
        self._wanted: Tree = {}
        """The entries that must come back, by their new paths."""
        self._original: Tree = {}
        """The same entries as they really were, which a snapshot does not show in every detail."""
        self._readers: dict[object, set[str]] = defaultdict(set)
        """The users who may learn a word, or list the directory with a path or an inode id."""
        for part in wish.parts:
            self._wanted |= part.moved(tree := as_shown(part))
            self._original |= part.moved(part.version.tree)
            for path in (*below(tree, part.source), *ancestors(part.source)):
                if path in tree:
                    new = part.target + path.removeprefix(part.source)
                    self._admit(tree, path, new if is_within(path, part.source) else path)
        for path, entry in before.items():
            self._admit(before, path, entry.inode)
        self._inodes = {entry.inode for entry in before.values()}
        self._exposed: dict[int, dict[str, str]] = defaultdict(dict)
        """For each file, the users who could read it at some moment, and its path at that time."""
        self._contents = {entry.inode: entry.data for entry in before.values()}
        self.violations: dict[str, None] = {}

    def _admit(self, tree: Tree, path: str, listing: object) -> None:
        users = readers(tree, path)
        values = (value for _, value in tree[path].xattrs)
        for key in (listing, *values, *words_of(tree[path].data), *words_of(tree[path].shown_data)):
            self._readers[key] |= users

    def _note(self, rule: str, findings: Iterable[str]) -> None:
        self.violations |= dict.fromkeys(f"{rule}: {finding}" for finding in findings)

    def after_change(self, now: Tree, output: str) -> None:
        """Checks what must hold at every moment. `now` is a quick survey."""
        self._note("rule 2", self._losses(now, output, IN_A_QUICK_SURVEY))
        self._note("rule 3", self._exposures(now, output))

    def after_run(self, now: Tree, output: str) -> None:
        """Checks what must hold after any run. `output` includes that of earlier runs."""
        self._note("rule 2", self._losses(now, output, COMPARED))
        self._note("rule 3", self._exposures(now, output))
        self._note("rule 4", self._strange_files(now))
        self._note("mixing", self._mixtures(now))

    def after_exit(self, start: Tree, now: Tree, code: int, output: str) -> None:
        """Checks the exit code and the report of a run that began with the tree `start`."""
        if self._wish.is_dry:
            return
        if code == 0:
            self._note("rule 1", self._remaining(now, output))
        else:
            self._note("rule 1", self._unexplained(now, code, output))
        self._note("rule 4", self._unmentioned_versions(start, code, output))

    def after_undisturbed_run(self, start: Tree, code: int) -> None:
        """Checks the progress of a run that was not interrupted."""
        if code and all(self._must_succeed(part, start) for part in self._wish.parts):
            self._note("progress", [f"the exit code is {code}, although nothing is in the way"])

    # Rule 1

    def _differences(self, path: str, tree: Tree) -> list[str]:
        wanted, found = self._wanted[path], tree.get(path)
        if found is None:
            return ["existence"]
        if not self._is_superuser:
            wanted, found = _for_users(wanted), _for_users(found)
        names = wanted.differences(found)
        if wanted.is_open:
            # The snapshot may show more or fewer bytes than the writer had flushed.
            agrees = wanted.data.startswith(found.data) or found.data.startswith(wanted.data)
            names = [one for one in names if one != "checksum" and not (one == "data" and agrees)]
        return names

    def _faults(self, path: str, now: Tree) -> list[str]:
        """Returns the differences after a run. A snapshot shows the policy that an entry inherits
        today, which becomes the original one when the restore sets that of the directory."""
        names = self._differences(path, now)
        if path in now and now[path].storage_policy == self._original[path].storage_policy:
            return [name for name in names if name != "storage_policy"]
        return names

    def _remaining(self, now: Tree, output: str) -> Iterator[str]:
        for path, wanted in self._wanted.items():
            if names := self._faults(path, now):
                yield f"the exit code is 0, but {path} differs in {names}: {wanted} {now.get(path)}"
            elif wanted.is_open and not is_named(path, output, "OPEN"):
                if not now[path].data.startswith(wanted.data):
                    yield f"{path} was open and lacks flushed bytes, but is not named"
            elif now[path].is_open and now[path].inode not in self._inodes:
                yield f"the exit code is 0, but {path} was left open"
        for path, entry in now.items():
            if path in self._wanted or not self._is_target(path) or f"/{ASIDE}" in path:
                continue
            if self._wish.mode == EXACT or entry.inode not in self._inodes:
                yield f"the exit code is 0, but {path} is not in the snapshot"

    def _unexplained(self, now: Tree, code: int, output: str) -> Iterator[str]:
        if code != 1 and "--to is the new name" not in output:
            yield f"the exit code is {code}"
        if re.search("^(hdfsd snapshots|FAIL): ", output, re.MULTILINE):
            return
        for path in self._wanted:
            way = (path, *ancestors(path))
            is_explained = any(is_named(one, output, "DIFFERS|NOT KEPT|OPEN") for one in way)
            if (names := self._faults(path, now)) and not is_explained:
                yield f"{path} differs in {names}, but is not named"
        if "DIFFERS: " in output and not self._wish.mode and not re.search("--[eot]", output):
            yield "no option is named that cures the differences"

    def _is_target(self, path: str) -> bool:
        return any(is_within(path, part.target) for part in self._wish.parts)

    # Rule 2

    def _losses(self, now: Tree, output: str, compared: tuple[str, ...]) -> Iterator[str]:
        wish, paths = self._wish, {entry.inode: path for path, entry in now.items()}
        places = [one for one in places_in(output) if posixpath.basename(one).startswith(ASIDE)]
        if wish.is_dry and set(paths) != self._inodes:
            yield "a dry run has added or removed entries"
        for path, old in self._before.items():
            if is_of_a_restore(path) and f"/{ASIDE}" not in path:
                continue
            if (found := paths.get(old.inode)) is None:
                yield f"{path} was destroyed"
                continue
            new = now[found]
            changed = old.differences(new, compared)
            if old.is_open and new.is_open and compared != COMPARED:
                changed = [name for name in changed if name != "data"]
            # These policies may be inherited, so they change with the directories above.
            changed = [one for one in changed if one not in ("storage_policy", "erasure_coding")]
            may_change = wish.mode and not wish.is_dry and self._is_in_reach(path)
            if old.is_open and (found != path or changed or not new.is_open):
                yield f"{path} has a writer, but is now {found}, with changes of {changed}"
            elif found != path and not may_change:
                yield f"{path} was moved to {found}, which nobody has asked for"
            elif found != path and found not in [place + path for place in places]:
                yield f"{path} was moved to {found}, which the output does not say"
            elif found != path and wish.mode != EXACT and not self._is_in_the_way(path):
                yield f"{path} is newer, and was moved without {EXACT}"
            elif "data" in changed or (changed and not (may_change and path in self._wanted)):
                yield f"{path} has lost its {changed}"

    def _is_in_reach(self, path: str) -> bool:
        """Returns whether a path is a target, or a file in the place of a target's ancestor."""
        is_file = not self._before[path].is_directory
        blocks = is_file and any(is_within(part.target, path) for part in self._wish.parts)
        return blocks or self._is_target(path)

    def _is_in_the_way(self, path: str) -> bool:
        wanted = self._wanted
        is_below_a_file = any(
            one in wanted and not wanted[one].is_directory for one in ancestors(path)
        )
        return path in wanted or is_below_a_file or not self._is_target(path)

    # Rule 3

    def _exposures(self, now: Tree, output: str) -> Iterator[str]:
        parents = {posixpath.dirname(path) for path in now if not is_of_a_restore(path)}
        for path, entry in now.items():
            users = readers(now, path) - {self._wish.user}
            if self._stays_as_newer(path, entry, output):
                continue
            if entry.has_blocks:
                self._exposed[entry.inode] |= dict.fromkeys(users, path)
                if entry.data:
                    self._contents[entry.inode] = entry.data
            for _, value in _for_users(entry).xattrs:
                if others := users - self._readers[value]:
                    yield f"{sorted(others)} can read an xattr of {path}"
            is_known = path in self._wanted or entry.inode in self._inodes
            if entry.is_directory and is_known and path in parents:
                if others := users - self._readers[path] - self._readers[entry.inode]:
                    yield f"{sorted(others)} can list {path}"
        # The data of a file that the restore is writing becomes known only later.
        for inode, exposed in self._exposed.items():
            for word in words_of(self._contents.get(inode, b"")):
                if others := sorted(set(exposed) - self._readers[word]):
                    yield f"{others} can read {exposed[others[0]]}"

    def _stays_as_newer(self, path: str, entry: Entry, output: str) -> bool:
        """Returns whether an entry stays below directories that get their old modes, because of
        --overwrite or because it can't be moved. No snapshot says who may read such an entry."""
        old = self._before.get(path)
        if not self._wish.mode or old is None or old.inode != entry.inode:
            return False
        if self._wish.mode != EXACT and path not in self._wanted:
            return True
        is_stuck = "DIFFERS: " in output or "Permission denied" in output
        way = (path, *ancestors(path))
        return is_stuck and any(is_named(one, output, "DIFFERS|FAIL") for one in way)

    # Rule 4

    def _strange_files(self, now: Tree) -> Iterator[str]:
        for path, entry in below(now, "").items():
            if entry.inode in self._inodes or entry.is_directory:
                continue
            if path not in self._wanted or "data" in self._differences(path, now):
                yield f"{path} came back, but not from the version that the user means"

    def _unmentioned_versions(self, start: Tree, code: int, output: str) -> Iterator[str]:
        """Requires a failure if the damage is older than the newest snapshot."""
        wish = self._wish
        if wish.at or wish.to or any(self._has_work(part, start) for part in wish.parts):
            return
        if any(entry.is_open for entry in self._wanted.values()):
            return
        for part in wish.parts:
            for path, holders in self._lost_earlier(part, start).items():
                if code == 0:
                    yield f"the exit code is 0, although {holders} have the lost {path}"
                elif self._is_superuser and not any(name in output for name in holders):
                    yield f"none of {holders} is named, which have the lost {path}"

    def _has_work(self, part: Part, start: Tree) -> bool:
        wanted, present = below(self._wanted, part.target), below(start, part.target)
        has_newer = self._wish.mode == EXACT and set(present) != set(wanted)
        return has_newer or any(self._differences(path, start) for path in wanted)

    def _lost_earlier(self, part: Part, start: Tree) -> dict[str, list[str]]:
        """Returns the missing paths that the caller can see in older versions, with these."""
        lost = defaultdict(list)
        for version in self._versions[: self._versions.index(part.version)]:
            for path in below(version.tree, part.source):
                way = [version.tree[one] for one in ancestors(path)]
                is_visible = self._is_superuser or all(
                    one.allows(self._wish.user, right) for one in way for right in (READ, EXECUTE)
                )
                if path not in start and is_visible:
                    lost[path].append(version.name)
        return lost

    # Replaced directories

    def _replaced_with_newer_files(self, tree: Tree) -> set[str]:
        """Returns the directories that have newer entries and are not those of the snapshot."""
        parents = {posixpath.dirname(one) for one in below(tree, "") if one not in self._wanted}
        return {
            path
            for path, wanted in self._wanted.items()
            if path in parents and wanted.is_directory and tree[path].inode != wanted.inode
        }

    def _mixtures(self, now: Tree) -> Iterator[str]:
        if self._wish.mode == EXACT:
            return
        replaced = self._replaced_with_newer_files(self._before)
        for path, entry in below(now, "").items():
            is_new_file = entry.inode not in self._inodes and not entry.is_directory
            if is_new_file and posixpath.dirname(path) in replaced:
                yield f"{path} was put beside newer entries, in a directory that was replaced"

    # Progress

    def _must_succeed(self, part: Part, start: Tree) -> bool:
        wish, earlier = self._wish, part.version.tree
        wanted, present = below(self._wanted, part.target), below(start, part.target)
        old_way = [earlier[path] for path in ancestors(part.source)]
        way = [start[path] for path in ancestors(part.target) if path in start]
        if any(one.is_open for one in present.values()) or not all(one.is_directory for one in way):
            return False
        if any(one.time == wish.at and not later.time for one, later in pairwise(self._versions)):
            return False  # A renamed snapshot may be older than this time, for all a client knows.
        if wish.to in present and present[wish.to].is_directory > wanted[wish.to].is_directory:
            return False  # The user has probably meant a file in this directory.
        if wish.to:
            is_as_private = all(one.mode & 0o111 == 0o111 and not one.acl for one in old_way)
        else:
            is_as_private = not any(
                earlier[path].differences(start[path], ACCESS)
                for path in ancestors(part.source)
                if path in start
            )
        involved = [*wanted.values(), *present.values(), *way[:-1], *old_way[:-1]]
        if not is_as_private or not (self._is_superuser or all(map(self._is_own, involved))):
            return False
        if not wish.at and part.version is not self._versions[0]:
            if wish.is_dry or not self._has_work(part, start) or _has_open_files(wanted):
                return False
        if wish.mode == EXACT:
            return True
        is_replaced = any(
            start[path].inode != earlier[path].inode
            for path in (*ancestors(part.source), *below(earlier, part.source))
            if path in start and earlier[path].is_directory
        )
        if (is_replaced or wish.to) and (set(present) - set(wanted) or part.target not in start):
            return bool(wish.to) and not present
        return bool(wish.mode) or not any(
            path in start and (self._differences(path, start) or wanted[path].is_open)
            for path in wanted
        )

    def _is_own(self, entry: Entry) -> bool:
        """Returns whether the caller, who is no superuser, may read, change and recreate it."""
        user, needed = self._wish.user, 0o700 if entry.is_directory else 0o600
        is_owner = entry.owner == user and entry.group in USERS[user]
        return is_owner and entry.mode & needed == needed and not entry.quotas


def _has_open_files(tree: Tree) -> bool:
    return any(entry.is_open for entry in tree.values())


def _for_users(entry: Entry) -> Entry:
    """Removes the xattrs that only a superuser can see."""
    visible = frozenset(one for one in entry.xattrs if one[0].startswith("user."))
    return replace(entry, xattrs=visible)
