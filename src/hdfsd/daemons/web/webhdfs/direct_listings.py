"""Driver. Lists directories for WebHDFS from the namespace of this process, by the rules for all
reads (namenode.calls.direct_reads)."""

from __future__ import annotations

from hdfsd.base.errors import RemoteFault
from hdfsd.daemons.web.webhdfs.listing_rows import ListingRows
from hdfsd.daemons.web.webhdfs.steps import ListRows, Page
from hdfsd.namenode.calls.audit import DENIALS, WEBHDFS
from hdfsd.namenode.calls.direct_reads import DirectReads
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.protocol.rpc.connection import Caller


class DirectListings:
    def __init__(self, context: HandlerContext, reads: DirectReads) -> None:
        self._context = context
        self._reads = reads
        self._rows = ListingRows(context.state.namespace)

    async def page(self, caller: Caller, wanted: ListRows) -> Page | None:
        """Returns a page of a listing, or None if only an RPC can list the path. Raises
        RemoteFault."""
        now_ns, page, failed = self._context.clock.now_ns, None, True
        began_ns = now_ns()
        try:
            page = await self._page(caller, wanted)
            failed = False
            return page
        finally:
            if failed or page is not None:
                self._reads.count(caller, "getListing", now_ns() - began_ns, failed=failed)

    async def _page(self, caller: Caller, wanted: ListRows) -> Page | None:
        await self._reads.admit(caller)
        await self._reads.catch_up()
        self._reads.check_state()
        namespace = self._context.state.namespace
        if self._rows.namespace is not namespace:
            self._rows = ListingRows(namespace)
        try:
            page = self._rows.page(self._context.who(caller), wanted.path, wanted.after)
        except RemoteFault as error:
            if isinstance(error, DENIALS):
                self._reads.audit(caller, WEBHDFS, "listStatus", wanted.path, allowed=False)
            # The error may come from a change that is not durable yet.
            await self._reads.settle()
            raise
        if page is not None:
            self._reads.audit(caller, WEBHDFS, "listStatus", wanted.path, allowed=True)
        await self._reads.settle()
        return page
