"""Adapter. The base of all shell commands: paths as typed, globs, errors, recursion, exit codes.

Behaviour, texts and exit codes are those of Hadoop's FsShell (fs.shell.Command, PathData,
CommandFormat, CommandWithDestination), observed on 3.4.1.
"""

from __future__ import annotations

import posixpath
import sys
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import ClassVar, TypeVar
from urllib.parse import unquote

from hdfsd.base import uris
from hdfsd.base.command_parser import parse_options_first
from hdfsd.base.command_syntax import Argument, Option, Source, Syntax
from hdfsd.base.errors import HadoopIllegalArgument, HdfsdError, RemoteFault, UsageError
from hdfsd.base.globs import (
    expand_braces_with_slashes,
    has_wildcard,
    is_pattern,
    unescape,
)
from hdfsd.client.fs.filesystem_types import (
    FileStatus,
    StoringFileSystem,
    must_be_utf8,
    status_or_none,
)
from hdfsd.client.fs.filesystems import AnyFileSystem, FileSystems
from hdfsd.client.fs.local_filesystem import LocalFileSystem
from hdfsd.client.fs.matching import matching
from hdfsd.client.fs.view_filesystem import ViewFileSystem
from hdfsd.tools.console.hints import print_cure
from hdfsd.tools.console.standard_output import output_error

T = TypeVar("T")
SOURCES = Argument("<src>", Source.PATHS, repeated=True)
DESTINATION = Argument("<dst>", Source.PATHS)
LOCAL_DESTINATION = Argument("<localdst>", Source.LOCAL_FILES)


def as_typed(parse: Callable[[], T]) -> T:
    """Calls `parse` for a word of the command line. Raises UsageError if the word is invalid."""
    try:
        return parse()
    except HadoopIllegalArgument as error:
        raise UsageError(error.message) from None


class PathError(HdfsdError):
    """One path failed; the command continues with the next one."""

    def __init__(self, path: str, cause: str = "Input/output error", detail: str = "") -> None:
        super().__init__(f"`{path}': {cause}{detail}")


def not_found(path: str, qualified: str | None = None) -> PathError:
    """Returns the error for a missing path. Some messages of FsShell add its URI, `qualified`."""
    return PathError(
        path, "No such file or directory", "" if qualified is None else f": `{qualified}'"
    )


@dataclass(slots=True)
class Item:
    """A path as typed, its file system and absolute path, and its status
    (None if it does not exist)."""

    filesystem: AnyFileSystem
    text: str
    path: str
    status: FileStatus | None

    @property
    def exists(self) -> bool:
        return self.status is not None

    @property
    def is_directory(self) -> bool:
        return self.status is not None and self.status.is_directory

    @property
    def uri(self) -> str:
        return self.filesystem.uri.removesuffix("/") + self.path

    def need(self) -> FileStatus:
        """Returns the status. Raises PathError if the path does not exist."""
        if self.status is None:
            raise not_found(self.text)
        return self.status

    def refresh(self) -> None:
        """Reads the status again."""
        self.status = status_or_none(self.filesystem, self.path)

    def followed(self) -> FileStatus:
        """Returns the status of this item or, for a link, of its target."""
        return self.filesystem.status(self.path) if self.need().is_link else self.need()

    def stored(self, operation: str) -> tuple[StoringFileSystem, str]:
        """Returns the file system that stores this item, and the path there. `operation` is
        Hadoop's name of the request, for the error about a directory of a mount table."""
        if isinstance(self.filesystem, ViewFileSystem):
            return self.filesystem.mounted(self.path, operation)
        return self.filesystem, self.path

    def child(self, status: FileStatus) -> Item:
        """Returns the entry of this directory that has this status."""
        found = self.entry(status.name)
        found.status = status
        return found

    def entry(self, name: str) -> Item:
        """Returns an entry of this directory, written in the same form as this path. Its status is
        not read."""
        if self.text == ".":
            text = name
        else:
            text = f"{self.text}{'' if self.text.endswith('/') else '/'}{name}"
        return Item(self.filesystem, text, posixpath.join(self.path, name), None)

    def children(self) -> list[Item]:
        """Returns the entries of this directory, in the order in which the file system lists
        them."""
        return [self.child(status) for status in self.filesystem.children(self.path)]

    def sibling(self, suffix: str) -> Item:
        """Returns the item whose name is this one's with a suffix. Its status is not read."""
        return Item(self.filesystem, self.text + suffix, self.path + suffix, None)

    def parent_exists(self) -> bool:
        """Returns whether the parent exists. For `a/`, `.` and `..`, it checks the path itself
        (PathData.parentExists)."""
        name = uris.parse(self.text).path.rpartition("/")[2]
        path = self.path if name in ("", ".", "..") else posixpath.dirname(self.path)
        return status_or_none(self.filesystem, path) is not None


