"""Driver. ClientProtocol of a NameNode, assembled from the classes with its handlers.

The RPC server answers a method without a handler with UnsupportedOperationException, and
docs/reference/coverage.md lists it as missing.
"""

from __future__ import annotations

from hdfsd.config.settings.namenode import ServerDefaults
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
from hdfsd.namenode.services.client_snapshots import ClientSnapshots
from hdfsd.namenode.services.client_tokens import ClientTokens
from hdfsd.namenode.services.client_zones import ClientZones
from hdfsd.namenode.upgrade.pending import PendingUpgrade
from hdfsd.namenode.upgrade.rolling import RollingUpgrade
from hdfsd.namespace.query.snapshot_diff import Bookmarks


class ClientService(
    ClientBatchedListing,
    ClientNames,
    ClientFiles,
    ClientSnapshots,
    ClientAdmin,
    ClientDataNodes,
    ClientEvents,
    ClientTokens,
    ClientCaching,
    ClientErasureCoding,
    ClientZones,
):
    """The handlers of org.apache.hadoop.hdfs.protocol.ClientProtocol."""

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
        """`upgrade` is what finalizeUpgrade finalizes, or None if no upgrade can be pending. A
        BackupNode has no rolling upgrades of its own and no events, and needs no `groups_of`: it
        changes nothing."""
        self._context = context
        self._tokens = tokens or DelegationTokens(context)
        self._defaults = defaults
        self._images = images
        self._rolling_upgrade = rolling_upgrade
        self._upgrade = upgrade
        self._events = events
        self._files = files or OperatorFiles()
        self._groups_of = groups_of
        self._file_keys = file_keys
        self._reencrypter = reencrypter
        self._bookmarks = Bookmarks()
