"""Driver. ClientProtocol, calls for snapshots."""

from __future__ import annotations

from collections.abc import Generator

from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.mutate import snapshots as mutate_snapshots
from hdfsd.namenode.namespace.query import snapshot_diff
from hdfsd.namenode.namespace.query import snapshots as query_snapshots
from hdfsd.namenode.namespace.query.snapshot_diff import Bookmarks, Cursor
from hdfsd.namenode.state.background_work import in_steps
from hdfsd.namenode.state.write_replies import snapshot_created
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


@serves(CLIENT_PROTOCOL)
class ClientSnapshots:
    """The handlers of snapshot calls. A report of differences first waits for the cleanup of
    deleted snapshots, whose states it would otherwise show as changes."""

    def __init__(self, context: HandlerContext) -> None:
        self._context = context
        self._bookmarks = Bookmarks()

    def allow_snapshot(
        self, request: client_namenode.AllowSnapshotRequestProto, call: Call
    ) -> client_namenode.AllowSnapshotResponseProto:
        self._context.change(call, mutate_snapshots.allow, request.snapshotRoot)
        return client_namenode.AllowSnapshotResponseProto()

    def disallow_snapshot(
        self, request: client_namenode.DisallowSnapshotRequestProto, call: Call
    ) -> client_namenode.DisallowSnapshotResponseProto:
        self._context.change(call, mutate_snapshots.disallow, request.snapshotRoot)
        return client_namenode.DisallowSnapshotResponseProto()

    def create_snapshot(
        self, request: client_namenode.CreateSnapshotRequestProto, call: Call
    ) -> client_namenode.CreateSnapshotResponseProto:
        context = self._context
        ops = mutate_snapshots.create(
            context.state.namespace,
            context.request(call),
            request.snapshotRoot,
            request.snapshotName,
        )
        context.commit_call(call, ops)
        return snapshot_created(ops[-1])

    def delete_snapshot(
        self, request: client_namenode.DeleteSnapshotRequestProto, call: Call
    ) -> client_namenode.DeleteSnapshotResponseProto:
        self._context.change(
            call, mutate_snapshots.delete, request.snapshotRoot, request.snapshotName
        )
        return client_namenode.DeleteSnapshotResponseProto()

    def rename_snapshot(
        self, request: client_namenode.RenameSnapshotRequestProto, call: Call
    ) -> client_namenode.RenameSnapshotResponseProto:
        root, old, new = request.snapshotRoot, request.snapshotOldName, request.snapshotNewName
        self._context.change(call, mutate_snapshots.rename, root, old, new)
        return client_namenode.RenameSnapshotResponseProto()

    def get_snapshottable_dir_listing(
        self, request: client_namenode.GetSnapshottableDirListingRequestProto, call: Call
    ) -> client_namenode.GetSnapshottableDirListingResponseProto:
        context = self._context
        found = query_snapshots.snapshottable_directories(
            context.state.namespace, context.who(call.caller)
        )
        return client_namenode.GetSnapshottableDirListingResponseProto(snapshottableDirList=found)

    def get_snapshot_listing(
        self, request: client_namenode.GetSnapshotListingRequestProto, call: Call
    ) -> client_namenode.GetSnapshotListingResponseProto:
        context = self._context
        found = query_snapshots.snapshots(
            context.state.namespace, context.who(call.caller), request.snapshotRoot
        )
        return client_namenode.GetSnapshotListingResponseProto(snapshotList=found)

    @in_steps
    def get_snapshot_diff_report(
        self, request: client_namenode.GetSnapshotDiffReportRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetSnapshotDiffReportResponseProto]:
        context = self._context
        yield from context.state.free_snapshot_states()
        report = yield from snapshot_diff.report(
            context.state.namespace,
            context.who(call.caller),
            request.snapshotRoot,
            request.fromSnapshot,
            request.toSnapshot,
        )
        return client_namenode.GetSnapshotDiffReportResponseProto(diffReport=report)

    @in_steps
    def get_snapshot_diff_report_listing(
        self, request: client_namenode.GetSnapshotDiffReportListingRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetSnapshotDiffReportListingResponseProto]:
        context = self._context
        yield from context.state.free_snapshot_states()
        report = yield from snapshot_diff.listing(
            context.state.namespace,
            context.who(call.caller),
            request.snapshotRoot,
            (request.fromSnapshot, request.toSnapshot),
            Cursor(request.cursor.startPath, request.cursor.index),
            self._bookmarks,
        )
        return client_namenode.GetSnapshotDiffReportListingResponseProto(diffReport=report)
