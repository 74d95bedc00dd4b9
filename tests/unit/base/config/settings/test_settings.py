"""Settings that every daemon refuses; the error names the key and the remedy."""

from __future__ import annotations

from typing import Any

import pytest

from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError, NotBuilt
from tests.support.ha_settings import nowhere, parse

REFUSED: list[tuple[Any, dict[str, str], type[Exception], str]] = [
    ("nn", {"dfs.checksum.type": "MD5"}, ConfigError, "write CRC32C, CRC32 or NULL"),
    ("nn", {"dfs.namenode.name.dir": ","}, ConfigError, "at least one directory"),
    ("nn", {"dfs.namenode.name.dir": "s3://b/d"}, NotBuilt, "scheme 's3' are not implemented"),
    ("nn", {"dfs.namenode.list.cache.pools.num.responses": "0"}, ConfigError, "at least 1"),
    ("nn", {"dfs.blocksize": "huge"}, ConfigError, "dfs.blocksize='huge'"),
    ("nn", {"fs.permissions.umask-mode": "u=all"}, ConfigError, "an octal umask"),
    ("dn", {"dfs.datanode.data.dir": "[TAPE]/d"}, ConfigError, "a storage type of DISK"),
    ("dn", {"dfs.datanode.data.dir.perm": "rwx"}, ConfigError, "an octal mode"),
    ("zk", {"hdfsd.ha.graceful-fence.connect.timeout.ms": "0"}, ConfigError, "at least 1 ms"),
    ("zk", {"ha.zookeeper.quorum": "z", "ha.zookeeper.parent-znode": "x"}, ConfigError, "absolute"),
]


@pytest.mark.parametrize(("kind", "values", "error", "cause"), REFUSED)
def test_what_is_refused(
    kind: str, values: dict[str, str], error: type[Exception], cause: str
) -> None:
    conf = parse(values)
    with pytest.raises(error, match=cause) as caught:
        if kind == "nn":
            NameNodeSettings.from_configuration(conf, nowhere)
        elif kind == "dn":
            DataNodeSettings.from_configuration(conf)
        else:
            FailoverSettings.from_configuration(conf, nowhere)
    key, value = list(values.items())[-1]
    assert key in str(caught.value) or value in str(caught.value)
