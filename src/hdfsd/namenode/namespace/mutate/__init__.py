"""Core. Turns client requests into edit ops, or raises the RemoteFault that Hadoop would. It
changes nothing.

Each function takes the namespace, a `RequestInfo` (caller, time, RPC) and the arguments. It returns
the ops in the order in which they must be applied and logged; an empty list means that there is
nothing to do. Callers import a new function from its module, so it needs no line here. Read `names`
first.
"""

from hdfsd.namenode.namespace.mutate.attributes import (
    modify_acl_entries,
    remove_acl,
    remove_acl_entries,
    remove_default_acl,
    remove_xattr,
    set_acl,
    set_owner,
    set_permission,
    set_quota,
    set_replication,
    set_storage_policy,
    set_times,
    set_xattr,
    touch,
    unset_storage_policy,
)
from hdfsd.namenode.namespace.mutate.files import (
    abandon_block,
    add_block,
    append,
    check_lease,
    check_pipeline,
    close,
    complete_check,
    concat,
    create,
    fsync,
    next_gen_stamp,
    truncate,
    update_pipeline,
)
from hdfsd.namenode.namespace.mutate.leases import (
    commit_block_synchronization,
    files_in_recovery,
    recover_lease,
    recover_unfinished,
    release_lease,
    repeat_recovery,
)
from hdfsd.namenode.namespace.mutate.names import create_symlink, delete, mkdirs, rename, rename_old
from hdfsd.namenode.namespace.mutate.requests import (
    BlockStates,
    EditPlan,
    NewBlock,
    NewFile,
    OpenFile,
    Recovery,
    RequestInfo,
)

__all__ = [
    "BlockStates",
    "EditPlan",
    "NewBlock",
    "NewFile",
    "OpenFile",
    "Recovery",
    "RequestInfo",
    "abandon_block",
    "add_block",
    "append",
    "check_lease",
    "check_pipeline",
    "close",
    "commit_block_synchronization",
    "complete_check",
    "concat",
    "create",
    "create_symlink",
    "delete",
    "files_in_recovery",
    "fsync",
    "mkdirs",
    "modify_acl_entries",
    "next_gen_stamp",
    "recover_lease",
    "recover_unfinished",
    "release_lease",
    "remove_acl",
    "remove_acl_entries",
    "remove_default_acl",
    "remove_xattr",
    "rename",
    "rename_old",
    "repeat_recovery",
    "set_acl",
    "set_owner",
    "set_permission",
    "set_quota",
    "set_replication",
    "set_storage_policy",
    "set_times",
    "set_xattr",
    "touch",
    "truncate",
    "unset_storage_policy",
    "update_pipeline",
]
