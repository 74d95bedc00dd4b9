"""A NameNode that is deposed without fencing answers nothing after its successor's write (P2)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.messages import client_namenode as pb
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL
from tests.interop.hadoop import NAMENODES, without_jars
from tests.support.real.namenode_pair import NameNodePair
from tests.support.real.ports import HOST
from tests.support.real.rpc_calls import call


def read_by_webhdfs(port: int) -> None:
    with closing(HTTPConnection(HOST, port, timeout=60)) as web:
        web.request("GET", "/webhdfs/v1/?op=LISTSTATUS&user.name=alice")
        with web.getresponse() as response:
            if response.status != 200:
                raise HdfsdError(response.read())


def test_a_manual_transition_on_a_shared_directory(tmp_path: Path) -> None:
    pair = NameNodePair(without_jars(tmp_path))
    (tmp_path / "shared").mkdir()
    pair.journal = f"file://{tmp_path}/shared"
    old, new = (partial(call, pair.address(n), CLIENT_PROTOCOL) for n in NAMENODES)
    reads = (
        partial(old, "getFileInfo", pb.GetFileInfoRequestProto(src="/new")),
        partial(old, "msync", pb.MsyncRequestProto()),
        partial(read_by_webhdfs, pair.ports["nn1"]["http"]),
    )
    with pair, ThreadPoolExecutor(3) as threads:
        pair.prepare("nn1", "-format", "-force")
        pair.lead("nn1")
        pair.prepare("nn2", "-bootstrapStandby")
        pair.launch("nn2")
        for read in reads:
            read()
        pair.wait_until_active("nn2")
        new("mkdirs", pb.MkdirsRequestProto(src="/new", masked={"perm": 0o755}, createParent=True))
        for attempt in [threads.submit(read) for read in reads]:
            assert isinstance(attempt.exception(), HdfsdError | OSError)
