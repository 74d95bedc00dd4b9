"""The text of /prom. Names and labels are those that a NameNode of Hadoop 3.4.1 writes."""

from __future__ import annotations

import pytest
from prometheus_client.parser import text_string_to_metric_families

from hdfsd.daemons.web.metrics.beans import Attributes, Bean
from hdfsd.daemons.web.metrics.hadoop_metrics import metric_name, text_of_records
from tests.support.steps import finished


def text_of(*records: tuple[Bean, Attributes]) -> str:
    return finished(text_of_records(records))


@pytest.mark.parametrize(
    ("record", "key", "name"),
    [
        ("FSNamesystem", "MissingBlocks", "fs_namesystem_missing_blocks"),
        ("FSNamesystem", "CapacityTotalGB", "fs_namesystem_capacity_total_gb"),
        (
            "FSNamesystem",
            "LowRedundancyECBlockGroups",
            "fs_namesystem_low_redundancy_ec_block_groups",
        ),
        ("FSNamesystem", "CapacityUsedNonDFS", "fs_namesystem_capacity_used_non_dfs"),
        ("rpc", "RpcQueueTimeNumOps", "rpc_rpc_queue_time_num_ops"),
        ("rpcdetailed", "GetFileInfoAvgTime", "rpcdetailed_get_file_info_avg_time"),
        ("namenode", "SuccessfulReReplications", "namenode_successful_re_replications"),
        ("JvmMetrics", "MemHeapUsedM", "jvm_metrics_mem_heap_used_m"),
        (
            "RetryCache.NameNodeRetryCache",
            "CacheHit",
            "retry_cache_name_node_retry_cache_cache_hit",
        ),
        (
            "JournalNode",
            "Syncs60s50thPercentileLatencyMicros",
            "journal_node_syncs60s50th_percentile_latency_micros",
        ),
    ],
)
def test_names(record: str, key: str, name: str) -> None:
    assert metric_name(record, key) == name


def test_records() -> None:
    first, second = (
        Bean(f"Hadoop:service=NameNode,name=RpcActivityForPort{port}", dict, "rpc")
        for port in (1, 2)
    )
    text = text_of(
        (
            first,
            {"tag.port": "1", "tag.NumOpenConnectionsPerUser": '{"a":1}', "CallQueueLength": 3},
        ),
        (second, {"tag.port": "2", "CallQueueLength": 4, "RpcQueueTimeNumOps": 9, "Text": "no"}),
    )
    assert text == (
        "# HELP rpc_call_queue_length CallQueueLength\n"
        "# TYPE rpc_call_queue_length gauge\n"
        'rpc_call_queue_length{port="1"} 3\n'
        'rpc_call_queue_length{port="2"} 4\n'
        "# HELP rpc_rpc_queue_time_num_ops RpcQueueTimeNumOps\n"
        "# TYPE rpc_rpc_queue_time_num_ops counter\n"
        'rpc_rpc_queue_time_num_ops{port="2"} 9\n'
    )


def test_labels_are_escaped() -> None:
    bean = Bean("Hadoop:service=DataNode,name=DataNodeVolume-x", dict, "FsVolume")
    value = 'a"b\\c\nd'
    (family,) = text_string_to_metric_families(text_of((bean, {"tag.Volume": value, "Ios": 0.5})))
    assert [(s.labels, s.value) for s in family.samples] == [({"volume": value}, 0.5)]
