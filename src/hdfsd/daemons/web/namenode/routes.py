"""Driver. The HTTP address of a NameNode: image transfer, WebHDFS, /jmx, /metrics, /isActive."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any

from prometheus_client.registry import Collector

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.disk import Disk
from hdfsd.base.ports.http import Handler, HttpRequest, HttpResponse
from hdfsd.base.ports.stalls import Stalls
from hdfsd.daemons.web.metrics.beans import Attributes
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.loop_metrics import LoopPages
from hdfsd.daemons.web.metrics.monitoring import Panel, monitoring_routes
from hdfsd.daemons.web.namenode.beans.checkpoint_metrics import CheckpointPages
from hdfsd.daemons.web.namenode.beans.cluster_metrics import ClusterMetrics
from hdfsd.daemons.web.namenode.beans.namenode_activity import NameNodeActivity
from hdfsd.daemons.web.namenode.beans.namenode_beans import NameNodeBeans
from hdfsd.daemons.web.namenode.beans.write_metrics import WriteMetrics
from hdfsd.daemons.web.namenode.fsck_page import FSCK
from hdfsd.daemons.web.namenode.image_transfer import IMAGE_TRANSFER, ImageTransfer
from hdfsd.daemons.web.namenode.topology_page import topology_route
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.server.text_responses import text
from hdfsd.daemons.web.webhdfs.query import ROOT
from hdfsd.namenode.page_sources import Watched
from hdfsd.namenode.state.allowed_calls import HAState
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage
from hdfsd.namenode.upgrade.rolling import RollingUpgrade


class NameNodePages:
    """The pages of a NameNode, which `handle` serves."""

    def __init__(
        self,
        *,
        settings: NameNodeSettings,
        state: NameNodeState,
        storage: NameStorage,
        lifecycle: Watched,
        disk: Disk,
        clock: Clock,
        stalls: Stalls | None = None,
        webhdfs: Handler | None = None,
        fsck: Handler | None = None,
        panels: Sequence[Panel] = (),
        common: CommonBeans | None = None,
        rolling_upgrade: RollingUpgrade | None = None,
        more: Mapping[str, Route] = MappingProxyType({}),
        more_metrics: Sequence[Collector] = (),
    ) -> None:
        """Builds the routes. `stalls` records the stalls of the event loop. `webhdfs` and `fsck`
        are served only if they are given. `panels` add their beans and metrics, `more` adds further
        paths, and `more_metrics` further metrics."""
        self._settings = settings
        self._panels = panels
        self._stalls = stalls or Stalls()
        self._state = state
        self._lifecycle = lifecycle
        self._images = ImageTransfer(
            state=state,
            storage=storage,
            images=lifecycle.images,
            settings=settings.checkpoint,
            disk=disk,
            clock=clock,
            from_standbys=settings.ha,
            rolling_upgrade=rolling_upgrade,
        )
        self._checkpoints = CheckpointPages(
            applied_txid=lambda: state.applied_txid,
            storage=storage,
            checkpointer=lambda: lifecycle.checkpointer,
            transfer=self._images,
            disk=disk,
        )
        cluster = NameNodeBeans(
            settings=settings,
            state=state,
            storage=storage,
            lifecycle=lifecycle,
            checkpoints=self._checkpoints,
            clock=clock,
            rolling_upgrade=rolling_upgrade,
            common=common,
        )
        activity = NameNodeActivity(state, common.servers if common is not None else (), clock)
        metrics = ClusterMetrics(state, clock), WriteMetrics(state, settings.server_defaults)
        collectors = (*metrics, self._checkpoints, LoopPages(self._stalls), *panels, *more_metrics)
        routes = {
            **page_routes("dfshealth.html", with_datanodes="explorer.html"),
            **topology_route(state.blocks.datanodes),
            **more,
            IMAGE_TRANSFER: Route(self._images.handle, read_only=False),
            "/isActive": Route(self._is_active),
            **monitoring_routes(
                cluster, activity, self.beans, collectors=collectors, common=common
            ),
        }
        if webhdfs is not None:
            routes[ROOT] = Route(webhdfs, read_only=False, with_subpaths=True)
        if fsck is not None:
            routes[FSCK] = Route(fsck)
        self.handle = Router(routes).handle

    async def _is_active(self, request: HttpRequest) -> HttpResponse:
        """Answers like Hadoop's IsActiveServlet: 405 makes a load balancer try another NameNode."""
        if self._state.ha_state is HAState.ACTIVE:
            return text(200, "I am Active!")
        return text(405, "I am not Active!")

    def beans(self) -> list[Attributes]:
        """Returns the beans that Hadoop does not have."""
        return [
            self._timeline(),
            self._checkpoints.bean(),
            {"name": "hdfsd:service=NameNode,name=EventLoop", **self._stalls.as_json()},
            {"name": "hdfsd:service=NameNode,name=Suspicion", "DataNodes": self._suspects()},
            *(panel.bean() for panel in self._panels),
        ]

    def _suspects(self) -> list[str]:
        return [node.xfer_address for node in self._state.blocks.datanodes.live() if node.suspect]

    def _timeline(self) -> dict[str, Any]:
        writer = self._lifecycle.writer
        return {
            "name": "hdfsd:service=NameNode,name=Failover",
            "Nameservice": self._settings.nameservice,
            "NameNodeId": self._settings.node_id,
            "Unfit": self._state.unfit or "",
            "LackedJournals": self._lifecycle.lacked_journals,
            "Timeline": [record.describe() for record in self._lifecycle.timeline],
            "Transitions": [record.as_json() for record in self._lifecycle.timeline],
            "Epoch": writer.epoch if writer is not None else 0,
            "Journals": [
                {
                    "Journal": health.journal,
                    "AckedTxId": health.acked_txid,
                    "LagTxns": health.lag_txns,
                    "LagMs": health.lag_ms,
                    "InSync": health.in_sync,
                    "Reason": health.reason,
                }
                for health in (writer.health() if writer is not None else ())
            ],
        }
