"""Driver. ClientProtocol, calls of clients that follow the changes of the namespace (inotify)."""

from __future__ import annotations

from hdfsd.base.errors import Unsupported
from hdfsd.base.ids import TxId
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.edits.inotify_reader import EventReader
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL


@serves(CLIENT_PROTOCOL)
class ClientEvents:
    """The handlers of inotify calls."""

    def __init__(self, context: HandlerContext, events: EventReader | None) -> None:
        self._context = context
        self._events = events

    def get_current_edit_log_txid(
        self, request: client_namenode.GetCurrentEditLogTxidRequestProto, call: Call
    ) -> client_namenode.GetCurrentEditLogTxidResponseProto:
        txid = self._context.state.applied_txid
        return client_namenode.GetCurrentEditLogTxidResponseProto(txid=txid)

    async def get_edits_from_txid(
        self, request: client_namenode.GetEditsFromTxidRequestProto, call: Call
    ) -> client_namenode.GetEditsFromTxidResponseProto:
        if self._events is None:
            raise Unsupported("getEditsFromTxid: this node copies the edits; ask its NameNode")
        events = await self._events.read(TxId(max(1, request.txid)))
        return client_namenode.GetEditsFromTxidResponseProto(eventsList=events)
