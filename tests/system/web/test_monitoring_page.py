"""A running cluster has every metric and attribute that docs/operators/monitoring.md, the alert
rules and the Grafana dashboard name, and `hdfsd doctor` says what is wrong with it.

Those of a SecondaryNameNode, which an HA cluster doesn't have, are checked in test_secondary.py,
and those of HttpFS in tests/unit/daemons/web/httpfs/test_gateway.py.
"""

from __future__ import annotations

import json
import re
import shutil
import signal
import subprocess
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from urllib.error import HTTPError

import pytest
from prometheus_client.parser import text_string_to_metric_families

from tests.support.real.commands import IGNORE_SPACE
from tests.support.real.mini_cluster import MiniCluster, StartCluster
from tests.support.waiting import wait_for
from tests.system import monitoring_files
from tests.system.page_commands import ROOT

pytestmark = pytest.mark.system

PAGE = (ROOT / "docs/operators/monitoring.md").read_text()


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> MiniCluster:
    return start_cluster(keys={"dfs.namenode.stale.datanode.interval": 3000})


def pages(cluster: MiniCluster, path: str) -> Iterator[str]:
    """The same page of all daemons that have an HTTP address."""
    for row in cluster.status():
        if row["http"]:
            with urllib.request.urlopen(f"http://{row['http']}/{path}", timeout=30) as page:
                yield page.read().decode()


def recommended_attributes() -> Iterator[tuple[str, str]]:
    """Bean and attribute; an empty first cell repeats the bean above."""
    bean = ""
    for name, attributes in re.findall(r"^\| (?:`(.*service=.*)`)? ?\| (`.+?`) \|", PAGE, re.M):
        bean = name or bean
        for attribute in re.findall(r"`(\w+)`", attributes):
            yield bean, attribute


def test_the_metrics_exist(cluster: MiniCluster) -> None:
    known = {
        name
        for text in pages(cluster, "metrics")
        for name in re.findall(r"^# HELP (\w+)", text, re.MULTILINE)
    }
    recommended = set(re.findall(r"\bhdfsd_(?!secondary_|backup_|httpfs_|mirror_)\w+", PAGE))
    assert recommended
    assert recommended - known == set()


def test_the_queries_find_something(cluster: MiniCluster) -> None:
    """Every metric in alert rules and dashboard exists with the labels that the query wants."""
    samples = [
        (sample.name, sample.labels)
        for text in pages(cluster, "metrics")
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    ]
    queries = [*monitoring_files.alert_queries(), *monitoring_files.dashboard_queries()]
    assert len(queries) > 40
    wanted = {found for query in queries for found in monitoring_files.selectors(query)}
    missing = {
        one
        for one in wanted
        if one.metric != "up"
        and not one.metric.startswith("hdfsd_mirror_")  # test_mirror.py checks these.
        and not one.metric.startswith("hdfsd_s3_")  # tests/system/s3 checks this one.
        and not one.metric.startswith("hdfsd_kms_")  # test_outages.py checks this one.
        and not one.metric.startswith("hdfsd_certificate_")  # test_tls.py checks this one.
        and not one.metric.startswith("hdfsd_outside_")  # test_ldap_groups.py checks these.
        and not any(name == one.metric and one.labels <= set(own.items()) for name, own in samples)
    }
    assert missing == set()
    names = {name for _, labels in samples for name in labels}
    assert {name for query in queries for name in monitoring_files.grouping_labels(query)} <= names


def test_prometheus_accepts_the_queries(
    tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    promtool = need_program("promtool", "prometheus")
    rows = [
        {"record": f"query{number}", "expr": query}
        for number, query in enumerate(monitoring_files.dashboard_queries())
    ]
    dashboard = tmp_path / "dashboard.yml"
    # Every JSON document is YAML too.
    dashboard.write_text(json.dumps({"groups": [{"name": "dashboard", "rules": rows}]}))
    for rules in (monitoring_files.RULES, dashboard):
        done = subprocess.run(
            [promtool, "check", "rules", str(rules)], capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize("path", ["/a%0Ab", "/a%1Bb", "/a%00b"])
def test_an_unknown_page_with_a_control_character_is_not_found(
    cluster: MiniCluster, path: str
) -> None:
    with pytest.raises(HTTPError) as refusal:
        next(pages(cluster, path[1:]))
    with refusal.value as answer:
        assert answer.code == 404


def test_the_attributes_exist(cluster: MiniCluster) -> None:
    known = {
        (bean["name"], attribute)
        for text in pages(cluster, "jmx")
        for bean in json.loads(text)["beans"]
        for attribute in bean
    }
    recommended = set(recommended_attributes())
    assert len(recommended) > 5
    assert recommended - known == set()


def diagnosis(cluster: MiniCluster, *options: str) -> tuple[int, dict[str, str]]:
    """The exit code, and the subject of each rule's last finding."""
    done = cluster.hdfsd("doctor", "--json", *IGNORE_SPACE, *options)
    shown = json.loads(done.stdout)
    return done.returncode, {found["rule"]: found["subject"] for found in shown["findings"]}


def test_the_doctor_finds_nothing_in_a_healthy_cluster(cluster: MiniCluster) -> None:
    # On a machine with other work, a daemon may be silent for seconds.
    found = wait_for("no findings", lambda: diagnosis(cluster, "--timeout", "20")[0] == 0)
    assert found
    done = cluster.hdfsd("doctor", "--timeout", "20")
    summary = "Checked the configuration and 2 NameNodes, 3 JournalNodes, 3 DataNodes: "
    assert done.stdout.decode().startswith(summary)
    disk = shutil.disk_usage(cluster.directory)
    if disk.free > 0.15 * disk.total:
        assert b"nearly-full" not in done.stdout


def test_the_doctor_finds_what_is_broken(cluster: MiniCluster) -> None:
    """The last test, because nothing is repaired."""
    standby = cluster.wait_for_standby()["id"]
    silent = cluster.row("dn2")["data"]
    expected = {
        "safe-mode": cluster.wait_for_active()["id"],
        "namenode-unreachable": standby,
        "no-successor": "hdfsd",
        "journalnode-unreachable": cluster.row("jn3")["rpc"],
    }
    cluster.hdfsd("dfsadmin", "-safemode", "enter")
    for daemon in (standby, "jn3", "dn2"):
        cluster.hold(daemon)
        cluster.signal(daemon, signal.SIGKILL)

    def all_found() -> bool:
        code, found = diagnosis(cluster)
        # The DataNode is stale at first, and dead after a while.
        missed = found.get("datanode-stale", "") + found.get("datanode-dead", "")
        known = all(text in found.get(rule, "") for rule, text in expected.items())
        return code == 2 and known and silent in missed

    wait_for("every fault", all_found, details=lambda: diagnosis(cluster))