def resolved(filesystem: AnyFileSystem, path: str) -> tuple[AnyFileSystem, str]:
    """Replaces a path below a mount point of viewfs by its target. Other paths stay as they are."""
    if isinstance(filesystem, ViewFileSystem) and filesystem.is_mounted(path):
        return filesystem.mounted(path, "open")
    return filesystem, path


def absolute(filesystem: AnyFileSystem, text: str) -> str:
    """Returns the absolute path of a typed text within its file system, with `.` and `..`
    resolved."""
    joined = posixpath.join(filesystem.home, uris.parse(text).path)
    path = uris.normalized(joined)
    if isinstance(filesystem, LocalFileSystem):
        # The parent of the local root is the root itself.
        return posixpath.normpath(path)
    must_be_utf8(path)
    if path == "/.." or path.startswith("/../"):
        # The message is that of DistributedFileSystem.getPathName.
        raise UsageError(
            f"Pathname {path} from {filesystem.uri}{path} is not a valid DFS filename."
        )
    return path


def item_at(filesystems: FileSystems, text: str, *, local: bool = False) -> Item:
    """Returns the item for a path, without globbing. With `local`, a path without a scheme is
    local."""
    if not text:
        raise UsageError("Can not create a Path from an empty string")
    mine = local and not uris.parse(text).scheme
    filesystem = filesystems.local() if mine else filesystems.of(text)
    path = absolute(filesystem, text)
    return Item(filesystem, text, path, status_or_none(filesystem, path))


def local_item(filesystems: FileSystems, text: str, *, is_target: bool = False) -> Item:
    """Returns the item for a local argument of put or get.

    Hadoop reads such an argument as a URI, so its scripts write a space as `%20`. The literal name
    is used if it exists. A target also keeps its literal name if its parent exists and the decoded
    name does not.
    """
    literal = item_at(filesystems, text, local=True)
    location = uris.parse(text)
    path = unquote(location.path, errors="surrogateescape")
    is_local = isinstance(literal.filesystem, LocalFileSystem)
    if literal.exists or path == location.path or "\0" in path or not is_local:
        return literal
    whole = posixpath.normpath(posixpath.join(literal.filesystem.home, path))
    decoded = Item(literal.filesystem, text.removesuffix(location.path) + path, whole, None)
    decoded.refresh()
    return literal if is_target and not decoded.exists and literal.parent_exists() else decoded


def expand(filesystems: FileSystems, text: str) -> list[Item]:
    """Returns the items that match a path or pattern. A missing plain path gives an item without
    status."""
    if not text:
        raise UsageError("Can not create a Path from an empty string")
    filesystem = filesystems.of(text)
    if not isinstance(filesystem, LocalFileSystem):
        _refuse_colons(text)
    if not is_pattern(text):
        path = absolute(filesystem, text)
        status = status_or_none(filesystem, path)
        if status is None:
            return [Item(filesystem, text, path, None)]
        return [Item(filesystem, _as_typed(filesystem, text, path), path, status)]
    matches = partial(matching, partial(status_or_none, filesystem), filesystem.children)
    found = {
        status.path: status
        for pattern in expand_braces_with_slashes(text)
        for status in matches(absolute(filesystem, pattern)).values()
    }
    if not found and not has_wildcard(text):
        name = unescape(text)
        return [Item(filesystem, name, absolute(filesystem, name), None)]
    return [
        Item(filesystem, _as_typed(filesystem, text, path), path, found[path])
        for path in sorted(found, key=uris.order)
    ]


