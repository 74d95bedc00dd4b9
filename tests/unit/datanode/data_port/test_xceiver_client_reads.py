"""The client of `hdfsd dfs` reads parts of a file and its checksum from real data ports."""

from __future__ import annotations

import hashlib
import random
import struct
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import IOFault
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.file_checksum import file_checksum
from hdfsd.client.file_reader import Span, read_file
from hdfsd.protocol.wire.checksum import ChunkChecksum, block_md5
from hdfsd.protocol.wire.messages import hdfs, security

BLOCK_BYTES = 5000
DATA = random.Random(2).randbytes(12_345)
CRC = ChunkChecksum()
EMPTY_TOKEN = security.TokenProto(identifier=b"", password=b"", kind="", service="")


def datanodes(**values: str) -> DataNodes:
    conf = Configuration.parse([]).with_overrides(
        {
            "dfs.client.max.block.acquire.failures": "1",
            **{key.replace("_", "."): value for key, value in values.items()},
        }
    )
    return DataNodes(ClientSettings.from_configuration(conf).data, "client")


def stored_file(lab: Any, node: Any) -> hdfs.LocatedBlocksProto:
    """Writes DATA in three blocks."""
    located = hdfs.LocatedBlocksProto(
        fileLength=len(DATA), underConstruction=False, isLastBlockComplete=True
    )
    for number, start in enumerate(range(0, len(DATA), BLOCK_BYTES)):
        part, block = DATA[start : start + BLOCK_BYTES], lab.block(1073741825 + number)
        lab.write([node], block, part)
        located.blocks.add(
            b=hdfs.ExtendedBlockProto(
                poolId="BP-1-127.0.0.1-1",
                blockId=block.block_id,
                generationStamp=1001,
                numBytes=len(part),
            ),
            offset=start,
            locs=[node.target],
            corrupt=False,
            blockToken=EMPTY_TOKEN,
        )
    return located


def unexpected(*call: object) -> Any:
    raise AssertionError(call)


@pytest.mark.parametrize("start", [0, 1, 512, 4999, 5000, 11_321, 12_344, 12_345])
@pytest.mark.parametrize("verify", [True, False])
def test_a_file_is_read_from_any_offset(lab: Any, start: int, verify: bool) -> None:
    located = stored_file(lab, lab.start())
    span = Span(start, verify)
    found = read_file(unexpected, unexpected, datanodes(), "/f", located, span)
    assert b"".join(found) == DATA[start:]


def test_damaged_data_is_read_only_without_checksums(lab: Any) -> None:
    node = lab.start()
    located = stored_file(lab, node)
    path: Path = node.files("current/finalized/subdir0/subdir0/blk_1073741826")[0]
    damaged = bytes(10) + path.read_bytes()[10:]
    path.write_bytes(damaged)
    reports = []

    def namenode(method: str, request: Any) -> Any:
        reports.append(method)

    everything = Span(0, verify=False)
    found = read_file(unexpected, unexpected, datanodes(), "/f", located, everything)
    assert b"".join(found) == DATA[:BLOCK_BYTES] + damaged + DATA[2 * BLOCK_BYTES :]
    with pytest.raises(IOFault, match="Checksum error"):
        list(read_file(namenode, unexpected, datanodes(), "/f", located))
    assert reports == ["reportBadBlocks"]


def test_a_file_checksum_is_computed_from_the_block_checksums(lab: Any) -> None:
    located = stored_file(lab, lab.start())
    found = file_checksum(datanodes(), "/f", located)
    assert found is not None
    assert found.algorithm == "MD5-of-10MD5-of-512CRC32C"
    parts = [DATA[start : start + BLOCK_BYTES] for start in range(0, len(DATA), BLOCK_BYTES)]
    digests = b"".join(block_md5(CRC.crcs(part)) for part in parts)
    expected = hashlib.md5(digests + bytes(16)).digest()
    assert found.value == struct.pack(">iq", 512, 10) + expected


def test_a_composite_checksum_depends_on_the_contents_alone(lab: Any) -> None:
    located = stored_file(lab, lab.start())
    nodes = datanodes(dfs_checksum_combine_mode="COMPOSITE_CRC")
    found = file_checksum(nodes, "/f", located)
    assert found is not None
    assert found.algorithm == "COMPOSITE-CRC32C"
    assert found.value == CRC.crc(DATA).to_bytes(4, "big")


def test_an_empty_file_has_the_checksum_that_hadoop_gives_it() -> None:
    located = hdfs.LocatedBlocksProto(
        fileLength=0, underConstruction=False, isLastBlockComplete=False
    )
    found = file_checksum(datanodes(), "/f", located)
    assert found is not None
    assert found.algorithm == "MD5-of-0MD5-of-0CRC32"
    assert found.value.hex() == "0" * 24 + "70bc8f4b72a86921468bf8e8441dce51"


def test_a_failed_file_checksum_names_the_file_and_the_cause(lab: Any) -> None:
    node = lab.start()
    located = stored_file(lab, node)
    located.blocks[1].b.generationStamp = 1005
    with pytest.raises(IOFault, match=r"`/f': Fail to get block MD5 .*_1005 \(127\.0\.0\.1"):
        file_checksum(datanodes(), "/f", located)
    located.underConstruction = True
    with pytest.raises(IOFault, match="since file /f is under construction"):
        file_checksum(datanodes(), "/f", located)
