"""`register_hdfs` changes a registry of the whole process, so it is tested in a child."""

from __future__ import annotations

import subprocess
import sys

from hdfsd.fsspec import HdfsdFileSystem

PROGRAM = """
import pickle, fsspec
from hdfsd.fsspec import HdfsdFileSystem, register_hdfs

assert not issubclass(fsspec.get_filesystem_class("hdfs"), HdfsdFileSystem)
register_hdfs()
register_hdfs()
for scheme in "hdfs", "hdfsd":
    fs, path = fsspec.url_to_fs(f"{scheme}://ann@127.0.0.1:1/a#b")
    assert isinstance(fs, HdfsdFileSystem)
    print(fs.user, pickle.loads(pickle.dumps(fs)).unstrip_protocol(path))
"""


def test_pyarrows_name_for_the_default_file_system() -> None:
    with HdfsdFileSystem("default", 0, settings={"fs.defaultFS": "hdfs://127.0.0.1:1"}) as fs:
        assert fs.unstrip_protocol("/a") == "hdfsd://127.0.0.1:1/a"


def test_only_the_call_replaces_pyarrow_and_urls_keep_their_scheme() -> None:
    printed = subprocess.check_output([sys.executable, "-c", PROGRAM], text=True)
    assert printed == "ann hdfs://127.0.0.1:1/a#b\nann hdfsd://127.0.0.1:1/a#b\n"