def _refuse_colons(text: str) -> None:
    """Raises UsageError for a name with a colon, which Hadoop's Path takes for the end of a
    scheme."""
    path = uris.parse(text).path
    names = [path] if ":" in path.partition("/")[0] else path.split("/")
    for name in names:
        if ":" in name and not has_wildcard(name):
            raise UsageError(f"java.net.URISyntaxException: Relative path in absolute URI: {name}")


def _as_typed(filesystem: AnyFileSystem, text: str, path: str) -> str:
    # PathData.expandAsGlob: a match has a scheme, or is absolute or relative, like the pattern.
    location = uris.parse(text)
    if location.scheme:
        return f"{location.scheme}://{location.authority}{path}"
    if text.startswith("/"):
        return path
    return posixpath.relpath(path, filesystem.home)


@dataclass(frozen=True, slots=True)
class Options:
    """The options and the other arguments of a command line."""

    flags: frozenset[str]
    arguments: list[str]
    values: Mapping[str, str] = field(default_factory=dict)
    """The value of each option that takes one, or "" if the value is missing."""

    @classmethod
    def parse(cls, syntax: Syntax, words: Sequence[str]) -> Options:
        """Parses a shell command; the result names each option without its first hyphen."""
        line = parse_options_first(syntax, words)
        values = {name[1:]: value for name, value in line.items() if syntax.options[name].values}
        return cls(frozenset(name[1:] for name in line).difference(values), line.arguments, values)

    def __contains__(self, flag: str) -> bool:
        return flag in self.flags


