"""Adapter. Shell commands that list and examine files: ls, stat, du, df and test."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime

from hdfsd.base import uris
from hdfsd.base.command_syntax import (
    PATH,
    PATHS,
    Argument,
    Source,
    Syntax,
)
from hdfsd.base.errors import HdfsdError, UsageError
from hdfsd.base.units import human_size
from hdfsd.client.fs.filesystems import Capacity, FileStatus, LocalFileSystem
from hdfsd.client.fs.modes import permission_text
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.protocol.wire.hadoop_versions import too_old
from hdfsd.tools.console.paths_and_commands import Command, Item, table_lines

ANY_PATHS = Argument("<path>", Source.PATHS, optional=True, repeated=True)


def size_text(size: int, human: bool) -> str:
    """Formats a size as a plain number, or with a unit, such as `1.5 K`."""
    return human_size(size) if human else str(size)


class Ls(Command):
    SYNTAX = Syntax("-C", "-d", "-h", "-q", "-R", "-t", "-S", "-r", "-u", "-e", ANY_PATHS)
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        self.chosen = self.parse(words)
        self.recursive = "R" in self.chosen and "d" not in self.chosen
        # Widths only grow, as in Hadoop: later directories line up with earlier ones.
        self.widths = [3, 0, 0, 10]
        self.policies: dict[str, str] = {}
        self.policy_width = 0
        return self.chosen.arguments or ["."]

    def descends(self, item: Item) -> bool:
        is_named = item.parent is None and "d" not in self.chosen
        return item.is_directory and (self.recursive or is_named)

    def arranged(self, parent: Item | None, items: Sequence[Item]) -> Sequence[Item]:
        if parent is not None and not self.recursive and items:
            if "C" not in self.chosen:
                print(f"Found {len(items)} items")
            items = self._sorted(items)
        if "C" not in self.chosen:
            self._widen([item.need() for item in items])
            if "e" in self.chosen and items:
                self._read_policies(items)
        return items

    def _sorted(self, items: Sequence[Item]) -> list[Item]:
        reverse = "r" in self.chosen
        if "t" in self.chosen:
            return sorted(items, key=lambda i: self._time_ms(i.need()), reverse=not reverse)
        if "S" in self.chosen:
            return sorted(items, key=lambda i: i.need().length, reverse=not reverse)
        return sorted(items, key=lambda i: uris.order(i.path), reverse=reverse)

    def _time_ms(self, status: FileStatus) -> int:
        return status.accessed_ms if "u" in self.chosen else status.modified_ms

    def _widen(self, statuses: Sequence[FileStatus]) -> None:
        for status in statuses:
            columns = (status.replication, status.owner, status.group, status.length)
            for index, value in enumerate(columns):
                self.widths[index] = max(self.widths[index], len(str(value)))

    def _read_policies(self, items: Sequence[Item]) -> None:
        """Reads the erasure coding policy of each item, for -e."""
        filesystem = items[0].filesystem
        if isinstance(filesystem, LocalFileSystem):
            raise HdfsdError(f"FileSystem {filesystem.uri} does not support Erasure Coding")
        found = {
            item.path: item.filesystem.content_summary(item.path).erasure_coding for item in items
        }
        self.policies |= found
        self.policy_width = max(map(len, found.values()))

    def process(self, item: Item) -> None:
        if item.parent is None:
            if self.descends(item):
                return
            self.arranged(None, [item])
        name = item.text
        if "q" in self.chosen:
            name = "".join(c if c.isprintable() else "?" for c in name)
        if "C" in self.chosen:
            print(name)
            return
        status = item.need()
        is_file = not (status.is_directory or status.is_link)
        replication, owner, group, length = self.widths
        policy = self.policies.pop(item.path, "").ljust(self.policy_width)
        when = datetime.fromtimestamp(self._time_ms(status) / 1000).strftime("%Y-%m-%d %H:%M")
        columns = [
            f"{'d' if status.is_directory else '-'}{permission_text(status.mode)}"
            f"{'+' if status.has_acl else ' '}"
            f"{status.replication if is_file else '-':>{replication}}",
            # A column that is empty in every line is omitted, as for `.snapshot` itself.
            *([status.owner.ljust(owner)] if owner else []),
            *([status.group.ljust(group)] if group else []),
            *([policy] if policy else []),
            size_text(status.length, "h" in self.chosen).rjust(length),
            when,
            name,
        ]
        print(" ".join(columns))


class Stat(Command):
    SYNTAX = Syntax(Argument("format", optional=True), PATHS)
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        arguments = self.parse(words).arguments
        self.format = arguments.pop(0) if "%" in arguments[0] else "%y"
        return arguments

    def process(self, item: Item) -> None:
        status = item.need()
        out, characters = [], iter(self.format)
        for character in characters:
            if character != "%":
                out.append(character)
                continue
            directive = next(characters, None)
            if directive is None:
                break  # A lone % at the end is not printed.
            out.append(self._field(directive, status))
        print("".join(out))

    @staticmethod
    def _field(directive: str, status: FileStatus) -> str:
        kind = (
            "directory" if status.is_directory else "symlink" if status.is_link else "regular file"
        )
        fields = {
            "a": f"{status.mode:o}",
            "A": permission_text(status.mode),
            "b": str(status.length),
            "F": kind,
            "g": status.group,
            "n": status.name,
            "o": str(status.block_size),
            "r": str(status.replication),
            "u": status.owner,
            "x": _utc(status.accessed_ms),
            "X": str(status.accessed_ms),
            "y": _utc(status.modified_ms),
            "Y": str(status.modified_ms),
        }
        return fields.get(directive, directive)


def _utc(milliseconds: int) -> str:
    return datetime.fromtimestamp(milliseconds / 1000, UTC).strftime("%Y-%m-%d %H:%M:%S")


class Du(Command):
    SYNTAX = Syntax("-s", "-h", "-v", "-x", PATHS, least=0)
    ONLY_PRINTS = IS_SILENT = True

    def options(self, words: Sequence[str]) -> list[str]:
        self.chosen = self.parse(words)
        header = ("SIZE", "DISK_SPACE_CONSUMED_WITH_ALL_REPLICAS", "FULL_PATH_NAME")
        self.rows: list[Sequence[str]] = [header] if "v" in self.chosen else []
        return self.chosen.arguments or ["."]

    def process_arguments(self, items: Sequence[Item]) -> None:
        heads = len(self.rows)
        super().process_arguments(items)
        if len(self.rows) > heads:
            print("\n".join(table_lines(self.rows, frozenset())))

    def descends(self, item: Item) -> bool:
        return item.is_directory and item.parent is None and "s" not in self.chosen

    def request(self, item: Item) -> object:
        return None if self.descends(item) else item.filesystem.content_summary(item.path)

    def process(self, item: Item) -> None:
        if (summary := self.answer(item)) is None:
            return
        length, consumed = summary.length, summary.space_consumed
        if "x" in self.chosen:
            if summary.missing_field:
                raise too_old("-x", summary.missing_field)
            length -= summary.snapshot_length
            consumed -= summary.snapshot_space_consumed
        human = "h" in self.chosen
        self.rows.append((size_text(length, human), size_text(consumed, human), item.text))


class Df(Command):
    SYNTAX = Syntax("-h", ANY_PATHS)
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        self.chosen = self.parse(words)
        self.rows = [("Filesystem", "Size", "Used", "Available", "Use%", "Mounted on")]
        self.column_count = 6
        return self.chosen.arguments or ["/"]

    def process_arguments(self, items: Sequence[Item]) -> None:
        super().process_arguments(items)
        if len(self.rows) > 1:
            rows = [row[: self.column_count] for row in self.rows]
            print("\n".join(table_lines(rows, frozenset((1, 2, 3, 4)))))

    def process(self, item: Item) -> None:
        filesystem = item.filesystem
        if isinstance(filesystem, ViewFileSystem):
            for mount, capacity in filesystem.capacities(item.path):
                self._add(mount.target, capacity, mount.path)
        else:
            self.column_count = 5
            self._add(filesystem.uri, filesystem.capacity(), "/")

    def _add(self, uri: str, found: Capacity, mount_point: str) -> None:
        human = "h" in self.chosen
        # StringUtils.formatPercent; Java prints NaN for a cluster without DataNodes.
        share = f"{found.used / found.total * 100:.0f}%" if found.total else "NaN"
        sizes = (size_text(size, human) for size in (found.total, found.used, found.remaining))
        total, used, remaining = sizes
        self.rows.append((uri, total, used, remaining, share, mount_point))


class Test(Command):
    SYNTAX = Syntax("-d", "-e", "-f", "-s", "-w", "-r", "-z", PATH, spelling="-[defswrz] <path>")

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        if not chosen.flags:
            raise UsageError("No test flag given")
        if len(chosen.flags) > 1:
            raise UsageError("Only one test flag is allowed")
        (self.flag,) = chosen.flags
        return chosen.arguments

    def process_missing(self, item: Item) -> None:
        self.exit_code = 1

    def process(self, item: Item) -> None:
        if not self._holds(item, item.need()):
            self.exit_code = 1

    def _holds(self, item: Item, status: FileStatus) -> bool:
        if self.flag in "wr":
            return item.filesystem.may(item.path, write=self.flag == "w")
        return {
            "e": True,
            "d": status.is_directory,
            "f": not status.is_directory,
            "s": status.length > 0,
            "z": status.length == 0,
        }[self.flag]
