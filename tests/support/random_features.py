"""Driver. Random calls of every feature on one NameNode, with DataNodes that report and recover
blocks only now and then, so that files are often open, truncated or deleted while they are written.
"""

from __future__ import annotations

import inspect
from collections import Counter
from contextlib import suppress
from random import Random

from hdfsd.base.errors import RemoteFault
from hdfsd.base.ids import Block
from hdfsd.journal.editlog import ops
from hdfsd.namenode.namespace import mutate
from hdfsd.namenode.namespace.mutate.zones import zone_xattr
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE
from hdfsd.protocol.wire.messages import Message, acl, datanode, hdfs, xattr
from hdfsd.protocol.wire.messages import client_namenode as c
from hdfsd.protocol.wire.messages import erasure_coding as ec
from tests.support.fakes.small_namenode import HandlerRig, call, extended
from tests.support.random_calls import NODES, XOR, enable_striping
from tests.support.sizes import kinds_of

BLOCK_BYTES = XOR.cell_bytes
WRITER = "writer"
MODE = acl.FsPermissionProto(perm=0o755)
POLICIES = ("HOT", "WARM", "COLD", "ALL_SSD", "ONE_SSD")
NO_CHANGE = (1 << 63) - 1
WEIGHTS = {
    "create": 5,
    "add_block": 12,
    "complete": 8,
    "append": 6,
    "update_pipeline": 2,
    "fsync": 2,
    "mkdirs": 3,
    "delete": 3,
    "rename2": 4,
    "truncate": 4,
    "set_replication": 3,
    "create_snapshot": 4,
    "delete_snapshot": 2,
    "set_storage_policy": 4,
    "set_quota": 2,
    **dict.fromkeys(("abandon_block", "recover_lease", "rename_snapshot"), 1),
    "concat": 4,
    **dict.fromkeys(("unset_storage_policy", "satisfy_storage_policy"), 1),
    **dict.fromkeys(("set_erasure_coding_policy", "unset_erasure_coding_policy"), 1),
    **dict.fromkeys(("set_owner", "set_times", "modify_acl_entries", "set_x_attr"), 1),
    **dict.fromkeys(("add_cache_directive", "remove_cache_directive"), 1),
}


