from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.locks import (
    ETCD_KEY,
    KUBERNETES_KEY,
    lease_settings,
    session_timeout_ms,
)
from hdfsd.base.errors import ConfigError


def test_etcd_replaces_the_file_lock() -> None:
    conf = Configuration.parse(
        [], {ETCD_KEY: "http://a, http://[::1]:5/", "hdfsd.ha.lock.dir": "/d"}
    )
    found = lease_settings(conf, "ns")
    assert found is not None
    assert (found.servers, session_timeout_ms(conf)) == (
        ("http://a:2379", "http://[::1]:5"),
        10_000,
    )


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ({ETCD_KEY: "http://a", "ha.zookeeper.quorum": "a:1"}, "keep only one"),
        ({ETCD_KEY: "a:2379"}, "https://HOST:2379"),
        ({ETCD_KEY: "http://a,https://b"}, "for all"),
        ({ETCD_KEY: "http://u:secret@a"}, "a URL with a user"),
        ({ETCD_KEY: "https://a"}, "truststore.location is not set"),
        ({ETCD_KEY: "http://a", "hdfsd.ha.etcd.keystore.location": "/k"}, "has no TLS"),
        ({ETCD_KEY: "http://a", "hdfsd.ha.etcd.password": "secret"}, "name the user"),
        ({ETCD_KEY: "http://a", "hdfsd.ha.lease.duration": "2500"}, "whole seconds"),
        ({KUBERNETES_KEY: "true", "hdfsd.ha.kubernetes.api-servers": "http://a"}, "a token"),
        ({KUBERNETES_KEY: "true", "hdfsd.ha.kubernetes.lease.prefix": "A/b"}, "lower-case"),
    ],
)
def test_wrong_settings_are_refused(keys: dict[str, str], said: str) -> None:
    with pytest.raises(ConfigError, match=said) as error:
        lease_settings(Configuration.parse([], keys), "ns")
    assert "secret" not in str(error.value)
