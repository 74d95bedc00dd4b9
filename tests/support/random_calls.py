"""Driver. Random calls of clients and events of DataNodes, to compare the extension with Python.

Paths have few names, so that calls often meet what earlier ones have made.
"""

from __future__ import annotations

from collections.abc import Callable
from random import Random

from hdfsd.base.ids import Block
from hdfsd.base.paths import ZONE_XATTR
from hdfsd.namenode.blocks.located import located_block
from hdfsd.namenode.namespace.state import usage
from hdfsd.namenode.namespace.state.attributes import striping
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.wire.messages import Message, acl, hdfs, xattr
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.messages import erasure_coding as ec
from tests.support.fakes.small_namenode import POOL, HandlerRig, extended
from tests.support.sizes import kinds_of

NODES = ("dn1", "dn2", "dn3", "dn4")
USERS = ("hdfs", "hdfs", "ann", "bob")
NAMES = ("a", "b", "c", "d", "aa", "é", ".e")
ODD_NAMES = ("", ".", "..", ".snapshot", ".snapshot/s", ".reserved", "x:y", "😀", "\0", "n" * 256)
MODES = (0o777, 0o777, 0o777, 0o1777, 0o1777, 0o755, 0o770, 0o707, 0o711, 0o666, 0o7777)
READING = ("getFileInfo", "getListing", "getBlockLocations", "getContentSummary")
FREQUENT = (*READING, "create", "mkdirs", "delete")
NATIVE = (*FREQUENT, "addBlock", "complete", "rename", "rename2", "setPermission")
"""The methods that the extension answers."""
WRITING = ("create", "addBlock", "addBlock", "complete", "complete", "rename", "rename2")
RARE = (
    *("setPermission", "setOwner", "setTimes", "setQuota", "setStoragePolicy", "modifyAclEntries"),
    *("setXAttr", "allowSnapshot", "createSnapshot", "createSnapshot", "deleteSnapshot", "append"),
)
JOBS = (
    *("create", "create", "mkdirs", "mkdirs", "addBlock", "complete", "complete"),
    *("rename", "rename2", "setPermission", "delete"),
)
SITE_CHANGES = (
    *("modifyAclEntries", "setQuota", "setStoragePolicy"),
    *("allowSnapshot", "createSnapshot", "deleteSnapshot"),
)
STRIPING = (
    *("setErasureCodingPolicy", "setErasureCodingPolicy", "unsetErasureCodingPolicy"),
    *("append", "concat", "truncate", "setReplication", "create", "create"),
)
CODED = ("setErasureCodingPolicy", "setXAttr", "create", "create", *("addBlock",) * 3, "complete")
ZONE_KEYS = ("k", "n")
LONG_MAX = (1 << 63) - 1
XOR = Layout("xor", 2, 1, 1024)


