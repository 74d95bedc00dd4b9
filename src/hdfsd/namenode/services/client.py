"""Driver. ClientProtocol of a NameNode, which twelve independent services serve together.

A handler has the name of its method in snake case. It starts after the checks that the method
declares in wire.methods: the retry cache, the caller's rights and safe mode.

The RPC server answers a method without a handler with UnsupportedOperationException, and
docs/reference/coverage.md lists it as missing.
"""

from __future__ import annotations

from typing import Any

from hdfsd.base.config.settings.namenode import ServerDefaults
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.background.reencrypter import Reencrypter
from hdfsd.namenode.calls.delegation_tokens import DelegationTokens
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.calls.operator_files import OperatorFiles
from hdfsd.namenode.edits.inotify_reader import EventReader
from hdfsd.namenode.services.client_admin import ClientAdmin
from hdfsd.namenode.services.client_batched_listing import ClientBatchedListing
from hdfsd.namenode.services.client_caching import ClientCaching, GroupsOf
from hdfsd.namenode.services.client_datanodes import ClientDataNodes
from hdfsd.namenode.services.client_erasure_coding import ClientErasureCoding
from hdfsd.namenode.services.client_events import ClientEvents
from hdfsd.namenode.services.client_files import ClientFiles
from hdfsd.namenode.services.client_names import ClientNames
from hdfsd.namenode.services.client_reads import ClientReads
from hdfsd.namenode.services.client_snapshots import ClientSnapshots
from hdfsd.namenode.services.client_tokens import ClientTokens
from hdfsd.namenode.services.client_zones import ClientZones
from hdfsd.namenode.upgrade.pending import PendingUpgrade
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, PROTOCOLS

HANDLERS = frozenset(method.handler for method in PROTOCOLS[CLIENT_PROTOCOL].methods.values())


class ClientService:
    """The services of ClientProtocol. Each of their handlers is an attribute of this object."""

    def __init__(
        self,
        context: HandlerContext,
        defaults: ServerDefaults,
        images: Images,
        upgrade: PendingUpgrade | None = None,
        rolling_upgrade: RollingUpgrade | None = None,
        files: OperatorFiles | None = None,
        events: EventReader | None = None,
        groups_of: GroupsOf | None = None,
        tokens: DelegationTokens | None = None,
        file_keys: FileKeys | None = None,
        reencrypter: Reencrypter | None = None,
    ) -> None:
        """`upgrade` is the upgrade that finalizeUpgrade ends. A BackupNode changes nothing, so it
        leaves out all optional arguments."""
        reads = ClientReads(context, defaults)
        self.services = (
            reads,
            ClientBatchedListing(context, reads),
            ClientNames(context),
            ClientFiles(context, file_keys),
            ClientSnapshots(context),
            ClientAdmin(context, images, upgrade, rolling_upgrade),
            ClientDataNodes(context, files or OperatorFiles()),
            ClientEvents(context, events),
            ClientTokens(context, tokens or DelegationTokens(context)),
            ClientCaching(context, groups_of),
            ClientErasureCoding(context),
            ClientZones(context, file_keys, reencrypter),
        )

    def __getattr__(self, name: str) -> Any:
        """Finds a handler. The RPC server does this once for each method, when it starts."""
        for service in self.services if name in HANDLERS else ():
            if hasattr(service, name):
                return getattr(service, name)
        raise AttributeError(f"ClientProtocol has no handler {name!r}")