class FeatureWalk:
    base = ""
    """The directory that contains the walk's trees."""

    def __init__(self, seed: int, rig: HandlerRig | None = None, **keys: str) -> None:
        self.random = Random(seed)
        self.rig = rig = rig or HandlerRig(
            dfs__storage__policy__satisfier__mode="external",
            sizes_seed=seed,
            **keys,
        )
        self._kinds = kinds_of(seed, WEIGHTS, always=("create", "add_block", "complete"))
        self.accepted: Counter[str] = Counter()
        self._ns, self._blocks = rig.state.namespace, rig.state.blocks
        self._number = 0
        rig.add_nodes(*(name for name in NODES if name not in rig.nodes))
        enable_striping(rig)
        for root in ("/a", "/b", "/plain"):
            self.ask(
                "mkdirs", c.MkdirsRequestProto(src=self.base + root, masked=MODE, createParent=True)
            )
        for root in ("/a", "/b"):
            self.ask("allow_snapshot", c.AllowSnapshotRequestProto(snapshotRoot=self.base + root))
        rig.state.commit(
            [ops.AddCachePoolOp(ops.CachePool("p", "hdfs", "g", 0o755, 1 << 60, 1 << 60, 2))], 0
        )

    def ask(self, handler: str, request: Message) -> None:
        """Makes a call, which may be refused. A call that would have to wait is dropped."""
        self._number += 1
        with suppress(RemoteFault):
            answer = self.rig.ask(handler, request, call_id=self._number)
            if inspect.iscoroutine(answer):
                answer.close()
            else:
                self.accepted[handler] += 1

    def step(self) -> None:
        self.rig.clock.ms += 1
        handler = self.random.choice(self._kinds)
        request = self._writing(handler) or self._changing(handler) or self._setting(handler)
        if request is not None:
            self.ask(handler, request)
        if self.random.random() < 0.2:
            self.recover_blocks()
        if self.random.random() < 0.02:
            self._add_zone_and_token()

    def _existing(self, *kinds: int) -> str:
        rows = [row for row in self._ns.rows_by_id() if self._ns.kinds[row] in kinds]
        paths = [path for path in map(self._ns.path_of_row, rows) if path not in ("/", self.base)]
        return self.random.choice(paths or ["/missing"])

    def _new_path(self) -> str:
        return f"{self._existing(DIRECTORY)}/{self.random.choice('wxyz')}"

    def _writing(self, handler: str) -> Message | None:
        ns = self._ns
        rows = sorted(filter(ns.is_current, ns.open_files))
        if not rows:
            return None
        row = self.random.choice(rows)
        path, last = ns.path_of_row(row), ns.blocks.last(row)
        if last is not None and ns.open_files[row].last_open:
            last = self._blocks.status.stored(last.block_id)
            assert last is not None
            if not self._blocks.status.is_complete(last.block_id):
                length = self.random.choice((BLOCK_BYTES, self.random.randint(2, BLOCK_BYTES)))
                last = Block(last.block_id, max(last.num_bytes, length), last.gen_stamp)
        if ns.open_files[row].recovery is not None and handler != "delete":
            return None
        block = last and extended(last)
        if last is not None and handler in ("add_block", "complete"):
            self._report(last)
        match handler:
            case "add_block":
                return c.AddBlockRequestProto(src=path, clientName=WRITER, previous=block)
            case "complete":
                return c.CompleteRequestProto(src=path, clientName=WRITER, last=block)
            case "delete" if self.random.random() < 0.5:
                self._take_snapshot_of(path, last)
                return c.DeleteRequestProto(src=path, recursive=False)
            case "recover_lease":
                return c.RecoverLeaseRequestProto(src=path, clientName="other")
        if last is None or self._blocks.status.is_complete(last.block_id):
            return None
        match handler:
            case "fsync":
                return c.FsyncRequestProto(src=path, client=WRITER, lastBlockLength=last.num_bytes)
            case "abandon_block":
                return c.AbandonBlockRequestProto(b=block, src=path, holder=WRITER)
            case "update_pipeline":
                self.rig.state.commit(mutate.next_gen_stamp(ns), 0)
                storages = self._blocks.status.expected(last.block_id)
                return c.UpdatePipelineRequestProto(
                    clientName=WRITER,
                    oldBlock=block,
                    newBlock=extended(Block(last.block_id, last.num_bytes, ns.gen_stamp)),
                    newNodes=[self._node_id(one.storage_id) for one in storages],
                    storageIDs=[one.storage_id for one in storages],
                )
        return None

    def _take_snapshot_of(self, path: str, last: Block | None) -> None:
        """Makes a snapshot hold bytes of the block that is being written, a rare coincidence."""
        if last is not None and not self._blocks.status.is_complete(last.block_id):
            synced = c.FsyncRequestProto(src=path, client=WRITER, lastBlockLength=last.num_bytes)
            if self._blocks.status.truncating_to(last.block_id) is None:
                self.ask("fsync", synced)
            root = f"{self.base}/{path.removeprefix(self.base).split('/')[1]}"
            name = f"t{self._number}"
            self.ask(
                "create_snapshot",
                c.CreateSnapshotRequestProto(snapshotRoot=root, snapshotName=name),
            )

    def _node_id(self, storage_id: str) -> hdfs.DatanodeIDProto:
        return self.rig.nodes[storage_id.partition("-")[0]].datanodeID

    def _report(self, block: Block) -> None:
        if block.block_id >= 0:
            self.rig.received(block, *NODES[:3])
            return
        for index in XOR.stored_indices(block.num_bytes):
            self.rig.received(XOR.unit(block, index), NODES[index])

    def _changing(self, handler: str) -> Message | None:
        pick, file = self.random.choice, self._existing(FILE)
        written = [row for row in self._ns.rows_by_id() if self._ns.kinds[row] == FILE]
        if written := [row for row in written if self._ns.blocks.count(row)]:
            file = pick((file, *(self._ns.path_of_row(pick(written)),) * 4))
        root, name = self.base + pick(("/a", "/a", "/b")), f"s{self.random.randrange(4)}"
        other = self._existing(FILE, FILE, DIRECTORY)
        other = file if other.removeprefix(self.base).count("/") == 1 else other
        match handler:
            case "create":
                return c.CreateRequestProto(
                    src=self._new_path(),
                    masked=MODE,
                    clientName=WRITER,
                    createFlag=c.CREATE | c.OVERWRITE,
                    createParent=False,
                    replication=pick((1, 2, 3)),
                    blockSize=BLOCK_BYTES,
                    storagePolicy=pick((None, None, *POLICIES)),
                )
            case "mkdirs":
                return c.MkdirsRequestProto(src=self._new_path(), masked=MODE, createParent=False)
            case "append":
                flag = c.APPEND | pick((0, 0, c.NEW_BLOCK))
                return c.AppendRequestProto(src=file, clientName=WRITER, flag=flag)
            case "truncate":
                row = self._ns.lookup(file)
                cut = self.random.randint(0, self._ns.blocks.length(row) if row >= 0 else 0)
                return c.TruncateRequestProto(src=file, newLength=cut, clientName=WRITER)
            case "concat":
                names = (file[:-1] + name for name in "wxyz" if name != file[-1])
                siblings = [one for one in names if self._ns.lookup(one) >= 0]
                return c.ConcatRequestProto(trg=file, srcs=[pick(siblings or [file])])
            case "delete":
                return c.DeleteRequestProto(src=other, recursive=True)
            case "rename2":
                return c.Rename2RequestProto(src=other, dst=self._new_path(), overwriteDest=True)
            case "create_snapshot":
                return c.CreateSnapshotRequestProto(snapshotRoot=root, snapshotName=name)
            case "delete_snapshot":
                return c.DeleteSnapshotRequestProto(snapshotRoot=root, snapshotName=name)
            case "rename_snapshot":
                return c.RenameSnapshotRequestProto(
                    snapshotRoot=root, snapshotOldName=name, snapshotNewName="s0"
                )
        return None

    def _setting(self, handler: str) -> Message | None:
        pick, directory = self.random.choice, self._existing(DIRECTORY)
        path = self._existing(FILE, DIRECTORY)
        entry = acl.AclEntryProto(type=0, scope=0, permissions=pick((0, 7)), name="ann")
        attribute = xattr.XAttrProto(namespace=0, name=pick("kl"), value=pick((b"1", b"2")))
        requests: dict[str, Message] = {
            "set_replication": c.SetReplicationRequestProto(
                src=self._existing(FILE), replication=pick((1, 2, 3, 4))
            ),
            "set_storage_policy": c.SetStoragePolicyRequestProto(
                src=path, policyName=pick(POLICIES)
            ),
            "unset_storage_policy": c.UnsetStoragePolicyRequestProto(src=path),
            "satisfy_storage_policy": c.SatisfyStoragePolicyRequestProto(src=path),
            "set_quota": c.SetQuotaRequestProto(
                path=directory,
                namespaceQuota=NO_CHANGE,
                storagespaceQuota=pick((1 << 16, 1 << 40)),
                storageType=pick((None, hdfs.DISK, hdfs.SSD, hdfs.ARCHIVE)),
            ),
            "set_erasure_coding_policy": ec.SetErasureCodingPolicyRequestProto(
                src=directory, ecPolicyName=XOR.name
            ),
            "unset_erasure_coding_policy": ec.UnsetErasureCodingPolicyRequestProto(src=directory),
            "set_owner": c.SetOwnerRequestProto(src=path, username=pick(("ann", "bob"))),
            "set_times": c.SetTimesRequestProto(src=path, mtime=self._number, atime=self._number),
            "modify_acl_entries": acl.ModifyAclEntriesRequestProto(src=path, aclSpec=[entry]),
            "set_x_attr": xattr.SetXAttrRequestProto(src=path, xAttr=attribute, flag=3),
            "add_cache_directive": c.AddCacheDirectiveRequestProto(
                info=c.CacheDirectiveInfoProto(path=path, pool="p"), cacheFlags=1
            ),
            "remove_cache_directive": c.RemoveCacheDirectiveRequestProto(id=pick((1, 2, 3))),
        }
        return requests.get(handler)

    def _add_zone_and_token(self) -> None:
        """Commits the edits itself, because their calls need a KMS and Kerberos."""
        path, number = self._new_path(), self._number
        self.ask("mkdirs", c.MkdirsRequestProto(src=path, masked=MODE, createParent=False))
        row = self._ns.lookup(path)
        token = ops.DelegationTokenIdentifier("ann", "bob", "", 1, 2, number, 1)
        edits: list[ops.EditOp] = [ops.GetDelegationTokenOp(token, 2)]
        if row >= 0 and self._ns.kinds[row] == DIRECTORY and row not in self._ns.children.rows:
            zone = hdfs.ZoneEncryptionInfoProto(
                suite=hdfs.AES_CTR_NOPADDING,
                cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES,
                keyName="k",
            )
            edits.append(ops.SetXAttrOp(path, (zone_xattr(zone),)))
        self.rig.state.commit(edits, 0)

    def recover_blocks(self) -> None:
        """Does the work of the lease monitor, and of the DataNodes that it asks."""
        state, status = self.rig.state, self._blocks.status
        for block_id in list(self._ns.snapshots.unfinished_blocks):
            plan = mutate.recover_unfinished(self._ns, block_id, status)
            state.commit(plan.ops, 0)
            if plan.recovery is not None:
                self._blocks.recoveries.start_recovery(block_id, plan.recovery.recovery_id, 0)
                self.accepted["recoveries of deleted files"] += 1
        for node in self._blocks.datanodes.nodes():
            for task in self._blocks.recoveries.take_recoveries(node):
                storages = list(filter(None, task.storages))
                request = datanode.CommitBlockSynchronizationRequestProto(
                    block=extended(task.block),
                    newGenStamp=task.recovery_id,
                    newLength=task.truncate_to or max(task.block.num_bytes, 1),
                    closeFile=True,
                    deleteBlock=task.truncate_to is None and self.random.random() < 0.1,
                    newTaragets=[self._node_id(one.storage_id) for one in storages],
                    newTargetStorages=[one.storage_id for one in storages],
                )
                self.rig.datanode.commit_block_synchronization(request, call())
