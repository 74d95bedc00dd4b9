from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.base.ids import Address
from hdfsd.protocol.kms.settings import STORE_KEY, TYPE_KEY, KmsSettings


def settings_of(keys: dict[str, str]) -> KmsSettings:
    conf = Configuration.parse([], keys, properties={"user.home": "/home/kms"})
    return KmsSettings.from_configuration(conf)


def test_the_defaults_are_hadoops() -> None:
    settings = settings_of({})
    assert settings.http == Address("0.0.0.0", 9600)
    assert settings.store_path == "/home/kms/kms.keystore"
    assert settings.token_max_lifetime_ms == 7 * 86_400_000
    assert not settings.kerberos


@pytest.mark.parametrize("uri", ["jceks://file@/a/b", "jceks://file/a/b", "localjceks://file/a/b"])
def test_the_store_is_a_local_file(uri: str) -> None:
    assert settings_of({STORE_KEY: uri}).store_path == "/a/b"


@pytest.mark.parametrize("uri", ["jceks://hdfs@nn/keys", "dbks://http@localhost:9292/kms"])
def test_other_stores_are_refused(uri: str) -> None:
    with pytest.raises(NotBuilt, match="only in a local file"):
        settings_of({STORE_KEY: uri})


@pytest.mark.parametrize(
    ("key", "value"),
    [(TYPE_KEY, "org.example.Handler"), (STORE_KEY, "/a/b"), ("hadoop.kms.http.port", "70000")],
)
def test_a_bad_value_names_its_key(key: str, value: str) -> None:
    with pytest.raises(ConfigError, match=key):
        settings_of({key: value})
