"""A DataNode with two block pools, while its nameservices come, go and refuse it.

Both nameservices number their blocks from the same id, so any confusion of pools shows in the data.
"""

from __future__ import annotations

import fcntl
import json
import random
import ssl
import time
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest
from playwright.sync_api import Page, expect

from hdfsd.testing import Cluster
from hdfsd.testing.daemon import Daemon
from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.browser import layout_problems
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.socket_directory import short_circuit_settings, socket_directory
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.soak]

DATA = {"ns1": random.Random(1).randbytes(200_000), "ns2": random.Random(2).randbytes(200_000)}


class Federation:
    """Two nameservices and their only DataNode."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        (self.node,) = cluster.datanodes

    def run(self, *words: str, stdin: bytes = b"") -> str:
        return output_of(run_hdfsd(*words, env=self.cluster.env, stdin=stdin))

    def site_file(self, daemon: Daemon) -> Path:
        return self.cluster.conf_dir / daemon.id / "hdfs-site.xml"

    def settings(self, daemon: Daemon) -> dict[str, str]:
        rows = ElementTree.parse(self.site_file(daemon)).getroot()
        return {row.findtext("name", ""): row.findtext("value", "") for row in rows}

    def configure(self, daemon: Daemon, key: str, value: str) -> None:
        self.site_file(daemon).write_text(site_xml(self.settings(daemon) | {key: value}))

    def restart_without_ns2(self) -> None:
        """Restarts the DataNode without any key of ns2, and then puts the keys back."""
        complete, path = self.settings(self.node), self.site_file(self.node)
        alone = {key: value for key, value in complete.items() if ".ns2" not in key}
        names = dict.fromkeys(("dfs.nameservices", "dfs.internal.nameservices"), "ns1")
        self.node.stop()
        path.write_text(site_xml(alone | names))
        self.node.start()
        path.write_text(site_xml(complete))

    def bean(self, name: str) -> Any:
        url = f"{self.node.http_url}/jmx?qry=*:name={name},*"
        has_tls = url.startswith("https:")
        tls = ssl.create_default_context(cafile=self.cluster.ca_file) if has_tls else None
        return json.loads(get(url, tls))["beans"][0]

    def pool_ids(self) -> dict[str, str]:
        return {one["Nameservice"]: one["BlockPoolId"] for one in self.bean("Health")["BlockPools"]}

    def reported_to(self) -> list[str]:
        """Returns the nameservice of each NameNode that has a block report from the DataNode."""
        rows = self.bean("Health")["NameNodes"]
        return sorted(row["Nameservice"] for row in rows if row["LastBlockReport"] > 0)

    def serve(self, *names: str) -> None:
        self.configure(self.node, "dfs.internal.nameservices", ",".join(names))
        self.run("dfsadmin", "-refreshNamenodes", self.node.address)
        wait_for(f"reports to {names}", lambda: self.reported_to() == sorted(names * 2))

    def use_volumes(self, *paths: Path) -> None:
        self.configure(self.node, "dfs.datanode.data.dir", ",".join(map(str, paths)))
        words = ("dfsadmin", "-reconfig", "datanode", self.node.address)
        self.run(*words, "start")
        wait_for("the change of volumes", lambda: "finished" in self.run(*words, "status"))
        assert "SUCCESS: Changed property dfs.datanode.data.dir" in self.run(*words, "status")

    def check_webhdfs(self, name: str, path: str) -> None:
        """Writes a file through the DataNode's WebHDFS, and reads it and `/f` there."""
        base = f"{self.cluster.wait_for_active(nameservice=name).http_url}/webhdfs/v1"
        user = f"user.name={self.cluster.fs.info(f'/{name}/f')['owner']}"
        first = f"{base}{path}?op=CREATE&noredirect=true&{user}"
        location = json.loads(get(urllib.request.Request(first, method="PUT")))["Location"]
        assert location.startswith(self.node.http_url)
        get(urllib.request.Request(location, DATA[name], method="PUT"))
        for read in (path, "/f"):
            assert get(f"{base}{read}?op=OPEN&{user}") == DATA[name]

    def check_short_circuits(self, *names: str) -> None:
        def opened() -> int:
            return int(self.bean("DataNodeActivity*")["BlocksGetLocalPathInfo"])

        before = opened()
        done = run_hdfsd("dfs", "-cat", *(f"/{name}/f" for name in names), env=self.cluster.env)
        assert done.stdout == b"".join(DATA[name] for name in names), done.stderr
        assert opened() == before + len(names)