class Command:
    """One run of one shell command. Subclasses define what happens to each path."""

    SYNTAX: ClassVar[Syntax]
    USAGE: ClassVar[str]
    """The text of `SYNTAX`, which follows the command's name in its usage line."""
    ONLY_PRINTS: ClassVar[bool] = False
    """Whether the command has nothing more to do once its output can't be written."""

    def __init_subclass__(cls) -> None:
        if "SYNTAX" in vars(cls):
            cls.USAGE = str(cls.SYNTAX)

    def __init__(self, name: str, filesystems: FileSystems) -> None:
        self.name = name
        self.filesystems = filesystems
        self.recursive = False
        self.depth = 0
        self.error_count = 0
        self.exit_code = 0

    def run(self, words: Sequence[str]) -> int:
        """Returns the exit code: 0, or 1 if any path failed. Raises UsageError."""
        try:
            arguments = self.options(words)
            self.process_arguments(self.expand_all(arguments))
        except UsageError:
            raise
        except (HdfsdError, OSError) as error:
            self.report(error)
        return self.exit_code if self.error_count == 0 else 1

    def options(self, words: Sequence[str]) -> list[str]:
        """Evaluates the options; returns the arguments that are paths."""
        return self.parse(words).arguments

    def parse(self, words: Sequence[str], *, without: Option | None = None) -> Options:
        """Parses the words as `SYNTAX` declares them; the result names each option without its
        first hyphen. The command has already taken out the option `without`. Raises UsageError."""
        syntax = self.SYNTAX
        options = [option for option in syntax.options.values() if option is not without]
        return Options.parse(Syntax(*options, least=syntax.least, most=syntax.most), words)

    def expand_all(self, arguments: Sequence[str]) -> list[Item]:
        """Returns the items of all arguments. An argument that can't be expanded is reported and
        skipped."""
        items: list[Item] = []
        for argument in arguments:
            try:
                items += self.expand_argument(argument)
            except UsageError:
                raise
            except (HdfsdError, OSError) as error:
                self.report(error)
        return items

    def expand_argument(self, argument: str) -> list[Item]:
        """Returns the items that one argument matches. Raises PathError if there is none."""
        items = expand(self.filesystems, argument)
        if not items:
            raise not_found(argument)
        return items

    def process_arguments(self, items: Sequence[Item]) -> None:
        """Processes all items; the errors of each are reported separately."""
        for item in items:
            try:
                if item.exists:
                    self.process_path_argument(item)
                else:
                    self.process_missing(item)
            except UsageError:
                raise
            except (HdfsdError, OSError) as error:
                self.report(error)

    def process_path_argument(self, item: Item) -> None:
        """Processes one item of the command line that exists."""
        self.depth = 0
        self.process_items(None, [item])

    def process_missing(self, item: Item) -> None:
        """Handles a missing item of the command line. That is an error unless the command creates
        the item."""
        raise not_found(item.text)

    def process_items(self, parent: Item | None, items: Sequence[Item]) -> None:
        """Processes the items of one directory (`parent`), or one item of the command line.

        The directories that are in progress are kept in a list, because a tree may be deeper than
        Python's stack."""
        levels = [self._level(self.arranged(parent, items))]
        try:
            while levels:
                children = next(levels[-1], None)
                if children is None:
                    levels.pop()
                else:
                    levels.append(self._level(children))
        finally:
            for level in reversed(levels):
                level.close()

    def _level(self, items: Sequence[Item]) -> Generator[Sequence[Item], None, None]:
        """Processes the items of one directory. Yields the children of each directory among them,
        and continues when the caller has processed those."""
        for item in items:
            if self.ONLY_PRINTS and output_error() is not None:
                return
            try:
                self.process(item)
                if self.recursive and item.is_directory:
                    with self.inside(item):
                        yield self.arranged(item, item.children())
                self.process_after(item)
            except UsageError:
                raise
            except (HdfsdError, OSError) as error:
                self.report(error)

    def arranged(self, parent: Item | None, items: Sequence[Item]) -> Sequence[Item]:
        """Returns the items of a directory in the order in which they are processed."""
        return items

    @contextmanager
    def inside(self, directory: Item) -> Iterator[None]:
        """Surrounds the processing of the children of a directory."""
        self.depth += 1
        try:
            yield
        finally:
            self.depth -= 1

    def process(self, item: Item) -> None:
        """Performs the command on one item."""
        raise NotImplementedError

    def process_after(self, item: Item) -> None:
        """Finishes an item after its children have been processed."""

    def descend(self, item: Item) -> None:
        """Processes the children of a directory."""
        if not item.is_directory:
            raise PathError(item.text, "Is not a directory")
        with self.inside(item):
            self.process_items(item, item.children())

    def report(self, error: Exception) -> None:
        """Prints one line to standard error, and a cure for the first error. The exit code
        becomes 1."""
        self.error_count += 1
        self.warn(message_of(error))
        if self.error_count == 1 and not hasattr(error, "__notes__"):
            print_cure(f"{self.name}: {message_of(error)}")

    def warn(self, message: str) -> None:
        """Prints one line to standard error."""
        sys.stdout.flush()
        print(f"{self.name}: {message}", file=sys.stderr)


def message_of(error: Exception) -> str:
    """Returns the text that FsShell prints for an exception: the first line of its message, without
    its class. hdfsd's own notes on the error follow in further lines."""
    if isinstance(error, RemoteFault):
        return "\n".join([error.message.split("\n", 1)[0], *getattr(error, "__notes__", ())])
    if isinstance(error, OSError):
        reason = error.strerror or str(error)
        return f"{error.filename}: {reason}" if error.filename else reason
    return "\n".join([str(error), *getattr(error, "__notes__", ())])


def table_lines(rows: Sequence[Sequence[str]], right_aligned: frozenset[int]) -> list[str]:
    """Formats rows with two spaces between columns and an unpadded last column
    (FsUsage.TableBuilder)."""
    widths = [max(len(row[column]) for row in rows) for column in range(len(rows[0]))]
    lines = []
    for row in rows:
        cells = [
            cell.rjust(width) if column in right_aligned else cell.ljust(width)
            for column, (cell, width) in enumerate(zip(row, widths))
        ]
        if len(row) - 1 not in right_aligned:
            cells[-1] = row[-1]
        lines.append("  ".join(cells))
    return lines
