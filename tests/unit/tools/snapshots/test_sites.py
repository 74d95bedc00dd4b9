"""The file systems that a run without arguments covers."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration, SetProperty
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.client.fs.mount_table import MountTable
from hdfsd.tools.snapshots.sites import INTERNAL, mounted_within, site_roots

SERVICES = {"dfs.nameservices": "a,b,c"} | {
    f"dfs.namenode.rpc-address.{name}": f"host-{name}:8020" for name in "abc"
}
TABLE = {
    f"fs.viewfs.mounttable.t.{key}": target
    for key, target in {
        "link./x/one": "hdfs://b/1",
        "link./x/two": "hdfs://far:8020/2",
        "link./tmp": "file:///tmp",
        "linkFallback": "hdfs://b/rest",
    }.items()
}


def site(values: dict[str, str], source: str = "hdfs-site.xml") -> Configuration:
    return Configuration({key: SetProperty(text, False, source) for key, text in values.items()})


def roots(conf: Configuration) -> str:
    found = site_roots(conf, ClientSettings.from_configuration(conf))
    return " ".join(uri.removeprefix("hdfs://").removesuffix("/") or "/" for uri in found)


@pytest.mark.parametrize(
    ("default", "internal", "expected"),
    [
        ("hdfs://b", "", "b a c"),
        ("hdfs://b:8020", "", "b:8020 a c"),
        ("hdfs://host-b", "", "host-b a c"),
        ("hdfs://a", "a,b", "a b"),
        ("hdfs://c", "a", "c a"),
        ("file:///", "", "a b c"),
        ("viewfs://t", "", "b far:8020 a c"),
        ("viewfs://t", "a,b", "a b"),
    ],
)
def test_the_roots_of_a_federation(default: str, internal: str, expected: str) -> None:
    assert roots(site(SERVICES | TABLE | {"fs.defaultFS": default, INTERNAL: internal})) == expected


def test_a_single_file_system() -> None:
    assert roots(site({"fs.defaultFS": "hdfs://host:9000"})) == "host:9000"
    assert roots(site({})) == "/"
    assert roots(site(SERVICES | {"fs.defaultFS": "hdfs://b"}, "-D")) == "/"


def test_the_directories_behind_a_path_of_a_mount_table() -> None:
    table = MountTable.of_authority(site(TABLE), "t")
    assert mounted_within(table, "/x") == ["hdfs://b/rest/x", "hdfs://b/1", "hdfs://far:8020/2"]
    assert mounted_within(table, "/x/one/sub") == ["hdfs://b/1/sub"]
    assert mounted_within(table, "/tmp") == []
