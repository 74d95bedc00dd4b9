from __future__ import annotations

from hdfsd.datanode.data_port.xceiver import XceiverServer
from hdfsd.datanode.namenodes.replica_events import EventLoopListener
from hdfsd.datanode.replicas.dataset import Copier, Dataset, ReplicaListener
from hdfsd.datanode.volumes.store import Store


def names(kind: type) -> set[str]:
    return {name for name in vars(kind) if not name.startswith("_")}


def test_each_interface_is_implemented_completely() -> None:
    for port, adapter in (
        (Dataset, Store),
        (Copier, XceiverServer),
        (ReplicaListener, EventLoopListener),
    ):
        assert names(port) <= names(adapter), port.__name__
        assert names(port)
