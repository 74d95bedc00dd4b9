"""Adapter. Chooses the steps of a random history, which java/histories carries out on Hadoop.

A step is a line of words. A path in braces stands for `/.reserved/.inodes/` and its inode id.
There are few names, so that new inodes often take the place of former ones.
"""

from __future__ import annotations

import random
from collections.abc import Mapping

BLOCK = 1 << 20
DIRECTORY = -1
"""The length of a directory in an outline."""
SIZES = (0, 1, 700, 700, BLOCK, BLOCK + 300, 2 * BLOCK, 2 * BLOCK + 5)
SNAPSHOTS_MAX = 6
INODES_MIN = 14
WEIGHTS = {
    "mkdirs": 14,
    "create": 14,
    "symlink": 0.5,
    "delete": 4,
    "rename": 22,
    "renameOld": 8,
    "renameOver": 6,
    "append": 4,
    "appendBlock": 1,
    "truncate": 5,
    "concat": 4,
    "continue": 7,
    "createSnapshot": 10,
    "deleteSnapshot": 4,
    "renameSnapshot": 1,
    "allowSnapshot": 1,
    "disallowSnapshot": 0.5,
    "chmod": 1,
    "chown": 1,
    "setTimes": 1,
    "setReplication": 1.5,
    "setPolicy": 0.5,
    "modifyAcl": 1.5,
    "removeAcl": 0.5,
    "setXAttr": 1.5,
    "removeXAttr": 1,
    "setQuota": 1,
    "createZone": 0.3,
    "stripe": 0.7,
    "unstripe": 0.5,
}
VALUES = {
    "chmod": ("700", "750", "1777"),
    "chown": ("ann staff", "bob guests"),
    "setTimes": ("1000 2000", "3000 -1", "-1 4000"),
    "setReplication": ("1", "2", "3"),
    "setPolicy": ("HOT", "WARM"),
    "modifyAcl": ("user:bob:rw-", "group:staff:r-x", "default:user:ann:rwx"),
    "setXAttr": ("user.x 1", "user.x 2", "trusted.y 3"),
    "removeXAttr": ("user.x",),
    "setQuota": ("1000 -1", f"12 {1 << 40}", f"-1 {1 << 30}", "-1 -1"),
}
"""The arguments that follow the path, for the steps that only set an attribute."""
OF_DIRECTORIES = ("setQuota", "createZone", "stripe", "unstripe", "allowSnapshot")


def plain(path: str) -> str:
    """Returns the ordinary spelling of a path in a step."""
    names = path.removeprefix("/.reserved/raw").replace("{", "").replace("}", "").split("/")
    return "/" + "/".join(filter(None, names))