class RandomCalls:
    always: tuple[str, ...] = ("create", "mkdirs", "addBlock", "complete")
    """The methods that no seed leaves out, because the others work on their results."""

    def __init__(self, seed: int, rig: HandlerRig) -> None:
        """Requests refer to what `rig` has at the time."""
        self.random = Random(seed)
        self._ns = rig.state.namespace
        methods = (*FREQUENT, *WRITING, *RARE, *STRIPING)
        self._kinds = set(kinds_of(seed, dict.fromkeys(methods, 1), always=self.always))

    def method(self) -> str:
        """Draws one of the methods that the seed has not left out."""
        while (method := self._any_method()) not in self._kinds:
            pass
        return method

    def _any_method(self) -> str:
        return self.random.choice(self.random.choices((FREQUENT, WRITING, RARE), (5, 4, 1.5))[0])

    def request(self, method: str) -> Message:
        if method in ("addBlock", "complete"):
            return self._writing(method)
        return self._frequent(method) if method in FREQUENT else self._other(method)

    def _frequent(self, method: str) -> Message:
        pick, path, flag = self.random.choice, self._path(), self.random.random() < 0.5
        match method:
            case "getFileInfo":
                return c.GetFileInfoRequestProto(src=path)
            case "getContentSummary":
                path = self._usually(self._existing(DIRECTORY), path)
                return c.GetContentSummaryRequestProto(path=path)
            case "getListing":
                after = pick(("", "", "/", *NAMES)).encode()
                return c.GetListingRequestProto(src=path, startAfter=after, needLocation=flag)
            case "getBlockLocations":
                offset, length = pick((0, 0, 7, 10, 99)), pick((0, 3, 10, LONG_MAX, LONG_MAX + 1))
                path = self._usually(self._existing(FILE), path)
                return c.GetBlockLocationsRequestProto(src=path, offset=offset, length=length)
            case "mkdirs":
                while self.random.random() < 0.3:
                    path += f"/{self._usually(pick(NAMES), *ODD_NAMES)}"
                return c.MkdirsRequestProto(src=path, masked=self._mode(), createParent=flag)
            case "delete":
                return c.DeleteRequestProto(src=path, recursive=self._usually(False, True))
        return c.CreateRequestProto(
            src=path,
            masked=self._mode(),
            unmasked=pick((None, self._mode())),
            clientName=self._usually("one", "two", "😀"),
            createFlag=self._usually(pick((1, 3)), 0, 2, 0x11, 0x81),
            createParent=flag,
            replication=self._usually(3, 0, 1, 4, 513),
            blockSize=self._usually(10, 0, 1 << 62, 1 << 63),
            cryptoProtocolVersion=pick(([], [2])),
            storagePolicy=self._usually(None, "COLD", ""),
        )

    def _writing(self, method: str) -> Message:
        ns = self._ns
        rows = sorted(row for row in ns.open_files if ns.is_current(row))
        row = self.random.choice(rows) if rows else None
        path = self._path() if row is None else ns.path_of_row(row)
        last = None if row is None else ns.blocks.last(row)
        block = last and extended(written(last))
        file_id = None if row is None else ns.ids[row]
        if method == "addBlock":
            return c.AddBlockRequestProto(
                src=path, clientName="one", previous=block, fileId=file_id
            )
        return c.CompleteRequestProto(src=path, clientName="one", last=block, fileId=file_id)

    def _other(self, method: str) -> Message:
        pick, path, ns = self.random.choice, self._path(), self._ns
        root = ns.path_of_row(pick(sorted(ns.snapshots.directories)))
        entry = acl.AclEntryProto(type=0, scope=pick((0, 1)), permissions=pick((0, 7)), name="ann")
        secret = xattr.XAttrProto(namespace=2, name="hdfs.unreadable.by.superuser")
        return {
            "rename": c.RenameRequestProto(src=path, dst=self._path()),
            "rename2": c.Rename2RequestProto(src=path, dst=self._path(), overwriteDest=True),
            "append": c.AppendRequestProto(src=path, clientName="one"),
            "setPermission": c.SetPermissionRequestProto(src=path, permission=self._mode()),
            "setOwner": c.SetOwnerRequestProto(src=path, groupname=pick(("ann-group", "g" * 128))),
            "setTimes": c.SetTimesRequestProto(src=path, mtime=pick((5, 2**64 - 1)), atime=6),
            "setQuota": c.SetQuotaRequestProto(
                path=path, namespaceQuota=pick((3, 9)), storagespaceQuota=LONG_MAX
            ),
            "setStoragePolicy": c.SetStoragePolicyRequestProto(src=path, policyName="ALL_SSD"),
            "modifyAclEntries": acl.ModifyAclEntriesRequestProto(src=path, aclSpec=[entry]),
            "setXAttr": xattr.SetXAttrRequestProto(src=path, xAttr=secret, flag=3),
            "allowSnapshot": c.AllowSnapshotRequestProto(snapshotRoot=path),
            "createSnapshot": c.CreateSnapshotRequestProto(snapshotRoot=root, snapshotName="s"),
            "deleteSnapshot": c.DeleteSnapshotRequestProto(snapshotRoot=root, snapshotName="s"),
        }[method]

    def event(self) -> Callable[[HandlerRig], None]:
        """Something that changes what readers are shown, without an edit."""
        name, kind = self.random.choice(NODES), self.random.randrange(12)
        admin_state = self.random.choice(hdfs.DatanodeInfoProto.AdminState.values())

        def happen(rig: HandlerRig) -> None:
            blocks = rig.state.blocks
            node = blocks.datanodes.get(rig.nodes[name].datanodeID.datanodeUuid)
            (storage,) = node.storages.values()
            if kind == 0:
                node.set_admin_state(admin_state)
            elif kind == 1:
                node.connected = False
            elif kind == 2:
                storage.failed = True
            elif kind == 3 and (held := list(map(blocks.blocks.block, storage.rows))):
                newest = max(held, key=lambda block: block.block_id)
                blocks.reports.report_bad_blocks([located_block(newest, POOL, 0, [storage])])
            else:
                node.set_admin_state(hdfs.DatanodeInfoProto.NORMAL)
                rig.heartbeat(name)

        return happen

    def _usually(self, usual: object, *others: object) -> object:
        return usual if self.random.random() < 0.92 else self.random.choice(others)

    def _mode(self) -> acl.FsPermissionProto:
        return acl.FsPermissionProto(perm=self.random.choice(MODES))

    def _existing(self, *kinds: int) -> str:
        rows = [row for row in self._ns.rows_by_id() if self._ns.kinds[row] in kinds]
        return self._ns.path_of_row(self.random.choice(rows)) if rows else "/"

    def _path(self) -> str:
        if self.random.random() < 0.4:
            return self._existing(FILE, DIRECTORY)
        name = self._usually(self.random.choice(NAMES), *ODD_NAMES, "a/b", "a/", "/a")
        return f"{self._existing(DIRECTORY).rstrip('/')}/{name}"


