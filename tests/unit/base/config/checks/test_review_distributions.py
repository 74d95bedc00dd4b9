"""The settings that Hadoop's distributions generate start hdfsd's daemons."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

import pytest

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.config.replicas.data_port import DataPortSecurity
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.protocol.security.kerberos.names import NameRules
from tests.support.distributions import site_of

SECURE = {
    "fs.defaultFS": "hdfs://node1:8020",
    "hadoop.security.authentication": "kerberos",
    "hadoop.security.authorization": "true",
    "dfs.block.access.token.enable": "true",
    "dfs.web.authentication.kerberos.principal": "HTTP/_HOST@EXAMPLE.COM",
}
INTERNAL = [
    f"dfs.{role}.kerberos.internal.spnego.principal"
    for role in ("namenode", "journalnode", "secondary.namenode")
]


def logins(principal: str, keytab: str) -> dict[str, str]:
    """Returns the keys of all daemons. `{}` stands for a daemon's abbreviation."""
    found = {}
    for role, short in zip(Role, ("nn", "dn", "jn", "nn"), strict=True):
        found[role.principal_key] = principal.format(short)
        found[role.keytab_key] = keytab.format(short)
    return found


SITES: Mapping[str, Mapping[str, str]] = {
    "Ambari": {
        **logins("{}/_HOST@EXAMPLE.COM", "/etc/security/keytabs/{}.service.keytab"),
        **dict.fromkeys(INTERNAL, "HTTP/_HOST@EXAMPLE.COM"),
        "dfs.web.authentication.kerberos.keytab": "/etc/security/keytabs/spnego.service.keytab",
        "hadoop.http.authentication.type": "kerberos",
        "hadoop.http.authentication.simple.anonymous.allowed": "true",
        "hadoop.http.authentication.kerberos.principal": "HTTP/_HOST@EXAMPLE.COM",
        "hadoop.http.authentication.kerberos.keytab": "/etc/security/keytabs/spnego.service.keytab",
        "hadoop.proxyuser.HTTP.groups": "hadoop",
        "hadoop.security.auth_to_local": "RULE:[1:$1@$0](hdfs-c1@EXAMPLE.COM)s/.*/hdfs/\n"
        "RULE:[1:$1@$0](.*@EXAMPLE.COM)s/@.*//\nRULE:[2:$1@$0](nn@EXAMPLE.COM)s/.*/hdfs/\nDEFAULT",
        "dfs.cluster.administrators": " hdfs",
        "dfs.datanode.address": "0.0.0.0:1019",
        "dfs.datanode.http.address": "0.0.0.0:1022",
        "nfs.kerberos.principal": "nfs/_HOST@EXAMPLE.COM",
    },
    "Bigtop": {
        **logins("hdfs/_HOST@EXAMPLE.COM", "/etc/hdfs.keytab"),
        "dfs.web.authentication.kerberos.keytab": "/etc/hdfs.keytab",
        "dfs.namenode.kerberos.https.principal": "host/_HOST@EXAMPLE.COM",
        "dfs.datanode.kerberos.https.principal": "host/_HOST@EXAMPLE.COM",
        "dfs.https.address": "node1:50475",
        "dfs.https.port": "50475",
        "dfs.datanode.data.dir.perm": "700",
        "dfs.datanode.address": "0.0.0.0:1004",
        "dfs.datanode.http.address": "0.0.0.0:1006",
    },
    "Cloudera": {
        **logins("hdfs/_HOST@EXAMPLE.COM", "hdfs.keytab"),
        **dict.fromkeys(INTERNAL, "HTTP/_HOST@EXAMPLE.COM"),
        "hadoop.security.auth_to_local": r"RULE:[1:$1@$0](.*@\QEXAMPLE.COM\E$)s/@\QEXAMPLE.COM\E$//"
        "\n"
        r"RULE:[2:$1@$0](.*@\QEXAMPLE.COM\E$)s/@\QEXAMPLE.COM\E$//",
        "hadoop.rpc.protection": "privacy",
        "hadoop.security.group.mapping": "org.apache.hadoop.security.ShellBasedUnixGroupsMapping",
        "hadoop.security.instrumentation.requires.admin": "false",
        "hadoop.http.filter.initializers": "org.apache.hadoop.security"
        ".HttpCrossOriginFilterInitializer,org.apache.hadoop.security"
        ".AuthenticationFilterInitializer",
        "hadoop.http.authentication.type": "kerberos",
        "hadoop.ssl.enabled": "true",
        "hadoop.ssl.require.client.cert": "false",
        "hadoop.ssl.keystores.factory.class": "org.apache.hadoop.security.ssl"
        ".FileBasedKeyStoresFactory",
        "dfs.http.policy": "HTTPS_ONLY",
        "dfs.data.transfer.protection": "privacy",
        "dfs.encrypt.data.transfer": "true",
        "dfs.encrypt.data.transfer.algorithm": "3des",
        "dfs.encrypt.data.transfer.cipher.suites": "AES/CTR/NoPadding",
        "dfs.encrypt.data.transfer.cipher.key.bitlength": "256",
    },
    "Stackable": {
        **logins("{}/hdfs.default.svc.cluster.local@EXAMPLE.COM", "/stackable/kerberos/keytab"),
        "dfs.journalnode.kerberos.internal.spnego.principal": "jn/hdfs.default.svc@EXAMPLE.COM",
        "dfs.journalnode.kerberos.principal.pattern": "jn/hdfs.default.svc@EXAMPLE.COM",
        "dfs.namenode.kerberos.principal.pattern": "nn/hdfs.default.svc@EXAMPLE.COM",
        "hadoop.kerberos.keytab.login.autorenewal.enabled": "true",
        "hadoop.user.group.static.mapping.overrides": "dr.who=;nn=;nm=;jn=;",
        "hadoop.rpc.protection": "privacy",
        "dfs.http.policy": "HTTPS_ONLY",
        "dfs.https.server.keystore.resource": "ssl-server.xml",
        "dfs.https.client.keystore.resource": "ssl-client.xml",
        "dfs.data.transfer.protection": "privacy",
        "dfs.encrypt.data.transfer": "true",
        "dfs.encrypt.data.transfer.cipher.suite": "AES/CTR/NoPadding",
    },
}
PLUG_INS = {
    "dfs.namenode.inode.attributes.provider.class": "org.apache.ranger.authorization.hadoop"
    ".RangerHdfsAuthorizer",
    "dfs.namenode.authorization.provider.class": "org.apache.sentry.hdfs"
    ".SentryAuthorizationProvider",
    "hadoop.security.group.mapping": "com.example.GroupsMapping",
    "hadoop.security.impersonation.provider.class": "com.example.Impersonation",
    "hadoop.security.saslproperties.resolver.class": "org.apache.hadoop.security"
    ".WhitelistBasedResolver",
    "hadoop.http.filter.initializers": "com.example.Filter",
}


