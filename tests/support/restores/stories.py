"""Adapter. Draws the history of a tree on a real cluster: entries, snapshots and accidents."""

from __future__ import annotations

import posixpath
import random
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime

from hdfsd.base.errors import RemoteFault
from hdfsd.client.acl_texts import parse_acl_spec
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.new_file import FLAGS, NewFile
from hdfsd.protocol.wire.checksum import ChecksumType, ChunkChecksum
from hdfsd.protocol.wire.messages import client_namenode, erasure_coding, hdfs, xattr
from tests.support.restores.model import (
    GROUPS,
    USERS,
    WORD_BYTES,
    Tree,
    Version,
    below,
    is_within,
)
from tests.support.restores.survey import Survey

NAMES = ("a", "b", "c", "part-0", "part-1", "_SUCCESS", ".hidden")
ODD_NAMES = ("[a]*", "x y", "ü%20", "-n", "{a,b}", "a\\b", "a - b", "q?")
CHECKSUMS = (
    *[ChunkChecksum()] * 3,
    ChunkChecksum(ChecksumType.CRC32),
    ChunkChecksum(ChecksumType.CRC32C, 256),
)
BLOCK_BYTES = 1024
UNCHANGED = (1 << 63) - 1
"""The value with which setQuota leaves a quota as it is."""


