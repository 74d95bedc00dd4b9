"""Tables of configuration keys."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.keys import DEFAULTS, DEPRECATED


def test_present_names_are_not_deprecated() -> None:
    assert not set(DEPRECATED.values()) & set(DEPRECATED)
    assert set(DEFAULTS) & set(DEPRECATED) <= {"io.bytes.per.checksum"}


def test_defaults_that_people_rely_on() -> None:
    conf = Configuration.parse([])
    expected = {
        "dfs.blocksize": "134217728",
        "dfs.replication": "3",
        "dfs.heartbeat.interval": "3",
        "ha.zookeeper.parent-znode": "/hadoop-ha",
        "dfs.permissions.superusergroup": "supergroup",
        "dfs.namenode.name.dir": "file:///tmp/hadoop-hdfs/dfs/name",
    }
    assert {key: conf.get(key) for key in expected} == expected


def test_every_default_can_be_substituted() -> None:
    conf = Configuration.parse([])
    left = {key for key in DEFAULTS if "${" in (conf.get(key) or "") and "kerberos" not in key}
    at_home = {"hadoop.http.authentication.signature.secret.file", "hadoop.kms.key.provider.uri"}
    assert left <= at_home, "they need user.home"
