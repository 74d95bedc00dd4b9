"""Driver. ZKFCProtocol: the requests that this failover controller accepts."""

from __future__ import annotations

import json
import logging
from collections.abc import Callable, Collection

from hdfsd.base.errors import AccessControl
from hdfsd.failover.controller import FailoverController
from hdfsd.protocol.rpc.coverage import partial
from hdfsd.protocol.rpc.intended_host import require_intended
from hdfsd.protocol.rpc.reconfiguration import answer_extension_call
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.extension_ids import COVERAGE, EXPLAIN, HAND_OVER
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import generic_refresh, zkfc

log = logging.getLogger(__name__)

ADMINISTRATORS_KEY = "dfs.cluster.administrators"


class ZkfcProtocolService:
    """The RPC handlers (rpc.server) of ZKFCProtocol. Only administrators and the user of this
    process may call them."""

    def __init__(
        self,
        controller: FailoverController,
        allowed: frozenset[str],
        hosts: Collection[str] = (),
        namespace: Callable[[], str] = str,
    ) -> None:
        """Creates the service for the user names in `allowed`; `*` allows everyone. `hosts` are the
        configured names of this machine, and `namespace` returns that of its NameNode, or ""."""
        self._hosts, self._namespace = hosts, namespace
        self._controller = controller
        self._allowed = allowed

    async def cede_active(
        self, request: zkfc.CedeActiveRequestProto, call: Call
    ) -> zkfc.CedeActiveResponseProto:
        check_access(call, self._allowed)
        require_intended(request, self._hosts, self._namespace())
        await self._controller.cede_active(int32(request.millisToCede), call.caller.user)
        return zkfc.CedeActiveResponseProto()

    async def graceful_failover(
        self, request: zkfc.GracefulFailoverRequestProto, call: Call
    ) -> zkfc.GracefulFailoverResponseProto:
        check_access(call, self._allowed)
        require_intended(request, self._hosts, self._namespace())
        await self._controller.graceful_failover(call.caller.user)
        return zkfc.GracefulFailoverResponseProto()


class ExplanationService:
    """A GenericRefreshProtocol service that answers with the state of this controller as JSON text.

    `hdfs dfsadmin -refresh HOST:PORT` with the same identifier works too. The service also takes a
    standby's request for a handover.
    """

    def __init__(
        self,
        controller: FailoverController,
        allowed: frozenset[str],
        outside_services: Callable[[], object] = dict,
        hosts: Collection[str] = (),
        namespace: Callable[[], str] = str,
    ) -> None:
        self._hosts, self._namespace = hosts, namespace
        self._outside_services = outside_services
        self._controller = controller
        self._allowed = allowed

    @partial(COVERAGE)
    async def refresh(
        self, request: generic_refresh.GenericRefreshRequestProto, call: Call
    ) -> generic_refresh.GenericRefreshResponseCollectionProto:
        check_access(call, self._allowed)
        require_intended(request, self._hosts, self._namespace())
        if request.identifier == HAND_OVER:
            return await answer_extension_call(request, HAND_OVER, self._hand_over)
        return await answer_extension_call(request, EXPLAIN, self._explain)

    async def _hand_over(self) -> str:
        return json.dumps({"out_ms": await self._controller.hand_over()})

    async def _explain(self) -> str:
        explained, services = await self._controller.explain(), self._outside_services()
        return json.dumps(explained | {"outside_services": services} if services else explained)


def check_access(call: Call, allowed: frozenset[str]) -> None:
    """Raises AccessControl unless the caller is in `allowed`
    (DFSZKFailoverController.checkRpcAdminAccess)."""
    user = call.caller.user
    if user in allowed or "*" in allowed:
        log.info("allowed a request of %s from %s", user, call.caller.address)
        return
    message = (
        f"Disallowed RPC access from {call.caller.described()} at {call.caller.address}."
        f" Not listed in {ADMINISTRATORS_KEY}"
    )
    log.warning("%s", message)
    raise AccessControl(message)


def parse_administrators(text: str) -> frozenset[str]:
    """Returns the user names in an access control list `users groups`; groups are ignored."""
    users = text.split(" ", 1)[0]
    return frozenset(name.strip() for name in users.split(",") if name.strip())
