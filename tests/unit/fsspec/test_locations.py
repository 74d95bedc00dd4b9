"""How URLs and options name a cluster and a path."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.fsspec.locations import authority_of, options_of, split, table_of


@pytest.mark.parametrize(
    ("text", "path", "options"),
    [
        ("hdfsd:///a/b/", "/a/b", {}),
        ("hdfsd://", "/", {}),
        ("", "/", {}),
        ("//a/./b/../c", "/a/c", {}),
        ("a/b", "a/b", {}),
        ("HDFSD://ns", "/", {"host": "ns"}),
        ("hdfs://My_Ns/a#b?c%20 d", "/a#b?c%20 d", {"host": "My_Ns"}),
        ("hdfsd://bob@h:9000/a@b", "/a@b", {"host": "h", "port": 9000, "user": "bob"}),
        ("hdfsd://[::1]:9000/a", "/a", {"host": "[::1]", "port": 9000}),
        ("hdfsd://[::1]/a", "/a", {"host": "[::1]"}),
    ],
)
def test_a_url_is_split_without_decoding(text: str, path: str, options: dict[str, object]) -> None:
    assert split(text)[2] == path
    assert options_of(text) == options


def test_another_scheme_is_refused() -> None:
    with pytest.raises(ValueError, match="Wrong FS: s3://bucket/a"):
        split("s3://bucket/a")


def test_the_host_takes_precedence_over_the_default_file_system() -> None:
    assert authority_of(None, None, "hdfs://ns/") == "ns"
    assert authority_of(None, None, "h:8020") == "h:8020"
    assert authority_of("h", "9000", "hdfs://ns") == "h:9000"
    assert authority_of("other", None, "file:///") == "other"


@pytest.mark.parametrize("default_fs", ["file:///", "webhdfs://ns", "hdfs:///"])
def test_a_default_that_is_no_cluster_is_refused(default_fs: str) -> None:
    with pytest.raises(ConfigError, match="names no HDFS cluster: set HADOOP_CONF_DIR"):
        authority_of(None, None, default_fs)


@pytest.mark.parametrize(
    ("host", "port", "default_fs", "found"),
    [
        (None, None, "viewfs://fed", ("fed", "/fed")),
        (None, None, "viewfs:///", ("", "/default")),
        (None, None, "viewfs://ns", ("", "/ns")),
        ("fed", None, "hdfs://ns", ("fed", "/fed")),
        ("fed", 8020, "viewfs://fed", None),
        ("ns", None, "viewfs://ns", None),
        ("host", None, "viewfs://fed", None),
        (None, None, "hdfs://fed", None),
    ],
)
def test_the_choice_of_a_mount_table(
    host: str | None, port: int | None, default_fs: str, found: tuple[str, str] | None
) -> None:
    keys = {f"fs.viewfs.mounttable.{n}.link./{n}": "hdfs://ns/" for n in ("fed", "default", "ns")}
    conf = Configuration.parse([], keys | {"dfs.nameservices": "ns"})
    chosen = table_of(conf, host, port, default_fs)
    assert (chosen and (chosen[0], *chosen[1].links)) == found


def test_a_port_needs_a_host() -> None:
    with pytest.raises(ConfigError, match="port=9000 needs a host"):
        authority_of(None, 9000, "hdfs://ns")