class JobCalls(RandomCalls):
    """Random calls that mostly build, move and delete small trees, as jobs do."""

    def _any_method(self) -> str:
        return self.random.choice(JOBS if self.random.random() < 0.95 else RARE)

    def request(self, method: str) -> Message:
        request, flag = super().request(method), self.random.random() < 0.5
        if method in ("rename", "rename2", "setPermission", "delete"):
            request.src = self._usually(self._existing(FILE, DIRECTORY), request.src)
        match method:
            case "create" if flag:
                request.src += "/a" * self.random.randint(1, 2)
            case "delete":
                request.recursive = self._usually(True, False)
            case "rename2":
                request.overwriteDest, request.moveToTrash = flag, self._usually(False, True)
                if flag and self.random.random() < 0.5:
                    request.src, request.dst = self._existing(FILE), self._existing(FILE)
            case "addBlock":
                request.src = self._usually(request.src, self._existing(FILE))
                request.fileId = self._usually(request.fileId, 0, request.fileId + 1)
            case "complete":
                request.src = self._usually(request.src, self._existing(FILE))
                request.fileId = self._usually(request.fileId, 0, request.fileId + 1)
                if request.HasField("last"):
                    request.last.poolId = self._usually(POOL, "other")
                    request.last.generationStamp += self._usually(0, 1)
                    request.last.numBytes += self._usually(0, 1)
        return request

    def event(self) -> Callable[[HandlerRig], None]:
        """Keeps the DataNodes well, so that most files can be written."""
        name = self.random.choice(NODES)
        return lambda rig: rig.heartbeat(name)


