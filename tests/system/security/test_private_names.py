"""The pages of a secure cluster that need no ticket show no names of users or of their files."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from contextlib import closing
from typing import Any

import pytest

from hdfsd.daemons.web.server.access_rules import RULES, Access
from tests.support.real.commands import IGNORE_SPACE
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports
from tests.system.security.test_http_access import Web

pytestmark = pytest.mark.system

PROJECT = "/user/alice/acme"
KEYS = {
    "hadoop.http.authentication.type": "simple",
    "hadoop.prometheus.endpoint.enabled": "true",
    "hadoop.user.group.static.mapping.overrides": "hdfs=supergroup",
    "ipc.callqueue.impl": "org.apache.hadoop.ipc.FairCallQueue",
    "fs.protected.directories": PROJECT,
    f"fs.viewfs.mounttable.all.link.{PROJECT}": f"hdfs://hdfsd{PROJECT}",
}
PAGES = [
    path
    for path, access in RULES.items()
    if access in (Access.OPEN, Access.INSTRUMENTATION) and "*" not in path
]


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> tuple[MiniCluster, int]:
    cluster, (port,) = start_cluster("--secure", *SMALL, keys=KEYS), free_ports(1)
    cluster.spawn("httpfs", "httpfs", "-D", f"httpfs.http.port={port}").wait_for_port(port)
    alice = cluster.acting_as("alice")
    alice.must("dfs", "-put", "-", f"{PROJECT}/offer", stdin=b"words")
    cluster.must("dfsadmin", "-allowSnapshot", PROJECT)
    alice.must("dfs", "-createSnapshot", PROJECT, "before-acme")
    alice.must("dfs", "-cat", f"swebhdfs://localhost:{port}{PROJECT}/offer")
    return cluster, port


@pytest.fixture
def web(secure: tuple[MiniCluster, int]) -> Iterator[Web]:
    with closing(Web(*secure)) as client:
        yield client


@pytest.mark.parametrize("user", [None, "bob"])
def test_no_page_names_another_user_or_a_file(web: Web, user: str | None) -> None:
    for server in web.ports:
        headers = {} if user is None else web.cookie(server, user)
        for path in PAGES:
            reply = web.send(server, "GET", f"{path}?user.name=hdfs", headers)
            assert reply.status != 401, (server, path)
            assert b"alice" not in reply.body, (server, path)
            assert b"acme" not in reply.body, (server, path)
    asked = "/jmx?get=Hadoop:service=NameNode,name=SnapshotInfo::Snapshots"
    assert web.send(web.active, "GET", asked, {}).json["beans"][0]["Snapshots"] == []


def test_an_administrator_sees_the_names(web: Web) -> None:
    active = web.active
    assert web.send(active, "GET", "/dfshealth.html?login=true", {}).status == 401
    url = f"https://localhost:{web.ports[active]}/jmx?login=true"
    curl = ["curl", "-sS", "--negotiate", "-u", ":", url]
    text = subprocess.check_output(curl, env=web.cluster.env("hdfs"), text=True)
    assert f"{PROJECT}/.snapshot/before-acme" in text
    beans = {bean["name"].rpartition("=")[2]: bean for bean in json.loads(text)["beans"]}
    assert json.loads(beans["FSNamesystemState"]["TopUserOpCounts"])["windows"]
    assert b"windowLenMs" not in web.send(active, "GET", "/jmx", {}).body
    assert "withheld" not in web.send(active, "GET", "/verdict", web.cookie(active, "hdfs")).json
    assert web.send(active, "GET", "/verdict", {}).json["withheld"]


def test_a_browser_is_offered_a_login(web: Web, browser: Any) -> None:
    active = web.active
    url = f"https://localhost:{web.ports[active]}"
    with browser.new_context(ignore_https_errors=True) as context:
        page = context.new_page()
        page.goto(f"{url}/dfshealth.html#tab-snapshot")
        link = page.locator("#snapshots").get_by_role("link", name="Log in")
        assert link.get_attribute("href") == "?login=true#tab-snapshot"
        name, _, value = web.cookie(active, "hdfs")["Cookie"].partition("=")
        context.add_cookies([{"name": name, "value": value, "url": url}])
        link.click()
        page.get_by_text("before-acme").wait_for()


def test_the_doctor_of_an_ordinary_user_reads_the_pages(web: Web) -> None:
    report = json.loads(web.cluster.acting_as("bob").run("doctor", "--json", *IGNORE_SPACE).stdout)
    assert [one for one in report["findings"] if one["severity"] == "critical"] == []
    assert [line for line in report["notChecked"] if "/jmx" in line or "/conf" in line] == []
