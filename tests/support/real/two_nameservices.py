"""Adapter. Two separate clusters, `one` and `two`, behind the mount tables of one client."""

from __future__ import annotations

from pathlib import Path

from hdfsd.io.site import read_configuration
from tests.interop.hadoop import site_xml, write_conf
from tests.support.real.mini_cluster import SMALL, StartCluster

MOUNT_TABLES = {
    "fed.link./data": "hdfs://one/data",
    "fed.link./data/inner": "hdfs://two/inner",
    "fed.link./data/x/deep": "hdfs://two/deep",
    "fed.link./a/b/logs": "hdfs://two/logs",
    "fed.link./a/tmp": "hdfs://one/tmp",
    "fed.link./user": "hdfs://two/user",
    "fed.linkFallback": "hdfs://one/rest",
    "default.link./data": "hdfs://one/data",
    "default.link./a/logs": "hdfs://two/logs",
    "default.homedir": "/data",
    "odd.link./gone": "hdfs://two/gone",
    "odd.link./file": "hdfs://two/logs/a.txt",
    "odd.link./all": "hdfs://two/",
    "slash.linkMergeSlash": "hdfs://two/logs",
}
TARGETS = {"one": ("data", "tmp", "rest/old"), "two": ("inner", "deep", "logs", "user/root")}
"""The directories with which a test begins."""
INCLUDE = '<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="mounts.xml"/>'


def two_nameservices(start_cluster: StartCluster, conf_dir: Path) -> Path:
    """Starts both clusters and returns `conf_dir` with the site files of their client, whose
    default file system is `viewfs://fed`. The tables are in a file that core-site.xml includes."""
    clusters = {name: start_cluster(*SMALL, keys={"dfs.replication": 1}) for name in ("one", "two")}
    hdfs = {"dfs.nameservices": ",".join(clusters), "dfs.replication": "1"}
    for name, cluster in clusters.items():
        conf = read_configuration(str(cluster.conf_dir))
        for key, _ in conf.set_keys():
            if ".hdfsd" in key:
                hdfs[key.replace(".hdfsd", f".{name}")] = conf.get(key) or ""
    core = write_conf(conf_dir, {"fs.defaultFS": "viewfs://fed"}, hdfs) / "core-site.xml"
    core.write_text(core.read_text().replace("<configuration>", f"<configuration>{INCLUDE}"))
    tables = {f"fs.viewfs.mounttable.{entry}": uri for entry, uri in MOUNT_TABLES.items()}
    (conf_dir / "mounts.xml").write_text(site_xml(tables))
    return conf_dir
