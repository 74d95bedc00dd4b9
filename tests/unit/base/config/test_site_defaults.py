"""Apart from its layout, each kind of cluster has exactly the settings of `site_defaults`."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from xml.etree import ElementTree

import yaml

from hdfsd.base.config import site_defaults
from hdfsd.base.config.site_defaults import COMMON, EXCLUDE_KEY, PROXY_PROVIDER, Differences
from hdfsd.testing.minicluster.layout import ClusterOptions, plan, port_names
from hdfsd.testing.minicluster.site_files import core_site, hdfs_site, is_layout_key
from hdfsd.tools.deploy import site_plan

ROOT = Path(__file__).resolve().parents[4]


def parsed(files: Mapping[str, str]) -> list[dict[str, str]]:
    roots = [ElementTree.fromstring(files[name]) for name in ("core-site.xml", "hdfs-site.xml")]
    return [{row.findtext("name", ""): row.findtext("value", "") for row in root} for root in roots]


def check(sites: list[dict[str, str]], differences: Differences, excluded: str) -> None:
    core, hdfs = (
        {k: v for k, v in site.items() if k in COMMON or not is_layout_key(k)} for site in sites
    )
    own = {EXCLUDE_KEY: excluded, "dfs.client.failover.proxy.provider.hdfsd": PROXY_PROVIDER}
    expected = site_defaults.settings_with(differences, own)
    assert core | hdfs == expected
    assert set(core) == set(filter(site_defaults.is_core_key, expected))


def test_init() -> None:
    planned = site_plan.SitePlan(placement=site_plan.place(["a,b,c"]), name="hdfsd")
    sites = parsed(site_plan.site_files(planned))
    check(
        sites,
        {
            "hdfsd.service.user": "hdfs",
            "hdfsd.hosts.exclude.optional": "true",
            "hdfsd.audit.log.dir": "/var/lib/hdfsd/audit",
            "fs.trash.interval": "1440",
            "hdfs.audit.logger": "INFO,RFAAUDIT",
            "hdfs.audit.log.maxbackupindex": "3",
        },
        "/etc/hdfsd/exclude",
    )


def test_the_compose_file() -> None:
    variables = yaml.safe_load((ROOT / "compose.yaml").read_text())["x-settings"]
    sites: dict[str, dict[str, str]] = {"CORE-SITE.XML": {}, "HDFS-SITE.XML": {}}
    for name, value in variables.items():
        file, _, key = name.partition("_")
        sites[file][key] = value
    check([*sites.values()], site_defaults.COMPOSE, "/data/exclude")


def test_the_manifests() -> None:
    manifests = yaml.safe_load_all((ROOT / "packaging/kubernetes/hdfsd.yaml").read_text())
    files = next(one["data"] for one in manifests if one["kind"] == "ConfigMap")
    check(parsed(files), site_defaults.KUBERNETES, "/etc/hadoop/exclude")
    assert files["exclude"] == ""


def test_a_local_cluster() -> None:
    options = ClusterOptions()
    planned = plan("/c", options, range(20_000, 20_000 + len(port_names(options))))
    differences = {**site_defaults.LOCAL, "dfs.replication": "3"}
    check([core_site(planned), hdfs_site(planned)], differences, "/c/conf/exclude")


def test_every_named_difference_is_one() -> None:
    for table in (site_defaults.LOCAL, site_defaults.COMPOSE, site_defaults.KUBERNETES):
        assert [key for key, value in table.items() if COMMON.get(key) == value] == []
