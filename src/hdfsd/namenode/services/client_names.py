"""Driver. ClientProtocol, calls that change names and attributes.

Each handler refuses in safe mode, lets `namespace.mutate` decide, commits the edits and replies.
"""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namespace import mutate
from hdfsd.namespace.mutate.satisfier import satisfy_storage_policy
from hdfsd.namespace.state.inode import QUOTA_DONT_SET
from hdfsd.namespace.state.storage_policy import NVDIMM, ORDINAL_OF_TYPE
from hdfsd.rpc.policy import Work
from hdfsd.rpc.server import Call
from hdfsd.storage.name_version import require_nvdimm_layout
from hdfsd.wire.integers import int64
from hdfsd.wire.messages import acl, client_namenode, xattr


class ClientNames:
    """The handlers that change names and attributes, named after their methods in wire.services."""

    _context: HandlerContext

    def mkdirs(
        self, request: client_namenode.MkdirsRequestProto, call: Call
    ) -> client_namenode.MkdirsResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot create directory {request.src}")
        ops = mutate.mkdirs(
            context.state.namespace,
            context.request(call),
            request.src,
            request.masked.perm,
            request.createParent,
            request.unmasked.perm if request.HasField("unmasked") else None,
        )
        context.commit(ops)
        return client_namenode.MkdirsResponseProto(result=True)

    def rename(
        self, request: client_namenode.RenameRequestProto, call: Call
    ) -> client_namenode.RenameResponseProto:
        context = self._context
        answer = client_namenode.RenameResponseProto(result=True)
        if (earlier := context.earlier(call, lambda: answer)) is not None:
            return earlier
        context.refuse_in_safe_mode(f"Cannot rename {request.src}")
        ops = mutate.rename_old(
            context.state.namespace, context.request(call), request.src, request.dst
        )
        if ops is None:
            return client_namenode.RenameResponseProto(result=False)
        context.commit(ops)
        return context.remember(call, answer)

    def rename2(
        self, request: client_namenode.Rename2RequestProto, call: Call
    ) -> client_namenode.Rename2ResponseProto | Work:
        context = self._context
        answer = client_namenode.Rename2ResponseProto()
        if (earlier := context.earlier(call, lambda: answer)) is not None:
            return earlier
        context.refuse_in_safe_mode(f"Cannot rename {request.src}")
        ops = mutate.rename(
            context.state.namespace,
            context.request(call),
            request.src,
            request.dst,
            overwrite=request.overwriteDest,
            to_trash=request.moveToTrash,
        )
        if not isinstance(ops, list):
            return ops
        context.commit(ops)
        return context.remember(call, answer)

    def delete(
        self, request: client_namenode.DeleteRequestProto, call: Call
    ) -> client_namenode.DeleteResponseProto | Work:
        context = self._context
        answer = client_namenode.DeleteResponseProto(result=True)
        if (earlier := context.earlier(call, lambda: answer)) is not None:
            return earlier
        context.refuse_in_safe_mode(f"Cannot delete {request.src}")
        ops = mutate.delete(
            context.state.namespace, context.request(call), request.src, request.recursive
        )
        if ops is None:
            return client_namenode.DeleteResponseProto(result=False)
        if not isinstance(ops, list):
            return ops
        context.commit(ops)
        return context.remember(call, answer)

    def create_symlink(
        self, request: client_namenode.CreateSymlinkRequestProto, call: Call
    ) -> client_namenode.CreateSymlinkResponseProto:
        context = self._context
        ops = mutate.create_symlink(
            context.state.namespace, context.request(call), request.target, request.link
        )
        context.commit(ops)
        return client_namenode.CreateSymlinkResponseProto()

    # --- attributes ---

    def set_permission(
        self, request: client_namenode.SetPermissionRequestProto, call: Call
    ) -> client_namenode.SetPermissionResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set permission for {request.src}")
        context.commit(
            mutate.set_permission(
                context.state.namespace, context.request(call), request.src, request.permission.perm
            )
        )
        return client_namenode.SetPermissionResponseProto()

    def set_owner(
        self, request: client_namenode.SetOwnerRequestProto, call: Call
    ) -> client_namenode.SetOwnerResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set owner for {request.src}")
        context.commit(
            mutate.set_owner(
                context.state.namespace,
                context.request(call),
                request.src,
                request.username if request.HasField("username") else None,
                request.groupname if request.HasField("groupname") else None,
            )
        )
        return client_namenode.SetOwnerResponseProto()

    def set_times(
        self, request: client_namenode.SetTimesRequestProto, call: Call
    ) -> client_namenode.SetTimesResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set times {request.src}")
        context.commit(
            mutate.set_times(
                context.state.namespace,
                context.request(call),
                request.src,
                int64(request.mtime),
                int64(request.atime),
            )
        )
        return client_namenode.SetTimesResponseProto()

    def set_replication(
        self, request: client_namenode.SetReplicationRequestProto, call: Call
    ) -> client_namenode.SetReplicationResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set replication for {request.src}")
        ops = mutate.set_replication(
            context.state.namespace, context.request(call), request.src, request.replication
        )
        if ops is not None:
            context.commit(ops)
        return client_namenode.SetReplicationResponseProto(result=ops is not None)

    def set_quota(
        self, request: client_namenode.SetQuotaRequestProto, call: Call
    ) -> client_namenode.SetQuotaResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set quota on {request.path}")
        storage_type = None
        namespace_quota = int64(request.namespaceQuota)
        if request.HasField("storageType"):
            storage_type = ORDINAL_OF_TYPE[request.storageType]
            namespace_quota = QUOTA_DONT_SET
            if storage_type == NVDIMM:
                require_nvdimm_layout(context.state.info)
        context.commit(
            mutate.set_quota(
                context.state.namespace,
                context.request(call),
                request.path,
                namespace_quota,
                int64(request.storagespaceQuota),
                storage_type,
            )
        )
        return client_namenode.SetQuotaResponseProto()

    def set_storage_policy(
        self, request: client_namenode.SetStoragePolicyRequestProto, call: Call
    ) -> client_namenode.SetStoragePolicyResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set storage policy for {request.src}")
        if request.policyName.upper() == "ALL_NVDIMM":
            require_nvdimm_layout(context.state.info)
        context.commit(
            mutate.set_storage_policy(
                context.state.namespace, context.request(call), request.src, request.policyName
            )
        )
        return client_namenode.SetStoragePolicyResponseProto()

    def unset_storage_policy(
        self, request: client_namenode.UnsetStoragePolicyRequestProto, call: Call
    ) -> client_namenode.UnsetStoragePolicyResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot unset storage policy for {request.src}")
        context.commit(
            mutate.unset_storage_policy(context.state.namespace, context.request(call), request.src)
        )
        return client_namenode.UnsetStoragePolicyResponseProto()

    def satisfy_storage_policy(
        self, request: client_namenode.SatisfyStoragePolicyRequestProto, call: Call
    ) -> client_namenode.SatisfyStoragePolicyResponseProto:
        return self._context.change_once(
            call,
            client_namenode.SatisfyStoragePolicyResponseProto(),
            lambda ns, info: satisfy_storage_policy(ns, info, request.src),
            in_safe_mode=f"Cannot satisfy storage policy for {request.src}",
        )

    # --- ACLs and extended attributes ---

    def modify_acl_entries(
        self, request: acl.ModifyAclEntriesRequestProto, call: Call
    ) -> acl.ModifyAclEntriesResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot modify ACL entries on {request.src}")
        context.commit(
            mutate.modify_acl_entries(
                context.state.namespace,
                context.request(call),
                request.src,
                _acl_spec(request.aclSpec),
            )
        )
        return acl.ModifyAclEntriesResponseProto()

    def remove_acl_entries(
        self, request: acl.RemoveAclEntriesRequestProto, call: Call
    ) -> acl.RemoveAclEntriesResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot remove ACL entries on {request.src}")
        context.commit(
            mutate.remove_acl_entries(
                context.state.namespace,
                context.request(call),
                request.src,
                _acl_spec(request.aclSpec),
            )
        )
        return acl.RemoveAclEntriesResponseProto()

    def remove_default_acl(
        self, request: acl.RemoveDefaultAclRequestProto, call: Call
    ) -> acl.RemoveDefaultAclResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot remove default ACL entries on {request.src}")
        context.commit(
            mutate.remove_default_acl(context.state.namespace, context.request(call), request.src)
        )
        return acl.RemoveDefaultAclResponseProto()

    def remove_acl(
        self, request: acl.RemoveAclRequestProto, call: Call
    ) -> acl.RemoveAclResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot remove ACL on {request.src}")
        context.commit(
            mutate.remove_acl(context.state.namespace, context.request(call), request.src)
        )
        return acl.RemoveAclResponseProto()

    def set_acl(self, request: acl.SetAclRequestProto, call: Call) -> acl.SetAclResponseProto:
        context = self._context
        context.refuse_in_safe_mode(f"Cannot set ACL on {request.src}")
        context.commit(
            mutate.set_acl(
                context.state.namespace,
                context.request(call),
                request.src,
                _acl_spec(request.aclSpec),
            )
        )
        return acl.SetAclResponseProto()

    def set_x_attr(
        self, request: xattr.SetXAttrRequestProto, call: Call
    ) -> xattr.SetXAttrResponseProto:
        return self._context.change_once(
            call,
            xattr.SetXAttrResponseProto(),
            lambda ns, info: mutate.set_xattr(
                ns, info, request.src, _xattr(request.xAttr), request.flag
            ),
            in_safe_mode=f"Cannot set XAttr on {request.src}",
        )

    def remove_x_attr(
        self, request: xattr.RemoveXAttrRequestProto, call: Call
    ) -> xattr.RemoveXAttrResponseProto:
        return self._context.change_once(
            call,
            xattr.RemoveXAttrResponseProto(),
            lambda ns, info: mutate.remove_xattr(ns, info, request.src, _xattr(request.xAttr)),
            in_safe_mode=f"Cannot remove XAttr entry on {request.src}",
        )


def _acl_spec(entries: Iterable[acl.AclEntryProto]) -> list[AclEntry]:
    """Converts ACL entries. The ordinals of type and scope, and the rwx bits, are the same on the
    wire and in the log."""
    return [AclEntry(e.type, e.scope, e.permissions, e.name if e.name else None) for e in entries]


def _xattr(attribute: xattr.XAttrProto) -> XAttr:
    value = attribute.value if attribute.HasField("value") else None
    return XAttr(attribute.namespace, attribute.name, value)
