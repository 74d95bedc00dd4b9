"""Driver. The simulated disk of a DataNode, which promises only what POSIX file systems share.

A DataNode syncs little, so this disk is more exact about power failures than simulator.ports.disk:

- A file keeps any of the pages that were written since its last sync (simulator.ports.file_pages).
  Each
  file is independent, so the checksums of a replica may be ahead of its data or behind them.
- A name is durable only after a sync of its directory; a sync of the file, or of a directory below
  it, does not help. A rename is atomic, and each file returns to one of its places since then.

A volume may also hang, or fail as a whole, so that every call on it fails with EIO. A single
sector, inode or sync may fail too.
"""

from __future__ import annotations

import errno
import posixpath
from collections.abc import Callable, Iterator
from typing import Any

from simulator.ports.disk import Directory, Platter, os_error
from simulator.ports.file_pages import File

Node = File | Directory
Place = tuple[Directory, str] | None
"""A directory and a name in it; None for a node that does not exist."""


class VolumeDisk(Platter):
    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.failed_volumes: list[str] = []
        self.bad_inodes: set[Node] = set()
        """The files that can't be opened or examined."""
        self.hanging_until_s: dict[str, float] = {}
        """The time until which each volume lets its calls wait."""
        self.while_losing_pages: Callable[[Callable[[], None]], None] = lambda change: change()
        """The function that runs each change which loses unsynced pages without a power failure."""
        self.on_step: Callable[[], bool] | None = None
        """The function to call before a thread changes anything. If it returns True, the process
        dies there."""
        self.on_rename: Callable[[str, str], None] | None = None
        """The function to call with both paths after each rename."""
        self.on_unlink: Callable[[str, File], None] | None = None
        """The function to call with the path and the file after each deletion."""
        self._places: dict[Node, list[Place]] = {}
        """The moves of each file or directory that a power failure may undo: the list begins with
        the place that is durable, and ends with the present one."""

    def check(self, path: str) -> None:
        """Raises OSError for a path on a failed volume."""
        if any(f"{path}/".startswith(f"{volume}/") for volume in self.failed_volumes):
            raise os_error(errno.EIO, path)

    def hang_left_s(self, path: str) -> float:
        ends = (end for one, end in self.hanging_until_s.items() if path.startswith(one))
        return max(ends, default=0) - self.loop.time()

    def sync_file(self, file: File, upto_count: int, path: str) -> None:
        """Completes a sync. Only those of replicas fail; any other would end the volume."""
        if self.failing_syncs and file.unsynced and "/blk_" in path:
            self.failing_syncs -= 1
            self.loop.note(f"a sync of {path} on {self.name} fails")
            self.while_losing_pages(file.fail_sync)
            raise os_error(errno.EIO, path)
        file.sync(upto_count)

    def evict(self, file: File) -> None:
        """Drops the clean pages of a file, among them those of a failed sync."""
        if (stored := file.on_device().data) != file.data:
            self.while_losing_pages(lambda: setattr(file, "data", stored))

    def place_of(self, path: str) -> tuple[Directory, str]:
        return self.directory(posixpath.dirname(path)), posixpath.basename(path)

    def move(self, node: Node, source: Place, target: Place) -> None:
        """Creates, renames or removes a node. A node at the target is removed."""
        if target is not None and (replaced := target[0].entries.get(target[1])) is not None:
            self.move(replaced, target, None)
        _relink(node, source, target)
        self._places.setdefault(node, [source]).append(target)

    def sync_directory(self, directory: Directory) -> None:
        """Makes every change durable that added a name to the directory or removed one."""
        for node, places in list(self._places.items()):
            inside = [at for at, place in enumerate(places) if place and place[0] is directory]
            if inside:
                del places[: min(inside[-1] + 1, len(places) - 1)]
                if len(places) == 1:
                    del self._places[node]

    def write_back(self) -> None:
        """Makes everything durable, as the kernel does from time to time."""
        self._places.clear()
        for _, file in self.files():
            file.sync(file.change_count)

    def lose_power(self) -> None:
        keeps_names = self.dice.pick((0.0, 0.5, 1.0))
        for node, places in reversed(self._places.items()):
            if not self.dice.chance(keeps_names):
                place = self.dice.pick(places)
                if place is None or place[1] not in place[0].entries:
                    _relink(node, places[-1], place)
        self._places.clear()
        for _, file in self.files():
            file.lose_power(self.dice)

    def files(self, path: str = "", below: Directory | None = None) -> Iterator[tuple[str, File]]:
        """Yields all files with their paths."""
        for name, node in (below or self.root).entries.items():
            if isinstance(node, File):
                yield f"{path}/{name}", node
            else:
                yield from self.files(f"{path}/{name}", node)


def _relink(node: Node, source: Place, target: Place) -> None:
    if source is not None:
        del source[0].entries[source[1]]
    if target is not None:
        target[0].entries[target[1]] = node
