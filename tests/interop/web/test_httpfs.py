"""The HTTP gateway beside Hadoop's HttpFS, and under Hadoop's own WebHDFS client."""

from __future__ import annotations

import json
import os
import re
import signal
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from hdfsd.client.fs.webhdfs.filesystem import WebHdfsFileSystem
from tests.interop.hadoop import DATA, HOST, LOG4J, Hadoop, site_xml
from tests.interop.java_shell import JavaShell
from tests.interop.our_shell import OurShell
from tests.interop.shell_schemes import WEBHDFS, transcript_at
from tests.interop.shell_transcripts import expected, local_files
from tests.support.real.gateway import CLUSTER_KEYS, Gateway, ask
from tests.support.real.ports import free_ports
from tests.support.real.replacing import TEAM, Site, through_shell

pytestmark = [pytest.mark.interop, pytest.mark.timeout(300)]

SERVER = "org.apache.hadoop.fs.http.server.HttpFSServerWebServer"
REQUESTS = (DATA / "httpfs-requests.txt").read_text()
PROXY = {"httpfs.proxyuser.hue.users": "bob", "httpfs.proxyuser.hue.hosts": HOST}
DIFFERENT = {"accessTime", "modificationTime", "fileId"}
"""Times and numbers of two files."""
HADOOPS_BUG = "java.lang.IllegalStateException"
"""Now and then, Hadoop's HttpFS answers a request with it after another one has failed."""


@pytest.fixture(scope="module")
def cluster(start_cluster: Callable[..., Any]) -> Any:
    options = [
        word for key, value in (CLUSTER_KEYS | TEAM).items() for word in ("-D", f"{key}={value}")
    ]
    return start_cluster("--journalnodes", "1", "--datanodes", "1", *options)


@pytest.fixture(scope="module")
def gateway(cluster: Any, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Gateway]:
    made = Gateway(cluster.conf_dir, tmp_path_factory.mktemp("gateway"), PROXY)
    yield made
    made.stop()


def start_hadoops(java: Hadoop, conf: Path) -> int:
    """Starts Hadoop's HttpFS with the configuration of our gateway; returns its port."""
    port = free_ports(1)[0]
    (conf / "httpfs-log4j.properties").write_text(LOG4J)
    site = conf / "httpfs-site.xml"
    keys = {"httpfs.http.hostname": HOST, "httpfs.http.port": str(port), **PROXY}
    site.write_text(site_xml(keys))
    directories = ("home", "config", "log", "temp")
    properties = [f"-Dhttpfs.{name}.dir={conf}" for name in directories]
    server = java.start("httpfs", conf, SERVER, env={"JDK_JAVA_OPTIONS": " ".join(properties)})
    server.wait_for_port(port)
    return port


def answer(port: int, line: str, directory: str) -> tuple[int, str, list[str], Any]:
    """Status, type, parts of the location, and body, without what differs between two servers or
    files."""
    request, _, data = line.partition(" < ")
    verb, _, target = request.replace("@", directory).partition(" ")
    if "user.name" not in target:
        target += f"{'&' if '?' in target else '?'}user.name=root"
    headers = {"Content_Type": "application/octet-stream"} if data else {}
    status, got, body = ask(port, verb, target, data.encode() if data else None, **headers)
    text = body.decode().replace(directory.replace("/", r"\/"), "@").replace(directory, "@")
    told: Any = re.sub(rf"{HOST}:{port}", "SERVER", text)
    if got.get("Content-Type", "").startswith("application/json") and body:
        told = json.loads(told, object_hook=_plain)
    location = got.get("Location", "").replace(f"{HOST}:{port}", "SERVER").replace(directory, "@")
    kind = got.get("Content-Type", "").partition(";")[0]
    return status, kind, sorted(re.split("[?&]", location)), told


def _plain(found: dict[str, Any]) -> dict[str, Any]:
    if "javaClassName" in found:
        return {"javaClassName": found["javaClassName"]}
    return {name: "*" if name in DIFFERENT else value for name, value in found.items()}


@pytest.fixture(scope="module")
def port(module_hadoop: Hadoop, gateway: Gateway) -> int:
    """The port of Hadoop's HttpFS."""
    return start_hadoops(module_hadoop, gateway.conf)


@pytest.mark.soak
def test_our_shell_works_through_hadoops_gateway(port: int, cluster: Any, tmp_path: Path) -> None:
    local = local_files(tmp_path / "local")
    shell = OurShell(cluster.conf_dir, local)
    assert transcript_at(f"webhdfs://{HOST}:{port}", "hdfsd", shell, local) == expected(WEBHDFS)


@pytest.mark.soak
def test_our_shell_replaces_files_through_hadoops_gateway(
    port: int, cluster: Any, tmp_path: Path
) -> None:
    def refuse_the_new_file(web: WebHdfsFileSystem, source: str, target: str) -> bool:
        return not source.endswith("._COPYING_") and rename(web, source, target)

    site, rename = Site(cluster.conf_dir, tmp_path, cluster.api.fs), WebHdfsFileSystem.rename
    write = through_shell(cluster.conf_dir, tmp_path, f"webhdfs://{HOST}:{port}")
    site.check_access_stays(write, "/kept")
    with patch.object(WebHdfsFileSystem, "rename", refuse_the_new_file):
        assert not write("ann", "/kept/f", b"lost")
    assert site.contents("/kept") == {"/kept/f": b"private"}


@pytest.mark.soak
def test_the_answers_are_those_of_hadoop(port: int, gateway: Gateway) -> None:
    different = []
    for line in REQUESTS.splitlines():
        expected = answer(port, line, "/theirs")
        found = answer(gateway.port, line, "/ours")
        if expected != found and HADOOPS_BUG not in str(expected):
            different.append(f"{line}\n  Hadoop {expected}\n  hdfsd  {found}")
    assert not different, "\n".join(different)


def test_hadoops_client_goes_on_after_a_failover(
    cluster: Any, hadoop: Hadoop, gateway: Gateway, tmp_path: Path
) -> None:
    content = os.urandom(3_000_000)
    (tmp_path / "local").write_bytes(content)
    shell = JavaShell(hadoop, gateway.conf, tmp_path)
    here = ("dfs", "-fs", f"webhdfs://{HOST}:{gateway.port}")
    shell.must(*here, "-touchz", "/java")
    shell.must(*here, "-put", "-f", "-d", "local", "/java")
    cluster.signal(cluster.wait_for_active()["id"], signal.SIGKILL)
    shell.must(*here, "-appendToFile", "local", "/java")
    assert shell.ask(*here, "-cat", "/java")[1] == content * 2
    assert shell.run(*here, "-cat", "/none").err == "cat: `/none': No such file or directory\n"
