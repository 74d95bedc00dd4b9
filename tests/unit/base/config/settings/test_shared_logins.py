"""The settings with which servers share tokens and cookies."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.shared_logins import OF_HTTPFS, OF_KMS, SharedLogins
from hdfsd.base.errors import ConfigError, NotBuilt

TOKENS = OF_KMS.tokens.removesuffix("enable")


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({OF_KMS.secret: "com.example.Vault"}, "is not implemented: write file, random or zoo"),
        ({OF_KMS.secret: "zookeeper"}, "connection.string is not set"),
        ({OF_KMS.tokens: "true"}, "zkAuthType is not set"),
        (
            {OF_KMS.secret: "zookeeper", "hadoop.security.authentication": "kerberos"},
            "auth.type is not set",
        ),
        (
            {OF_KMS.tokens: "true", f"{TOKENS}zkConnectionString": "a", f"{TOKENS}zkAuthType": "x"},
            "write sasl or none",
        ),
    ],
)
def test_incomplete_settings_are_refused(keys: dict[str, str], message: str) -> None:
    with pytest.raises((ConfigError, NotBuilt), match=message):
        SharedLogins.of_service(Configuration.parse([], keys), OF_KMS)


def test_a_keytab_turns_sasl_on() -> None:
    own = {
        "connection.string": "a",
        "path": "/s",
        "kerberos.keytab": "/k",
        "kerberos.principal": "p",
    }
    keys = {f"{OF_KMS.secret}.zookeeper.{key}": text for key, text in own.items()}
    found = SharedLogins.of_service(
        Configuration.parse([], keys | {OF_KMS.secret: "zookeeper"}), OF_KMS
    )
    assert found is not None
    assert found.keytab is not None


def test_the_tokens_use_the_connection_of_the_signer() -> None:
    signer = "httpfs.authentication.signer.secret.provider"
    keys = {
        signer: "zookeeper",
        f"{signer}.zookeeper.connection.string": "a, b:1",
        f"{signer}.zookeeper.path": "/gw/secret",
        "httpfs.authentication.zk-dt-secret-manager.enable": "true",
    }
    conf = Configuration.parse([], keys)
    found = SharedLogins.of_service(conf, OF_HTTPFS)
    assert found is not None
    assert (found.quorum, found.secret_path) == ("a:2181,b:1", "/gw/secret")
    assert found.tokens_path == "/zkdtsm/ZKDTSMRoot"
    assert SharedLogins.of_service(conf, OF_KMS) is None
