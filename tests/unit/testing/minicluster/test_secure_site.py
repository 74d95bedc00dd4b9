"""The settings and principals of a secure local cluster."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.testing.minicluster.layout import ClusterOptions, ClusterPlan, plan, port_names
from hdfsd.testing.minicluster.secure_site import check_directory, principals
from hdfsd.testing.minicluster.site_files import site_files


def made(**chosen: Any) -> ClusterPlan:
    options = ClusterOptions(secure=True, **chosen)
    return plan("/c", options, range(20_000, 20_000 + len(port_names(options))))


def conf_of(cluster: ClusterPlan, *names: str) -> Configuration:
    texts = dict(site_files(cluster))
    return Configuration.parse([(name, texts[f"/c/conf/{name}"]) for name in names])


@pytest.mark.parametrize("daemon", Daemon)
def test_no_daemon_refuses_or_ignores_a_setting(daemon: Daemon) -> None:
    conf = conf_of(made(), "core-site.xml", "hdfs-site.xml", "httpfs-site.xml")
    found = review(conf, daemon)
    assert (found.refusals, found.warnings) == ((), ())


def test_one_option_sets_the_levels_of_calls_and_of_blocks() -> None:
    keys = ("hadoop.rpc.protection", "dfs.data.transfer.protection")
    for chosen, level in ((None, "privacy"), ("integrity", "integrity")):
        conf = conf_of(made(protection=chosen), "core-site.xml", "hdfs-site.xml")
        assert [conf.get(key) for key in keys] == [level, level]


def test_java_finds_the_user_s_level_in_core_site() -> None:
    cluster = made(overrides={"hadoop.rpc.protection": "integrity"})
    assert conf_of(cluster, "core-site.xml").get("hadoop.rpc.protection") == "integrity"


def test_remote_clients_get_a_principal_for_the_name_and_no_local_paths() -> None:
    cluster = made(bind="0.0.0.0", advertise="Box")
    assert {"HTTP/box", "HTTP/127.0.0.1", "HTTP/localhost"} <= set(principals(cluster))
    remote = {path: text for path, text in site_files(cluster) if "/remote-conf/" in path}
    assert "<value>kerberos</value>" in remote["/c/remote-conf/core-site.xml"]
    assert "truststore.jks" in remote["/c/remote-conf/ssl-client.xml"]
    assert not [path for path, text in remote.items() if "/c/" in text]


@pytest.mark.parametrize("directory", ["/a:b", '/a"b', "/a\nb", "/${x}", "/a\\b"])
def test_paths_that_kerberos_cannot_take(directory: str) -> None:
    check_directory("/a b,%é")
    with pytest.raises(ConfigError, match="choose another"):
        check_directory(directory)
