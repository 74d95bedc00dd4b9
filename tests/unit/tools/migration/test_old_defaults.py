"""A site learns which of its old defaults would change."""

from __future__ import annotations

from hdfsd.tools.migration.image_survey import Survey
from hdfsd.tools.migration.old_defaults import changed_defaults, ports_to_keep
from hdfsd.tools.migration.steps import own_nameservices
from tests.support.fakes.described_cluster import settings

SINGLE = {"fs.defaultFS": "hdfs://one:8020"}


def kept_ports(layout: int, keys: dict[str, str]) -> list[int]:
    conf = settings(SINGLE | keys)
    kept = ports_to_keep(conf, own_nameservices(conf), Survey(layout))
    return sorted(int(address.partition(":")[2]) for address in kept.values())


def changes(layout: int, keys: dict[str, str]) -> str:
    conf = settings(SINGLE | keys)
    return "\n".join(changed_defaults(conf, own_nameservices(conf), Survey(layout)))


def test_only_the_default_ports_that_hadoop_2_serves_are_kept() -> None:
    assert kept_ports(-63, {}) == [50010, 50020, 50070, 50075]
    assert kept_ports(-63, {"dfs.http.policy": "https_only"}) == [50010, 50020, 50470, 50475]
    assert kept_ports(-63, {"dfs.datanode.address": "0.0.0.0:1004"}) == [50020, 50070, 50075]
    assert kept_ports(-64, {}) == []


def test_a_key_counts_as_set_if_each_namenode_has_it() -> None:
    keys = {"dfs.nameservices": "a,b", "dfs.namenode.http-address.a": "a:1"}
    keys |= {f"dfs.namenode.rpc-address.{name}": f"{name}:8020" for name in "ab"}
    assert 50070 in kept_ports(-63, keys)
    assert 50070 not in kept_ports(-63, keys | {"dfs.namenode.http-address.b": "b:1"})


def test_changes_depend_on_the_version_and_the_site_files() -> None:
    assert all(text in changes(-63, {}) for text in ("50090", "max-blocks", "acls.enabled"))
    assert "max-blocks" not in changes(-64, {})
    assert "acls.enabled is not set: its default was false, and is true" in changes(-64, {})
    assert "acls.enabled" not in changes(-64, {"dfs.namenode.acls.enabled": "false"})
    assert changes(-66, {}) == ""
