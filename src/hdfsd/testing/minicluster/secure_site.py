"""Core. The principals of a secure local cluster, and the settings that it has in addition.

Every function returns no settings for a cluster without security.
"""

from __future__ import annotations

from hdfsd.base.config.protection.security import KRB5_CONF_KEY, Protection, Role
from hdfsd.base.errors import ConfigError
from hdfsd.testing.minicluster.exposure import HOST
from hdfsd.testing.minicluster.layout import ClusterPlan

REALM = "HDFSD.TEST"
SUPERUSER = "hdfs"
"""The user of the daemons, who also has a principal of that name."""
USERS = ("alice", "bob", SUPERUSER)
SERVICE_HOST = "localhost"
"""The host in the daemons' principals at every address. `_HOST` would depend on reverse DNS."""
DAEMONS = {Role.NAMENODE: "nn", Role.DATANODE: "dn", Role.JOURNALNODE: "jn", Role.SECONDARY: "sn"}
SERVICES = (*DAEMONS.values(), "httpfs", "zookeeper")
NAME_RULES = f"RULE:[2:$1@$0]([ndjs]n@{REALM})s/.*/{SUPERUSER}/ DEFAULT"
STORE_PASSWORD = "changeit"
"""The password of both key stores. Only the mode of their directory protects them."""
CA_FILE, TRUSTSTORE, KEYSTORE = "ca.pem", "truststore.jks", "keystore.p12"
COOKIE_SECRET = "cookie-secret"
UNUSABLE = ':"\\$'
"""The characters that Kerberos's variables, its files or site files can't have in a path."""


def check_directory(directory: str) -> None:
    """Raises ConfigError unless a secure cluster can work in this directory."""
    if not directory.isprintable() or any(one in directory for one in UNUSABLE):
        raise ConfigError(
            f"--dir {directory!r}: the path of a secure cluster can't contain control characters"
            f" or any of {' '.join(UNUSABLE)}: choose another"
        )


def host_names(plan: ClusterPlan) -> list[str]:
    """Returns the names and addresses by which clients may call the web servers."""
    names = (SERVICE_HOST, HOST, plan.host, plan.options.advertise)
    return list(dict.fromkeys(name.lower() for name in names if name))


def principals(plan: ClusterPlan) -> list[str]:
    """Returns all principals of the cluster, without the realm."""
    return [
        *(f"{service}/{SERVICE_HOST}" for service in SERVICES),
        *(f"s3/{SERVICE_HOST}" for _ in plan.of_role("s3")),
        *(f"HTTP/{host}" for host in host_names(plan)),
        *USERS,
    ]


def _principal(service: str) -> str:
    return f"{service}/{SERVICE_HOST}@{REALM}"


def _keytab(plan: ClusterPlan, service: str) -> str:
    return f"{plan.security_dir}/{service}.keytab"


def _levels(plan: ClusterPlan) -> str:
    return plan.options.protection or str(Protection.PRIVACY)


def core_keys(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings of core-site.xml that also hold on other machines."""
    if not plan.options.secure:
        return {}
    return {
        "hadoop.security.authentication": "kerberos",
        "hadoop.security.authorization": "true",
        "hadoop.security.auth_to_local": NAME_RULES,
        "hadoop.rpc.protection": _levels(plan),
        "hadoop.user.group.static.mapping.overrides": (
            f"dr.who=;{SUPERUSER}=supergroup;alice=staff;bob=staff;httpfs="
        ),
        "hadoop.proxyuser.httpfs.hosts": "*",
        "hadoop.proxyuser.httpfs.users": "*",
        "hadoop.http.authentication.type": "kerberos",
        "hadoop.http.authentication.kerberos.principal": _principal("HTTP"),
    }


def core_paths(plan: ClusterPlan) -> dict[str, str]:
    """Returns the settings of core-site.xml that name files of this machine."""
    if not plan.options.secure:
        return {}
    return {
        KRB5_CONF_KEY: f"{plan.security_dir}/krb5.conf",
        "hadoop.http.authentication.kerberos.keytab": _keytab(plan, "HTTP"),
        "hadoop.http.authentication.signature.secret.file": f"{plan.security_dir}/{COOKIE_SECRET}",
    }


def hdfs_keys(plan: ClusterPlan) -> dict[str, str]:
    if not plan.options.secure:
        return {}
    return {
        **{role.principal_key: _principal(name) for role, name in DAEMONS.items()},
        **{role.keytab_key: _keytab(plan, name) for role, name in DAEMONS.items()},
        "dfs.web.authentication.kerberos.principal": _principal("HTTP"),
        "dfs.web.authentication.kerberos.keytab": _keytab(plan, "HTTP"),
        "dfs.journalnode.kerberos.internal.spnego.principal": _principal("HTTP"),
        "dfs.http.policy": "HTTPS_ONLY",
        "dfs.cluster.administrators": f"{SUPERUSER} supergroup",
        "dfs.block.access.token.enable": "true",
        "dfs.data.transfer.protection": _levels(plan),
        "dfs.encrypt.data.transfer.cipher.suites": "AES/CTR/NoPadding",
    }


def kms_keys(plan: ClusterPlan) -> dict[str, str]:
    if not plan.options.secure:
        return {}
    return {
        "hadoop.kms.authentication.type": "kerberos",
        "hadoop.kms.authentication.kerberos.principal": _principal("HTTP"),
        "hadoop.kms.authentication.kerberos.keytab": _keytab(plan, "HTTP"),
        "hadoop.kms.authentication.kerberos.name.rules": NAME_RULES,
        "hadoop.kms.ssl.enabled": "true",
    }


def s3_keys(plan: ClusterPlan) -> dict[str, str]:
    if not plan.options.secure:
        return {}
    return {
        "hdfsd.s3.kerberos.principal": _principal("s3"),
        "hdfsd.s3.keytab.file": _keytab(plan, "s3"),
        "hdfsd.s3.ssl.enabled": "true",
    }


def client_tls(directory: str) -> dict[str, str]:
    """Returns ssl-client.xml for the trust store in a directory."""
    return {
        "ssl.client.truststore.location": f"{directory}/{TRUSTSTORE}",
        "ssl.client.truststore.password": STORE_PASSWORD,
    }


def further_files(plan: ClusterPlan) -> dict[str, dict[str, str]]:
    """Returns the settings for TLS and authorization by the names of their files."""
    if not plan.options.secure:
        return {}
    server = {
        "ssl.server.keystore.location": f"{plan.security_dir}/{KEYSTORE}",
        "ssl.server.keystore.type": "pkcs12",
        "ssl.server.keystore.password": STORE_PASSWORD,
        "ssl.server.keystore.keypassword": STORE_PASSWORD,
    }
    return {
        "ssl-server.xml": server,
        "ssl-client.xml": client_tls(plan.security_dir),
        "hadoop-policy.xml": {"security.client.protocol.acl": "*"},
    }


def gateway_files(plan: ClusterPlan) -> dict[str, dict[str, str]]:
    """Returns the file with which `hdfsd httpfs` serves the cluster."""
    if not plan.options.secure:
        return {}
    values = {
        "httpfs.http.hostname": plan.options.bind,
        "httpfs.ssl.enabled": "true",
        "httpfs.hadoop.authentication.type": "kerberos",
        "httpfs.hadoop.authentication.kerberos.principal": _principal("httpfs"),
        "httpfs.hadoop.authentication.kerberos.keytab": _keytab(plan, "httpfs"),
    }
    return {"httpfs-site.xml": values}
