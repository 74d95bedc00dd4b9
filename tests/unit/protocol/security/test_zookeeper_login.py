from __future__ import annotations

import pytest

from hdfsd.base.config.protection.security import Keytab, SecuritySettings
from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.zookeeper_login import (
    DIGEST_MODULE,
    JAAS_PROPERTY,
    KERBEROS_MODULE,
    SECTION_PROPERTY,
    Password,
    jaas_path,
    login_in,
    misspelt_sections,
    server_principal,
    uses_canonical_host,
    uses_sasl,
)

KEYTAB = 'useKeyTab=true keyTab="${user.home}${/}nn.keytab" principal="nn/a@R"'
FROM_KEYTAB = SecuritySettings(kerberos=True, keytab=Keytab("/home/nn.keytab", "nn/a@R"))


def section(module: str, options: str, name: str = "Client") -> str:
    return f"{name} {{ {module} required {options}; }};"


@pytest.mark.parametrize(
    ("jaas", "expected"),
    [
        (section(KERBEROS_MODULE, KEYTAB), FROM_KEYTAB),
        (section(KERBEROS_MODULE, f"useTicketCache=true {KEYTAB}"), FROM_KEYTAB),
        (section(KERBEROS_MODULE, "useTicketCache=true"), SecuritySettings(kerberos=True)),
        (
            section(KERBEROS_MODULE, 'useKeyTab=true useTicketCache=true ticketCache="/c"'),
            SecuritySettings(kerberos=True, ticket_cache="/c"),
        ),
        (section(DIGEST_MODULE, 'username=hdfs password="a b"'), Password("hdfs", "a b")),
        (section(KERBEROS_MODULE, 'keyTab="${unset}"', "Server"), None),
    ],
)
def test_the_login_of_a_section(jaas: str, expected: object) -> None:
    assert login_in(jaas, {"user.home": "/home"}, None) == expected


@pytest.mark.parametrize(
    ("jaas", "message"),
    [
        (section(KERBEROS_MODULE, "", "Own"), "useKeyTab=true or useTicketCache=true"),
        (section(KERBEROS_MODULE, "useKeyTab=true", "Own"), "needs the option keyTab"),
        (section(KERBEROS_MODULE, KEYTAB, "Own"), "keyTab names a property that is not set"),
        (section(DIGEST_MODULE, "username=a", "Own"), "needs the option password"),
        (section("a.Plugin", "", "Own"), "can't load the Java class a.Plugin"),
        (section(KERBEROS_MODULE, KEYTAB), "there is no section Own"),
    ],
)
def test_an_unusable_section_is_refused(jaas: str, message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        login_in(jaas, {SECTION_PROPERTY: "Own"}, None)


@pytest.mark.parametrize("given", ["/a b", "=/a b", "file:/a%20b", "=file:///a b"])
def test_the_file_may_be_a_url(given: str) -> None:
    assert jaas_path({JAAS_PROPERTY: given}) == "/a b"


@pytest.mark.parametrize(
    ("properties", "expected"),
    [
        ({}, "zookeeper/zk1@"),
        ({"zookeeper.sasl.client.username": "zk", "zookeeper.server.realm": "R"}, "zk/zk1@R"),
        ({"zookeeper.server.principal": "zk/all"}, "zk/all@"),
        ({"zookeeper.server.principal": "zk/all@A", "zookeeper.server.realm": "B"}, "zk/all@A"),
    ],
)
def test_the_principal_of_a_server(properties: dict[str, str], expected: str) -> None:
    assert server_principal(properties, "ZK1") == expected


def test_switches() -> None:
    assert uses_sasl({})
    assert not uses_sasl({"zookeeper.sasl.client": "FALSE"})
    with pytest.raises(ConfigError, match="true or false"):
        uses_sasl({"zookeeper.sasl.client": "no"})
    assert uses_canonical_host({})
    assert not uses_canonical_host({"zookeeper.sasl.client.canonicalize.hostname": "false"})


def test_a_section_in_another_letter_case_is_found() -> None:
    jaas = "".join(section(DIGEST_MODULE, "", name) for name in ("client", "Client", "Server"))
    assert misspelt_sections(jaas) == ["client"]
