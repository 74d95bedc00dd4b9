"""Java properties about protection are obeyed, refused or named in a warning."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection import ldap
from hdfsd.base.config.protection.java_protections import SECURE, zookeeper_tls
from hdfsd.base.config.protection.tls import (
    TLS_VERSIONS,
    ClientTlsSettings,
    KeyFile,
    ServerTlsSettings,
)
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import properties_of
from hdfsd.io.security.tls_stores import client_context
from tests.support.certificates import authority
from tests.support.java_options import TRUSTED_WITHOUT_STORE


def tls(properties: dict[str, str], *stores: KeyFile) -> ClientTlsSettings:
    found = zookeeper_tls({SECURE: "true", **properties}, lambda path: f"in {path}", *stores)
    assert found is not None
    return found


def test_zookeeper_has_tls_by_the_property_or_by_hadoops_keys() -> None:
    assert zookeeper_tls({"zookeeper.ssl.trustStore.location": "/t"}, str) is None
    of_keys = KeyFile("hadoop.zk.ssl.truststore", "/keys", "")
    given = {SECURE: "false", "zookeeper.ssl.trustStore.location": "/t"}
    assert tls(given, of_keys).truststore == of_keys
    with pytest.raises(ConfigError, match="write true or false"):
        tls({SECURE: "yes"})


def test_stores_names_and_versions_for_zookeeper() -> None:
    found = tls(
        {
            "javax.net.ssl.trustStore": "/java",
            "zookeeper.ssl.keyStore.location": "/own",
            "zookeeper.ssl.keyStore.passwordPath": "/file",
            "zookeeper.ssl.hostnameVerification": "false",
            "zookeeper.ssl.enabledProtocols": "TLSv1.1,TLSv1.3",
        }
    )
    assert found.truststore == KeyFile("javax.net.ssl.trustStore", "/java", "")
    assert found.keystore == KeyFile("zookeeper.ssl.keyStore", "/own", "in /file")
    assert (found.verifier, found.versions) == ("ALLOW_ALL", ("TLSv1.3",))
    assert tls({}).verifier == "DEFAULT"
    with pytest.raises(ConfigError, match=r"zookeeper\.ssl\.protocol=TLSv1:"):
        tls({"zookeeper.ssl.protocol": "TLSv1"})


def test_https_clients_trust_the_store_of_the_java_process() -> None:
    site = Configuration.parse([], properties={"javax.net.ssl.trustStore": "/java"})
    found = ClientTlsSettings.from_configuration(site, Configuration.defaults(), lambda *_: "")
    assert found.also_trusted == KeyFile("javax.net.ssl.trustStore", "/java", "")


@pytest.mark.parametrize(("name", "count"), [("java.pem", 2), ("missing.jks", 1)])
def test_javas_store_leaves_the_authorities_of_the_system_trusted(
    name: str, count: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for file in ("system.pem", "java.pem"):
        (tmp_path / file).write_bytes(authority(file).certificate_pem())
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "system.pem"))
    site = Configuration.parse([], properties={"javax.net.ssl.trustStore": str(tmp_path / name)})
    found = ClientTlsSettings.from_configuration(site, Configuration.defaults(), lambda *_: "")
    assert client_context(found).cert_store_stats()["x509"] == count


@pytest.mark.parametrize(("options", "count"), TRUSTED_WITHOUT_STORE.items())
def test_a_missing_store_gives_way_only_where_it_does_in_java(
    options: str, count: int | None, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "system.pem").write_bytes(authority("system").certificate_pem())
    monkeypatch.setenv("SSL_CERT_FILE", str(tmp_path / "system.pem"))
    settings = tls(properties_of({"JAVA_TOOL_OPTIONS": options}, ["JAVA_TOOL_OPTIONS"]))
    if count is None:
        with pytest.raises(ConfigError, match="=/no/such/store in JAVA_TOOL_OPTIONS: can't be"):
            client_context(settings)
    else:
        assert client_context(settings).cert_store_stats()["x509"] == count


def test_a_store_that_disappears_later_does_not_give_way(tmp_path: Path) -> None:
    (store := tmp_path / "own.pem").write_bytes(authority("own").certificate_pem())
    settings = tls({"javax.net.ssl.trustStore": str(store)})
    assert client_context(settings).cert_store_stats()["x509"] == 1
    store.unlink()
    with pytest.raises(ConfigError, match="can't be read"):
        client_context(settings)


POLICY = "dfs.http.policy"
HDFS = {"namenode", "datanode", "journalnode", "secondarynamenode"}
UNUSED_TLS = {
    POLICY: "HTTP_ONLY",
    "hadoop.ssl.server.conf": "ssl-server.xml",
    "dfs.namenode.https-address": "nn:9871",
    "fs.s3a.endpoint": "https://objects",
}
LDAPS = {"hadoop.security.group.mapping.ldap.url": "ldaps://directory"}
KMS = {"dfs.encryption.key.provider.uri": "kms://https@kms:9600/kms"}
ZOOKEEPER_TLS = {"hadoop.zk.ssl.enabled": "true"}
SHARED_TOKENS = {"hadoop.kms.authentication.zk-dt-secret-manager.enable": "true"}


@pytest.mark.parametrize(
    ("name", "keys", "stopped"),
    [
        ("com.sun.net.ssl.checkRevocation", UNUSED_TLS, set()),
        ("jdk.tls.server.cipherSuites", {POLICY: "HTTP_AND_HTTPS"}, HDFS),
        ("jdk.tls.server.cipherSuites", {"httpfs.ssl.enabled": "true", **LDAPS}, {"httpfs"}),
        ("jdk.tls.client.cipherSuites", LDAPS, set(Daemon)),
        ("https.cipherSuites", {POLICY: "HTTP_AND_HTTPS", **LDAPS}, set()),
        ("https.cipherSuites", {POLICY: "HTTPS_ONLY"}, {*HDFS, "zkfc"}),
        ("https.cipherSuites", KMS, {"namenode", "datanode", "httpfs", "s3"}),
        ("zookeeper.ssl.crl", {POLICY: "HTTPS_ONLY"}, set()),
        ("zookeeper.ssl.crl", ZOOKEEPER_TLS, {"zkfc"}),
        ("jdk.tls.client.cipherSuites", ZOOKEEPER_TLS, {"zkfc"}),
        ("zookeeper.ssl.ocsp", ZOOKEEPER_TLS | SHARED_TOKENS, {"zkfc", "httpfs", "kms"}),
        ("https.protocols", {POLICY: "HTTPS_ONLY"}, set()),
    ],
)
def test_a_property_stops_only_the_daemons_that_use_what_it_protects(
    name: str, keys: dict[str, str], stopped: set[str]
) -> None:
    conf = Configuration.parse([], keys, environment={"HADOOP_OPTS": f"-D{name}=true"})
    assert {one for one in Daemon if name in str(review(conf, one).refusals)} == stopped
    is_ignored = f"the Java property {name}" in review(conf, Daemon.NAMENODE).ignored
    assert is_ignored == ("namenode" not in stopped)


@pytest.mark.parametrize(
    ("name", "limited"),
    [
        ("https.protocols", {"https"}),
        ("jdk.tls.client.protocols", {"https", "ldap", "zookeeper"}),
        ("jdk.tls.server.protocols", {"server"}),
    ],
)
def test_javas_lists_of_versions_are_obeyed(name: str, limited: set[str]) -> None:
    def versions(listed: str) -> dict[str, tuple[str, ...]]:
        site = Configuration.parse([], properties={name: listed})
        ssl = Configuration.parse([], {"ssl.server.keystore.location": "/own"})
        server = ServerTlsSettings.from_configuration(site, ssl, WebServer.OTHER, lambda *_: "word")
        return {
            "server": server.versions,
            "https": ClientTlsSettings.from_configuration(site, ssl, lambda *_: "").versions,
            "ldap": ldap.java_versions(site),
            "zookeeper": tls({name: listed}).versions,
        }

    assert {use for use, found in versions("TLSv1.3").items() if found == ("TLSv1.3",)} == limited
    assert set(versions("TLSv1.1,TLSv1.2").values()) == {TLS_VERSIONS}


def test_a_missing_protection_stops_the_daemons_that_have_it_until_it_is_accepted() -> None:
    options = f"-D{SECURE}=true -Dzookeeper.ssl.crl=true -Dzookeeper.ssl.ocsp=false"
    conf = Configuration.parse([], environment={"HDFS_ZKFC_OPTS": options})
    (refusal,) = review(conf, Daemon.FAILOVER).refusals
    assert "zookeeper.ssl.crl is not implemented: revoked certificates" in refusal
    assert not review(conf, Daemon.NAMENODE).refusals
    accepting = conf.with_overrides({"hdfsd.unprotected.accepted": "zookeeper.ssl.crl"})
    found = review(accepting, Daemon.FAILOVER)
    assert (found.refusals, len(found.accepted)) == ((), 1)


def test_other_properties_about_protection_are_named_without_their_values() -> None:
    options = "-Djavax.net.ssl.keyStoreProvider=hush -Dhttps.protocols=TLSv1.2 -Dother=1"
    conf = Configuration.parse([], environment={"HADOOP_OPTS": options})
    found = review(conf, Daemon.DATANODE)
    assert found.ignored == ("the Java property javax.net.ssl.keyStoreProvider",)
    assert not found.refusals
    assert "hush" not in str(found)
