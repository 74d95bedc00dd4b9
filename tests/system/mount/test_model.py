"""Random system calls in two mounts of one directory, compared with a local directory.

Each call must have the result that it has locally. The exceptions are those of the manual: after
the other mount has changed an open file, a call may be refused and must then change nothing, and
after it has replaced the file, a reader may get the old bytes.
"""

from __future__ import annotations

import errno
import mmap
import os
import tempfile
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from hypothesis import HealthCheck, Phase, given, note, settings
from hypothesis import strategies as st

from hdfsd.testing import Cluster
from hdfsd.tools.mount.names import HIDDEN
from tests.support.real.mounts import mounted

pytestmark = [pytest.mark.soak, pytest.mark.system, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1, "settings": {"dfs.replication": "1"}}


class Step(NamedTuple):
    verb: str
    mount: int
    name: str
    other: str
    choice: int
    offset: int
    size: int

    @property
    def data(self) -> bytes:
        return bytes([self.choice + 1]) * self.size


def append_to(path: Path, data: bytes) -> None:
    with open(path, "ab") as file:
        file.write(data)


def write_mapped(file: int, step: Step) -> None:
    if length := os.fstat(file).st_size:
        with mmap.mmap(file, 0) as mapped:
            mapped[step.offset % length] = step.choice


def read_all(file: int) -> bytes:
    return os.pread(file, 1 << 20, 0)


def listed(directory: Path) -> list[str]:
    return sorted(name for name in os.listdir(directory) if not name.startswith(HIDDEN))


def described(path: Path) -> object:
    status, xattrs = path.stat(), {name: os.getxattr(path, name) for name in os.listxattr(path)}
    if path.is_dir():
        return {name: described(path / name) for name in listed(path)}
    return status.st_mode, status.st_size, xattrs, path.read_bytes()


ON_PATHS: dict[str, Callable[[Path, Step], object]] = {
    "describe": lambda top, step: described(top / step.name),
    "append": lambda top, step: append_to(top / step.name, step.data),
    "rename": lambda top, step: os.rename(top / step.name, top / step.other),
    "store": lambda top, step: (top / step.name).write_bytes(step.data),
    "unlink": lambda top, step: os.unlink(top / step.name),
    "mkdir": lambda top, step: os.mkdir(top / step.name),
    "rmdir": lambda top, step: os.rmdir(top / step.name),
    "truncate": lambda top, step: os.truncate(top / step.name, step.offset),
}
ON_FILES: dict[str, Callable[[int, Step], object]] = {
    "read": lambda file, step: read_all(file),
    "pwrite": lambda file, step: os.pwrite(file, step.data, step.offset),
    "extend": lambda file, step: os.pwrite(file, step.data, os.fstat(file).st_size),
    "map": write_mapped,
    "ftruncate": lambda file, step: os.ftruncate(file, step.offset),
    "fchmod": lambda file, step: os.fchmod(file, 0o600 | step.choice),
    "fsetxattr": lambda file, step: os.setxattr(file, "user.a", step.data[:9]),
    "fsync": lambda file, step: os.fsync(file),
}
FLAGS = os.O_RDWR, os.O_RDONLY, os.O_WRONLY | os.O_APPEND, os.O_WRONLY, os.O_RDWR | os.O_TRUNC
NAMES = st.sampled_from(["a", "a", "a", "b ü", "d", "d/a", "b ü/a"])
STEPS = st.builds(
    Step,
    st.sampled_from([*ON_PATHS, *ON_FILES, "read", "pwrite", "rename", "open", "open", "close"]),
    st.integers(0, 1),
    NAMES,
    NAMES,
    st.integers(0, 63),
    st.sampled_from([0, 3, 4096, 9000]),
    st.sampled_from([1, 700, 4096, 150_000]),
)


@dataclass
class Held:
    """A file that is open in one mount and in the local directory."""

    mount: int
    real: int
    local: int
    versions: list[bytes] = field(default_factory=list)
    is_changed: bool = False
    is_replaced: bool = False
    may_vanish: bool = False
    """Whether the other mount may delete the hidden file at any moment."""

    def state(self) -> tuple[bytes, int]:
        return Path(f"/proc/self/fd/{self.local}").read_bytes(), os.fstat(self.local).st_nlink

    def has_had(self, data: bytes) -> bool:
        """After a truncation in place, a reader may also get later bytes with its old length."""
        if all(len(old) <= len(new) for old, new in pairwise(self.versions)):
            return data in self.versions
        has_old_length = len(data) in map(len, self.versions)
        return has_old_length and any(one[: len(data)] == data for one in self.versions)

    def close(self) -> None:
        os.close(self.local)
        os.close(self.real)


def outcome(call: Callable[..., object], *arguments: object) -> Any:
    """Returns the result of a call, or the name of its error."""
    try:
        return call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno or 0]


