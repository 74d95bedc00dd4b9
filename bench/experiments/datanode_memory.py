"""Adapter. Measures the memory of hdfsd's DataNode: `make bench-datanode-memory`.

The second row has replicas that are laid into the volume while the DataNode is stopped, and writers
that send as fast as they can and keep their blocks open. Writers need more memory than readers.
"""

from __future__ import annotations

import argparse
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

from bench.servers.single_datanode import DataNode
from hdfsd.base.ids import Address, Block, BlockId, GenStamp
from hdfsd.testing import Cluster, Daemon
from hdfsd.transfer.stream import Stream
from hdfsd.wire.checksum import ChunkChecksum
from hdfsd.wire.messages import data_transfer
from hdfsd.wire.packets import Op, operation, packet_header
from tests.support.aged.storage import write_replicas
from tests.support.real.probes import bean_at
from tests.support.waiting import wait_for

FIRST_ID = 1 << 40
PACKETS, PACKET_BYTES = 80, 126 * 512
"""The window and the packet size of Hadoop's client."""
PATIENCE_S = 600


def resident_mib(daemon: Daemon | DataNode) -> tuple[int, int]:
    """Returns the resident memory, with shared pages counted in full, and its peak."""
    status = Path(f"/proc/{daemon.pid}/status").read_text()
    now, peak = (int(re.findall(rf"{name}:\s+(\d+)", status)[0]) for name in ("VmRSS", "VmHWM"))
    return now >> 10, peak >> 10


def open_block(daemon: Daemon, block_id: int) -> Stream:
    port = int(bean_at(daemon.http_url, "Hadoop:service=DataNode,name=DataNodeInfo")["DataPort"])
    (pool,) = Path(daemon.dirs[0]).glob("current/BP-*")
    block = {"poolId": pool.name, "blockId": block_id, "generationStamp": 1001}
    request = data_transfer.OpWriteBlockProto(
        header={"baseHeader": {"block": block}, "clientName": "bench"},
        stage="PIPELINE_SETUP_CREATE",
        pipelineSize=1,
        minBytesRcvd=0,
        maxBytesRcvd=0,
        latestGenerationStamp=0,
        requestedChecksum={"type": "CHECKSUM_CRC32C", "bytesPerChecksum": 512},
    )
    stream = Stream.connect(Address("127.0.0.1", port), timeout_ms=PATIENCE_S * 1000)
    stream.send(operation(Op.WRITE_BLOCK, request))
    if (reply := stream.message(data_transfer.BlockOpResponseProto)).status:
        raise RuntimeError(reply.message)
    return stream


def write_packets(stream: Stream) -> None:
    """Sends all packets without a pause, and then waits for their acknowledgements."""
    data = bytes(PACKET_BYTES)
    crcs = ChunkChecksum().crcs(data)
    for seqno in range(PACKETS):
        header = packet_header(
            offset=seqno * len(data),
            seqno=seqno,
            data_bytes=len(data),
            crcs_bytes=len(crcs),
            last=False,
        )
        stream.send(header + crcs + data)
    for _ in range(PACKETS):
        if any(stream.message(data_transfer.PipelineAckProto).reply):
            raise RuntimeError("the DataNode has refused a packet")


def main() -> None:
    """Prints both rows with their targets."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--blocks", type=int, default=100_000)
    parser.add_argument("--streams", type=int, default=200)
    options = parser.parse_args()
    keys = {
        "dfs.blocksize": "8m",
        # The NameNode does not know the laid replicas, and must not have them deleted.
        "dfs.namenode.startup.delay.block.deletion.sec": "3600",
    }
    with Cluster(datanodes=1, journalnodes=1, settings=keys, timeout=PATIENCE_S) as up:
        node = up.datanodes[0]
        print("idle: {} MiB, at most {} (target: 80)".format(*resident_mib(node)), flush=True)
        node.stop()
        (finalized,) = Path(node.dirs[0]).glob("current/BP-*/current/finalized")
        blocks = (Block(BlockId(FIRST_ID + n), 512, GenStamp(1001)) for n in range(options.blocks))
        write_replicas(finalized, blocks, bytes(512))
        node.start()
        reported = f": {options.blocks} replicas"
        wait_for("a report", lambda: reported in Path(node.log_path).read_text(), PATIENCE_S)
        with ExitStack() as stack, ThreadPoolExecutor(options.streams) as pool:
            ids = range(2 * FIRST_ID, 2 * FIRST_ID + options.streams)
            streams = [stack.enter_context(closing(open_block(node, number))) for number in ids]
            list(pool.map(write_packets, streams))
            now, peak = resident_mib(node)
            opened = len(list(Path(node.dirs[0]).glob("current/BP-*/current/rbw/*.meta")))
        print(
            f"{options.blocks} blocks and {opened} open streams: {now} MiB,"
            f" at most {peak} (target: 200)"
        )


if __name__ == "__main__":
    main()
