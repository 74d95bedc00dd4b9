"""Core. Draws a command line, and says which version of which paths the user means by it."""

from __future__ import annotations

import posixpath
import random
import re
from collections.abc import Sequence
from dataclasses import dataclass

from tests.support.restores.model import Tree, Version, below, is_within

OVERWRITE, EXACT = "--overwrite", "--exact"
MODES = ("", "", OVERWRITE, OVERWRITE, EXACT, EXACT)
SEVERAL_PATHS = 0.25
"""The share of the commands that have a glob or two paths."""


@dataclass(frozen=True, slots=True)
class Part:
    """One path of a command, or one match of its glob. The version lacks a newer match."""

    source: str
    target: str
    version: Version

    def moved(self, tree: Tree) -> Tree:
        """Returns the entries of a tree below the source, with the paths that they must get."""
        entries = below(tree, self.source).items()
        return {self.target + path.removeprefix(self.source): one for path, one in entries}


@dataclass(frozen=True, slots=True)
class Wish:
    user: str
    paths: tuple[str, ...]
    parts: tuple[Part, ...]
    mode: str = ""
    at: str = ""
    to: str = ""
    is_dry: bool = False

    def words(self) -> list[str]:
        options = self.mode, self.at and f"--at={self.at}", self.to and f"--to={self.to}"
        return [*self.paths, *filter(None, options), *["--dry-run"] * self.is_dry]


def draw_wish(
    dice: random.Random, users: Sequence[str], versions: Sequence[Version], live: Tree, root: str
) -> Wish:
    at, admitted = "", list(versions)
    if dice.random() < 0.5:
        chosen = dice.choice(versions)
        if chosen.time and dice.random() < 0.3:
            at, admitted = chosen.time, admitted[: admitted.index(chosen) + 1]
        else:
            at, admitted = chosen.name, [chosen]
    newest = {path: one for one in admitted for path in below(one.tree, root)}
    damaged = [
        path
        for path, one in newest.items()
        if any(live.get(each) != entry for each, entry in below(one.tree, path).items())
    ]
    source = dice.choice(damaged if damaged and dice.random() < 0.8 else list(newest))
    paths, sources, to = [source], [source], ""
    if source != root and dice.random() < SEVERAL_PATHS:
        other = dice.choice(list(newest))
        parent = posixpath.dirname(source)
        siblings = [path for path in newest if posixpath.dirname(path) == parent]
        if dice.random() < 0.6 and all(newest[path] is newest[source] for path in siblings):
            paths, sources = [re.sub(r"[][*?{}\\,]", r"\\\g<0>", parent) + "/*"], siblings
            present = (path for path in below(live, root) if posixpath.dirname(path) == parent)
            sources += [path for path in present if path not in newest]
        elif not is_within(other, source) and not is_within(source, other):
            paths = sources = [source, other]
    elif dice.random() < 0.25:
        out = f"{posixpath.dirname(root)}/out"
        to = dice.choice((f"{out}/copy", f"{out}/new/copy", f"{root}/copy"))
        to = "" if is_within(to, source) or is_within(source, to) else to
    parts = tuple(Part(path, to or path, newest.get(path, newest[source])) for path in sources)
    user, mode = dice.choice(users), dice.choice(MODES)
    return Wish(user, tuple(paths), parts, mode, at, to, is_dry=dice.random() < 0.07)
