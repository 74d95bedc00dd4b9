"""Core. The operations of WebHDFS that a DataNode carries out: their replies are redirects.

Source: Hadoop's NamenodeWebHdfsMethods, chooseDatanode and redirectURI.
"""

from __future__ import annotations

import base64
from collections.abc import Callable, Collection, Generator, Mapping
from dataclasses import replace
from typing import Any
from urllib.parse import quote

from hdfsd.base import paths
from hdfsd.base.errors import CannotObtainBlockLength, FileNotFound, IOFault
from hdfsd.daemons.web.webhdfs.query import ROOT
from hdfsd.daemons.web.webhdfs.steps import Asked, Operation, Redirect, Rpc, Steps, Surroundings
from hdfsd.daemons.web.webhdfs.tokens import new_token
from hdfsd.protocol.wire.messages import client_namenode, hdfs

IN_PATH = "/,;:$&+=@-_.!~*'()"
"""The characters that Java's URI class does not escape in a path."""
PARAMETERS: Mapping[str, Collection[str]] = {
    "OPEN": ("buffersize", "length", "offset"),
    "GETFILECHECKSUM": (),
    "APPEND": ("buffersize",),
    "CREATE": (
        "blocksize",
        "buffersize",
        "createflag",
        "createparent",
        "overwrite",
        "permission",
        "replication",
        "unmaskedpermission",
    ),
}
"""The parameters that each operation's redirect repeats for the DataNode, in this order."""


def redirected(operation: str) -> Callable[[Asked], Steps]:
    """Returns the steps of an operation that redirects to a DataNode."""

    def steps(asked: Asked) -> Steps:
        around = asked.surroundings
        assert around is not None, "a server that redirects describes its surroundings"
        excluded = _excluded(asked)
        node = None
        headers: dict[str, str] = {}
        if operation != "CREATE":
            status = yield from _status(asked.path)
            node = yield from _node_with_block(operation, asked, status, excluded)
            if operation == "OPEN" and around.client_decrypts:
                asked, headers = _for_decrypting_client(asked, status)
        if node is None:
            node = around.any_datanode(around.client, excluded)
        if node is None:
            yield from _require_active()
            raise IOFault(
                "Failed to find datanode, suggest to check cluster health."
                f" excludeDatanodes={asked.values['excludedatanodes']}"
            )
        if around.needs_tokens and not asked.values["delegation"]:
            token = yield from new_token(asked)
            asked = replace(asked, values={**asked.values, "delegation": token})
        return Redirect(_url(operation, asked, around, node), headers)

    return steps


def _require_active() -> Generator[Rpc, Any]:
    """Raises StandbyError unless this NameNode is active. DataNodes may not have reported to any
    other yet, so only the active one may give a final error for a lack of them."""
    yield Rpc("msync", client_namenode.MsyncRequestProto())


def _excluded(asked: Asked) -> Collection[str]:
    names = (asked.values["excludedatanodes"] or "").split(",")
    return {name.strip() for name in names if name.strip()}


def is_excluded(node: hdfs.DatanodeIDProto, excluded: Collection[str]) -> bool:
    """Returns whether a list has the host of a DataNode, or its host and data port."""
    hosts = (node.ipAddr, node.hostName)
    return any(name in excluded for host in hosts for name in (host, f"{host}:{node.xferPort}"))


def _status(path: str) -> Generator[Rpc, Any, hdfs.HdfsFileStatusProto]:
    found = yield Rpc("getFileInfo", client_namenode.GetFileInfoRequestProto(src=path))
    if not found.HasField("fs"):
        raise FileNotFound(f"File {path} not found.")
    status: hdfs.HdfsFileStatusProto = found.fs
    return status


def _for_decrypting_client(
    asked: Asked, status: hdfs.HdfsFileStatusProto
) -> tuple[Asked, dict[str, str]]:
    """Returns the request for the stored bytes of an encrypted file, and the header with its
    encrypted key. A path of an inode has no raw form, so the DataNode decrypts that file."""
    if not status.HasField("fileEncryptionInfo") or paths.is_reserved(asked.path):
        return asked, {}
    info = base64.b64encode(status.fileEncryptionInfo.SerializeToString()).decode()
    return replace(asked, path=paths.RESERVED_RAW + asked.path), {"X-Hadoop-feInfo": info}


def _node_with_block(
    operation: str, asked: Asked, status: hdfs.HdfsFileStatusProto, excluded: Collection[str]
) -> Any:
    """Returns a DataNode that has the block at the offset (for OPEN) or the last block; None for an
    empty file."""
    length = status.length
    offset = asked.values["offset"] if operation == "OPEN" else length - 1
    if operation == "OPEN" and offset >= length > 0:
        raise IOFault(
            f"Offset={offset} out of the range [0, {length}); {operation}, path={asked.path}"
        )
    if not length and (operation != "OPEN" or status.fileType == status.IS_DIR):
        return None
    request = client_namenode.GetBlockLocationsRequestProto(src=asked.path, offset=offset, length=1)
    response = yield Rpc("getBlockLocations", request)
    last, around = response.locations.lastBlock.b, asked.surroundings
    if operation == "OPEN" and around is not None and around.awaits_recovery(last.blockId):
        yield from _require_active()
        # The DataNode would fail too, but fsspec takes a DataNode's error for the file's content.
        raise CannotObtainBlockLength(
            f"Cannot obtain block length for blk_{last.blockId}_{last.generationStamp} of"
            f" {asked.path}: its DataNodes have restarted, and its lease is not recovered yet"
        )
    if not length or not response.locations.blocks:
        return None
    nodes = [
        place.id
        for place in response.locations.blocks[0].locs
        if place.adminState != hdfs.DatanodeInfoProto.DECOMMISSIONED
        and not is_excluded(place.id, excluded)
    ]
    if not nodes:
        yield from _require_active()
        raise IOFault("No active nodes contain this block")
    return nodes[0]  # The nodes are sorted by their distance from the client.


def _url(operation: str, asked: Asked, around: Surroundings, node: hdfs.DatanodeIDProto) -> str:
    parameters = {"op": operation}
    for name in ("delegation", "doas", "user.name"):
        if asked.values[name]:
            parameters[name] = asked.values[name]
    parameters["namenoderpcaddress"] = around.namenode
    for name in PARAMETERS[operation]:
        if (value := asked.values[name]) is not None:
            parameters[name] = _shown(name, value)
    query = "&".join(f"{name}={quote(value, safe=',:$')}" for name, value in parameters.items())
    scheme, port = ("https", node.infoSecurePort) if around.secure else ("http", node.infoPort)
    path = "" if asked.path == "/" else asked.path
    return f"{scheme}://{node.hostName}:{port}{ROOT}{quote(path or '/', safe=IN_PATH)}?{query}"


def _shown(name: str, value: Any) -> str:
    if name.endswith("permission"):
        return f"{value:o}"
    if isinstance(value, bool):
        return str(value).lower()
    return ",".join(sorted(value)) if isinstance(value, frozenset) else str(value)


REDIRECTS: Mapping[tuple[str, str], Operation] = {
    ("GET", "OPEN"): Operation(redirected("OPEN")),
    ("GET", "GETFILECHECKSUM"): Operation(redirected("GETFILECHECKSUM")),
    ("PUT", "CREATE"): Operation(redirected("CREATE")),
    ("POST", "APPEND"): Operation(redirected("APPEND")),
}
"""The operations that redirect, by HTTP method and name."""