def get(request: str | urllib.request.Request, tls: ssl.SSLContext | None = None) -> bytes:
    with urllib.request.urlopen(request, timeout=PATIENCE_S, context=tls) as answer:
        return bytes(answer.read())


@pytest.fixture(scope="module")
def started() -> Iterator[Federation]:
    with socket_directory() as sockets:
        settings = PATIENT | short_circuit_settings(sockets)
        with Cluster(
            nameservices=2, journalnodes=1, datanodes=1, settings=settings, timeout=PATIENCE_S
        ) as cluster:
            for name, data in DATA.items():
                cluster.fs.pipe_file(f"/{name}/f", data)
            yield Federation(cluster)


@pytest.fixture
def federation(started: Federation) -> Federation:
    """Returns the federation with a new DataNode process, whose first nameservice is ns1."""
    started.node.stop()
    started.configure(started.node, "dfs.internal.nameservices", "ns1,ns2")
    started.node.start()
    wait_for("all reports", lambda: len(started.reported_to()) == 4)
    assert list(started.pool_ids()) == ["ns1", "ns2"]
    return started


def test_short_circuit_reads_find_their_pool(federation: Federation) -> None:
    assert len(list(federation.node.dirs[0].rglob("blk_1073741825"))) == 2
    federation.check_short_circuits("ns1", "ns2")
    federation.serve("ns2")
    federation.check_short_circuits("ns2")
    federation.serve("ns1", "ns2")
    federation.check_short_circuits("ns2", "ns1")


def test_webhdfs_serves_an_added_nameservice(federation: Federation) -> None:
    federation.restart_without_ns2()
    wait_for("the reports", lambda: federation.reported_to() == ["ns1", "ns1"])
    federation.check_webhdfs("ns1", "/before")
    federation.serve("ns1", "ns2")
    for name in DATA:
        federation.check_webhdfs(name, "/after")


@pytest.mark.usefixtures("kerberos")
def test_webhdfs_serves_an_added_nameservice_with_kerberos() -> None:
    with Cluster(
        nameservices=2, journalnodes=1, datanodes=1, secure=True, settings=PATIENT
    ) as cluster:
        federation = Federation(cluster)
        federation.restart_without_ns2()
        wait_for("the reports", lambda: federation.reported_to() == ["ns1", "ns1"])
        federation.serve("ns1", "ns2")
        env = cluster.user("alice").env
        for name, data in DATA.items():
            url = f"swebhdfs://{name}/user/alice/f"
            output_of(run_hdfsd("dfs", "-put", "-", url, env=env, stdin=data))
            assert run_hdfsd("dfs", "-cat", url, env=env).stdout == data


@pytest.mark.parametrize(("refusing", "other"), [("ns1", "ns2"), ("ns2", "ns1")])
def test_a_refused_datanode_serves_the_other_nameservice(
    federation: Federation, page: Page, tmp_path: Path, refusing: str, other: str
) -> None:
    def admit(hosts: str) -> None:
        for namenode in federation.cluster.namenodes:
            if namenode.nameservice == refusing:
                federation.configure(namenode, "dfs.hosts", hosts)
        federation.run("dfsadmin", "-fs", f"hdfs://{refusing}", "-refreshNodes")

    pid = federation.node.pid
    (tmp_path / "hosts").write_text("127.0.0.1:1\n")
    admit(str(tmp_path / "hosts"))
    try:
        wait_for("the refusal", lambda: federation.reported_to() == [other, other])
        federation.check_webhdfs(other, "/refused")
        federation.check_short_circuits(other)
        assert federation.node.pid == pid
        assert f"all NameNodes of {refusing} refuse" in federation.node.log_path.read_text()
        page.goto(federation.node.http_url)
        expect(page.locator("#state")).to_have_text("refused by a nameservice")
        expect(page.locator("#messages")).to_contain_text(f"All NameNodes of {refusing} refuse")

        federation.node.stop()
        federation.node.start()
        pid = federation.node.pid
        wait_for("the reports", lambda: federation.reported_to() == [other, other])
        wait_for("the refusal", lambda: len(federation.bean("Health")["NameNodes"]) == 2)
        federation.check_webhdfs(other, "/refused-at-the-start")
    finally:
        admit("")
    federation.serve("ns1", "ns2")
    federation.check_webhdfs(refusing, "/admitted")
    expect(page.locator("#state")).to_have_text("running")
    expect(page.locator("#messages")).not_to_contain_text("refuse")
    assert federation.node.pid == pid


