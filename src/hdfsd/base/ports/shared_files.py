"""Data. Files on storage that several machines write, such as an NFS mount.

Such a mount may stop answering for minutes, and a process that waits for it can't even be killed.
So every access is a request with a time limit, and a request has several steps, which save round
trips. The steps run in order until one fails.

A machine may see the changes of others late: names, sizes and contents. It sees a directory or a
file as it is on the server after it has changed that directory or file itself; `Refresh` does so.

`run` raises the OSError of the step that failed, with its path, and TimeoutError if there is no
answer in time. A step that hangs may still take effect later; the steps after it don't.
"""

from __future__ import annotations

from typing import Any, NamedTuple, Protocol


class Names(NamedTuple):
    """A step that returns the names in a directory, sorted."""

    path: str


class Read(NamedTuple):
    """A step that returns at most `limit` bytes from `offset`."""

    path: str
    offset: int
    limit: int


class Find(NamedTuple):
    """A step that returns the content of a small file, or None if there is no such file."""

    path: str


class Expect(NamedTuple):
    """A step like Find that ends its request if the content is not `data`."""

    path: str
    data: bytes


class Refresh(NamedTuple):
    """A step that updates this machine's view of a file from the server. Its result is None, like
    that of all steps below."""

    path: str


class Create(NamedTuple):
    """A step that durably creates a file with this content, including its name. It fails if the
    file exists."""

    path: str
    data: bytes


class Write(NamedTuple):
    """A step that writes into an existing file, which stays open.

    Unless `block_bytes` is 0, a file that is too short is first extended by whole blocks of 0xFF.
    """

    path: str
    offset: int
    data: bytes
    sync: bool = True
    """Whether the data are durable afterwards, with everything written to the file before."""
    block_bytes: int = 0


class Cut(NamedTuple):
    """A step that shortens a file to `size`, makes it durable and closes it."""

    path: str
    size: int


class Replace(NamedTuple):
    """A step that durably replaces the content of a file. If it fails, the old content stays."""

    path: str
    data: bytes


class Rename(NamedTuple):
    """A step that durably renames a file within its directory. It fails if the target exists,
    because a request that hung for a long time must not replace that file."""

    path: str
    target: str
    replaces: bool = False
    """Whether an existing target is replaced instead of causing a failure."""


class Remove(NamedTuple):
    """A step that removes a file, or a directory with all it contains, if it exists."""

    path: str


class MakeDirectory(NamedTuple):
    """A step that creates a directory and its parents, unless it exists."""

    path: str


Step = (
    Names
    | Read
    | Find
    | Expect
    | Refresh
    | Create
    | Write
    | Cut
    | Replace
    | Rename
    | Remove
    | MakeDirectory
)


class SharedFiles(Protocol):
    async def run(self, *steps: Step) -> list[Any]:
        """Runs the steps and returns their results. The list is shorter if an Expect found other
        content."""
        ...

    async def close(self) -> None:
        """Ends the requests that are still running, without waiting for a server that does not
        answer."""
        ...