class SiteJobCalls(JobCalls):
    """The calls of jobs among default ACLs, tight quotas, storage policies and many snapshots."""

    def _any_method(self) -> str:
        return (
            self.random.choice(SITE_CHANGES)
            if self.random.random() < 0.2
            else super()._any_method()
        )

    def request(self, method: str) -> Message:
        request, pick = super().request(method), self.random.choice
        inner = self._existing(DIRECTORY)
        directory = pick(("/", inner, inner))
        new_path = f"{inner.rstrip('/')}/n{self.random.randrange(99)}"
        if method in ("rename", "rename2"):
            request.dst = self._usually(new_path, request.dst)
        match method:
            case "create":
                request.src = pick((new_path, new_path, request.src))
            case "mkdirs" if pick((True, False)):
                request.unmasked.CopyFrom(self._mode())
            case "rename2":
                request.moveToTrash = pick((True, False))
            case "modifyAclEntries":
                request.src, (entry,) = directory, request.aclSpec
                entry.type, entry.name = pick(((0, "bob"), (1, "ann-group"), (1, ""), (2, "")))
                entry.scope, entry.permissions = pick((0, 1, 1)), pick((7, 7, 5, 3))
            case "setQuota" if inner == "/":
                request.namespaceQuota = 999  # A full root would refuse most later calls.
            case "setQuota":
                request.path, used = inner, usage.of_tree(self._ns, self._ns.lookup(inner))
                request.namespaceQuota = used.inodes + pick((1, 3, 30, 999))
                request.storagespaceQuota = used.space + pick((29, 30, 70, 9999))
                if self.random.random() < 0.2:
                    request.namespaceQuota, request.storageType = LONG_MAX, hdfs.DISK
            case "setStoragePolicy":
                request.src = directory
                request.policyName = self._usually(pick(("HOT", "ONE_SSD")), "LAZY_PERSIST")
            case "allowSnapshot":
                request.snapshotRoot = directory
            case "createSnapshot" | "deleteSnapshot":
                request.snapshotName = pick("stuvw")
        return request


class StripedCalls(RandomCalls):
    """Random calls that also set erasure coding policies and write striped files. The NameNodes
    need `enable_striping`."""

    always = (*RandomCalls.always, "setErasureCodingPolicy")

    def _any_method(self) -> str:
        return self.random.choice(STRIPING) if self.random.random() < 0.2 else super()._any_method()

    def request(self, method: str) -> Message:
        pick, directory, file = self.random.choice, self._existing(DIRECTORY), self._existing(FILE)
        match method:
            case "setErasureCodingPolicy":
                name = pick((XOR.name, XOR.name, "replication"))
                return ec.SetErasureCodingPolicyRequestProto(src=directory, ecPolicyName=name)
            case "unsetErasureCodingPolicy":
                return ec.UnsetErasureCodingPolicyRequestProto(src=directory)
            case "append":
                return c.AppendRequestProto(src=file, clientName="one", flag=pick((4, 0x24, 0x24)))
            case "concat":
                return c.ConcatRequestProto(trg=file, srcs=[self._existing(FILE)])
            case "truncate":
                return c.TruncateRequestProto(src=file, newLength=0, clientName="one")
            case "setReplication":
                return c.SetReplicationRequestProto(src=file, replication=2)
            case "setStoragePolicy":
                name = pick(("ALL_SSD", "WARM", "HOT"))
                return c.SetStoragePolicyRequestProto(src=pick((file, directory)), policyName=name)
        request = super().request(method)
        if isinstance(request, c.CreateRequestProto):
            request.blockSize = self._usually(XOR.cell_bytes, 10)
            if self.random.random() < 0.25:
                request.ecPolicyName = XOR.name
        return request


