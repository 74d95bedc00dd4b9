"""Data. The NameNode that holds the lock, in the format of the znodes.

The data of a znode is the message without a length. Its host is the one of the service RPC address
if there is one, otherwise of the client RPC address.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.errors import ConfigError, CorruptData
from hdfsd.base.ids import Address
from hdfsd.protocol.wire.messages import DecodeError, ha_zk_info

ActiveNodeInfo = ha_zk_info.ActiveNodeInfo
FORMAT_CURE = "stop all controllers and run zkfc -formatZK"
LOST_BREADCRUMB = b"\0the last active NameNode is unknown"
"""The breadcrumb that is written when the lock service has lost the election's records. The next
winner then fences all other NameNodes. These bytes are no valid message, so a controller that does
not know them refuses to take over instead of fencing no one."""


def encode(namenode: NameNodeAddresses, hostname: str) -> bytes:
    """Returns the content of a NameNode's lock and breadcrumb.

    `hostname` is the result of Java's InetSocketAddress.getHostName for the address of its servers:
    Hadoop compares the bytes, so another spelling of the same host would be another node.
    """
    info = ActiveNodeInfo(
        nameserviceId=namenode.nameservice,
        namenodeId=namenode.node_id,
        hostname=hostname,
        port=namenode.for_servers.port,
        zkfcPort=namenode.zkfc.port,
    )
    return info.SerializeToString()


def decode(data: bytes, where: str) -> ActiveNodeInfo:
    """Parses a lock or breadcrumb. Raises CorruptData unless it is an ActiveNodeInfo with all its
    fields."""
    try:
        info = ActiveNodeInfo.FromString(data)
        cause = "" if info.IsInitialized() else "a field is missing"
    except DecodeError as error:
        cause = str(error)
    if cause:
        raise CorruptData(where, None, f"not an ActiveNodeInfo: {cause} ({data[:64].hex()})")
    return info


def resolve(data: bytes, known: Iterable[NameNodeAddresses], where: str) -> NameNodeAddresses:
    """Returns the configured NameNode that the bytes name, with the ports that they record. Its
    processes keep these ports until they restart, whatever the configuration says by now. Hadoop
    refuses another address (DFSZKFailoverController.dataToTarget).

    Raises CorruptData if the bytes are not an ActiveNodeInfo, and ConfigError if our configuration
    lacks the node.
    """
    info = decode(data, where)
    for namenode in known:
        if (namenode.nameservice, namenode.node_id) == (info.nameserviceId, info.namenodeId):
            recorded = replace(namenode, zkfc=Address(namenode.zkfc.host, info.zkfcPort))
            if namenode.for_servers.port == info.port:
                return recorded
            return _serving_at(recorded, Address(namenode.for_servers.host, info.port))
    raise ConfigError(
        f"{where} names {describe_info(info)}, which our configuration does not have:"
        f" add it to dfs.ha.namenodes.{info.nameserviceId}. If it was removed and has stopped,"
        f" {FORMAT_CURE}"
    )


def on_host(namenode: NameNodeAddresses, host: str) -> NameNodeAddresses:
    """Returns a NameNode as it was on an earlier machine."""
    moved = replace(namenode, zkfc=Address(host, namenode.zkfc.port))
    return _serving_at(moved, Address(host, namenode.for_servers.port))


def _serving_at(namenode: NameNodeAddresses, address: Address) -> NameNodeAddresses:
    return replace(namenode, service_rpc=address, lifeline_rpc=None)


def describe_info(info: ActiveNodeInfo) -> str:
    """Describes the node of a lock or breadcrumb in one line, for logs."""
    return f"{info.namenodeId} of {info.nameserviceId} at {info.hostname}:{info.port}"


def describe(namenode: NameNodeAddresses) -> str:
    """Returns the name of a NameNode in logs and errors (NNHAServiceTarget.toString)."""
    return f"NameNode at {namenode.lifeline_rpc or namenode.for_servers}"
