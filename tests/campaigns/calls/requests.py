"""Makes a random request for any method of ClientProtocol, by the names of its fields.

Most values are ones that the NameNode accepts, and a few are odd. A new method is called without a
change here, as long as its fields have known names.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from hdfsd.base.paths import ZONE_XATTR
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.tables.inode import (
    DIRECTORY,
    FILE,
    KEY_XATTR,
    QUOTA_DONT_SET,
    SYMLINK,
)
from hdfsd.namenode.namespace.state.tables.storage_policy import SATISFY_XATTR
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.wire.integers import UINT64_MAX
from hdfsd.protocol.wire.messages import Message, acl, hdfs, xattr
from hdfsd.protocol.wire.messages import client_namenode as c
from simulator.ports.randomness import SimDice
from tests.campaigns.calls.paths import Paths
from tests.support.fakes.served_namenode import METHODS
from tests.support.random_calls import XOR

BLOCK_BYTES = XOR.cell_bytes
WRITERS = ("writer", "writer", "writer", "other")
_MODES = (*(0o777,) * 6, 0o1777, 0o1777, 0o755, 0o770, 0o711, 0o666, 0o7777)
_POLICIES = ("HOT", "WARM", "COLD", "ALL_SSD", "ONE_SSD", "LAZY_PERSIST")
_OTHER_CODES = (Layout("rs", 2, 2, 1024), Layout("xor", 2, 1, 1000), Layout("none", 2, 1, 1024))
_OF_FILES = {
    *("getBlockLocations", "append", "setReplication", "truncate", "recoverLease", "concat"),
    *("getPreferredBlockSize", "isFileClosed", "getLocatedFileInfo"),
}
_OF_DIRECTORIES = {
    *("getListing", "getContentSummary", "getQuotaUsage", "setQuota", "allowSnapshot"),
    *("setErasureCodingPolicy", "unsetErasureCodingPolicy", "createEncryptionZone"),
    *("listOpenFiles", "listCorruptFileBlocks", "removeDefaultAcl", "getBatchedListing"),
}


class Requests:
    def __init__(self, ns: Namespace, dice: SimDice, oddness: float, focus: str) -> None:
        """`oddness` is the share of values that are unusual."""
        self._ns, self._dice, self._oddness = ns, dice, oddness
        self.paths = Paths(ns, dice, focus)

    def make(self, method: str, **given: Any) -> Message:
        """Returns a request with random values in all fields that are not given."""
        kind = METHODS[method].request
        path = given.get("src") or self._path_for(method)
        makers = self._names(path) | self._files(method, path) | self._attributes(path)
        makers |= self._snapshots(method, path) | self._features(method, path)
        values = {}
        for field in kind.DESCRIPTOR.fields:
            if field.name in given:
                values[field.name] = given[field.name]
            elif field.name in makers:
                values[field.name] = makers[field.name]()
            elif field.enum_type is not None:
                number = self._dice.pick(field.enum_type.values).number
                values[field.name] = [number] if field.is_repeated else number
        return kind(**values)

    def usually(self, usual: Any, *odd: Any) -> Any:
        return self._dice.pick(odd) if self._dice.chance(self._oddness) else usual

    def _spelled(self, path: str) -> str:
        return self.paths.odd(path) if self._dice.chance(self._oddness) else path

    def _path_for(self, method: str) -> str:
        paths, dice, ns = self.paths, self._dice, self._ns
        if method in ("create", "mkdirs", "createSymlink"):
            return paths.new() + dice.pick(("", "", "", "/a", "/a/b"))
        if METHODS[method].facts.category.name == "READ" and dice.chance(0.4):
            return paths.in_snapshot()
        if method == "reencryptEncryptionZone" and (zones := [*filter(ns.is_current, ns.zones)]):
            return ns.path_of_row(dice.pick(zones))
        if method == "getLinkTarget":
            return paths.existing(SYMLINK)
        if method in _OF_FILES:
            return paths.existing(FILE)
        if method in _OF_DIRECTORIES or dice.chance(0.3):
            return paths.existing(DIRECTORY)
        return paths.existing()

    def _some(self, make: Callable[[], Any], most: int = 3) -> list[Any]:
        return [make() for _ in range(self.usually(1 + self._dice.below(most), 0))]

    def _mode(self) -> acl.FsPermissionProto:
        return acl.FsPermissionProto(perm=self._dice.pick(_MODES))

    def _names(self, path: str) -> dict[str, Callable[[], Any]]:
        pick, paths, usually = self._dice.pick, self.paths, self.usually
        by_id = f"/.reserved/.inodes/{self._ns.last_inode_id}".encode()
        return {
            **dict.fromkeys(
                ("src", "path", "filename", "trg", "link", "zone"), lambda: self._spelled(path)
            ),
            "dst": lambda: self._spelled(pick((paths.new(), paths.new(), paths.existing()))),
            "target": lambda: usually(paths.existing(), "", "relative"),
            "paths": lambda: [path, *self._some(lambda: self._spelled(paths.existing()))],
            "startAfter": lambda: usually(pick((b"", b"", b"b")), b"/", by_id),
            **dict.fromkeys(("createParent", "recursive"), lambda: usually(True, False)),
            **dict.fromkeys(
                ("overwriteDest", "needLocation", "needBlockToken"), lambda: pick((True, False))
            ),
            "moveToTrash": lambda: usually(False, True),
        }

    def _files(self, method: str, path: str) -> dict[str, Callable[[], Any]]:
        ns, dice, pick, usually = self._ns, self._dice, self._dice.pick, self.usually
        row = ns.lookup(path)
        length = ns.blocks.length(row) if row >= 0 and ns.kinds[row] == FILE else 0
        length = min(length, UINT64_MAX - 1)
        flags = (c.APPEND, c.APPEND | c.NEW_BLOCK) if method == "append" else (3, 3, 1, 2)
        return {
            "clientName": lambda: usually(pick(WRITERS), "", "😀"),
            "createFlag": lambda: usually(pick((1, 3)), 0, 2, 0x11, 0x81, 0x83),
            "flag": lambda: usually(pick(flags), 0),
            "replication": lambda: usually(pick((1, 2, 3, 3, 4)), 0, 513),
            "blockSize": lambda: usually(BLOCK_BYTES, 0, 100, 2 * BLOCK_BYTES, 1 << 62),
            "cryptoProtocolVersion": lambda: usually([2], [], [1]),
            "offset": lambda: usually(pick((0, 0, dice.below(length + 1))), length + 1),
            "length": lambda: usually(pick((QUOTA_DONT_SET, length, 1)), 0, UINT64_MAX),
            "newLength": lambda: usually(
                pick((0, dice.below(length + 1), length - length % BLOCK_BYTES)),
                *(length, length + 1, UINT64_MAX),
            ),
            "srcs": lambda: self._some(
                lambda: self._spelled(pick(self.paths.children(path.rpartition("/")[0]) or [path])),
                most=2,
            ),
        }

    def _attributes(self, path: str) -> dict[str, Callable[[], Any]]:
        pick, usually, row = self._dice.pick, self.usually, self._ns.lookup(path)
        used = usage.of_tree(self._ns, row) if row >= 0 else usage.ONE_INODE
        is_typed = self._dice.chance(0.3)

        def quota(now: int, *more: int) -> int:
            chosen = pick((*(now + each for each in more), QUOTA_DONT_SET, UINT64_MAX))
            return usually(min(chosen, UINT64_MAX), 0, UINT64_MAX - 5)

        return {
            **dict.fromkeys(("masked", "permission", "dirPerm"), self._mode),
            "unmasked": lambda: pick((None, self._mode())),
            "username": lambda: pick((None, "ann", "bob", "hdfs")),
            "groupname": lambda: pick((None, "ann-group", "bob-group")),
            **dict.fromkeys(("mtime", "atime"), lambda: pick((5, 6, UINT64_MAX))),
            "namespaceQuota": lambda: quota(used.inodes, 2, 30, 999),
            "storagespaceQuota": lambda: quota(used.space, 3 * BLOCK_BYTES, 1 << 16, 1 << 40),
            "storageType": lambda: pick(hdfs.StorageTypeProto.values()) if is_typed else None,
            "policyName": lambda: usually(pick(_POLICIES), "none", "PROVIDED", "ALL_NVDIMM"),
            "storagePolicy": lambda: usually(pick((None,) * 18 + _POLICIES), "none"),
            "aclSpec": self._acl_entries,
            "xAttr": lambda: self._xattr(row),
            "xAttrs": lambda: pick(([], self._some(lambda: self._xattr(row)))),
        }

    def _acl_entries(self) -> list[acl.AclEntryProto]:
        pick = self._dice.pick
        named = ((0, "ann"), (0, "bob"), (1, "ann-group"), (0, None), (1, None), (2, None))
        chosen = self._some(lambda: (*self.usually(pick(named), (3, None), (2, "x")), pick((0, 1))))
        if self._dice.chance(0.4):
            chosen = [*dict.fromkeys([(0, None, 0), (1, None, 0), (3, None, 0), *chosen])]
        chosen += self.usually([], [], [(0, f"u{number}", 0) for number in range(33)])
        return [
            acl.AclEntryProto(type=kind, name=name, scope=scope, permissions=pick((7, 7, 5, 0)))
            for kind, name, scope in chosen
        ]

    def _xattr(self, row: int) -> xattr.XAttrProto:
        own = [(one.namespace, one.name, one.value) for one in self._ns.xattrs.get(row, ())]
        namespace, name, value = self.usually(
            self._dice.pick((*own, (0, "k", b"1"), (0, "k", None), (0, "l", b"2"), (1, "t", b"3"))),
            *((2, "hdfs.unreadable.by.superuser", None), (2, "hdfs.unreadable.by.superuser", b"1")),
            *((3, "s", b""), (4, "r", b""), (0, "large", bytes(20_000)), (0, "", b"")),
            (0, SATISFY_XATTR, None),
        )
        return xattr.XAttrProto(namespace=namespace, name=name, value=value)

    def raw_xattr(self) -> xattr.XAttrProto:
        """Returns the attribute of a zone or the key of a file, which may be malformed."""
        pick = self._dice.pick
        zone = hdfs.ZoneEncryptionInfoProto(suite=2, cryptoProtocolVersion=2, keyName=pick("kn"))
        key = hdfs.PerFileEncryptionInfoProto(key=bytes(16), iv=bytes(16), ezKeyVersionName="k@0")
        name, message = pick(((ZONE_XATTR, zone), (KEY_XATTR, key)))
        value = pick((*[message.SerializeToString()] * 4, b"x"))
        return xattr.XAttrProto(namespace=4, name=name, value=value)

    def _snapshots(self, method: str, path: str) -> dict[str, Callable[[], Any]]:
        pick, usually = self._dice.pick, self.usually
        root, names = self.paths.snapshot_root()
        if method == "allowSnapshot":
            root = pick((path, path, path, "/"))
        elif "Diff" in method and self._dice.chance(0.2):
            root = pick(self.paths.children(root) or [root])

        def old(*others: str) -> str:
            return usually(pick([*names, *others] or ["missing"]), "missing", "")

        def new() -> str:
            return usually(f"s{self._dice.below(8)}", "", "a/b", ".snapshot", "n" * 256)

        return {
            "snapshotRoot": lambda: self._spelled(root),
            "snapshotName": new if method == "createSnapshot" else old,
            "snapshotOldName": old,
            "snapshotNewName": new,
            **dict.fromkeys(("fromSnapshot", "toSnapshot"), lambda: old(*names, "")),
        }

    def _features(self, method: str, path: str) -> dict[str, Callable[[], Any]]:
        pick, usually = self._dice.pick, self.usually
        layouts = (XOR, *_OTHER_CODES, Layout("rs", 20, 4, 1024), Layout("rs", 2, 1, 1 << 23))
        codes = (XOR.name,) * 3 + ("replication", _OTHER_CODES[0].name, "RS-6-3-1024k")
        if method == "create":
            codes = (None,) * 40 + codes
        numbers = (0, 0, self._ns.last_inode_id - 5) if method.startswith("list") else (1, 2, 3)
        return {
            "ecPolicyName": lambda: usually(pick(codes), "", "none"),
            "ecPolicies": lambda: self._some(lambda: described(0, pick(layouts))),
            "policies": lambda: pick(([], [XOR.name], ["replication"], ["none"])),
            "keyName": lambda: usually(pick("kn"), "", "none"),
            **dict.fromkeys(("id", "prevId"), lambda: usually(pick(numbers), 0, 99)),
            **dict.fromkeys(("poolName", "prevPoolName"), lambda: pick(("", "p", "q"))),
            "cacheFlags": lambda: pick((0, 1)),
            "info": self._pool if "Pool" in method else lambda: self._directive(method, path),
            "filter": lambda: pick((c.CacheDirectiveInfoProto(), self._directive(method, path))),
            "cookie": lambda: pick((None, "0", "1", "x")),
        }

    def _optional(self, values: Sequence[Any], *odd: Any) -> Any:
        return self.usually(self._dice.pick((None, *values)), *odd or values)

    def _pool(self) -> c.CachePoolInfoProto:
        return c.CachePoolInfoProto(
            poolName=self.usually(self._dice.pick("pq"), None, ""),
            ownerName=self._optional(("ann",), ""),
            groupName=self.usually("ann-group", None, ""),
            mode=self._optional((0o777, 0o700)),
            limit=self._optional((5000, 1 << 40), -1),
            maxRelativeExpiry=self._optional((10**7,), -1, 1 << 62),
            defaultReplication=self._optional((2,), 1 << 16),
        )

    def _directive(self, method: str, path: str) -> c.CacheDirectiveInfoProto:
        is_new, pick = method == "addCacheDirective", self._dice.pick
        times = [
            c.CacheDirectiveInfoExpirationProto(millis=millis, isRelative=is_relative)
            for millis, is_relative in ((1000, True), (10**8, True), (1, False), (-1, True))
        ]
        return c.CacheDirectiveInfoProto(
            id=None if is_new else self._optional((1, 1, 2, 2, 3), 0, 99),
            path=self._spelled(path) if is_new else self._optional((path,), "a"),
            replication=self._optional((1, 3), 0, 1 << 15),
            pool=self.usually(pick("pq"), None, "") if is_new else self._optional("pq", "", "r"),
            expiration=self._optional(times[:3], times[3]),
        )
