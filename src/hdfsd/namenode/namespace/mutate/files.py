"""Core. Builds the edit ops that create, write, append to, truncate and concatenate files
(FSDirWriteFileOp, FSDirAppendOp, FSDirTruncateOp, FSDirConcatOp)."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base import paths
from hdfsd.base.config.replicas.storage_policies import NO_PROVIDED
from hdfsd.base.errors import (
    FileAlreadyExists,
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    InvalidPath,
    IOFault,
    LeaseExpired,
    NotBuilt,
    NotReplicatedYet,
    RetriableError,
    SnapshotFault,
    Unsupported,
)
from hdfsd.base.ids import Block, BlockId, GenStamp, InodeId
from hdfsd.base.java.formats import LONG_MAX
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.limits import (
    BLOCK_BYTES_MAX,
    FILE_BLOCKS_MAX,
    check_block_length,
    check_range,
)
from hdfsd.journal.editlog.ops import AclEntry, EditOp, PermissionStatus
from hdfsd.namenode.namespace.apply import blocks_up_to
from hdfsd.namenode.namespace.checks import permission, quota, zones
from hdfsd.namenode.namespace.checks.open_paths import path_for_edit
from hdfsd.namenode.namespace.checks.permission import READ, WRITE, Principal
from hdfsd.namenode.namespace.checks.resolve import Resolved, invalid_path, require_file, resolve
from hdfsd.namenode.namespace.mutate import leases as mutate_leases
from hdfsd.namenode.namespace.mutate.erasure_coding import policy_of_new_file
from hdfsd.namenode.namespace.mutate.leases import Client, close_op
from hdfsd.namenode.namespace.mutate.names import (
    Modes,
    check_component,
    check_directory_items,
    check_object_limit,
    check_parent_exists,
    check_path_length,
    check_reserved_root_name,
    inherit,
    make_directories,
    missing_names,
    parent_of,
)
from hdfsd.namenode.namespace.mutate.requests import (
    CREATE,
    LAZY_PERSIST,
    OVERWRITE,
    SHOULD_REPLICATE,
    BlockStates,
    EditPlan,
    NewBlock,
    NewFile,
    OpenFile,
    Recovery,
    RequestInfo,
)
from hdfsd.namenode.namespace.mutate.zones import check_append, xattrs_of_new_file
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state import snapshot_history as history
from hdfsd.namenode.namespace.state.containing_snapshots import newest_snapshot
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, NO_ROW
from hdfsd.namenode.namespace.state.tables.snapshot import NO_SNAPSHOT
from hdfsd.namenode.namespace.state.tables.storage_policy import (
    LAZY_PERSIST_ID,
    PROVIDED_ID,
    UNSPECIFIED_ID,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.namespace.state.usage import Use
from hdfsd.namenode.namespace.state.usage_of_files import Planned
from hdfsd.protocol.erasure.layout import UNITS_MAX, group_id
from hdfsd.protocol.wire.storage_policies import POLICY_BY_NAME, BlockStoragePolicy

_FILE_BYTES_MAX = LONG_MAX - BLOCK_BYTES_MAX
"""The longest file that may get more blocks. Its last block can then still grow."""

# ---- create


@restated_in("creation::create")
def create(ns: Namespace, request: RequestInfo, new: NewFile, blocks: BlockStates) -> EditPlan:
    """Plans the creation of a file. The last op of the plan has the new file's inode id. Raises
    `zones.KeyNeeded` if the file is in an encryption zone and no key for it is in stock."""
    check_path_length(new.path, "create")
    _refuse_reserved(new.path)
    if new.ec_policy and new.flags & SHOULD_REPLICATE:
        raise HadoopIllegalArgument(
            "SHOULD_REPLICATE flag and ecPolicyName are exclusive parameters. Set both is not"
            " allowed!"
        )
    try:
        at = resolve(ns, request.who, new.path, creating=True)
    except InvalidPath:
        raise invalid_path(new.path) from None
    _check_create(ns, request, new, at)
    limits = ns.limits
    if new.block_size < limits.block_size_min:
        raise IOFault(
            f"Specified block size {new.block_size} is less than configured minimum value"
            f" dfs.namenode.fs-limits.min-block-size={limits.block_size_min}"
        )
    ec_policy_id = (
        policy_of_new_file(ns, new, at) if new.ec_policy or ns.directory_ec_policies else 0
    )
    if not ec_policy_id:
        check_replication(ns, new.path, new.replication, new.client_machine)
    if at.row >= 0 and not new.flags & OVERWRITE:
        plan = mutate_leases.take_over(
            ns,
            request,
            at.row,
            (new.client_name, new.client_machine),
            mutate_leases.CREATE_FILE,
            blocks,
        )
        exists = FileAlreadyExists(f"{at.path} for client {new.client_machine} already exists")
        return plan._replace(failure=plan.failure or exists, again=False)
    check_object_limit(ns)
    return EditPlan(_creation(ns, request, new, at, ec_policy_id))


@restated_in("creation::resolve_new")
def _refuse_reserved(path: str) -> None:
    """Refuses paths below /.reserved, except raw and inode paths (FSNamesystem.startFileInt)."""
    if not path.startswith(paths.RESERVED):
        return
    if path == paths.RESERVED or (
        paths.is_reserved(path) and not path.startswith((paths.RESERVED_RAW, paths.RESERVED_INODES))
    ):
        raise invalid_path(path)


@restated_in("creation::create")
def _check_create(ns: Namespace, request: RequestInfo, new: NewFile, at: Resolved) -> None:
    """Checks the permissions and the path of a new file
    (FSDirWriteFileOp.resolvePathForStartFile)."""
    permission.check(ns, request.who, at.ancestor, WRITE)
    if at.row >= 0:
        if ns.kinds[at.row] == DIRECTORY:
            raise FileAlreadyExists(f"{at.path} already exists as a directory")
        if ns.kinds[at.row] != FILE:
            raise FileNotFound(f"Path is not a file: {new.path}")
        if new.flags & OVERWRITE:
            permission.check(ns, request.who, at.row, WRITE)
        return
    if not new.create_parent:
        check_parent_exists(ns, at)
    if not new.flags & CREATE:
        raise FileNotFound(f"Can't overwrite non-existent {new.path}")


@restated_in("creation::create")
def check_replication(
    ns: Namespace, path: str, replication: int, client_machine: str | None
) -> None:
    """Raises IOFault for a replication outside the limits (BlockManager.verifyReplication)."""
    limits = ns.limits
    if limits.replication_min <= replication <= limits.replication_max:
        return
    if replication > limits.replication_max:
        wrong = f" exceeds maximum of {limits.replication_max}"
    else:
        wrong = f" is less than the required minimum of {limits.replication_min}"
    client = "" if client_machine is None else f", clientName={client_machine}"
    raise IOFault(f"Requested replication factor of {replication}{wrong} for {path}{client}")


@restated_in("creation::create")
def _creation(
    ns: Namespace, request: RequestInfo, new: NewFile, at: Resolved, ec_policy_id: int
) -> list[EditOp]:
    """Returns the ops that create the missing ancestors and then the file."""
    made: list[EditOp] = []
    parent_acl: Sequence[AclEntry] = ()
    group = ns.permissions[ns.perms[at.ancestor]].group
    if at.directory >= 0:
        parent_acl = ns.acls.get(at.directory, ()) if ns.acls else ()
        check_reserved_root_name(at.name, at.directory)
        if at.row < 0:
            check_directory_items(ns, at.directory)
    else:
        names = missing_names(ns, at)[:-1]
        base_mode = Modes(ns.permissions[ns.perms[at.ancestor]].mode)
        check_directory_items(ns, at.ancestor)
        above = [base_mode.with_user_write_execute()] * len(names)
        made, parent_acl = make_directories(ns, request, at, names, above)
    check_component(ns, at.name, parent_of(at.path))
    if not quota.is_unlimited(ns):
        replaced = usage.of_removal(ns, at.row).inodes if at.row >= 0 else 0
        quota.verify(ns, at.ancestor, Use(len(made) + 1 + replaced))
    status = PermissionStatus(request.who.user, group, new.mode & 0o1777)
    logical: tuple[AclEntry, ...] = ()
    if parent_acl:
        modes = Modes(new.mode, new.unmasked_mode)
        status, logical, _ = inherit(ns, status, modes, parent_acl, is_directory=False)
    made.append(
        ops.AddOp(
            ns.last_inode_id + 1 + len(made),
            at.path,
            1 if ec_policy_id else new.replication,
            request.now_ms,
            request.now_ms,
            new.block_size,
            (),
            status,
            logical,
            xattrs_of_new_file(ns, new, at) if ns.zones else (),
            new.client_name,
            new.client_machine,
            bool(new.flags & OVERWRITE),
            _policy_of_new_file(ns, new, at.ancestor),
            ec_policy_id,
            request.client_id,
            request.call_id,
        )
    )
    return made


@restated_in("creation::create")
def _policy_of_new_file(ns: Namespace, new: NewFile, directory: int) -> int:
    """Returns the storage policy id of a new file (FSDirWriteFileOp.addFile and
    setNewINodeStoragePolicy)."""
    if new.flags & LAZY_PERSIST:
        return LAZY_PERSIST_ID
    if new.storage_policy:
        return require_policy(new.storage_policy).policy_id
    inherited = attributes.effective_policy(ns, directory) if ns.directory_policies else 0
    if (inherited or attributes.default_policy(ns).policy_id) == LAZY_PERSIST_ID:
        return LAZY_PERSIST_ID
    return UNSPECIFIED_ID


def require_policy(name: str) -> BlockStoragePolicy:
    """Returns the storage policy that a caller asks for by name."""
    policy = POLICY_BY_NAME.get(name.upper())
    if policy is None:
        raise HadoopIllegalArgument(f"Cannot find a block policy with the name {name}")
    if policy.policy_id == PROVIDED_ID:
        raise NotBuilt(NO_PROVIDED)
    return policy


# ---- files that are open for writing


@restated_in("writes::leased")
def check_lease(
    ns: Namespace,
    path: str,
    client_name: str,
    inode_id: InodeId | None = None,
    who: Principal | None = None,
) -> OpenFile:
    """Returns the file on which the client holds the lease, or raises FileNotFound or LeaseExpired
    (FSNamesystem.checkLease). Old clients send no `inode_id` (None or 0); their file is found by
    its path, with the permissions of `who`."""
    row = _file_row(ns, path, inode_id, who)

    def described() -> str:
        files = len(ns.leases.files_of(client_name))
        lease = (
            f"[Lease.  Holder: {client_name}, pending creates: {files}]"
            if files
            else f"Holder {client_name} does not have any open files."
        )
        where = path if row < 0 else ns.path_of_row(row)
        return f"{where} (inode {inode_id or 0}) {lease}"

    if row < 0:
        raise FileNotFound(f"File does not exist: {described()}")
    if ns.kinds[row] != FILE:
        raise LeaseExpired(f"INode is not a regular file: {described()}")
    record = ns.open_files.get(row)
    if record is None:
        raise LeaseExpired(f"File is not open for writing: {described()}")
    if record.client_name != client_name:
        raise LeaseExpired(
            f"Client (={client_name}) is not the lease owner (={record.client_name}: {described()}"
        )
    return _open_file(ns, row)


@restated_in("writes::leased")
def _file_row(ns: Namespace, path: str, inode_id: InodeId | None, who: Principal | None) -> int:
    return ns.row_of(inode_id) if inode_id else resolve(ns, who, path).row


@restated_in("writes::leased")
def _open_file(ns: Namespace, row: int) -> OpenFile:
    record = ns.open_files[row]
    layout = ns.layouts[ns.layout_of[row]]
    return OpenFile(
        InodeId(ns.ids[row]),
        path_for_edit(ns, row),
        ns.blocks.of(row),
        layout.replication,
        layout.block_size,
        attributes.effective_policy(ns, row),
        record.client_name,
        record.client_machine,
        attributes.striping(ns, row) if layout.ec_policy_id else None,
    )


@restated_in("writes::complete")
def _same(first: Block | None, second: Block | None) -> bool:
    """Returns whether two blocks have the same id and generation stamp
    (Block.matchingIdAndGenStamp)."""
    if first is None or second is None:
        return first is second
    return first.block_id == second.block_id and first.gen_stamp == second.gen_stamp


@restated_in("writes::add_block")
def add_block(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    client_name: str,
    previous: Block | None,
    inode_id: InodeId | None,
    blocks: BlockStates,
) -> NewBlock:
    """Returns the ops that allocate a block and add it to a file. The caller must choose DataNodes
    for the block before it commits the ops."""
    check_object_limit(ns)
    file = check_lease(ns, path, client_name, inode_id, request.who)
    last = file.blocks[-1] if file.blocks else None
    length = sum(block.num_bytes for block in file.blocks)
    if not _same(previous, last):
        if last is not None and previous is None and _is_finished(ns, file, last, blocks):
            pass  # This is the first block of an append that has not reopened the last one.
        elif last is not None and _same(previous, _penultimate(file)):
            if last.num_bytes:
                raise IOFault(
                    f"Request looked like a retry to allocate block {last} but it already"
                    f" contains {last.num_bytes} bytes"
                )
            return NewBlock(file, (), last, length - last.num_bytes, True)
        else:
            raise IOFault(
                f"Cannot allocate block in {file.path}: passed 'previous' block {_named(previous)}"
                f" does not match actual last block in file {_named(last)}"
            )
    _check_progress(file, blocks, ns.limits.committed_allowed)
    return _new_block(ns, request, file, previous, length, blocks)


def _penultimate(file: OpenFile) -> Block | None:
    return file.blocks[-2] if len(file.blocks) > 1 else None


def _is_finished(ns: Namespace, file: OpenFile, last: Block, blocks: BlockStates) -> bool:
    is_reopened = ns.open_files[ns.row_of(file.inode_id)].last_open
    is_full = last.num_bytes >= file.block_size
    return (is_full or not is_reopened) and blocks.is_complete(last.block_id)


def _named(block: Block | None) -> str:
    return "null" if block is None else str(block)


@restated_in("writes::add_block")
def _check_progress(file: OpenFile, blocks: BlockStates, committed_allowed: int) -> None:
    """Raises NotReplicatedYet if the writer is too far ahead of its DataNodes. Only the last
    `committed_allowed + 1` blocks may lack their minimum of replicas
    (FSNamesystem.checkFileProgress)."""
    behind = len(file.blocks) - committed_allowed - 2
    if behind >= 0 and not (
        blocks.is_complete(file.blocks[behind].block_id)
        or blocks.has_minimum_replicas(file.blocks[behind].block_id)
    ):
        raise NotReplicatedYet(f"Not replicated yet: {file.path}")


@restated_in("writes::add_block")
def _new_block(
    ns: Namespace,
    request: RequestInfo,
    file: OpenFile,
    previous: Block | None,
    length: int,
    blocks: BlockStates,
) -> NewBlock:
    limit = min(ns.limits.blocks_per_file_max, FILE_BLOCKS_MAX)
    if len(file.blocks) >= limit:
        raise IOFault(
            "File has reached the limit on maximum number of blocks"
            f" (dfs.namenode.fs-limits.max-blocks-per-file): {len(file.blocks)} >= {limit}"
        )
    if not quota.is_unlimited(ns):
        last_bytes = previous.num_bytes if previous else None
        planned = Planned(last_bytes=last_bytes, added=(0,), last_open=True)
        quota.verify_change(ns, ns.row_of(file.inode_id), planned)
    block_id = _next_block_id(ns, blocks) if file.striping is None else _next_group_id(ns, blocks)
    block = Block(BlockId(block_id), 0, GenStamp(ns.gen_stamp + 1))
    logged: tuple[Block, ...] = (block,)
    if file.blocks:
        committed = previous or file.blocks[-1]
        length += committed.num_bytes - file.blocks[-1].num_bytes
        check_range("file length", length, _FILE_BYTES_MAX)
        logged = (committed, block)
    made = (
        ops.AllocateBlockIdOp(block.block_id),
        ops.SetGenstampV2Op(block.gen_stamp),
        ops.AddBlockOp(file.path, logged, request.client_id, request.call_id),
    )
    return NewBlock(file, made, block, length, False)


@restated_in("writes::add_block")
def _next_block_id(ns: Namespace, blocks: BlockStates) -> int:
    """Returns the id for a new block. It skips the random ids of blocks from before Hadoop 2, which
    only a namespace with a limit for their generation stamps has."""
    block_id = ns.last_block_id + 1
    while ns.gen_stamp_v1_limit and blocks.stored(BlockId(block_id)):
        block_id += 1
    return block_id


def _next_group_id(ns: Namespace, blocks: BlockStates) -> int:
    """Returns the id for a new block group: the start of the next range of unused ids. Blocks from
    before Hadoop 2 have random ids, so each id of the range is checked."""
    first = group_id(ns.last_striped_block_id) + UNITS_MAX
    while any(blocks.stored(BlockId(first + index)) for index in range(UNITS_MAX)):
        first += UNITS_MAX
    if first >= 0:
        raise IOFault("All negative block group IDs are used: write replicated files instead")
    return first


def abandon_block(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    client_name: str,
    block: Block,
    inode_id: InodeId | None,
) -> list[EditOp]:
    """Returns the op that drops the last block, or no op when `block` is not, or no longer, the
    last one."""
    file = check_lease(ns, path, client_name, inode_id, request.who)
    if not file.blocks or file.blocks[-1].block_id != block.block_id:
        return []
    return [ops.UpdateBlocksOp(file.path, file.blocks[:-1], request.client_id, request.call_id)]


@restated_in("writes::complete")
def complete_check(
    ns: Namespace,
    path: str,
    client_name: str,
    last: Block | None,
    inode_id: InodeId | None,
    who: Principal | None = None,
) -> OpenFile | None:
    """Returns the open file of a `complete` call, or None if the call is a retry and the file is
    already closed with this last block. The caller then checks the replicas of an open file, and
    calls `close`."""
    try:
        return check_lease(ns, path, client_name, inode_id, who)
    except LeaseExpired:
        row = _file_row(ns, path, inode_id, None)
        if ns.kinds[row] == FILE and row not in ns.open_files and _same(last, ns.blocks.last(row)):
            return None
        raise


@restated_in("writes::complete")
def close(ns: Namespace, request: RequestInfo, file: OpenFile, last: Block | None) -> list[EditOp]:
    """Returns the op that closes a file. `last` is the block as the client reports it, with its
    final length."""
    blocks = file.blocks
    if blocks and last is not None:
        if not _same(last, blocks[-1]):
            raise IOFault(f"Trying to commit inconsistent block: {last}, expected {blocks[-1]}")
        blocks = (*blocks[:-1], last)
    return [close_op(ns, ns.row_of(file.inode_id), blocks, request.now_ms)]


def fsync(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    client_name: str,
    last_block_length: int,
    inode_id: InodeId | None,
) -> list[EditOp]:
    """Returns the op that logs a file's list of blocks. If `last_block_length` is positive, it
    becomes the logged length of the last block."""
    file = check_lease(ns, path, client_name, inode_id, request.who)
    blocks = file.blocks
    if last_block_length > 0 and blocks:
        check_block_length(last_block_length)
        blocks = (*blocks[:-1], replace(blocks[-1], num_bytes=last_block_length))
    return [ops.UpdateBlocksOp(file.path, blocks, request.client_id, request.call_id)]


def next_gen_stamp(ns: Namespace) -> list[EditOp]:
    """Returns the op that allocates a generation stamp. Once it is applied, the new stamp is
    `ns.gen_stamp`."""
    return [ops.SetGenstampV2Op(ns.gen_stamp + 1)]


def check_pipeline(ns: Namespace, client_name: str, inode_id: InodeId, block: Block) -> OpenFile:
    """Checks that the block is under construction and belongs to the caller, and returns its file
    (checkUCBlock)."""
    row = ns.row_of(inode_id)
    if row == NO_ROW or row not in ns.open_files:
        raise IOFault(
            f"The file {block} belonged to does not exist or it is not under construction."
        )
    file = _open_file(ns, row)
    if file.client_name != client_name:
        raise LeaseExpired(
            f"Lease mismatch: {block} is accessed by a non lease holder {client_name}"
        )
    is_last = bool(file.blocks) and file.blocks[-1].block_id == block.block_id
    if not is_last or ns.open_files[row].recovery is not None:
        # A new pipeline could acknowledge bytes beyond the length that the recovery has chosen.
        raise IOFault(f"{block} does not exist or is not under Construction{_named(None)}")
    return file


def update_pipeline(
    ns: Namespace, request: RequestInfo, client_name: str, inode_id: InodeId, old: Block, new: Block
) -> list[EditOp]:
    """Returns the op for a writer that continues with other DataNodes and a newer generation
    stamp."""
    file = check_pipeline(ns, client_name, inode_id, old)
    last = file.blocks[-1]
    if new.block_id != last.block_id or new.gen_stamp <= last.gen_stamp:
        raise IOFault(
            f"Update {old} but the new block {new} does not have a larger generation stamp than"
            f" the last block {last}"
        )
    if new.num_bytes < last.num_bytes:
        raise IOFault(
            f"Update {old} (size={old.num_bytes}) to a smaller size block {new}"
            f" (size={new.num_bytes})"
        )
    blocks = (*file.blocks[:-1], new)
    return [ops.UpdateBlocksOp(file.path, blocks, request.client_id, request.call_id)]


# ---- append, truncate, concat


def append(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    client: Client,
    new_block: bool,
    blocks: BlockStates,
) -> EditPlan:
    """Reopens a file to write at its end (FSDirAppendOp.appendFile)."""
    at = resolve(ns, request.who, path)
    if at.row >= 0 and ns.kinds[at.row] == DIRECTORY:
        raise FileAlreadyExists(
            f"Cannot append to directory {at.path}; already exists as a directory."
        )
    if at.row < 0:
        raise FileNotFound(
            f"Failed to append to non-existent file {at.path} for client {client[1]}"
        )
    permission.check(ns, request.who, at.row, WRITE)
    row = require_file(ns, at)
    is_striped = bool(ns.layouts[ns.layout_of[row]].ec_policy_id)
    if is_striped and not new_block:
        raise Unsupported(
            "Append on EC file without new block is not supported. Use NEW_BLOCK create flag while"
            " appending file."
        )
    _refuse_lazy_persist(ns, row, "append to", at.path)
    check_append(ns, path, row)
    plan = mutate_leases.take_over(ns, request, row, client, mutate_leases.APPEND_FILE, blocks)
    if plan.ops:
        return plan
    last = ns.blocks.last(row)
    if last is not None:
        _check_appendable(at.path, last, blocks)
        if not is_striped:
            # Hadoop demands this room even if the writer asks for a new block.
            quota.verify_change(ns, row, Planned(last_open=True))
        # An image has only the whole length of a file in a snapshot. If a block in its middle grew,
        # the snapshot would get these bytes, and lose as many at its end.
        if last.num_bytes < ns.layouts[ns.layout_of[row]].block_size:
            new_block = new_block or history.is_last_block_followed(ns, row)
    op = ops.AppendOp(at.path, client[0], client[1], new_block, request.client_id, request.call_id)
    return EditPlan([op])


def _refuse_lazy_persist(ns: Namespace, row: int, doing: str, path: str) -> None:
    if attributes.effective_policy(ns, row) == LAZY_PERSIST_ID:
        raise Unsupported(f"Cannot {doing} lazy persist file {path}")


def _check_appendable(path: str, last: Block, blocks: BlockStates) -> None:
    if blocks.is_committed(last.block_id):
        raise RetriableError(
            "org.apache.hadoop.hdfs.server.namenode.NotReplicatedYetException: append:"
            f" lastBlock={last} of src={path} is COMMITTED but not yet COMPLETE."
        )
    if blocks.is_complete(last.block_id) and not blocks.is_sufficiently_replicated(last.block_id):
        raise IOFault(f"append: lastBlock={last} of src={path} is not sufficiently replicated yet.")


def truncate(
    ns: Namespace,
    request: RequestInfo,
    path: str,
    client: Client,
    new_length: int,
    blocks: BlockStates,
    *,
    copies: bool = False,
) -> EditPlan:
    """Plans a truncation. The plan's `result` is false if the client must wait for DataNodes to cut
    the last block. With `copies`, they cut a copy and leave the old block unchanged, so that a
    pending upgrade can be rolled back."""
    if new_length < 0:
        raise HadoopIllegalArgument(f"Cannot truncate to a negative file size: {new_length}.")
    at = resolve(ns, request.who, path)
    if at.row >= 0:
        permission.check(ns, request.who, at.row, WRITE)
    row = require_file(ns, at)
    if ns.layouts[ns.layout_of[row]].ec_policy_id:
        raise Unsupported(f"Cannot truncate file with striped block {at.path}")
    _refuse_lazy_persist(ns, row, "truncate", at.path)
    last = ns.blocks.last(row)
    cut_to = blocks.truncating_to(last.block_id) if last is not None else None
    if last is not None and cut_to is not None:
        if new_length == ns.blocks.length(row) - last.num_bytes + cut_to:
            return _cut_on(ns, row, last, cut_to, blocks)
        if blocks.is_under_recovery(last.block_id):
            why = f"{at.path} is being truncated."
            raise mutate_leases.refuse_to(mutate_leases.TRUNCATE_FILE, at.path, client, why)
    plan = mutate_leases.take_over(ns, request, row, client, mutate_leases.TRUNCATE_FILE, blocks)
    if plan.ops:
        return plan
    old_length = ns.blocks.length(row)
    if old_length == new_length:
        return EditPlan()
    if old_length < new_length:
        raise HadoopIllegalArgument(
            f"Cannot truncate to a larger file size. Current size: {old_length},"
            f" truncate size: {new_length}."
        )
    copies = copies or ns.retained.rolling_upgrade_start_ms is not None
    return _truncation(ns, request, row, client, new_length, blocks, copies=copies)


def _cut_on(ns: Namespace, row: int, last: Block, cut_to: int, blocks: BlockStates) -> EditPlan:
    """Plans the retry of a truncation that is not finished. If no recovery is cutting the block, as
    after a failover, a new recovery starts. Hadoop refuses such a retry, and the file stays open
    until its lease expires (HDFS-16381)."""
    if blocks.is_under_recovery(last.block_id):
        return EditPlan(result=False)
    recovery_id = GenStamp(ns.gen_stamp + 1)
    recovery = Recovery(InodeId(ns.ids[row]), last, recovery_id, cut_to)
    return EditPlan([ops.SetGenstampV2Op(recovery_id)], recovery, result=False)


def _truncation(
    ns: Namespace,
    request: RequestInfo,
    row: int,
    client: Client,
    new_length: int,
    blocks: BlockStates,
    *,
    copies: bool,
) -> EditPlan:
    found = ns.blocks.of(row)
    kept, size = blocks_up_to(found, new_length)
    path = ns.path_of_row(row)
    if size == new_length:
        op = ops.TruncateOp(path, client[0], client[1], new_length, request.now_ms, None)
        return EditPlan([op])
    last = found[kept - 1]
    recovery_id = GenStamp(ns.gen_stamp + 1)
    length = last.num_bytes - (size - new_length)
    cut = replace(last, gen_stamp=recovery_id)
    recovered, planned = last, Planned(kept, last_open=True)
    made: list[EditOp] = [ops.SetGenstampV2Op(recovery_id)]
    if copies or history.is_block_in_snapshot(ns, row, kept - 1):
        # A snapshot or a rollback needs the old block, so a shorter copy replaces it.
        cut = recovered = Block(BlockId(_next_block_id(ns, blocks)), length, recovery_id)
        made.insert(0, ops.AllocateBlockIdOp(cut.block_id))
        planned = Planned(kept - 1, added=(length,), last_open=True)
    quota.verify_change(ns, row, planned)
    made.append(ops.TruncateOp(path, client[0], client[1], new_length, request.now_ms, cut))
    recovery = Recovery(InodeId(ns.ids[row]), recovered, recovery_id, length)
    return EditPlan(made, recovery, result=False)


def concat(
    ns: Namespace, request: RequestInfo, target: str, sources: Sequence[str]
) -> list[EditOp]:
    """Moves the blocks of the sources to the end of the target, which is in the same directory."""
    _check_concat_paths(target, sources)
    at = resolve(ns, request.who, target)
    if at.row >= 0:
        permission.check(ns, request.who, at.row, WRITE)
    if zones.zone_at(ns, at) != NO_ROW:
        raise HadoopIllegalArgument("concat can not be called for files in an encryption zone.")
    row = require_file(ns, at)
    if row in ns.open_files:
        raise HadoopIllegalArgument(f"concat: target file {at.path} is under construction")
    rows = [_check_concat_source(ns, request, row, at, source) for source in sources]
    if len(set(rows)) < len(rows):
        raise HadoopIllegalArgument("concat: at least two of the source files are the same")
    check_range("number of blocks", sum(map(ns.blocks.count, (row, *rows))), FILE_BLOCKS_MAX)
    check_range("file length", sum(map(ns.blocks.length, (row, *rows))), _FILE_BYTES_MAX)
    _verify_concat(ns, row, rows)
    directory = at.path.rpartition("/")[0]
    paths_in_tree = tuple(f"{directory}/{ns.names[source].decode()}" for source in rows)
    return [
        ops.ConcatDeleteOp(
            at.path, paths_in_tree, request.now_ms, request.client_id, request.call_id
        )
    ]


def _check_concat_paths(target: str, sources: Sequence[str]) -> None:
    if not target:
        raise IllegalArgument("Target file name is empty")
    if not sources:
        raise IllegalArgument("No sources given")
    for path in (target, *sources):
        if path.startswith((paths.RESERVED_RAW, paths.RESERVED_INODES)):
            raise IOFault(f"Concat operation doesn't support .reserved relative path : {path}")


def _check_concat_source(
    ns: Namespace, request: RequestInfo, target: int, at: Resolved, path: str
) -> int:
    source = resolve(ns, request.who, path)
    if source.row >= 0:
        permission.check(ns, request.who, source.row, READ)
        permission.check_parent(ns, request.who, source.row, WRITE)
    row = require_file(ns, source)
    if ns.parents[row] != ns.parents[target]:
        raise HadoopIllegalArgument(
            f"Source file {path} is not in the same directory with the target {at.path}"
        )
    if newest_snapshot(ns, row) != NO_SNAPSHOT:
        raise SnapshotFault(f"Concat: the source file {path} is in snapshot")
    if row in ns.snapshots.renamed_from:
        fault = SnapshotFault(
            f"Concat: the source file {path} is referred by some other reference in some snapshot."
        )
        fault.awaits_removal = not ns.snapshots.is_clean
        raise fault
    if row == target:
        raise HadoopIllegalArgument(
            f"concat: the src file {path} is the same with the target file {at.path}"
        )
    if row in ns.open_files or not ns.blocks.count(row):
        raise HadoopIllegalArgument(
            f"concat: source file {path} is invalid or empty or underConstruction"
        )
    ours, theirs = ns.layouts[ns.layout_of[target]], ns.layouts[ns.layout_of[row]]
    if theirs.block_size > ours.block_size:
        raise HadoopIllegalArgument(
            f"concat: source file {path} has preferred block size {theirs.block_size}"
            f" which is greater than the target file's preferred block size {ours.block_size}"
        )
    if theirs.ec_policy_id != ours.ec_policy_id:
        raise HadoopIllegalArgument(
            f"Source file {path} and target file {at.path} have different erasure coding policy"
        )
    return row


def _verify_concat(ns: Namespace, target: int, sources: Sequence[int]) -> None:
    if quota.is_unlimited(ns):
        return
    moved = [length for row in sources for length in ns.blocks.lengths_of(row)]
    more = usage.of_change(ns, target, Planned(added=moved))
    for row in sources:
        more = usage.add(more, usage.of_removal(ns, row))
    quota.verify(ns, ns.parents[target], more)
