"""All clients keep a file until its replacement is complete, and keep its access."""

from __future__ import annotations

import json
import socket
import uuid
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from fsspec.callbacks import Callback

from hdfsd.fsspec import HdfsdFileSystem
from tests.support.real.gateway import CLUSTER_KEYS, Gateway, ask
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.real.ports import HOST
from tests.support.real.replacing import (
    TEAM,
    Site,
    Write,
    through_fsspec,
    through_http,
    through_shell,
)
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

MIB = 1 << 20
WHOLE = ("put", "pipe", "cp", "write_text", "transaction", "webhdfs", "httpfs")
SHELLS = ("shell", "shell-webhdfs", "shell-httpfs")


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--journalnodes", "1", "--datanodes", "1", keys=CLUSTER_KEYS | TEAM)


@pytest.fixture(scope="module")
def gateway(cluster: MiniCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gateway]:
    yield (made := Gateway(cluster.conf_dir, tmp_path_factory.mktemp("gateway"), {}))
    made.stop()


@pytest.fixture(scope="module")
def site(cluster: MiniCluster, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with HdfsdFileSystem(conf_dir=cluster.conf_dir, skip_instance_cache=True) as fs:
        yield Site(cluster.conf_dir, tmp_path_factory.mktemp("local"), fs)


@pytest.fixture(scope="module")
def ports(cluster: MiniCluster, gateway: Gateway) -> dict[str, int]:
    namenode = cluster.address(cluster.wait_for_active()["id"], "http")
    return {"webhdfs": namenode.port, "httpfs": gateway.port}


@pytest.fixture(scope="module")
def writers(
    cluster: MiniCluster, ports: dict[str, int], tmp_path_factory: pytest.TempPathFactory
) -> dict[str, Write]:
    places = cluster.conf_dir, tmp_path_factory.mktemp("writers")
    found = {call: through_fsspec(*places, call) for call in (*WHOLE, "open")}
    for name, port in ports.items():
        found[name] = through_http(port)
        found[f"shell-{name}"] = through_shell(*places, f"webhdfs://{HOST}:{port}")
    return found | {"shell": through_shell(*places, "")}


@pytest.fixture
def top() -> str:
    return f"/{uuid.uuid4().hex}"


@pytest.mark.parametrize("client", [*WHOLE, *SHELLS, "open"])
def test_the_access_stays(site: Site, writers: dict[str, Write], top: str, client: str) -> None:
    site.check_access_stays(writers[client], top)


@pytest.mark.parametrize("client", [*WHOLE, *SHELLS])
def test_a_quota_loses_nothing(
    site: Site, writers: dict[str, Write], top: str, client: str
) -> None:
    site.check_refusals_change_nothing(writers[client], top)


@pytest.mark.parametrize("client", ["pipe", "webhdfs", "shell"])
def test_long_names_open_files_and_snapshots(
    site: Site, writers: dict[str, Write], top: str, client: str
) -> None:
    path, write = site.old_file(top, "n" * 255), partial(writers[client], site.fs.user)
    site.must("dfsadmin", "-allowSnapshot", top)
    site.must("dfs", "-createSnapshot", top, "s")
    other = site.fs.open(path, "ab")
    assert write(path, b"new")
    with pytest.raises(OSError, match=r"(?i)lease|exist|open"):
        other.close()
    assert not write(kept := path.replace(top, f"{top}/.snapshot/s"), b"new")
    assert (site.contents(top), site.fs.cat_file(kept)) == ({path: b"new"}, b"old")


@pytest.mark.parametrize("server", ["webhdfs", "httpfs"])
def test_parameters_are_obeyed(site: Site, ports: dict[str, int], top: str, server: str) -> None:
    path = site.old_file(top)
    assert not through_http(ports[server], "")("ann", path, b"new")
    assert site.contents(top) == {path: b"old"}
    assert through_http(ports[server], "&overwrite=true&permission=604")("ann", path, b"new")
    assert site.fs.info(path)["mode"] == 0o100604


def begin(port: int, verb: str, target: str) -> socket.socket:
    """Sends the first 3 of 4 MiB."""
    url = urlsplit(ask(port, verb, f"{target}&user.name=ann")[1]["Location"])
    sending = socket.create_connection((HOST, url.port or 0), timeout=120)
    head = f"{verb} {url.path}?{url.query} HTTP/1.1\r\nHost: h\r\nContent-Length: {4 * MIB}\r\n"
    sending.sendall(f"{head}Content-Type: application/octet-stream\r\n\r\n".encode())
    sending.sendall(bytes(3 * MIB))
    return sending


@pytest.mark.parametrize("server", ["webhdfs", "httpfs"])
def test_a_cut_upload(site: Site, ports: dict[str, int], top: str, server: str) -> None:
    path = site.old_file(top)
    with begin(ports[server], "PUT", f"{path}?op=CREATE&overwrite=true"):
        wait_for("the hidden file", lambda: len(site.fs.ls(top)) == 2)
        assert [one["mode"] for one in site.fs.ls(top)] == [0o100600, 0o100640]
    wait_for("its end", lambda: len(site.fs.ls(top)) == 1)
    assert site.contents(top) == {path: b"old"}
    with begin(ports[server], "POST", f"{path}?op=APPEND"):
        wait_for("new bytes", lambda: len(site.fs.cat_file(path)) > MIB)
    wait_for("a closed file", lambda: site.fs._clusters.files.is_closed(path))
    status = json.loads(ask(ports[server], "GET", f"{path}?op=GETFILESTATUS&user.name=ann")[2])
    assert site.fs.cat_file(path) == b"old".ljust(status["FileStatus"]["length"], b"\0")


def test_replacements_continue_through_a_failover(
    site: Site, cluster: MiniCluster, ports: dict[str, int], top: str, tmp_path: Path
) -> None:
    class Failover(Callback):
        def relative_update(self, inc: int = 1) -> None:
            cluster.kill(cluster.wait_for_active()["id"])

    paths = [site.old_file(top, name) for name in ("a", "b", "c")]
    (tmp_path / "new").write_bytes(bytes(4 * MIB))
    uploads = [
        begin(port, "PUT", f"{path}?op=CREATE&overwrite=true")
        for port, path in zip(ports.values(), paths)
    ]
    wait_for("the hidden files", lambda: len(site.fs.ls(top)) == 5)
    site.fs.put_file(tmp_path / "new", paths[2], callback=Failover())
    for sending in uploads:
        with sending:
            sending.sendall(bytes(MIB))
            assert sending.recv(1 << 16).startswith(b"HTTP/1.1 201 ")
    assert site.contents(top) == dict.fromkeys(paths, bytes(4 * MIB))
    assert {(one["owner"], one["mode"]) for one in site.fs.ls(top)} == {("ann", 0o100640)}
