"""Adapter. The directory beside a mirror's target that holds its state and its lock.

The mirror's own machine stores nothing, so it may be lost together with the source.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from typing import Any

from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.copying.attributes import xattrs_of
from hdfsd.tools.copying.handles import plain_file
from hdfsd.tools.copying.places import Place
from hdfsd.tools.mirror.state import State

_STATE = "hdfsd.mirror"
"""The extended attribute with the state. Unlike a file, it changes in one step."""
_OPEN, _UNREPORTED = "open-in-", "unreported-in-"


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

    def save_open_files(self, snapshot: str, files: Mapping[str, int]) -> None:
        """Records the files that were being written when the source last equalled a snapshot."""
        if self.open_files(snapshot) != files:
            self._write(_OPEN + snapshot, files)

    def open_files(self, snapshot: str) -> dict[str, int]:
        """Returns the inode's id for each path. Release 0.7 has stored only the paths."""
        found = self._read(_OPEN + snapshot)
        return found if isinstance(found, dict) else dict.fromkeys(found, 0)

    def save_unreported(self, snapshot: str, paths: Collection[str]) -> None:
        """Records the files that a round compares although the source's report lacks them."""
        if paths:
            self._write(_UNREPORTED + snapshot, sorted(paths))

    def unreported(self, snapshot: str) -> frozenset[str]:
        return frozenset(self._read(_UNREPORTED + snapshot))

    def _write(self, name: str, value: object) -> None:
        unfinished = (self.directory / f"{_OPEN}next").handle
        unfinished.write(
            iter([json.dumps(value).encode()]), plain_file(0o077, 0o600, syncs_blocks=True)
        )
        unfinished.move((self.directory / name).handle, overwrite=True)

    def _read(self, name: str) -> Any:
        file = (self.directory / name).handle
        return json.loads(b"".join(file.read())) if file.status() else []

    def forget_all_but(self, snapshot: str) -> None:
        for entry in self.directory.handle.entries():
            if entry.name.startswith((_OPEN, _UNREPORTED)) and entry.name != _OPEN + snapshot:
                (self.directory / entry.name).handle.delete()