class Chooser:
    """The steps of one seed, all below a directory of its own."""

    def __init__(self, seed: int) -> None:
        self.top = f"/h{seed}"
        self._dice = dice = random.Random(seed)
        self.length = dice.choice((120, 220, 320))
        self._weights = [weight * dice.choice((0.4, 1, 1, 2)) for weight in WEIGHTS.values()]
        self._areas = [f"{self.top}/{name}" for name in "abc"]
        self._unfinished: list[str] = []
        self._count = 0
        self._outline: Mapping[str, int] = {}

    def first(self) -> list[str]:
        """Returns the steps that make two snapshottable directories and an ordinary one."""
        zone = [f"createZone {self.top}"] if self._dice.random() < 0.15 else []
        return [
            f"mkdirs {self.top}",
            *zone,
            *(f"mkdirs {area}" for area in self._areas),
            *(f"allowSnapshot {area}" for area in self._areas[:2]),
        ]

    def next(self, outline: Mapping[str, int], snapshots: Mapping[str, list[str]]) -> str:
        """Chooses a step, given the length of each path and the snapshots of each root."""
        self._outline, self._count = outline, self._count + 1
        while True:
            (verb,) = self._dice.choices(list(WEIGHTS), self._weights)
            if len(outline) < INODES_MIN:
                verb = self._dice.choice(("mkdirs", "create"))
            try:
                if verb == "continue":
                    return self._continuation()
                if verb.endswith("Snapshot") and verb != "allowSnapshot":
                    return self._of_snapshots(verb, snapshots)
                words = self._arguments(verb)
            except IndexError:
                continue  # The tree has nothing yet that the verb applies to.
            if verb == "setQuota" and self._dice.random() < 0.8:
                # Hadoop can't replay this edit with a reserved path, so that must be rare.
                return " ".join([verb, *words])
            return " ".join([verb, *(self._spelled(w) if w[0] == "/" else w for w in words)])

    def _arguments(self, verb: str) -> list[str]:
        choice, outline = self._dice.choice, self._outline
        movable = [path for path in outline if path.count("/") > 2]
        files = [path for path in movable if outline[path] >= 0]
        directories = [p for p in outline if outline[p] == DIRECTORY and p != self.top]
        new = f"{choice(choice((directories, directories, self._areas)))}/{choice('pqrst')}"
        inner = [path for path in movable if outline[path] == DIRECTORY]
        match verb:
            case "mkdirs" | "symlink":
                return [new]
            case "delete":
                return [choice(movable)]
            case "rename":
                return [choice(choice((movable, inner))), new]
            case "renameOld":
                return [choice(movable), choice((new, choice(directories)))]
            case "renameOver":
                source = choice(movable)
                return [source, choice(files if source in files else inner)]
            case "create" | "append" | "appendBlock":
                path = new if verb == "create" else choice(files)
                return [path, str(choice(SIZES)), *self._maybe_later("writer")]
            case "truncate":
                size = outline[path := choice(files)]
                length = choice((0, size // 2, max(0, size - 700), size // BLOCK * BLOCK))
                return [path, str(length), *self._maybe_later("truncation")]
            case "concat":
                parent = {path: path.rpartition("/")[0] for path in files if outline[path]}
                return choice(
                    [[a, b] for a in parent for b in parent if a != b and parent[a] == parent[b]]
                )
            case "setReplication":
                paths = files
            case _:
                paths = directories if verb in OF_DIRECTORIES else files + directories
        return [choice(paths), *choice(VALUES.get(verb, ("",))).split()]

    def _of_snapshots(self, verb: str, snapshots: Mapping[str, list[str]]) -> str:
        if verb == "createSnapshot" and sum(map(len, snapshots.values())) >= SNAPSHOTS_MAX:
            verb = "deleteSnapshot"
        root = self._dice.choice(sorted(snapshots))
        words = [verb, self._spelled(root)]
        if verb in ("deleteSnapshot", "renameSnapshot"):
            words.append(self._dice.choice(snapshots[root]))
        if verb in ("createSnapshot", "renameSnapshot"):
            words.append(f"s{self._count}")
        return " ".join(words)

    def _maybe_later(self, kind: str) -> list[str]:
        if self._dice.random() > 0.2:
            return []
        self._unfinished.append(f"{kind}-{self.top[1:]}-{self._count}")
        return self._unfinished[-1:]

    def _continuation(self) -> str:
        name = self._dice.choice(self._unfinished)
        verbs = ("write", "write", "sync", "sync", "close", "close", "recoverLease")
        verb = self._dice.choice(verbs) if name.startswith("writer") else "finishTruncate"
        if verb == "write":
            return f"write {name} {self._dice.choice(SIZES)}"
        if verb != "sync":
            self._unfinished.remove(name)
        return f"{verb} {name}"

    def _spelled(self, path: str) -> str:
        if self._dice.random() > 0.15:
            return path
        parent, _, name = path.rpartition("/")
        by_id = f"{{{path}}}" if path in self._outline else f"{{{parent}}}/{name}"
        raw = f"/.reserved/raw{path}"
        return self._dice.choice(
            (raw, f"{raw}/", by_id, f"{{{parent}}}/{name}", f"{path}/", f"{parent}//{name}")
        )
