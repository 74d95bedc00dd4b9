"""Blocks as JSON, in the format of Hadoop 3.4.1."""

from __future__ import annotations

from hdfsd.daemons.web.webhdfs.json_blocks import block_locations, located_blocks, token_text
from hdfsd.protocol.wire.messages import hdfs, security

NODE = hdfs.DatanodeInfoProto(
    id=hdfs.DatanodeIDProto(
        ipAddr="10.0.0.5",
        hostName="dn1",
        datanodeUuid="uuid",
        xferPort=9866,
        infoPort=9864,
        ipcPort=9867,
    ),
    location="/rack",
    capacity=100,
    adminState=hdfs.DatanodeInfoProto.IN_MAINTENANCE,
)
BLOCK = hdfs.LocatedBlockProto(
    b=hdfs.ExtendedBlockProto(poolId="BP-1", blockId=(1 << 64) - 5, generationStamp=7, numBytes=9),
    offset=128,
    locs=[NODE, NODE],
    isCached=[False, True],
    corrupt=False,
    blockToken=security.TokenProto(identifier=b"", password=b"", kind="", service=""),
    storageTypes=[hdfs.SSD, hdfs.DISK],
)
FOUND = hdfs.LocatedBlocksProto(
    fileLength=137, blocks=[BLOCK], underConstruction=False, isLastBlockComplete=True
)


def test_blocks() -> None:
    found = located_blocks(FOUND)["LocatedBlocks"]
    assert found["lastLocatedBlock"] is None
    (block,) = found["locatedBlocks"]
    assert block["block"]["blockId"] == -5
    assert block["blockToken"] == {"urlString": "AAAAAA"}
    assert block["storageTypes"] == ["SSD", "DISK"]
    assert len(block["locations"]) == 2
    (cached,) = block["cachedLocations"]
    assert cached["name"] == "10.0.0.5:9866"
    assert cached["adminState"] == "IN_MAINTENANCE"
    assert "upgradeDomain" not in cached


def test_locations() -> None:
    assert block_locations(FOUND) == {
        "BlockLocations": {
            "BlockLocation": [
                {
                    "cachedHosts": ["dn1"],
                    "corrupt": False,
                    "hosts": ["dn1", "dn1"],
                    "length": 9,
                    "names": ["10.0.0.5:9866"] * 2,
                    "offset": 128,
                    "storageTypes": ["SSD", "DISK"],
                    "topologyPaths": ["/rack/10.0.0.5:9866"] * 2,
                }
            ]
        }
    }


def test_a_token_with_long_parts() -> None:
    token = security.TokenProto(identifier=b"i" * 200, password=b"", kind="", service="")
    # 0x8f: one byte follows, which is the length.
    assert token_text(token).startswith("j8hpaWlp")
