"""Adapter. Creates the keys of a secure local cluster, and lets clients act as its users."""

from __future__ import annotations

import os
import secrets
import shutil
import ssl
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote

from hdfsd.base.config.protection.security import Role, SecuritySettings
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.io.security.login import RealLogin
from hdfsd.io.site import current_user, read_configuration
from hdfsd.testing.minicluster import secure_site
from hdfsd.testing.minicluster.layout import ClusterPlan
from hdfsd.testing.minicluster.realm import Realm
from hdfsd.testing.minicluster.secure_site import (
    CA_FILE,
    COOKIE_SECRET,
    SUPERUSER,
    TRUSTSTORE,
    USERS,
)

CA_BUNDLE = "ca-bundle.pem"
"""The cluster's authority with those of the system, for variables that replace the latter."""
CERTIFIED_HOSTS = "certified-hosts"
OTHER_IDENTITIES = (
    *("HADOOP_USER_NAME", "HADOOP_PROXY_USER", "HADOOP_TOKEN_FILE_LOCATION", "HADOOP_TOKEN"),
    *("KRB5KEYTAB", "KRB5PRINCIPAL"),
)
"""The variables that would take precedence over a user's ticket."""
OTHER_S3_IDENTITIES = ("AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_ENDPOINT_URL_S3")
S3_KEYS = "s3-keys"
S3_REGION = "us-east-2"
"""Any region works, but for the oldest ones boto3 would presign URLs with version 2."""


def realm_of(plan: ClusterPlan) -> Realm:
    """Returns the realm of a cluster. Raises ConfigError if the cluster is not secure."""
    if not plan.options.secure:
        raise ConfigError(f"the cluster in {plan.directory} was not started in secure mode")
    kdc = plan.find("kdc")
    return Realm(Path(plan.security_dir), kdc.last_port, host=kdc.host, bind=plan.options.bind)


def create_keys(plan: ClusterPlan) -> None:
    """Creates the principals, certificates and secrets that the cluster does not have yet."""
    realm = realm_of(plan)
    realm.create(secure_site.principals(plan))
    directory, hosts = realm.directory, secure_site.host_names(plan)
    certified = directory / CERTIFIED_HOSTS
    if not certified.exists() or certified.read_text().split() != hosts:
        from hdfsd.testing.minicluster.certificates import issue  # It takes long to import.

        (directory / COOKIE_SECRET).touch(0o600)
        (directory / COOKIE_SECRET).write_text(secrets.token_hex(32))
        issue(directory, hosts)
        certified.write_text("\n".join((*hosts, "")))
    bundled = filter(None, (str(directory / CA_FILE), ssl.get_default_verify_paths().cafile))
    (directory / CA_BUNDLE).write_bytes(b"".join(Path(one).read_bytes() for one in bundled))
    if (name := plan.options.advertise) is not None:
        Path(plan.remote_conf_dir, "krb5.conf").write_text(realm.client_configuration(name))
        for file in (CA_FILE, TRUSTSTORE):
            shutil.copy(directory / file, plan.remote_conf_dir)


def namenode_login(plan: ClusterPlan) -> RealLogin | None:
    """Returns a login with the NameNodes' keytab, which may call every daemon as the superuser, or
    None for a cluster without security."""
    if not plan.options.secure:
        return None
    role, conf = Role.NAMENODE, read_configuration(plan.conf_dir)
    settings = SecuritySettings.of_service(conf, role.principal_key, role.keytab_key, plan.host)
    return RealLogin(replace(settings, krb5_conf=str(realm_of(plan).krb5_conf)))


def tickets_of(plan: ClusterPlan, user: str) -> Path:
    """Returns the ticket cache of a user. Raises ConfigError if the realm has none."""
    cache = realm_of(plan).ticket_cache(user)
    if "/" in user or not cache.exists():
        raise ConfigError(f"the cluster has no ticket for {user!r}, only for {', '.join(USERS)}")
    return cache


def client_variables(
    plan: ClusterPlan, user: str | None, environment: Mapping[str, str]
) -> dict[str, str | None]:
    """Returns the changes to an environment with which clients use the cluster; None removes a
    variable. The default user of a secure cluster is its superuser. Raises HdfsdError."""
    changes = _hadoop_variables(plan, user, environment)
    if plan.options.s3:
        default = SUPERUSER if plan.options.secure else current_user()
        changes |= _s3_variables(plan, user or default, default)
    return changes


def _s3_variables(plan: ClusterPlan, user: str, superuser: str) -> dict[str, str | None]:
    """Returns the variables for S3's clients. A user's key is created at the first call."""
    stored = Path(plan.directory, S3_KEYS, quote(user, safe=""))
    if not stored.exists():
        changed = os.environ | _hadoop_variables(plan, superuser, os.environ)
        command = [sys.executable, "-P", "-m", "hdfsd", "s3", "keys", "create", "--superuser"]
        environment = {name: value for name, value in changed.items() if value is not None}
        done = subprocess.run(
            [*command, "--", user], env=environment, capture_output=True, text=True, check=False
        )
        if done.returncode:
            raise HdfsdError(f"{user} gets no key for S3: {done.stderr.strip()}")
        stored.parent.mkdir(0o700, exist_ok=True)
        (unfinished := stored.with_name(f".{secrets.token_hex(8)}")).write_text(done.stdout)
        unfinished.replace(stored)
    scheme = "https" if plan.options.secure else "http"
    changes: dict[str, str | None] = {
        "AWS_ENDPOINT_URL": f"{scheme}://{plan.find('s3').address('data')}",
        **dict(line.split("=") for line in stored.read_text().split()),
        **dict.fromkeys(("AWS_REGION", "AWS_DEFAULT_REGION"), S3_REGION),
        **{name: None for name in OTHER_S3_IDENTITIES if name in os.environ},
    }
    if plan.options.secure:
        return changes | {"AWS_CA_BUNDLE": str(realm_of(plan).directory / CA_BUNDLE)}
    return changes | {"AWS_ALLOW_HTTP": "true"}  # Polars and delta-rs would insist on TLS.


def _hadoop_variables(
    plan: ClusterPlan, user: str | None, environment: Mapping[str, str]
) -> dict[str, str | None]:
    changes: dict[str, str | None] = {"HADOOP_CONF_DIR": plan.conf_dir}
    if not plan.options.secure:
        return changes | ({"HADOOP_USER_NAME": user} if user else {})
    realm = realm_of(plan)
    # Java ignores KRB5_CONFIG. Every JVM reads this variable, and the last option counts.
    option = f'"-Djava.security.krb5.conf={realm.krb5_conf}"'
    java_options = environment.get("JAVA_TOOL_OPTIONS", "").replace(option, "").strip()
    return changes | {
        "KRB5_CONFIG": str(realm.krb5_conf),
        "KRB5CCNAME": f"FILE:{tickets_of(plan, user or SUPERUSER)}",
        "JAVA_TOOL_OPTIONS": f"{java_options} {option}".strip(),
        "CURL_CA_BUNDLE": str(realm.directory / CA_BUNDLE),
        "REQUESTS_CA_BUNDLE": str(realm.directory / CA_BUNDLE),
        **{name: None for name in OTHER_IDENTITIES if name in environment},
    }
