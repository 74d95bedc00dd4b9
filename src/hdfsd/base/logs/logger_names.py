"""Core. Maps log4j's loggers and levels, as Hadoop's `daemonlog` names them, to Python's."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType

ROOT = "root"
AUDIT = "hdfsd.audit"
PACKAGES: Mapping[str, str] = MappingProxyType(
    {
        "org.apache.hadoop.hdfs.server.namenode.FSNamesystem.audit": AUDIT,
        "org.apache.hadoop.hdfs.server.namenode.ha": "hdfsd.namenode.standby",
        "org.apache.hadoop.hdfs.server.namenode": "hdfsd.namenode",
        "org.apache.hadoop.hdfs.server.blockmanagement": "hdfsd.blocks",
        "org.apache.hadoop.hdfs.server.datanode": "hdfsd.datanode",
        "org.apache.hadoop.hdfs.qjournal.client": "hdfsd.journal.quorum",
        "org.apache.hadoop.hdfs.qjournal.server": "hdfsd.journal.node",
        "org.apache.hadoop.hdfs.tools.DFSZKFailoverController": "hdfsd.failover",
        "org.apache.hadoop.hdfs.web": "hdfsd.daemons.web",
        "org.apache.hadoop.http": "hdfsd.daemons.web",
        "org.apache.hadoop.ha": "hdfsd.failover",
        "org.apache.hadoop.ipc": "hdfsd.rpc",
        "org.apache.hadoop.hdfs.StateChange": "hdfsd.namenode",
        "org.apache.hadoop.hdfs": "hdfsd",
        "org.apache.hadoop": "hdfsd",
    }
)
"""The logger that corresponds to each Hadoop package. Longer names come first. Most loggers have
the names of their packages, but `hdfsd.blocks` and `hdfsd.rpc` have the short ones of the
manual."""
LEVELS: Mapping[str, int] = MappingProxyType(
    {
        "OFF": 100,
        "FATAL": 50,
        "ERROR": 40,
        "WARN": 30,
        "INFO": 20,
        "DEBUG": 10,
        "TRACE": 5,
        "ALL": 1,
    }
)
"""The levels of log4j, from the highest to the lowest."""
_PYTHONS: Mapping[str, str] = MappingProxyType({"WARNING": "WARN", "CRITICAL": "FATAL"})


def logger_name(name: str) -> str:
    """Returns the name of Python's logger for a name that the user gives; "" is the root."""
    if name == ROOT:
        return ""
    for package, ours in PACKAGES.items():
        if name == package or name.startswith(f"{package}."):
            return ours
    return name


def parse_level(text: str) -> int | None:
    """Returns the value of a level in log4j's or Python's spelling, or None if there is no such
    level."""
    name = text.strip().upper()
    return LEVELS.get(_PYTHONS.get(name, name))


def level_name(value: int) -> str:
    """Returns log4j's name of a level. A value between two levels gets the name of the lower
    one."""
    return next((name for name, known in LEVELS.items() if value >= known), "ALL")