def site(keys: Mapping[str, str]) -> Configuration:
    return Configuration.defaults().with_overrides({**SECURE, **keys})


@pytest.mark.parametrize("name", SITES)
def test_the_daemons_accept_the_settings(name: str, tmp_path: Path) -> None:
    conf = site({**site_of(name, tmp_path, "/run/hdfs"), **SITES[name]})
    for daemon in Daemon:
        found = review(conf, daemon)
        assert (found.refusals, found.ignored) == ((), ())
    NameNodeSettings.of_namenode(conf, "", "")
    datanode = DataNodeSettings.from_configuration(conf)
    DataPortSecurity.of_datanode(conf).check_ports(
        conf.value("dfs.datanode.address"), datanode.http
    )
    for role in Role:
        security = SecuritySettings.of_service(conf, role.principal_key, role.keytab_key, "")
        assert security.keytab is not None
        assert HttpAuthentication.of_daemon(conf, WebServer.OTHER, security.keytab.path).keytabs
    rules = NameRules(security.name_rules, keeps_realms=security.keeps_realms)
    assert rules.short_name("alice@EXAMPLE.COM", "EXAMPLE.COM") == "alice"


@pytest.mark.parametrize("key", PLUG_INS)
def test_java_plug_ins_are_refused_by_name(key: str) -> None:
    (refusal,) = review(site({**SITES["Ambari"], key: PLUG_INS[key]}), Daemon.NAMENODE).refusals
    assert refusal.startswith(f"{key}={PLUG_INS[key]} ")
