"""An observer that reads the journal only once an hour, and lacks the reports of a DataNode."""

from __future__ import annotations

import getpass
import json
import os
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from hdfsd.base.config.proxy_providers import Search
from tests.support.real.deployments import defined
from tests.support.real.ports import HOST, free_ports
from tests.support.waiting import wait_for
from tests.system.small_site import SmallSite

pytestmark = pytest.mark.system

OBSERVER, ACTIVE = "nn1", "nn2"
POLICY = "XOR-2-1-1024k"
NOT_FOLLOWING = "this observer does not follow the journal"
KEYS = {
    "dfs.namenode.state.context.enabled": "true",
    "dfs.namenode.ec.system.default.policy": POLICY,
    "dfs.namenode.redundancy.considerLoad": "false",
}


class ObservedSite(SmallSite):
    """An observer that clients ask first, and an active NameNode."""

    def start(self, observer_option: str) -> None:
        self.create()
        self.start_namenode(ACTIVE)
        self.start_namenode(OBSERVER, observer_option, "-observer")
        self.wait_for_namenodes()
        self.must("haadmin", "-transitionToActive", ACTIVE)

    def start_datanode(self, name: str, namenodes: str) -> None:
        kinds = ("address", "http.address", "ipc.address")
        keys = {f"dfs.datanode.{kind}": f"{HOST}:0" for kind in kinds}
        keys |= {"dfs.datanode.data.dir": str(self.root / name), "dfs.ha.namenodes.ns": namenodes}
        self.spawn(name, "datanode", *defined(keys))

    def get(self, namenode: str, page: str) -> Any:
        address = self.keys[f"dfs.namenode.http-address.ns.{namenode}"]
        try:
            with urlopen(f"http://{address}{page}") as response:
                return json.load(response)
        except HTTPError as error:
            with error:
                return json.load(error)

    def live_datanodes(self, namenode: str) -> int:
        bean = self.get(namenode, "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystemState")
        return int(bean["beans"][0]["NumLiveDataNodes"])


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ObservedSite]:
    with ObservedSite(tmp_path_factory.mktemp("observed"), KEYS) as made:
        made.start("-Ddfs.ha.tail-edits.period=3600")
        yield made


def test_the_doctor_accepts_a_lag_that_the_observers_period_explains(site: ObservedSite) -> None:
    site.must("dfs", "-mkdir", "/unseen")
    report = site.run("doctor").stdout
    assert "2 NameNodes" in report
    assert NOT_FOLLOWING not in report


def test_the_doctor_names_an_observer_that_reads_no_edits(tmp_path: Path) -> None:
    (unused,) = free_ports(1)
    began_s = time.monotonic()
    with ObservedSite(tmp_path, KEYS) as site:
        site.start(f"-Ddfs.namenode.shared.edits.dir=qjournal://{HOST}:{unused}/ns")
        site.must("dfs", "-mkdir", "/unseen")
        assert NOT_FOLLOWING in site.run("doctor").stdout
        (bean,) = site.get(OBSERVER, "/jmx?qry=Hadoop:service=NameNode,name=FSNamesystem")["beans"]
    # This time counts from the observer's start, and not from that of the machine.
    assert 0 < bean["MillisSinceLastLoadedEdits"] <= 1000 * (time.monotonic() - began_s)


def test_reads_without_a_state_id_show_the_last_change(site: ObservedSite) -> None:
    site.must("dfs", "-mkdir", "/old")
    assert "FileStatus" in site.get(OBSERVER, "/webhdfs/v1/old?op=GETFILESTATUS")
    site.must("dfs", "-mv", "/old", "/new")
    listed = site.get(OBSERVER, "/webhdfs/v1/?op=LISTSTATUS")["FileStatuses"]["FileStatus"]
    assert {"new", "old"} & {status["pathSuffix"] for status in listed} == {"new"}


def test_httpfs_shows_the_changes_of_other_clients(site: ObservedSite) -> None:
    (port,) = free_ports(1)
    keys = {
        "dfs.client.failover.proxy.provider.ns": Search.READING_OBSERVERS.value,
        "httpfs.http.hostname": HOST,
        "httpfs.http.port": port,
    }
    site.spawn("httpfs", "httpfs", *defined(keys)).wait_for_port(port)
    user = getpass.getuser()

    def listed_by_gateway() -> bytes:
        with urlopen(f"http://{HOST}:{port}/webhdfs/v1/?op=LISTSTATUS&user.name={user}") as reply:
            return bytes(reply.read())

    # The observer reads the journal only for WebHDFS, and so the gateway's reads wait for these.
    with ThreadPoolExecutor(1) as pool:
        for name in ("first", "second"):
            site.must("dfs", "-mkdir", f"/{name}")
            listing = pool.submit(listed_by_gateway)
            wait([listing], timeout=0.3)  # A gateway that does not wait answers in this time.
            site.get(OBSERVER, "/webhdfs/v1/?op=GETFILESTATUS")
            assert name.encode() in listing.result()


def test_a_striped_file_is_read_although_the_observer_knows_one_unit(site: ObservedSite) -> None:
    for number, namenodes in enumerate(("nn1,nn2", ACTIVE, ACTIVE)):
        site.start_datanode(f"dn{number}", namenodes)
    wait_for("the DataNodes", lambda: [*map(site.live_datanodes, (OBSERVER, ACTIVE))] == [1, 3])
    (site.root / "data").write_bytes(data := os.urandom(1_500_000))
    site.must("dfs", "-mkdir", "/striped")
    site.must("ec", "-setPolicy", "-path", "/striped", "-policy", POLICY)
    site.must("dfs", "-put", str(site.root / "data"), "/striped/file")
    refusal = site.get(OBSERVER, "/webhdfs/v1/striped/file?op=GETFILEBLOCKLOCATIONS")
    assert refusal["RemoteException"]["exception"] == "StandbyException"
    provider = f"-Ddfs.client.failover.proxy.provider.ns={Search.READING_OBSERVERS.value}"
    assert site.hdfsd("dfs", provider, "-cat", "/striped/file").stdout == data


def test_without_an_active_namenode_webhdfs_is_refused(site: ObservedSite) -> None:
    site.must("haadmin", "-transitionToStandby", ACTIVE)
    refusal = site.get(OBSERVER, "/webhdfs/v1/?op=LISTSTATUS")["RemoteException"]
    assert refusal["exception"] == "StandbyException"
    assert "it reaches no active NameNode" in refusal["message"]
    site.must("haadmin", "-transitionToActive", ACTIVE)


def test_a_starting_namenode_sends_webhdfs_clients_to_the_other(site: ObservedSite) -> None:
    site.processes.kill(OBSERVER)
    site.start_namenode(OBSERVER)
    answers: set[str] = set()

    def is_standby() -> bool:
        try:
            refusal = site.get(OBSERVER, "/webhdfs/v1/?op=GETFILESTATUS")["RemoteException"]
        except OSError:
            return False
        answers.add(refusal["exception"])
        return "state standby" in refusal["message"]

    wait_for("the NameNode is a standby", is_standby)
    assert answers == {"StandbyException"}
