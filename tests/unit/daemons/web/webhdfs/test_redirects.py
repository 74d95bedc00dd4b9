"""Operations of WebHDFS that DataNodes carry out."""

from __future__ import annotations

from collections.abc import Collection
from typing import Any

import pytest

from hdfsd.base.errors import CannotObtainBlockLength, FileNotFound, IOFault, StandbyError
from hdfsd.daemons.web.webhdfs.operations import NAMES, OPERATIONS
from hdfsd.daemons.web.webhdfs.redirects import REDIRECTS, is_excluded
from hdfsd.daemons.web.webhdfs.steps import Redirect, Surroundings
from hdfsd.protocol.wire.messages import client_namenode, hdfs
from tests.unit.daemons.web.webhdfs.requests import carry_out

IS_ACTIVE = client_namenode.MsyncResponseProto()


def node(number: int) -> hdfs.DatanodeIDProto:
    return hdfs.DatanodeIDProto(
        ipAddr=f"10.0.0.{number}",
        hostName=f"dn{number}",
        datanodeUuid=f"uuid{number}",
        xferPort=9866,
        infoPort=9864,
        ipcPort=9867,
        infoSecurePort=9865,
    )


def any_datanode(client: str, excluded: Collection[str]) -> hdfs.DatanodeIDProto | None:
    return None if is_excluded(node(9), excluded) else node(9)


def surroundings(client: str = "10.0.0.1", *, secure: bool = False) -> Surroundings:
    return Surroundings(client, secure, "ns", any_datanode)


def file_of(length: int) -> Any:
    response = client_namenode.GetFileInfoResponseProto()
    response.fs.length, response.fs.fileType = length, response.fs.IS_FILE
    return response


def places(*numbers: int, gone: int = 0) -> Any:
    response = client_namenode.GetBlockLocationsResponseProto()
    block = response.locations.blocks.add()
    for number in numbers:
        place = block.locs.add()
        place.id.CopyFrom(node(number))
        if number == gone:
            place.adminState = hdfs.DatanodeInfoProto.DECOMMISSIONED
    return response


def target(line: str, *responses: Any, around: Surroundings | None = None) -> str:
    _, _, reply = carry_out(line, *responses, surroundings=around or surroundings())
    assert isinstance(reply, Redirect)
    return reply.url


def test_redirects_are_operations_of_hadoop() -> None:
    for verb, name in REDIRECTS:
        assert name in NAMES[verb]
        assert (verb, name) in OPERATIONS


def test_parameters_are_repeated_in_order() -> None:
    given = (
        "PUT /a%20b/%C3%B6?op=create&user.name=ann&doas=bob&replication=2&permission=640"
        "&overwrite=TRUE&createflag=overwrite,create&noredirect=false&buffersize=9"
    )
    assert target(given) == (
        "http://dn9:9864/webhdfs/v1/a%20b/%C3%B6?op=CREATE&doas=bob&user.name=ann"
        "&namenoderpcaddress=ns&buffersize=9&createflag=CREATE,OVERWRITE&createparent=true"
        "&overwrite=true&permission=640&replication=2"
    )


def test_a_request_through_tls_leads_to_https() -> None:
    around = surroundings(secure=True)
    assert target("PUT /a?op=CREATE", around=around).startswith("https://dn9:9865/webhdfs/v1/a?")


def test_reading_leads_to_a_datanode_with_the_block() -> None:
    line = "GET /a?op=OPEN&offset=5"
    calls, _, _ = carry_out(line, file_of(9), places(3, 1), surroundings=surroundings())
    assert (calls[1].method, calls[1].request.offset) == ("getBlockLocations", 5)  # type: ignore[attr-defined]
    assert target(line, file_of(9), places(1, 3)).startswith("http://dn1:")
    assert target(f"{line}&excludedatanodes=dn1", file_of(9), places(3, 1)).startswith("http://dn3")
    assert target(line, file_of(9), places(1, 4, gone=1)).startswith("http://dn4")
    no_blocks = client_namenode.GetBlockLocationsResponseProto()
    assert target("GET /a?op=OPEN", file_of(0), no_blocks).startswith("http://dn9")


@pytest.mark.parametrize("length", [0, 9])
def test_a_file_whose_last_block_awaits_recovery_is_not_redirected(length: int) -> None:
    located = places(1)
    located.locations.lastBlock.b.blockId = 7
    around = Surroundings("10.0.0.1", False, "ns", any_datanode, lambda block_id: block_id == 7)
    with pytest.raises(CannotObtainBlockLength, match="blk_7_0 of /a"):
        target("GET /a?op=OPEN", file_of(length), located, IS_ACTIVE, around=around)


def test_appending_leads_to_a_datanode_with_the_last_block() -> None:
    calls, _, _ = carry_out("POST /a?op=APPEND", file_of(9), places(1), surroundings=surroundings())
    assert calls[1].request.offset == 8  # type: ignore[attr-defined]


def test_refusals() -> None:
    with pytest.raises(FileNotFound, match=r"File /a not found\."):
        target("GET /a?op=OPEN", client_namenode.GetFileInfoResponseProto())
    with pytest.raises(IOFault, match=r"Offset=9 out of the range \[0, 9\); OPEN, path=/a"):
        target("GET /a?op=OPEN&offset=9", file_of(9))
    with pytest.raises(IOFault, match="No active nodes contain this block"):
        target("GET /a?op=OPEN&excludedatanodes=dn1:9866", file_of(9), places(1), IS_ACTIVE)
    with pytest.raises(IOFault, match=r"Failed to find datanode.*excludeDatanodes=dn9"):
        target("PUT /a?op=CREATE&excludedatanodes=dn9", IS_ACTIVE)


def test_a_namenode_that_is_not_active_and_lacks_datanodes_sends_the_client_on() -> None:
    refusal = StandbyError("it is a standby")
    with pytest.raises(StandbyError):
        target("PUT /a?op=CREATE&excludedatanodes=dn9", refusal)
    with pytest.raises(StandbyError):
        target("GET /a?op=OPEN&excludedatanodes=dn1:9866", file_of(9), places(1), refusal)
