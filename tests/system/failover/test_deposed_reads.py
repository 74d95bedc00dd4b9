"""A NameNode that is deposed without fencing answers nothing after its successor's write (P2)."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial
from http.client import HTTPConnection
from pathlib import Path

from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.wire.messages import client_namenode as pb
from hdfsd.wire.services import CLIENT_PROTOCOL
from tests.support.real.namenode_pair import NAMENODES, NameNodePair, hdfsd
from tests.support.real.ports import HOST
from tests.support.real.processes import Processes
from tests.support.real.rpc_calls import call


def read_by_webhdfs(port: int) -> None:
    with closing(HTTPConnection(HOST, port, timeout=60)) as web:
        web.request("GET", "/webhdfs/v1/?op=LISTSTATUS&user.name=alice")
        with web.getresponse() as response:
            if response.status != 200:
                raise HdfsdError(response.read())


def test_a_manual_transition_on_a_shared_directory(tmp_path: Path) -> None:
    pair = NameNodePair(tmp_path)
    (tmp_path / "shared").mkdir()
    first, second = (pair.conf(f"file://{tmp_path}/shared", node) for node in NAMENODES)
    old, new = (partial(call, Address(HOST, pair.rpc[n]), CLIENT_PROTOCOL) for n in NAMENODES)
    reads = (
        partial(old, "getFileInfo", pb.GetFileInfoRequestProto(src="/new")),
        partial(old, "msync", pb.MsyncRequestProto()),
        partial(read_by_webhdfs, pair.http["nn1"]),
    )
    with closing(Processes(tmp_path / "logs")) as processes, ThreadPoolExecutor(3) as threads:
        assert not pair.run(first, "-format", "-force")
        processes.start("nn1", hdfsd(first, "namenode"))
        pair.wait_until_active("nn1")
        assert not pair.run(second, "-bootstrapStandby")
        processes.start("nn2", hdfsd(second, "namenode"))
        for read in reads:
            read()
        pair.wait_until_active("nn2")
        new("mkdirs", pb.MkdirsRequestProto(src="/new", masked={"perm": 0o755}, createParent=True))
        for attempt in [threads.submit(read) for read in reads]:
            assert isinstance(attempt.exception(), HdfsdError | OSError)
