"""Core. Requests to the storage policy satisfier (FSDirSatisfyStoragePolicyOp).

A request is an xattr of the inode, so it is in the edits and images, and every NameNode has the
same queue. The satisfier takes requests from the queue, and removes each xattr when it is done.
"""

from __future__ import annotations

from hdfsd.base.errors import IOFault, UnsupportedAction
from hdfsd.base.ids import InodeId
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import XATTR_USER, EditOp, XAttr
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import WRITE
from hdfsd.namenode.namespace.checks.resolve import require_any, resolve
from hdfsd.namenode.namespace.mutate.attributes import check_policies_enabled, check_xattr_count
from hdfsd.namenode.namespace.mutate.requests import RequestInfo
from hdfsd.namenode.namespace.state.tables.inode import FILE
from hdfsd.namenode.namespace.state.tables.storage_policy import SATISFY_XATTR, asks_satisfier
from hdfsd.namenode.namespace.state.tree import Namespace


def satisfy_storage_policy(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    """Returns the op that queues a path, or no op for a file that is empty or queued already."""
    check_policies_enabled(ns, "satisfy storage policy")
    if not ns.limits.policies.has_satisfier:
        raise UnsupportedAction(
            "Cannot request to satisfy storage policy when storage policy satisfier feature has"
            " been disabled by admin. Seek for an admin help to enable it or use Mover tool."
        )
    limit = ns.limits.policies.satisfier_paths_max
    if len(ns.satisfier_queue) >= limit:
        raise IOFault(f"Outstanding satisfier queue limit: {limit} exceeded, try later!")
    at = resolve(ns, request.who, path)
    row = require_any(at)
    permission.check(ns, request.who, row, WRITE)
    existing = ns.xattrs.get(row, ())
    if ns.kinds[row] == FILE and (asks_satisfier(existing) or not ns.blocks.count(row)):
        return []
    if asks_satisfier(existing):
        raise IOFault(f"XAttr: {SATISFY_XATTR} already exists. The REPLACE flag must be specified.")
    attribute = XAttr(XATTR_USER, SATISFY_XATTR, None)
    check_xattr_count(ns, existing, attribute, exists=False)
    return [ops.SetXAttrOp(at.path, (attribute,), request.client_id, request.call_id)]


def take_request(ns: Namespace, client_id: bytes) -> InodeId | None:
    """Gives the oldest request to a satisfier (getNextSPSPath). Only one satisfier runs at a time,
    so a new client first gets the requests that its predecessor left unfinished."""
    if not (ns.limits.policies.has_satisfier and ns.limits.policies.enabled):
        raise IOFault(
            "SPS service mode is NONE, so external SPS service is not allowed to fetch the path Ids"
        )
    queue, taken = ns.satisfier_queue, ns.satisfier_taken
    if next(iter(taken.values()), client_id) != client_id:
        while taken:
            row, _ = taken.popitem()
            queue[row] = None
            queue.move_to_end(row, last=False)
    while queue:
        row, _ = queue.popitem(last=False)
        if ns.is_current(row) and asks_satisfier(ns.xattrs.get(row, ())):
            taken[row] = client_id
            return InodeId(ns.ids[row])
    return None
