"""Adapter. Writes a file so that a failed copy leaves nothing under the final name."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import chain, islice

from hdfsd.base.errors import HdfsdError, LinkError
from hdfsd.client.new_file import NewFile
from hdfsd.copying.handles import Handle


def write_copy(
    chunks: Iterator[bytes],
    new: NewFile,
    written: Handle,
    target: Handle,
    *,
    begin: Callable[[], None] | None = None,
    finish: Callable[[], None] | None = None,
    overwrite: bool = True,
    is_tidied_later: bool = False,
) -> None:
    """Writes the file `written`, and renames it unless it is `target` itself. `begin` runs before
    the first byte, and `finish` before the rename. After a failure the file is deleted, except that
    with `is_tidied_later` no time is spent on a cluster that does not answer."""
    is_ours = written is not target

    def data() -> Iterator[bytes]:
        nonlocal is_ours
        # An error before this point has left the old target as it was.
        is_ours |= not written.writes_atomically
        if begin:
            begin()
        yield from chunks

    try:
        written.write(data(), new)
        is_ours = True
        if finish:
            finish()
        if written is not target:
            written.move(target, overwrite=overwrite)
    except BaseException as error:
        if is_ours and not (is_tidied_later and isinstance(error, LinkError)):
            with suppress(HdfsdError, OSError):  # The first error is the one to report.
                written.discard()
        raise


def prefetched(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Reads the first chunk at once, so that an unreadable source fails before its target is
    created or emptied."""
    return chain(list(islice(chunks, 1)), chunks)