def test_the_page_lists_the_pools(federation: Federation, page: Page) -> None:
    pools = federation.pool_ids()
    page.goto(federation.node.http_url)
    rows = page.get_by_role("table", name="Block pools").locator("tbody tr")
    expect(rows).to_contain_text([f"{name}{pool}" for name, pool in pools.items()])
    expect(page.get_by_role("table", name="NameNodes").locator("tbody tr")).to_have_count(4)
    assert layout_problems(page) == []

    federation.serve("ns2")
    expect(rows).to_have_count(0)
    expect(page.locator("#overview")).to_contain_text(pools["ns2"])
    expect(page.locator("#overview")).not_to_contain_text(pools["ns1"])
    expect(page.locator("#state")).to_have_text("running")


def test_all_works_without_the_first_nameservice(federation: Federation, tmp_path: Path) -> None:
    node, pools = federation.node, federation.pool_ids()
    (old,), new = node.dirs, tmp_path / "new"
    federation.serve("ns2")
    assert federation.pool_ids() == {"ns2": pools["ns2"]}
    for route in ("jmx", "metrics"):
        text = get(f"{node.http_url}/{route}").decode()
        assert pools["ns2"] in text
        assert pools["ns1"] not in text
    written = federation.bean("DataNodeActivity*")["BytesWritten"]
    federation.check_webhdfs("ns2", "/alone")
    assert federation.bean("DataNodeActivity*")["BytesWritten"] == written + len(DATA["ns2"])
    assert is_locked(old)

    federation.use_volumes(old, new)
    assert [path.name for path in new.glob("current/BP-*")] == [pools["ns2"]]
    balancer = ("diskbalancer", "-fs", "hdfs://ns2")
    wait_for("the new volume", lambda: "2 volumes" in federation.run(*balancer, "-report"))
    move_all(federation, old, new)
    assert not list(old.glob(f"current/{pools['ns2']}/**/blk_*"))
    federation.use_volumes(new)
    assert (is_locked(old), is_locked(new)) == (False, True)
    federation.check_webhdfs("ns2", "/moved")

    federation.use_volumes(new, old)
    federation.serve("ns1", "ns2")
    federation.check_short_circuits("ns1", "ns2")
    move_all(federation, new, old)
    federation.use_volumes(old)
    federation.check_short_circuits("ns1", "ns2")


def move_all(federation: Federation, source: Path, target: Path) -> None:
    """Lets the disk balancer empty a volume."""

    def version(volume: Path) -> dict[str, str]:
        lines = (volume / "current/VERSION").read_text().splitlines()
        return dict(line.split("=", 1) for line in lines if "=" in line)

    address = federation.node.address
    step = {
        "sourceVolume": {"uuid": version(source)["storageID"]},
        "destinationVolume": {"uuid": version(target)["storageID"]},
        "bytesToMove": 1 << 30,
    }
    plan = {
        "volumeSetPlans": [step],
        "nodeName": address.rpartition(":")[0],
        "nodeUUID": version(source)["datanodeUuid"],
        "port": int(address.rpartition(":")[2]),
        "timeStamp": time.time_ns() // 1_000_000,
    }
    path = target.parent / "plan.json"
    path.write_text(json.dumps(plan))
    federation.run("diskbalancer", "-execute", path.as_uri())
    wait_for("the moves", lambda: "PLAN_DONE" in federation.run("diskbalancer", "-query", address))


def is_locked(volume: Path) -> bool:
    with (volume / "in_use.lock").open("a") as file:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError:
            return True
    return False
