"""Driver. ClientProtocol, the listing of several directories in one call."""

from __future__ import annotations

from collections.abc import Generator

from hdfsd.base.errors import FileNotFound, ObserverRetryOnActive, RemoteFault
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.query import batched_listing
from hdfsd.namenode.services.client_reads import ClientReads
from hdfsd.namenode.state.background_work import in_steps
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


@serves(CLIENT_PROTOCOL)
class ClientBatchedListing:
    """The handler of getBatchedListing."""

    def __init__(self, context: HandlerContext, reads: ClientReads) -> None:
        self._context = context
        self._reads = reads

    @in_steps
    def get_batched_listing(
        self, request: client_namenode.GetBatchedListingRequestProto, call: Call
    ) -> Generator[None, None, client_namenode.GetBatchedListingResponseProto]:
        """Lists several directories. A reply ends after dfs.ls.limit entries, or after a directory
        that did not fit completely. An error for one path is returned with that path, and the
        listing continues."""
        limits, paths = self._context.state.namespace.limits, request.paths
        index, start_after = batched_listing.position(
            paths, request.startAfter, limits.batched_paths_max
        )
        answer = client_namenode.GetBatchedListingResponseProto(hasMore=False, startAfter=b"")
        entries = 0
        for at in range(index, len(paths)):
            asked = client_namenode.GetListingRequestProto(
                src=paths[at], startAfter=start_after, needLocation=request.needLocation
            )
            start_after = b""
            part = answer.listings.add(parentIdx=at)
            try:
                listing = yield from self._reads.partial_listing(asked, call)
                if listing is None:
                    raise FileNotFound(f"Path {asked.src} does not exist")
            except ObserverRetryOnActive:
                raise
            except RemoteFault as fault:
                part.exception.className, part.exception.message = fault.wire_class, fault.message
                continue
            # Both messages have the statuses in their first field, and parsing copies them fastest.
            remaining = listing.remainingEntries
            listing.ClearField("remainingEntries")
            part.MergeFromString(listing.SerializePartialToString())
            entries += len(listing.partialListing)
            if remaining or entries >= limits.list_limit:
                if remaining or at < len(paths) - 1:
                    last_name = listing.partialListing[-1].path if listing.partialListing else b""
                    answer.hasMore = True
                    answer.startAfter = batched_listing.key(paths, at, last_name)
                break
        return answer
