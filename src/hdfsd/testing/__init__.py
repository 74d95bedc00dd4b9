"""Adapter. Offers a local HDFS cluster for users' tests, and faults to inject into it
(docs/reference/testing-api.md). Read `cluster` first.

Names are imported when they are first used, because pytest imports this package in every run.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hdfsd.testing.chaos import Chaos, ChaosEvent
    from hdfsd.testing.cluster import Cluster
    from hdfsd.testing.daemon import Daemon
    from hdfsd.testing.datanode import DataNode
    from hdfsd.testing.errors import ClusterError, ClusterTimeout
    from hdfsd.testing.fault import Fault
    from hdfsd.testing.user import User

__all__ = [
    "Chaos",
    "ChaosEvent",
    "Cluster",
    "ClusterError",
    "ClusterTimeout",
    "Daemon",
    "DataNode",
    "Fault",
    "User",
]

if not TYPE_CHECKING:
    _MODULES = {"ChaosEvent": "chaos", "ClusterError": "errors", "ClusterTimeout": "errors"}

    def __getattr__(name):
        if name not in __all__:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        return getattr(import_module(f"{__name__}.{_MODULES.get(name, name.lower())}"), name)

    def __dir__():
        return sorted({*globals(), *__all__})
