"""Adapter. The sources of a copy, seen as the one tree that they will form in the target."""

from __future__ import annotations

import os
import posixpath
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress

from hdfsd.client.fs.filesystem_types import FileStatus
from hdfsd.client.fs.mount_table import is_within
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.tools.copying import refusals
from hdfsd.tools.copying.aliases import LOCAL, Aliases, local_mounts, stored, visible_status
from hdfsd.tools.copying.mounts import points_below
from hdfsd.tools.copying.places import Place, readable_entries
from hdfsd.tools.copying.rules import Rules

Source = tuple[Place, FileStatus]


class Sources:
    """Maps the paths of the target to their sources, and checks them before a copy. Paths are
    relative to the target. Methods raise Refused, HdfsdError or OSError."""

    def __init__(self, rules: Rules, given: Sequence[Source], present: FileStatus | None) -> None:
        """`present` is the status of the target."""
        self._rules, self._given = rules, given
        self.names = [
            place.name if rules.keeps_name(status, present, is_alone=len(given) == 1) else ""
            for place, status in given
        ]
        """The name of each source within the target, or "" if it becomes the target."""
        self.only = given[0][0] if self.names == [""] else None
        """The source of the whole target, if there is one."""
        self.tops: dict[str, list[Source]] = {}
        """The sources of each child of the target, unless there is `only` one source."""
        self._bases = {one.parent if name else one for (one, _), name in zip(given, self.names)}
        for (place, status), name in zip(given, self.names):
            if name:
                self.tops.setdefault(name, []).append((place, status))
            elif self.only is None:
                for entry in place.handle.entries():
                    self.tops.setdefault(entry.name, []).append((place / entry.name, entry))

    def excludes(self, path: str) -> bool:
        """Returns whether a filter excludes a path in any source, even if it is missing there."""
        return any(self._rules.excludes(str(base / path)) for base in self._bases)

    def _at(self, path: str) -> list[Place]:
        """Returns the existing sources of a path."""
        name, _, rest = path.partition("/")
        below_tops = [top / rest for top, _ in self.tops.get(name, ())]
        return list(filter(visible_status, [self.only / path] if self.only else below_tops))

    def check_duplicates(self) -> None:
        """Refuses two sources for one path. Excluded directories may share a name, but the entries
        that are copied out of them may not."""
        excludes = self._rules.excludes
        for tops in (found for found in self.tops.values() if len(found) > 1):
            refusals.check_duplicates(("", str(top)) for top, _ in tops if not excludes(str(top)))
            refusals.check_duplicates(
                (path, str(top / path))
                for top, _ in tops
                for path, _ in top.walk(list_entries=readable_entries)
                if not excludes(str(top / path))
            )

    def check_target(self, target: Place, job: str, *, deletes: bool) -> None:
        """Refuses a target through which the copy would change a source. Each link or mount point
        within the trees counts as a further source or target."""
        read: dict[Place, FileStatus | None] = dict(self._given)
        read |= {top / way: None for top in read for way in _mount_points(top)}
        written = ["", *_mount_points(target)]
        excludes = self._rules.excludes
        mounted = [top / way for top in read for way in _local_mount_points(top)]
        read |= dict.fromkeys(place for place in mounted if not excludes(str(place)))
        written += (path for path in _local_mount_points(target) if deletes or self._at(path))
        local_read = [place for place in read if stored(place).root == LOCAL]
        local_written = [path for path in written if stored(target / path).root == LOCAL]
        for top in local_read if local_written else ():
            read |= dict.fromkeys(self._links_out_of(top))
        for start in local_written if local_read else ():
            for path in self._written_links(target, start):
                self._check_link(target, path, deletes=deletes)
                written.append(path)
        for path in written:
            aliases = Aliases(target / path, job, dry_run=self._rules.dry_run)
            for source, status in read.items():
                overlap = aliases.overlap(source, status)
                way = overlap.source_at
                is_written = bool(way and self._at(posixpath.join(path, way)))
                refusals.check_overlap(
                    str(source), str(target / path), overlap, deletes=deletes, is_written=is_written
                )

    def _links_out_of(self, top: Place) -> Iterator[Place]:
        inside = _real_path(top)
        for link in (top / path for path in _links(top, "", lambda path: True)):
            if not (self._rules.excludes(str(link)) or is_within(_real_path(link), inside)):
                yield link

    def _written_links(self, target: Place, start: str) -> Iterator[str]:
        """Yields the target's links that the copy would follow. A link to a file's own source is
        harmless, because it is replaced and never written through."""
        for path in _links(target, start, lambda path: bool(self._at(path))):
            end = _real_path(target / path)
            wanted = (one for one in self._at(path) if not self._rules.excludes(str(one)))
            if any(os.path.isdir(end) or _real_path(one) != end for one in wanted):
                yield path

    def _check_link(self, target: Place, path: str, *, deletes: bool) -> None:
        """Refuses a link that joins two directories of the target whose sources differ."""
        end, top = _real_path(target / path), _real_path(target)
        if os.path.isdir(end) and is_within(end, top):
            ours, theirs = self._at(path), self._at(end.removeprefix(top).lstrip("/"))
            if (theirs or deletes) and [*map(_real_path, ours)] != [*map(_real_path, theirs)]:
                raise refusals.Refused(f"{target / path} is a link to {end}, also in the target")


def _mount_points(top: Place) -> list[str]:
    if top.root.startswith("viewfs:"):
        view = top.clients.filesystems.of(f"{top.root}/")
        assert isinstance(view, ViewFileSystem)
        return [posixpath.relpath(path, top.path) for path in view.entrances_below(top.path)]
    return []


def _local_mount_points(top: Place) -> list[str]:
    return points_below(_real_path(top), local_mounts()) if stored(top).root == LOCAL else []


def _real_path(place: Place) -> str:
    return os.path.realpath(stored(place).path)


def _links(top: Place, start: str, follows: Callable[[str], bool]) -> Iterator[str]:
    """Yields the working symbolic links below `start`, a local directory within `top`."""
    directories, seen = [start], {_real_path(top / start)}
    while directories:
        directory = directories.pop()
        # The copy reports the directories that it can't list.
        with suppress(OSError), os.scandir(stored(top / directory).path) as entries:
            for entry in entries:
                path = posixpath.join(directory, entry.name)
                if not entry.is_symlink():
                    directories += [path] if entry.is_dir() and follows(path) else []
                elif os.path.exists(entry) and follows(path):
                    yield path
                    if entry.is_dir() and (end := os.path.realpath(entry)) not in seen:
                        seen.add(end)
                        directories.append(path)
