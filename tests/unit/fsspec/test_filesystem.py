"""The behaviour of the fsspec file system before it reaches a cluster."""

from __future__ import annotations

import pickle
import socket
from pathlib import Path
from typing import Any

import fsspec
import pytest

from hdfsd.fsspec import HdfsdFileSystem
from tests.support.real.deployments import write_keys

HA = {
    "fs.defaultFS": "hdfs://ns",
    "dfs.nameservices": "ns",
    "dfs.ha.namenodes.ns": "nn1,nn2",
    "dfs.namenode.rpc-address.ns.nn1": "h1:8020",
    "dfs.namenode.rpc-address.ns.nn2": "h2:8020",
}


@pytest.fixture(autouse=True)
def no_site_files(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    monkeypatch.setattr(HdfsdFileSystem, "_cache", {})


def test_only_the_scheme_hdfsd_is_registered() -> None:
    assert fsspec.get_filesystem_class("hdfsd") is HdfsdFileSystem
    assert fsspec.get_filesystem_class("hdfs") is not HdfsdFileSystem


def test_an_instance_accepts_only_urls_of_its_own_cluster_and_user() -> None:
    fs = HdfsdFileSystem(settings=HA, user="bob")
    for url in ("/a", "hdfsd:///a", "hdfsd://bob@ns/a", "hdfs://ns/a", "hdfsd://h2/a", "../../a"):
        assert fs.unstrip_protocol(url) == "hdfsd://ns/a"
    assert fs.unstrip_protocol("a") == "hdfsd://ns/user/bob/a"
    for url in ("hdfsd://other/a", "hdfsd://h1:1/a", "hdfsd://eve@ns/a", "file:///a"):
        with pytest.raises(ValueError, match="Wrong FS"):
            fs.unstrip_protocol(url)


def test_the_default_port_and_zero_leave_a_nameservice_what_it_is() -> None:
    def hosts(*place: Any, **keys: str) -> list[str]:
        return sorted(map(str, HdfsdFileSystem(*place, settings=HA | keys)._namenodes))

    both = ["h1:8020", "h2:8020"]
    assert hosts("ns", 8020) == hosts("ns", 0) == hosts("ns:0") == hosts(None, 0) == both
    assert hosts(**{"fs.defaultFS": "hdfs://ns:8020"}) == both
    assert (hosts("h1", 0), hosts("ns", 9000)) == (["h1:8020"], ["ns:9000"])
    assert hosts("ns", 8020, **{"dfs.namenode.rpc-address.ns.nn1": "ns:8020"}) == ["ns:8020"]
    assert HdfsdFileSystem(settings=HA).unstrip_protocol("hdfs://ns:8020/a") == "hdfsd://ns/a"


def test_the_instance_cache_follows_the_environment(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in ("one", "two"):
        directory = write_keys(tmp_path / name, {"fs.defaultFS": f"hdfs://{name}:1"})
        monkeypatch.setenv("HADOOP_CONF_DIR", str(directory))
        assert fsspec.filesystem("hdfsd") is fsspec.filesystem("hdfsd")
        assert fsspec.filesystem("hdfsd").unstrip_protocol("/") == f"hdfsd://{name}:1/"


def test_pickle_and_json_keep_the_options() -> None:
    fs = HdfsdFileSystem(settings=HA, user="bob", skip_instance_cache=True)
    for copy in (pickle.loads(pickle.dumps(fs)), HdfsdFileSystem.from_json(fs.to_json())):
        assert copy.unstrip_protocol("a") == "hdfsd://ns/user/bob/a"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({}, "fs.defaultFS is file:///, which names no HDFS cluster"),
        ({"conf_dir": "/no/such"}, "conf_dir=/no/such: no such directory"),
        ({"host": "h", "port": "x"}, "h:x"),
        ({"host": "h", "replication": "many"}, "dfs.replication"),
    ],
)
def test_unusable_options_are_refused_at_once(options: dict[str, Any], message: str) -> None:
    with pytest.raises(ValueError, match=message):
        HdfsdFileSystem(**options)


def test_the_common_options_of_fsspec_are_accepted() -> None:
    cache = {"use_listings_cache": True, "listings_expiry_time": 5, "max_paths": 9}
    fs, path = fsspec.url_to_fs(
        "hdfsd://h:1/grid.zarr", asynchronous=True, loop=None, batch_size=4, **cache
    )
    assert (path, fs.async_impl) == ("/grid.zarr", False)
    with pytest.raises(TypeError, match="replicaton"):
        fsspec.filesystem("hdfsd", host="h", replicaton=1)


def test_an_unreachable_cluster_is_not_taken_for_an_empty_one() -> None:
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        settings = {"ipc.client.connect.max.retries": 0}
        with HdfsdFileSystem(*closed.getsockname(), settings=settings) as fs:
            for ask in (fs.exists, fs.isdir, fs.isfile, fs.find, fs.glob):
                with pytest.raises(ConnectionRefusedError):
                    ask("/a*")
            with pytest.raises(ConnectionRefusedError):
                list(fs.walk("/a"))
