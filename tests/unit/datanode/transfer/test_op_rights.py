"""Every operation of the data port checks its block token, seen from a real connection."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.errors import InvalidToken
from hdfsd.datanode.data_port.local_blocks import LocalBlocks
from hdfsd.datanode.transfer.op_rights import RIGHTS, base_header
from hdfsd.protocol.security.tokens.block_tokens import AccessMode
from hdfsd.protocol.wire.messages import data_transfer, hdfs, security
from hdfsd.protocol.wire.packets import Op, Stage, Status, operation
from tests.support.fakes.token_cluster import TokenCluster

NEEDED = {
    Op.READ_BLOCK: AccessMode.READ,
    Op.BLOCK_CHECKSUM: AccessMode.READ,
    Op.BLOCK_GROUP_CHECKSUM: AccessMode.READ,
    Op.REQUEST_SHORT_CIRCUIT_FDS: AccessMode.READ,
    Op.WRITE_BLOCK: AccessMode.WRITE,
    Op.TRANSFER_BLOCK: AccessMode.COPY,
    Op.COPY_BLOCK: AccessMode.COPY,
    Op.REPLACE_BLOCK: AccessMode.REPLACE,
}
NO_TOKEN = security.TokenProto(identifier=b"", password=b"", kind="", service="")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[TokenCluster]:
    made = TokenCluster(tmp_path_factory.mktemp("rights"), 2, DataPortSecurity())
    del made.pipeline[1:]
    made.write(b"content")
    yield made
    made.stop()


def request_for(cluster: TokenCluster, op: Op, token: security.TokenProto) -> Any:
    other = cluster.nodes[1].target
    checksum = data_transfer.ChecksumProto(type=hdfs.CHECKSUM_CRC32C, bytesPerChecksum=512)
    fields: dict[Op, dict[str, Any]] = {
        Op.READ_BLOCK: {"offset": 0, "len": 7},
        Op.BLOCK_GROUP_CHECKSUM: {
            "datanodes": hdfs.DatanodeInfosProto(datanodes=[cluster.nodes[0].target]),
            "blockTokens": [token],
            "ecPolicy": hdfs.ErasureCodingPolicyProto(id=2),
            "blockIndices": [0],
            "requestedNumBytes": 7,
        },
        Op.REQUEST_SHORT_CIRCUIT_FDS: {"maxVersion": 1},
        Op.TRANSFER_BLOCK: {"targets": [other], "targetStorageTypes": [hdfs.DISK]},
        Op.REPLACE_BLOCK: {"delHint": "", "source": other},
        Op.WRITE_BLOCK: {
            "stage": int(Stage.PIPELINE_SETUP_CREATE),
            "requestedChecksum": checksum,
            **dict.fromkeys(("pipelineSize", "minBytesRcvd", "maxBytesRcvd"), 0),
            "latestGenerationStamp": 0,
        },
    }
    right = RIGHTS[op]
    assert right is not None
    request: Any = right.request(**fields.get(op, {}))
    base_header(request).block.CopyFrom(cluster.block)
    base_header(request).token.CopyFrom(token)
    if hasattr(request.header, "clientName"):
        request.header.clientName = "client"
    return request


def reply_to(cluster: TokenCluster, op: Op, request: Any) -> data_transfer.BlockOpResponseProto:
    stream = cluster.nodes[0].connect()
    stream.send(operation(op, request))
    reply = stream.message(data_transfer.BlockOpResponseProto)
    stream.close()
    return reply


def test_every_operation_has_an_entry() -> None:
    assert set(RIGHTS) == set(Op)
    assert {op: right.mode for op, right in RIGHTS.items() if right} == NEEDED


@pytest.mark.parametrize("op", NEEDED)
def test_only_a_valid_token_with_the_right_mode_passes(cluster: TokenCluster, op: Op) -> None:
    def reply(token: security.TokenProto) -> data_transfer.BlockOpResponseProto:
        return reply_to(cluster, op, request_for(cluster, op, token))

    forged = cluster.token(NEEDED[op])
    forged.password = bytes(20)
    cluster.expired_tokens = 1
    refused = [cluster.token(NEEDED[op]), forged, NO_TOKEN]
    refused += [cluster.token(mode) for mode in AccessMode if mode is not NEEDED[op]]
    replies = [reply(token) for token in refused]
    assert {one.status for one in replies} == {Status.ERROR_ACCESS_TOKEN}
    assert replies[0].message.endswith("is expired.")
    assert replies[-1].message.endswith(f"doesn't have {NEEDED[op].name} permission")
    own_link = str(cluster.nodes[0].address) if op is Op.WRITE_BLOCK else ""
    assert {one.firstBadLink for one in replies} == {own_link}
    # The block exists already, so a write and a replacement fail after the check. TCP can't pass
    # descriptors.
    failing = (Op.WRITE_BLOCK, Op.REPLACE_BLOCK, Op.REQUEST_SHORT_CIRCUIT_FDS)
    expected = Status.ERROR if op in failing else Status.SUCCESS
    assert reply(cluster.token(NEEDED[op])).status == expected


@pytest.mark.parametrize("op", [Op.WRITE_BLOCK, Op.TRANSFER_BLOCK, Op.REPLACE_BLOCK])
def test_a_token_limits_the_storages(cluster: TokenCluster, op: Op) -> None:
    token = cluster.token(NEEDED[op], storage_types=[hdfs.SSD])
    reply = reply_to(cluster, op, request_for(cluster, op, token))
    assert reply.status == Status.ERROR_ACCESS_TOKEN
    assert "StorageTypes [SSD] not valid" in reply.message


def test_each_operation_of_a_connection_is_checked(cluster: TokenCluster) -> None:
    stream, op = cluster.nodes[0].connect(), Op.BLOCK_CHECKSUM
    statuses = []
    for token in (cluster.token(AccessMode.READ), NO_TOKEN):
        stream.send(operation(op, request_for(cluster, op, token)))
        statuses.append(stream.message(data_transfer.BlockOpResponseProto).status)
    stream.close()
    assert statuses == [Status.SUCCESS, Status.ERROR_ACCESS_TOKEN]


def test_the_paths_within_the_process_check_too(cluster: TokenCluster) -> None:
    local = LocalBlocks(cluster.nodes[0].store, cluster.nodes[0].peers)
    assert list(local.read(cluster.located(AccessMode.READ), 0)) == [b"content"]
    assert list(local.read(cluster.located(AccessMode.WRITE), 0)) == []
    with pytest.raises(InvalidToken, match="doesn't have WRITE permission"):
        local.write(request_for(cluster, Op.WRITE_BLOCK, cluster.token(AccessMode.READ)))