class World:
    def __init__(self, tops: list[Path], local: Path) -> None:
        self.tops, self.local = tops, local
        self.held: list[Held] = []
        self.has_hidden_files = False
        for top in (tops[0], local):
            (top / "d").mkdir(parents=True)
            for name in ("a", "d/a"):
                (top / name).write_bytes(name.encode() * 5000)
        for mount in range(len(tops)):
            self.open(mount, "a", os.O_RDWR)

    def open(self, mount: int, name: str, flags: int) -> None:
        tops = self.tops[mount], self.local
        real, local = (outcome(os.open, top / name, flags | os.O_CREAT, 0o644) for top in tops)
        if isinstance(real, int) and isinstance(local, int):
            self.held.append(Held(mount, real, local))
        else:
            assert real == local

    def take(self, step: Step) -> None:
        mount = step.mount % len(self.tops)
        # Closing a duplicate publishes the writes of the other mount, and ends its leases.
        for one in self.held:
            if one.mount != mount:
                os.close(os.dup(one.real))
        own = [one for one in self.held if one.mount == mount]
        chosen = own[step.choice % len(own)] if own else None
        if step.verb == "close" and chosen:
            self.held.remove(chosen)
            for one in self._shared_with(chosen):
                one.may_vanish |= not os.fstat(one.local).st_nlink
            chosen.close()
        before = [one.state() for one in self.held]
        if step.verb in ON_PATHS:
            self._on_path(mount, step)
        elif step.verb == "open" or chosen is None:
            self.open(mount, step.name, FLAGS[step.choice % len(FLAGS)])
        elif step.verb in ON_FILES:
            self._on_file(chosen, step)
        for one, (data, links) in zip(self.held, before, strict=False):
            new_data, new_links = one.state()
            one.versions += [data, new_data]
            self.has_hidden_files |= not new_links
            if one.mount != mount:
                one.is_changed |= new_data != data
                one.is_replaced |= new_links < links

    def _on_path(self, mount: int, step: Step) -> None:
        real = outcome(ON_PATHS[step.verb], self.tops[mount], step)
        if not (real == "ENOTEMPTY" and self.has_hidden_files):
            assert real == outcome(ON_PATHS[step.verb], self.local, step)

    def _on_file(self, file: Held, step: Step) -> None:
        if file.may_vanish and step.verb != "read":
            return
        if step.verb == "map" and (file.is_changed or file.is_replaced):
            return  # A page that can't be read would end this process with SIGBUS.
        real = outcome(ON_FILES[step.verb], file.real, step)
        is_read = step.verb == "read"
        if file.is_replaced and is_read and (real in ("ESTALE", "EIO") or file.has_had(real)):
            return
        may_erase = file.is_changed and step.verb in ("pwrite", "ftruncate")
        if real == "ESTALE" and (file.is_replaced or may_erase):
            return
        if may_erase and isinstance(real, int):
            step = step._replace(size=real)  # A write may stop before the refused page.
        length = os.fstat(file.local).st_size
        assert real == outcome(ON_FILES[step.verb], file.local, step)
        if step.verb == "map" or (step.verb == "pwrite" and step.offset < length):
            for one in self._shared_with(file):
                one.is_replaced = True

    def _shared_with(self, file: Held) -> list[Held]:
        others = (one for one in self.held if one.mount != file.mount)
        return [one for one in others if os.path.sameopenfile(one.local, file.local)]

    def close(self) -> None:
        with ExitStack() as stack:
            for one in self.held:
                stack.callback(one.close)
            for one in self.held:
                os.close(os.dup(one.real))


@pytest.fixture(scope="module")
def tops(hdfs_cluster: Cluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Path]]:
    """Yields two mounts without a cache, and one whose cache never expires."""
    found = [tmp_path_factory.mktemp("mount") / "top" for _ in range(3)]
    with ExitStack() as stack:
        for top, cache in zip(found, ("0", "0", "1h"), strict=True):
            options = f"cache={cache},dfs.client.retry.window.base=10"
            stack.enter_context(mounted(hdfs_cluster.env, "/", top, options))
        yield found


@pytest.mark.parametrize("examples", [40])
@pytest.mark.parametrize("used", [slice(2), slice(2, 3)], ids=["two mounts", "one cached mount"])
def test_mounts_behave_like_a_local_directory(
    tops: list[Path], tmp_path: Path, used: slice, examples: int
) -> None:
    # Shrinking a failure would take longer than the time limit of a test.
    @settings(
        max_examples=examples, phases=[Phase.generate], suppress_health_check=list(HealthCheck)
    )
    @given(st.lists(STEPS, min_size=25, max_size=50))
    def compare(steps: list[Step]) -> None:
        local = Path(tempfile.mkdtemp(dir=tmp_path))
        with closing(World([top / local.name for top in tops[used]], local)) as world:
            for step in steps:
                note(step)
                world.take(step)
        for top in tops:
            assert described(top / local.name) == described(local)

    compare()
