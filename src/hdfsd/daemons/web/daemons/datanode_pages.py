"""Driver. /jmx and /metrics of a DataNode: its volumes, including failed ones.

Beans and attributes are Hadoop's DataNodeInfo and FSDatasetState.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.http import Handler
from hdfsd.daemons.web.daemons.datanode_activity import DataNodeActivity
from hdfsd.daemons.web.metrics.beans import VERSIONS, Attributes, Bean
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.monitoring import monitoring_routes
from hdfsd.daemons.web.server.page_files import page_routes
from hdfsd.daemons.web.server.router import Route, Router
from hdfsd.daemons.web.webhdfs.operations import ROOT
from hdfsd.datanode.namenodes.nameservice import Nameservice, Served
from hdfsd.datanode.replicas.dataset import Dataset, ScanCounts, StorageUsage
from hdfsd.datanode.replicas.latency_watch import LatencyWatch
from hdfsd.datanode.replicas.volume_health import FailureSummary

DATASET = "Hadoop:service=DataNode,name=FSDatasetState"
IMPLEMENTATION = "org.apache.hadoop.hdfs.server.datanode.fsdataset.impl.FsDatasetImpl"


class DataNodePages(Collector):
    """The pages of a DataNode, which `handle` serves."""

    def __init__(
        self,
        dataset: Dataset,
        nameservice: Nameservice,
        counts: Callable[[], ScanCounts] = ScanCounts,
        latencies: LatencyWatch | None = None,
        *,
        clock: Clock,
        common: CommonBeans | None = None,
        webhdfs: Handler | None = None,
        disk_balancer_status: Callable[[], str] = str,
        pools: Sequence[Served] = (),
    ) -> None:
        """Builds the routes. `counts` returns the block scanner's counts for each request. WebHDFS
        is served only if `webhdfs` is given. The pages show one block pool, or whatever the list
        `pools` contains at the time of a request."""
        self._counts = counts
        self._disk_balancer_status = disk_balancer_status
        self._is_secure = common is not None and common.is_secure
        self._latencies = latencies
        self._pools = pools or [Served(dataset, nameservice, nameservice.keys)]
        self._activity = DataNodeActivity(nameservice, clock)
        routes = {
            **page_routes("datanode.html"),
            **monitoring_routes(self.beans, collectors=[self], common=common),
        }
        if webhdfs is not None:
            routes[ROOT] = Route(webhdfs, read_only=False, with_subpaths=True)
        self.handle = Router(routes).handle

    @property
    def _dataset(self) -> Dataset:
        """The source of the figures about volumes, which are the same in all block pools."""
        return self._pools[0].dataset

    @property
    def _nameservice(self) -> Nameservice:
        return self._pools[0].nameservice

    def beans(self) -> list[Bean | Attributes]:
        usages = self._dataset.usage()
        state = self._state(usages)
        places = [usage.path for usage in usages]
        storage = f"FSDataset{{dirpath='[{', '.join(places)}]'}}"
        return [
            self._info(usages),
            self._activity.bean(self._counts(), state["NumFailedVolumes"]),
            Bean(
                DATASET,
                lambda: {
                    "modelerType": "FSDatasetState",
                    "tag.Context": "FSDatasetState",
                    "tag.StorageInfo": storage,
                    **state,
                    # Hadoop's two beans spell this attribute differently.
                    "NumBlocksFailedToUnCache": state["NumBlocksFailedToUncache"],
                },
                IMPLEMENTATION,
            ),
            {
                "name": f"{DATASET}-{self._dataset.datanode_uuid}",
                "modelerType": IMPLEMENTATION,
                "StorageInfo": storage,
                "FailedStorageLocations": FailureSummary.of(self._dataset.failures()).locations,
                **state,
            },
            health_bean(self._dataset, self._nameservice, self._pools),
        ]

    def _info(self, usages: Sequence[StorageUsage]) -> dict[str, Any]:
        addresses = self._nameservice.addresses
        namespace = next(filter(None, (pool.dataset.namespace for pool in self._pools)), None)
        return {
            "name": "Hadoop:service=DataNode,name=DataNodeInfo",
            "modelerType": "org.apache.hadoop.hdfs.server.datanode.DataNode",
            **VERSIONS,
            "SecurityEnabled": self._is_secure,
            "DatanodeHostname": addresses.host_name,
            "RpcPort": str(addresses.ipc),
            "HttpPort": str(addresses.http),
            "DataPort": str(addresses.data),
            "ClusterId": namespace.storage.cluster_id if namespace is not None else "",
            "VolumeInfo": json.dumps(_volumes(usages)),
            "DiskBalancerStatus": self._disk_balancer_status(),
            **self._slowness(),
            **self._activity.info_of([(pool.pool_id, pool.nameservice) for pool in self._pools]),
        }

    def _slowness(self) -> dict[str, str | None]:
        """Returns the attributes about slow peers and disks; an attribute is None if it is not
        measured."""
        watch = self._latencies
        if watch is None:
            return {"SendPacketDownstreamAvgInfo": None, "SlowDisks": None}
        sending = {f"[{name}]RollingAvgTime": ms for name, ms in watch.sending_ms().items()}
        disks = [report.basePath for report in watch.slow_disks()]
        return {
            "SendPacketDownstreamAvgInfo": json.dumps(sending)
            if watch.settings.finds_slow_nodes
            else None,
            "SlowDisks": json.dumps(disks) if watch.settings.disk_percentage > 0 else None,
        }

    def _state(self, usages: Sequence[StorageUsage]) -> dict[str, int]:
        failures = self._dataset.failures()
        summary, cache = FailureSummary.of(failures), self._nameservice.cache.usage()
        return {
            "Capacity": sum(usage.capacity for usage in usages),
            "DfsUsed": sum(usage.used for usage in usages),
            "Remaining": sum(usage.remaining for usage in usages),
            "NumFailedVolumes": len(failures),
            "LastVolumeFailureDate": summary.last_wall_ms,
            "EstimatedCapacityLostTotal": summary.capacity_lost,
            "CacheCapacity": cache.capacity,
            "CacheUsed": cache.used,
            "NumBlocksCached": cache.blocks,
            "NumBlocksFailedToCache": cache.failed_to_cache,
            "NumBlocksFailedToUncache": cache.failed_to_uncache,
        }

    def collect(self) -> Iterator[Metric]:
        """Yields the metrics for Prometheus."""
        yield from self._activity.collect()
        state = self._state(usages := self._dataset.usage())
        yield GaugeMetricFamily(
            "hdfsd_datanode_hanging_volumes",
            "Volumes whose disks do not answer",
            value=sum(usage.hung_ms > 0 for usage in usages),
        )
        for key, name, text in (
            ("Capacity", "capacity_bytes", "Capacity of the volumes in use"),
            ("DfsUsed", "used_bytes", "Used by blocks"),
            ("Remaining", "remaining_bytes", "Free for blocks"),
            ("NumFailedVolumes", "failed_volumes", "Failed volumes"),
            ("CacheCapacity", "cache_capacity_bytes", "Memory for cached blocks"),
            ("CacheUsed", "cache_used_bytes", "Memory used by cached blocks"),
            ("NumBlocksCached", "cached_blocks", "Blocks in memory"),
        ):
            yield GaugeMetricFamily(f"hdfsd_datanode_{name}", text, value=state[key])
        used = GaugeMetricFamily(
            "hdfsd_datanode_block_pool_used_bytes",
            "Used by the blocks of one nameservice",
            labels=["nameservice", "block_pool"],
        )
        for pool in self._pools:
            if pool.pool_id:
                used.add_metric([pool.nameservice.name, pool.pool_id], pool.used_bytes())
        yield used
        counts = self._counts()
        for name, text, count in (
            ("blocks_verified", "Blocks that the block scanner found good", counts.verified),
            (
                "block_verification_failures",
                "Blocks that the block scanner found corrupt",
                counts.failures,
            ),
        ):
            yield CounterMetricFamily(f"hdfsd_datanode_{name}", text, value=count)


def _volumes(usages: Sequence[StorageUsage]) -> dict[str, dict[str, Any]]:
    return {
        usage.path: {
            "freeSpace": usage.remaining,
            "usedSpace": usage.used,
            "reservedSpace": usage.reserved,
            "reservedSpaceForReplicas": usage.reserved_for_replicas,
            "numBlocks": usage.replicas,
            "storageType": usage.storage_type,
        }
        for usage in usages
    }


# --- beyond Hadoop's beans: failed volumes, and each NameNode ---

BEAN = "hdfsd:service=DataNode,name=Health"


def health_bean(
    dataset: Dataset, nameservice: Nameservice, pools: Sequence[Served] = ()
) -> dict[str, Any]:
    """Returns the bean Health. `pools` are all block pools, if there may be several. Times are in
    milliseconds since 1970, and 0 means never."""
    pools = pools or [Served(dataset, nameservice, nameservice.keys)]
    return {
        "name": BEAN,
        "BlockPoolId": pools[0].pool_id,
        "BlockPools": [
            {
                "Nameservice": pool.nameservice.name,
                "BlockPoolId": pool.pool_id,
                "Used": pool.used_bytes(),
            }
            for pool in pools
        ],
        "NameNodes": [
            {
                "Nameservice": pool.nameservice.name,
                "NameNode": actor.node,
                "Address": str(actor.address),
                "Active": actor.node == pool.nameservice.active_namenode.node,
                "LastAnswer": actor.contact.answered_ms,
                "LastBlockReport": actor.contact.reported_ms,
                "ReplicasReported": actor.contact.replicas_reported,
                "Failure": actor.contact.failure,
            }
            for pool in pools
            for actor in pool.nameservice.actors
        ],
        "DomainSocketFailure": nameservice.socket_failure,
        "HangingVolumes": [
            {"Path": usage.path, "Millis": usage.hung_ms}
            for usage in dataset.usage()
            if usage.hung_ms
        ],
        "FailedVolumes": [
            {
                "Path": failure.path,
                "Reason": failure.reason,
                "Time": failure.wall_ms,
                "Capacity": failure.capacity,
            }
            for failure in dataset.failures()
        ],
    }
