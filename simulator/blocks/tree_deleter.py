"""Driver. A client that builds small trees and deletes them at once, often under snapshots.

The other clients delete only a few blocks at a time. Nobody reads these files: the checks of
simulator.blocks.checks demand that nothing is left of them in the end.
"""

from __future__ import annotations

from contextlib import suppress

from hdfsd.base.errors import HdfsdError
from hdfsd.client.file_writer import FileWriter
from hdfsd.protocol.wire.messages import client_namenode as pb
from simulator.blocks.client import BlockClient
from simulator.blocks.workload import Workload
from simulator.workload import MODE

ROOT = "/trees"
BLOCK_BYTES = 512
TREES_MAX = 3
"""The number of trees after which the client stops, because each block takes real time."""


def delete_trees(client: BlockClient, work: Workload) -> None:
    dice = client.dice
    for number in range(TREES_MAX):
        top, snapshots = f"{ROOT}/t{number}", []
        directories = [top, f"{top}/a", f"{top}/a/b", f"{top}/c"]
        for path in directories[2:]:
            client.insist("mkdirs", pb.MkdirsRequestProto(src=path, masked=MODE, createParent=True))
        client.insist("allowSnapshot", pb.AllowSnapshotRequestProto(snapshotRoot=ROOT))
        for name in range(2 + dice.below(4)):
            _write(client, f"{dice.pick(directories)}/f{name}", dice.pick(work.replications))
            if dice.chance(0.2):
                snapshots.append({"snapshotRoot": ROOT, "snapshotName": f"s{name}"})
                client.insist("createSnapshot", pb.CreateSnapshotRequestProto(**snapshots[-1]))
        deletions = [("deleteSnapshot", pb.DeleteSnapshotRequestProto(**one)) for one in snapshots]
        calls = [
            *deletions,
            *(
                ("delete", pb.DeleteRequestProto(src=path, recursive=True))
                for path in (top, dice.pick(directories))
            ),
        ]
        dice.shuffle(calls)
        for method, request in calls:
            client.threads.sleep(dice.pick((0.0, work.pause_s)))
            client.insist(method, request)
        work.counts["deleted trees"] += 1
        if work.is_over:
            return


def _write(client: BlockClient, path: str, replication: int) -> None:
    """Writes a file of a few blocks. If that fails, the file stays open until it is deleted."""
    file = client.create(path, replication=replication, block_bytes=BLOCK_BYTES)
    writer = FileWriter(client.namenode, client.datanodes(), file)
    with suppress(HdfsdError):
        writer.write(bytes(1 + client.dice.below(3 * BLOCK_BYTES)))
        writer.complete()
    writer.disconnect()
