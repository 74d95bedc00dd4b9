"""Driver. ClientProtocol, calls that change names and attributes.

Each handler gets edits from `namespace.mutate`, commits them and replies. Where `namespace.mutate`
needs long work first, the handler returns that work, and the dispatcher calls it again afterwards.
"""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.base.storage.name_version import require_nvdimm_layout
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog.ops import AclEntry, XAttr
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.mutate import attributes, names
from hdfsd.namenode.namespace.mutate.satisfier import satisfy_storage_policy
from hdfsd.namenode.namespace.state.tables.inode import QUOTA_DONT_SET
from hdfsd.namenode.namespace.state.tables.storage_policy import NVDIMM, ORDINAL_OF_TYPE
from hdfsd.protocol.rpc.policy import Work
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import acl, client_namenode, xattr
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


@serves(CLIENT_PROTOCOL)
class ClientNames:
    """The handlers that change names and attributes."""

    def __init__(self, context: HandlerContext) -> None:
        self._context = context

    @restated_in("creation::mkdirs")
    def mkdirs(
        self, request: client_namenode.MkdirsRequestProto, call: Call
    ) -> client_namenode.MkdirsResponseProto:
        context = self._context
        ops = names.mkdirs(
            context.state.namespace,
            context.request(call),
            request.src,
            request.masked.perm,
            request.createParent,
            request.unmasked.perm if request.HasField("unmasked") else None,
        )
        context.commit_call(call, ops)
        return client_namenode.MkdirsResponseProto(result=True)

    @restated_in("writes::rename")
    def rename(
        self, request: client_namenode.RenameRequestProto, call: Call
    ) -> client_namenode.RenameResponseProto:
        context = self._context
        ops = names.rename_old(
            context.state.namespace, context.request(call), request.src, request.dst
        )
        if ops is None:
            return client_namenode.RenameResponseProto(result=False)
        context.commit_call(call, ops)
        return client_namenode.RenameResponseProto(result=True)

    @restated_in("writes::rename")
    def rename2(
        self, request: client_namenode.Rename2RequestProto, call: Call
    ) -> client_namenode.Rename2ResponseProto | Work:
        context = self._context
        ops = names.rename(
            context.state.namespace,
            context.request(call),
            request.src,
            request.dst,
            overwrite=request.overwriteDest,
            to_trash=request.moveToTrash,
        )
        if not isinstance(ops, list):
            return ops
        context.commit_call(call, ops)
        return client_namenode.Rename2ResponseProto()

    @restated_in("writes::delete")
    def delete(
        self, request: client_namenode.DeleteRequestProto, call: Call
    ) -> client_namenode.DeleteResponseProto | Work:
        context = self._context
        ops = names.delete(
            context.state.namespace, context.request(call), request.src, request.recursive
        )
        if ops is None:
            return client_namenode.DeleteResponseProto(result=False)
        if not isinstance(ops, list):
            return ops
        context.commit_call(call, ops)
        return client_namenode.DeleteResponseProto(result=True)

    def create_symlink(
        self, request: client_namenode.CreateSymlinkRequestProto, call: Call
    ) -> client_namenode.CreateSymlinkResponseProto:
        self._context.change(call, names.create_symlink, request.target, request.link)
        return client_namenode.CreateSymlinkResponseProto()

    # --- attributes ---

    def set_permission(
        self, request: client_namenode.SetPermissionRequestProto, call: Call
    ) -> client_namenode.SetPermissionResponseProto:
        self._context.change(call, attributes.set_permission, request.src, request.permission.perm)
        return client_namenode.SetPermissionResponseProto()

    def set_owner(
        self, request: client_namenode.SetOwnerRequestProto, call: Call
    ) -> client_namenode.SetOwnerResponseProto:
        self._context.change(
            call,
            attributes.set_owner,
            request.src,
            request.username if request.HasField("username") else None,
            request.groupname if request.HasField("groupname") else None,
        )
        return client_namenode.SetOwnerResponseProto()

    def set_times(
        self, request: client_namenode.SetTimesRequestProto, call: Call
    ) -> client_namenode.SetTimesResponseProto:
        self._context.change(
            call, attributes.set_times, request.src, int64(request.mtime), int64(request.atime)
        )
        return client_namenode.SetTimesResponseProto()

    def set_replication(
        self, request: client_namenode.SetReplicationRequestProto, call: Call
    ) -> client_namenode.SetReplicationResponseProto:
        context = self._context
        ops = attributes.set_replication(
            context.state.namespace, context.request(call), request.src, request.replication
        )
        if ops is not None:
            context.commit_call(call, ops)
        return client_namenode.SetReplicationResponseProto(result=ops is not None)

    def set_quota(
        self, request: client_namenode.SetQuotaRequestProto, call: Call
    ) -> client_namenode.SetQuotaResponseProto:
        context = self._context
        storage_type = None
        namespace_quota = int64(request.namespaceQuota)
        if request.HasField("storageType"):
            storage_type = ORDINAL_OF_TYPE[request.storageType]
            namespace_quota = QUOTA_DONT_SET
            if storage_type == NVDIMM:
                require_nvdimm_layout(context.state.info)
        context.change(
            call,
            attributes.set_quota,
            request.path,
            namespace_quota,
            int64(request.storagespaceQuota),
            storage_type,
        )
        return client_namenode.SetQuotaResponseProto()

    def set_storage_policy(
        self, request: client_namenode.SetStoragePolicyRequestProto, call: Call
    ) -> client_namenode.SetStoragePolicyResponseProto:
        context = self._context
        if request.policyName.upper() == "ALL_NVDIMM":
            require_nvdimm_layout(context.state.info)
        context.change(call, attributes.set_storage_policy, request.src, request.policyName)
        return client_namenode.SetStoragePolicyResponseProto()

    def unset_storage_policy(
        self, request: client_namenode.UnsetStoragePolicyRequestProto, call: Call
    ) -> client_namenode.UnsetStoragePolicyResponseProto:
        self._context.change(call, attributes.unset_storage_policy, request.src)
        return client_namenode.UnsetStoragePolicyResponseProto()

    def satisfy_storage_policy(
        self, request: client_namenode.SatisfyStoragePolicyRequestProto, call: Call
    ) -> client_namenode.SatisfyStoragePolicyResponseProto:
        self._context.change(call, satisfy_storage_policy, request.src)
        return client_namenode.SatisfyStoragePolicyResponseProto()

    # --- ACLs and extended attributes ---

    def modify_acl_entries(
        self, request: acl.ModifyAclEntriesRequestProto, call: Call
    ) -> acl.ModifyAclEntriesResponseProto:
        self._context.change(
            call, attributes.modify_acl_entries, request.src, _acl_spec(request.aclSpec)
        )
        return acl.ModifyAclEntriesResponseProto()

    def remove_acl_entries(
        self, request: acl.RemoveAclEntriesRequestProto, call: Call
    ) -> acl.RemoveAclEntriesResponseProto:
        self._context.change(
            call, attributes.remove_acl_entries, request.src, _acl_spec(request.aclSpec)
        )
        return acl.RemoveAclEntriesResponseProto()

    def remove_default_acl(
        self, request: acl.RemoveDefaultAclRequestProto, call: Call
    ) -> acl.RemoveDefaultAclResponseProto:
        self._context.change(call, attributes.remove_default_acl, request.src)
        return acl.RemoveDefaultAclResponseProto()

    def remove_acl(
        self, request: acl.RemoveAclRequestProto, call: Call
    ) -> acl.RemoveAclResponseProto:
        self._context.change(call, attributes.remove_acl, request.src)
        return acl.RemoveAclResponseProto()

    def set_acl(self, request: acl.SetAclRequestProto, call: Call) -> acl.SetAclResponseProto:
        self._context.change(call, attributes.set_acl, request.src, _acl_spec(request.aclSpec))
        return acl.SetAclResponseProto()

    def set_x_attr(
        self, request: xattr.SetXAttrRequestProto, call: Call
    ) -> xattr.SetXAttrResponseProto:
        self._context.change(
            call, attributes.set_xattr, request.src, _xattr(request.xAttr), request.flag
        )
        return xattr.SetXAttrResponseProto()

    def remove_x_attr(
        self, request: xattr.RemoveXAttrRequestProto, call: Call
    ) -> xattr.RemoveXAttrResponseProto:
        self._context.change(call, attributes.remove_xattr, request.src, _xattr(request.xAttr))
        return xattr.RemoveXAttrResponseProto()


def _acl_spec(entries: Iterable[acl.AclEntryProto]) -> list[AclEntry]:
    """Converts ACL entries. The ordinals of type and scope, and the rwx bits, are the same on the
    wire and in the log."""
    return [AclEntry(e.type, e.scope, e.permissions, e.name if e.name else None) for e in entries]


def _xattr(attribute: xattr.XAttrProto) -> XAttr:
    value = attribute.value if attribute.HasField("value") else None
    return XAttr(attribute.namespace, attribute.name, value)
