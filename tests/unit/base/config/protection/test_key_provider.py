from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.key_provider import KeyProviderSettings, servers_of
from hdfsd.base.errors import ConfigError, NotBuilt


def test_the_defaults_are_hadoops() -> None:
    assert KeyProviderSettings.from_configuration(Configuration.defaults()) == KeyProviderSettings(
        timeout_ms=60_000, pause_ms=100, pause_max_ms=2000
    )


def test_the_former_key_names_the_provider() -> None:
    conf = Configuration.parse([], {"dfs.encryption.key.provider.uri": " kms://http@a:1/kms "})
    assert KeyProviderSettings.from_configuration(conf).uri == "kms://http@a:1/kms"


@pytest.mark.parametrize(
    ("uri", "servers"),
    [
        ("kms://http@a:9600/kms", ("http://a:9600/kms/v1/",)),
        ("KMS://HTTPS@a;b.c:1/kms/", ("https://a:1/kms/v1/", "https://b.c:1/kms/v1/")),
        ("kms://https@[::1]/x/kms", ("https://[::1]/x/kms/v1/",)),
    ],
)
def test_a_uri_names_its_servers(uri: str, servers: tuple[str, ...]) -> None:
    assert servers_of(uri) == servers


@pytest.mark.parametrize(
    "uri",
    [
        "kms://a:9600/kms",
        "kms://ftp@a/kms",
        "kms://http@a:1;b:1/kms",
        "kms://http@a:70000/kms",
        "kms://http@a:1/kms,kms://http@b:1/kms",
        "a:9600",
    ],
)
def test_a_malformed_uri_is_refused(uri: str) -> None:
    with pytest.raises(ConfigError, match="write one URI of a KMS"):
        servers_of(uri)


def test_other_providers_are_refused() -> None:
    with pytest.raises(NotBuilt, match="run a KMS"):
        servers_of("jceks://file/keys.jceks")
