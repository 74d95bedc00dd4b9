"""The order of the steps of a rollback."""

from __future__ import annotations

from hdfsd.tools.migration.rollback import steps_of_rollback
from hdfsd.tools.migration.steps import HADOOP_2, own_nameservices
from tests.support.fakes.described_cluster import settings


def test_one_namenode_rolls_back_while_only_the_journalnodes_run() -> None:
    steps = steps_of_rollback(own_nameservices(settings()), HADOOP_2)
    assert [command for step in steps for command in step.commands] == [
        *["hdfsd --daemon stop zkfc"] * 2,
        *["hdfsd --daemon stop namenode"] * 2,
        "hdfsd --daemon stop datanode",
        *["hdfsd --daemon stop journalnode", "hadoop-daemon.sh start journalnode"] * 3,
        "hadoop-daemon.sh start namenode -rollingUpgrade rollback",
        "hadoop-daemon.sh start datanode -rollback",
        "hadoop-daemon.sh start zkfc",
        "hdfsd dfsadmin -triggerBlockReport HOST:IPC_PORT",
        "sleep 10",
        "hdfs namenode -bootstrapStandby -force",
        "hadoop-daemon.sh start namenode",
        "hdfsd dfsadmin -fs hdfs://ns -rollEdits",
        "hadoop-daemon.sh start zkfc",
    ]
