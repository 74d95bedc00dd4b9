"""Value types shared by the settings of several daemons."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    directory_mode,
    directory_of,
    fencing_methods,
    protected_directories,
    umask_of,
)
from hdfsd.base.errors import ConfigError


def test_directories() -> None:
    assert directory_of("/d") == "/d"
    assert directory_of("file:/d") == "/d"
    assert directory_of("file:///a%20b") == "/a b"


@pytest.mark.parametrize("path", ["data", "hdfs://ns/data", "/.reserved/raw/data"])
def test_protected_directories_that_would_protect_nothing(path: str) -> None:
    key = "fs.protected.directories"
    assert protected_directories(Configuration.parse([], {key: "/b/, /a//c,/"})) == (
        "/",
        "/a/c",
        "/b",
    )
    with pytest.raises(ConfigError, match=f"{key}='/ok,{path}'.*absolute paths such as /data"):
        protected_directories(Configuration.parse([], {key: f"/ok,{path}"}))


def test_fencing_and_umask_of_nothing() -> None:
    conf = Configuration.parse([])
    assert fencing_methods(conf) == ()
    assert umask_of(conf) == 0o022
    assert umask_of(Configuration.parse([], {"fs.permissions.umask-mode": "077"})) == 0o077


UMASKS = [
    ("u=rwx,g=rx,o=", 0o027),
    ("u=rwx, g=rx, o=,", 0o027),
    ("u=rwx", 0o077),
    ("a+rx,u+rwx", 0o022),
    ("=r", 0o333),
    ("ug=rwx,g-w", 0o077),
    ("+00027", 0o027),
]


@pytest.mark.parametrize(("text", "umask"), UMASKS)
def test_symbolic_umasks_and_modes(text: str, umask: int) -> None:
    assert umask_of(Configuration.parse([], {"fs.permissions.umask-mode": text})) == umask
    if not text[-1].isdigit():
        key = "dfs.datanode.data.dir.perm"
        assert directory_mode(Configuration.parse([], {key: text}), key) == 0o777 - umask


@pytest.mark.parametrize("text", ["u=rwx g=rx", "rwxr-x---", "U=RWX", "o=t", ",", "089"])
def test_a_umask_in_another_form_is_refused(text: str) -> None:
    with pytest.raises(ConfigError, match="such as u=rwx,g=rx,o="):
        umask_of(Configuration.parse([], {"fs.permissions.umask-mode": text}))