class Story:
    """The history of `root`. The superuser makes all changes, in the names of the drawn users."""

    def __init__(self, filesystem: HdfsFileSystem, top: str, dice: random.Random) -> None:
        self._hdfs, self._dice = filesystem, dice
        self.top, self.root = top, f"{top}/data"
        self.survey = Survey(filesystem)
        self.versions: list[Version] = []
        """The snapshots that have not been deleted, the oldest first."""
        self.log: list[str] = []
        self._writers: list[FileWriter] = []
        self._names = [f"snap{number}x" for number in dice.sample(range(100), 100)]
        # In a third of the stories one user owns everything, and so can restore everything.
        self._is_shared = dice.random() < 0.65
        members = [user for user, groups in USERS.items() if groups]
        self.users = dice.sample(list(USERS), 3) if self._is_shared else [dice.choice(members)]
        self._groups = GROUPS if self._is_shared else USERS[self.users[0]]
        self._variety = dice.choice((0.05, 0.2, 0.4))
        """The probability of each unusual attribute."""

    def begin(self) -> None:
        for path in (self.top, f"{self.top}/out"):
            self._hdfs.make_directory(path, 0o777, False)
            self._hdfs.set_mode(path, 0o777)
        self._hdfs.set_owner(f"{self.top}/out", self.users[0], self._groups[0])
        self._make_directory(self.root)
        self._hdfs.snapshots.allow(self.root)
        self._make_table(f"{self.root}/table")
        for _ in range(self._dice.randint(1, 3)):
            self._add(self._tree())
        self.take_snapshot()
        for _ in range(self._dice.randint(0, 3)):
            self.change(self._dice.randint(1, 2))
            self.take_snapshot()
        for _ in range(self._dice.randint(0, 2)):
            self._disturb_snapshots()

    def take_snapshot(self) -> None:
        tree, name = self.survey.whole(self.top), self._names.pop()
        self._hdfs.snapshots.create(self.root, name)
        self.versions.append(Version(name, tree, datetime.now(UTC).isoformat()))
        self.log.append(f"snapshot {name}")

    def change(self, count: int) -> None:
        """Makes changes, of which each may be ordinary work or an accident."""
        changes: list[Callable[[Tree], object]] = [
            *[self._delete] * 4,
            *[self._add, self._overwrite, self._make_anew] * 2,
            *(self._chmod, self._chown, self._change_attribute, self._exchange_kind),
            *(self._append, self._truncate, self._rename, self._rewrite, self._go_on_writing),
        ]
        for _ in range(count):
            change, tree = self._dice.choice(changes), self._tree()
            self.log.append(f"{change.__name__.lstrip('_')} {change(tree)}")

    def close(self) -> None:
        """Closes the open files."""
        while self._writers:
            writer = self._writers.pop()
            try:
                with suppress(RemoteFault):  # The file may have been deleted.
                    writer.complete()
            finally:
                writer.disconnect()

    def _disturb_snapshots(self) -> None:
        version = self._dice.choice(self.versions)
        if len(self.versions) > 1 and self._dice.random() < 0.5:
            # With ordered deletion, Hadoop only marks and renames any snapshot but the oldest.
            self._hdfs.snapshots.delete(self.root, version.name)
            self.versions.remove(version)
            self.log.append(f"delete the snapshot {version.name}")
        else:
            self._hdfs.snapshots.rename(self.root, version.name, name := self._names.pop())
            self.log.append(f"rename the snapshot {version.name} to {name}")
            version.name, version.time = name, None

    # Each change returns the path that it has changed, or None if the tree has no suitable one.

    def _add(self, tree: Tree) -> str | None:
        if path := self._free_path(tree):
            (self._make_table if self._dice.random() < 0.35 else self._make_file)(path)
        return path

    def _delete(self, tree: Tree) -> str | None:
        if path := self._pick(tree):
            self._hdfs.delete(path, True)
        return path

    def _overwrite(self, tree: Tree) -> str | None:
        if path := self._pick(tree, is_directory=False):
            self._hdfs.delete(path, False)
            self._make_file(path)
        return path

    def _rewrite(self, tree: Tree) -> str | None:
        """Writes the same bytes again, with the same mode and owner but perhaps other checksums."""
        if path := self._pick(tree, is_directory=False):
            old = tree[path]
            self._hdfs.delete(path, False)
            with self._create(path, self._dice.choice(CHECKSUMS), old.block_size) as writer:
                writer.write(old.data)
            self._hdfs.set_owner(path, old.owner, old.group)
            self._hdfs.set_mode(path, old.mode)
        return path

    def _make_anew(self, tree: Tree) -> str | None:
        if path := self._pick(tree, is_directory=True):
            self._hdfs.delete(path, True)
            self._make_table(path)
            if self._dice.random() < 0.5:
                self._hdfs.set_mode(path, 0o755)  # A job knows nothing of the earlier mode.
        return path

    def _exchange_kind(self, tree: Tree) -> str | None:
        if path := self._pick(tree):
            self._hdfs.delete(path, True)
            (self._make_file if tree[path].is_directory else self._make_table)(path)
        return path

    def _chmod(self, tree: Tree) -> str:
        top, mode = self._dice.choice(list(tree)), self._dice.choice((0o777, 0o755, 0o750, 0o700))
        for path in below(tree, top):
            self._hdfs.set_mode(path, mode)
        return top

    def _chown(self, tree: Tree) -> str:
        top, dice = self._dice.choice(list(tree)), self._dice
        owner, group = dice.choice(self.users), dice.choice(self._groups)
        names = dice.choice(((owner, None), (None, group), (owner, group)))
        for path in below(tree, top):
            self._hdfs.set_owner(path, *names)
        return top

    def _change_attribute(self, tree: Tree) -> str:
        path = self._dice.choice(list(tree))
        self._dice.choice(self._setters(tree[path].is_directory))(path)
        return path

    def _append(self, tree: Tree) -> str | None:
        """Appends only to files with the default checksums, since Hadoop refuses other sizes."""
        path = self._pick(tree, is_directory=False)
        if not path or tree[path].is_open or tree[path].checksum not in ("", "512CRC32C"):
            return None
        self._write(self._hdfs.reopen(path))
        return path

    def _truncate(self, tree: Tree) -> str | None:
        """Cuts at the end of a block, which needs no recovery."""
        if (path := self._pick(tree, is_directory=False)) and not tree[path].is_open:
            size = tree[path].block_size
            self._hdfs.truncate(path, max(0, len(tree[path].data) - 1) // size * size)
        return path

    def _rename(self, tree: Tree) -> str | None:
        path, new = self._pick(tree), self._free_path(tree)
        if not path or not new or is_within(new, path):
            return None
        self._hdfs.move(path, new)
        return f"{path} to {new}"

    def _go_on_writing(self, tree: Tree) -> str:
        present = {entry.inode for entry in tree.values()}
        for writer in [one for one in self._writers if one.file_id in present]:
            self._writers.remove(writer)
            self._write(writer)
        return "all open files"

    def _tree(self) -> Tree:
        return below(self.survey.quick(self.root), self.root)

    def _pick(self, tree: Tree, is_directory: bool | None = None) -> str | None:
        paths = [path for path, one in tree.items() if is_directory in (None, one.is_directory)]
        return self._dice.choice([path for path in paths if path != self.root] or [""]) or None

    def _free_path(self, tree: Tree) -> str | None:
        parent = self._dice.choice([path for path, one in tree.items() if one.is_directory])
        path = posixpath.join(parent, self._draw_name())
        return None if path in tree else path

    def _draw_name(self) -> str:
        return self._dice.choice(ODD_NAMES if self._is_unusual() else NAMES)

    def _is_unusual(self) -> bool:
        return self._dice.random() < self._variety

    def _make_table(self, path: str, depth: int = 0) -> None:
        self._make_directory(path)
        for name in sorted({self._draw_name() for _ in range(self._dice.randint(depth == 0, 3))}):
            if depth < 2 and self._dice.random() < 0.25:
                self._make_table(f"{path}/{name}", depth + 1)
            else:
                self._make_file(f"{path}/{name}")

    def _make_directory(self, path: str) -> None:
        self._hdfs.make_directory(path, 0o777, False)
        # The mode 1700 is not drawn, because it is the documented mark of an unfinished restore.
        rare = (0o1777, 0o1751, 0o711, *((0o555, 0o070) if self._is_shared else ()))
        self._set_attributes(path, rare if self._is_unusual() else (0o755, 0o777, 0o750, 0o700))
        for setter in self._setters(True):
            if self._is_unusual():
                setter(path)
        if self._is_unusual() and self._is_unusual():
            request = erasure_coding.SetErasureCodingPolicyRequestProto(src=path)
            self._hdfs.call_active("setErasureCodingPolicy", request)

    def _make_file(self, path: str) -> None:
        checksum = self._dice.choice(CHECKSUMS)
        writer = self._create(path, checksum, self._dice.choice((BLOCK_BYTES, 1 << 20)))
        rare = (0o604, 0o666, *((0o400, 0o044) if self._is_shared else ()))
        self._set_attributes(path, rare if self._is_unusual() else (0o644, 0o644, 0o640, 0o600))
        for setter in self._setters(False):
            if self._is_unusual():
                setter(path)
        self._write(writer)

    def _create(self, path: str, checksum: ChunkChecksum, block_size: int) -> FileWriter:
        flags = FLAGS["CREATE"] | FLAGS["SHOULD_REPLICATE"]
        new = NewFile(flags, 0o644, 0o666, replication=1, block_size=block_size, checksum=checksum)
        return self._hdfs.create(path, new)

    def _write(self, writer: FileWriter) -> None:
        """Writes some words, and sometimes leaves the file open."""
        count = self._dice.choice((0, 1, 1, 1, 2, 2, 3, BLOCK_BYTES // WORD_BYTES + 2))
        writer.write(self._dice.randbytes(count * WORD_BYTES))
        if self._dice.random() < self._variety / 3:
            writer.flush()
            self._writers.append(writer)
        else:
            writer.complete()

    def _set_attributes(self, path: str, modes: tuple[int, ...]) -> None:
        owner = self._dice.choice(self.users) if self._is_unusual() else self.users[0]
        self._hdfs.set_owner(path, owner, self._dice.choice(self._groups))
        self._hdfs.set_mode(path, self._dice.choice(modes))

    def _setters(self, is_directory: bool) -> list[Callable[[str], object]]:
        common = [self._set_acl, self._set_xattr, self._set_storage_policy]
        if not is_directory:
            return [*common, lambda path: self._hdfs.set_replication(path, 2)]
        default_acl = [lambda path: self._set_acl(path, "default:")]
        return [*common, *default_acl, *[self._set_quota] * self._is_shared]

    def _set_acl(self, path: str, scope: str = "") -> None:
        dice = self._dice
        who = dice.choice((f"user:{dice.choice(list(USERS))}", f"group:{dice.choice(GROUPS)}"))
        text = f"{scope}{who}:{dice.choice(('r-x', 'rwx', '---'))}"
        self._hdfs.attributes.modify_acl(path, parse_acl_spec(text, with_permissions=True))

    def _set_xattr(self, path: str) -> None:
        space = self._dice.choice(("USER", "USER", "TRUSTED" if self._is_shared else "USER"))
        name, value = self._dice.choice("xy"), self._dice.randbytes(8)
        attribute = xattr.XAttrProto(namespace=space, name=name, value=value)
        self._hdfs.attributes.set_xattr(path, attribute)

    def _set_storage_policy(self, path: str) -> None:
        name = self._dice.choice(("HOT", "WARM", "ONE_SSD"))
        request = client_namenode.SetStoragePolicyRequestProto(src=path, policyName=name)
        self._hdfs.call_active("setStoragePolicy", request)

    def _set_quota(self, path: str) -> None:
        """Sets a quota that is large enough for any restore."""
        names, space = self._dice.randint(1000, 2000), self._dice.randint(1, 9) << 40
        request = client_namenode.SetQuotaRequestProto(
            path=path, namespaceQuota=UNCHANGED, storagespaceQuota=space
        )
        if self._dice.random() < 0.3:
            request.storageType = hdfs.SSD
        else:
            request.namespaceQuota = names
        self._hdfs.call_active("setQuota", request)
