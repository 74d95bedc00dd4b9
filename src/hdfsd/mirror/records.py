"""Adapter. The directory beside a mirror's target that holds its state and its lock.

The mirror's own machine stores nothing, so it may be lost together with the source.
"""

from __future__ import annotations

import json
from collections.abc import Collection

from hdfsd.copying.attributes import xattrs_of
from hdfsd.copying.handles import plain_file
from hdfsd.copying.places import Place
from hdfsd.mirror.state import State
from hdfsd.wire.messages import xattr

_STATE = "hdfsd.mirror"
"""The extended attribute with the state. Unlike a file, it changes in one step."""
_OPEN = "open-in-"


class Records:
    def __init__(self, target: Place) -> None:
        self.directory = target.parent / f".{target.name}.mirror"

    def load(self) -> State | None:
        if self.directory.status() is None:
            return None
        found = xattrs_of(self.directory.handle).get(f"user.{_STATE}")
        return None if found is None else State.decoded(found.value)

    def save(self, state: State) -> None:
        value = xattr.XAttrProto(namespace="USER", name=_STATE, value=state.encoded())
        self.directory.hdfs.attributes.set_xattr(self.directory.path, value)

    def save_open_files(self, snapshot: str, paths: Collection[str]) -> None:
        """Records the files that were being written when the source last equalled a snapshot."""
        if self.open_files(snapshot) != frozenset(paths):
            data, new = json.dumps(sorted(paths)).encode(), plain_file(0o077, syncs_blocks=True)
            unfinished = (self.directory / f"{_OPEN}next").handle
            unfinished.write(iter([data]), new)
            unfinished.move((self.directory / f"{_OPEN}{snapshot}").handle, overwrite=True)

    def open_files(self, snapshot: str) -> frozenset[str]:
        file = (self.directory / f"{_OPEN}{snapshot}").handle
        return frozenset(json.loads(b"".join(file.read())) if file.status() else ())

    def forget_all_but(self, snapshot: str) -> None:
        for entry in self.directory.handle.entries():
            if entry.name.startswith(_OPEN) and entry.name != f"{_OPEN}{snapshot}":
                (self.directory / entry.name).handle.delete()
