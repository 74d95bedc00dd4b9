"""The files of a configuration directory that count as secrets."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.backup.site_secrets import holds_secret, looks_secret, named_secrets

INCLUDE = '<include xmlns="http://www.w3.org/2001/XInclude" href="other.xml"/>'


def site(key: str, value: str, encoding: str = "utf-8") -> bytes:
    setting = f"<property><name>{key}</name><value>{value}</value></property>"
    return f"<configuration>{INCLUDE}{setting}</configuration>".encode(encoding)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize(
    "key",
    [
        *("ssl.server.keystore.password", "fs.s3a.secret.key", "ha.zookeeper.auth.ns1"),
        *("fs.azure.account.key.acme.dfs.core.windows.net", "fs.azure.sas.logs.acme.net"),
        *("fs.s3n.awsSecretAccessKey", "fs.gs.auth.service.account.private.key"),
        *("dfs.webhdfs.oauth2.credential", "dfs.webhdfs.oauth2.refresh.token"),
    ],
)
def test_a_site_file_that_sets_a_secret(key: str, encoding: str) -> None:
    assert holds_secret("any.xml", site(key, "x", encoding))


def test_a_site_file_with_a_password_in_a_uri() -> None:
    assert holds_secret("any.xml", site("fs.defaultFS", "s3n://id:word@bucket"))


@pytest.mark.parametrize("encoding", ["utf-8", "utf-16"])
@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("hadoop.security.group.mapping.ldap.bind.password.file", " /etc/hadoop/x.txt "),
        ("hadoop.security.credstore.java-keystore-provider.password-file", "x.txt"),
        ("httpfs.authentication.signature.secret.file", "${httpfs.config.dir}/x.txt"),
        ("hadoop.token.files", "/first, /etc/hadoop/x.txt"),
        ("ssl.server.keystore.location", "/etc/hadoop/x.txt"),
    ],
)
def test_a_file_that_a_setting_names(key: str, value: str, encoding: str) -> None:
    content = site(key, value, encoding)
    assert "x.txt" in named_secrets(Configuration.defaults(), {"any.xml": content})
    assert "x.txt" in named_secrets(Configuration.parse([], {key: value}), {})
    assert not holds_secret("any.xml", content)


@pytest.mark.parametrize("value", ["${my.file}", "${env.MY_FILE}"])
def test_a_variable_may_hold_the_name_of_the_file(value: str) -> None:
    key = "hadoop.http.authentication.signature.secret.file"
    conf = Configuration.parse([], {"my.file": "/a/x.txt"}, environment={"MY_FILE": "/a/x.txt"})
    assert "x.txt" in named_secrets(conf, {"any.xml": site(key, value)})
    assert "x.txt" in named_secrets(conf.with_overrides({key: value}), {})


def test_stores_and_tokens_need_no_setting() -> None:
    assert holds_secret("credentials.JCEKS", b"")
    assert looks_secret("httpfs-signature.secret", b"x")
    assert looks_secret("job", b"HDTS\0")


def test_ordinary_files_are_no_secrets() -> None:
    files = {
        "hdfs-site.xml": site("dfs.hosts", "hosts"),
        "core-site.xml": site("dfs.https.server.keystore.resource", "ssl-server.xml"),
        "hosts": b"dn1\xff\n",
    }
    assert not named_secrets(Configuration.defaults(), files)
    assert not any(holds_secret(*one) or looks_secret(*one) for one in files.items())