class CodedJobCalls(SiteJobCalls):
    """The calls of a site's jobs in encryption zones and on striped files. The NameNodes need
    `enable_striping`, and a KMS with the ZONE_KEYS."""

    always = (*CODED, "mkdirs")

    def _any_method(self) -> str:
        return self.random.choice(CODED) if self.random.random() < 0.3 else super()._any_method()

    def request(self, method: str) -> Message:
        pick, directory = self.random.choice, self._existing(DIRECTORY)
        if method == "setErasureCodingPolicy":
            name = self._usually(XOR.name, "replication")
            return ec.SetErasureCodingPolicyRequestProto(src=directory, ecPolicyName=name)
        if method == "setXAttr":
            path = f"/.reserved/raw{directory}"
            return xattr.SetXAttrRequestProto(src=path, xAttr=self._zone(), flag=3)
        request = super().request(method)
        match method:
            case "create":
                request.blockSize = self._usually(XOR.cell_bytes, XOR.cell_bytes - 1)
                request.cryptoProtocolVersion[:] = self._usually([2], [], [1], [1, 2])
                request.createFlag |= self._usually(0, c.SHOULD_REPLICATE)
            case "rename" | "rename2" | "delete" if pick((True, False)):
                request.src = self._with_groups() or request.src
            case "setStoragePolicy":
                request.policyName = pick(("HOT", "ALL_SSD", request.policyName))
            case "setQuota" if request.storagespaceQuota != LONG_MAX:
                request.storagespaceQuota += pick((0, 3, 6, 99)) * XOR.cell_bytes
        if method in ("rename", "rename2") and self.random.random() < 0.3:
            request.dst = f"{request.src}r"
        return request

    def _zone(self) -> xattr.XAttrProto:
        """Returns the xattr of a zone, which may be of no use to clients or being re-encrypted."""
        zone = hdfs.ZoneEncryptionInfoProto(
            suite=self._usually(hdfs.AES_CTR_NOPADDING, hdfs.SM4_CTR_NOPADDING),
            cryptoProtocolVersion=self._usually(2, 1),
            keyName=self.random.choice(ZONE_KEYS),
        )
        if self.random.random() < 0.1:
            progress = zone.reencryptionProto
            progress.ezKeyVersionName, progress.canceled = f"{zone.keyName}@0", False
            progress.submissionTime = progress.numReencrypted = progress.numFailures = 0
        return xattr.XAttrProto(namespace=4, name=ZONE_XATTR, value=zone.SerializeToString())

    def _with_groups(self) -> str | None:
        """Returns the path of a striped file with data, or of its directory."""
        ns = self._ns
        rows = [row for row in ns.rows_by_id() if striping(ns, row) and ns.blocks.count(row)]
        if not rows:
            return None
        row = self.random.choice(rows)
        return ns.path_of_row(self.random.choice((row, row, ns.parents[row])))


def enable_striping(rig: HandlerRig) -> None:
    added = ec.AddErasureCodingPoliciesRequestProto(ecPolicies=[described(0, XOR)])
    rig.ask("add_erasure_coding_policies", added, call_id=7, client_id=b"a" * 16)
    enabled = ec.EnableErasureCodingPolicyRequestProto(ecPolicyName=XOR.name)
    rig.ask("enable_erasure_coding_policy", enabled, call_id=7, client_id=b"b" * 16)


def written(block: Block) -> Block:
    """The block with its final length."""
    lengths = (2048, 2048, 7, 1500, 2048) if block.block_id < 0 else (10, 10, 7, 10, 0)
    return Block(block.block_id, lengths[block.block_id % 5], block.gen_stamp)


def report_written(rig: HandlerRig) -> None:
    """One to four DataNodes report each block that is being written, and one each unit."""
    blocks = rig.state.blocks.blocks
    for block in list(map(blocks.block, blocks.open)):
        block = written(block)
        if block.block_id >= 0:
            rig.received(block, *NODES[: (3, 1, 3, 4)[block.block_id % 4]])
        elif blocks.layout(blocks.row(block.block_id)) is not None:
            for index in XOR.stored_indices(block.num_bytes):
                rig.received(XOR.unit(block, index), NODES[index])


def damaged(data: bytes, random: Random) -> bytes:
    """With a byte changed, or a few bytes left out or repeated."""
    at = random.randrange(len(data))
    changed = data[:at] + random.randbytes(1) + data[at + 1 :]
    return random.choice(
        (changed, changed, data[:at], data[:at] + data[at + 2 :], data + data[at:])
    )
