"""Adapter. Describes a local cluster for clients in any language: `hdfsd cluster up --json`."""

from __future__ import annotations

import os
from pathlib import Path

from hdfsd.base.errors import ConfigError
from hdfsd.base.texts import XmlError, parse_xml
from hdfsd.io.site import current_user
from hdfsd.testing.minicluster.credentials import client_variables, realm_of
from hdfsd.testing.minicluster.layout import ClusterPlan
from hdfsd.testing.minicluster.secure_site import CA_FILE, REALM, SUPERUSER, USERS


def describe(plan: ClusterPlan, user: str | None = None) -> dict[str, object]:
    """Returns the addresses, settings and credentials of a cluster that has been started, and the
    variables with which clients act as `user`. Raises ConfigError."""
    variables, advertised = client_variables(plan, user, os.environ), plan.options.advertise
    return {
        "directory": plan.directory,
        "url": plan.url,
        "superuser": SUPERUSER if plan.options.secure else current_user(),
        **_access(plan, plan.conf_dir),
        "env": {name: value for name, value in variables.items() if value is not None},
        "unset": [name for name, value in variables.items() if value is None],
        "security": _security(plan) if plan.options.secure else None,
        "remote": _access(plan.at(advertised), plan.remote_conf_dir) if advertised else None,
    }


def _access(plan: ClusterPlan, conf_dir: str) -> dict[str, object]:
    """Returns the fields that differ between clients on this machine and on others."""
    files = ["core-site.xml", "hdfs-site.xml", *(["ssl-client.xml"] if plan.options.secure else [])]
    settings: dict[str, str] = {}
    for file in files:
        settings |= _settings_in(Path(conf_dir, file))
    daemons = [
        {"id": daemon.id, "role": daemon.role, "nameservice": daemon.nameservice}
        | dict.fromkeys(("rpc", "http", "data"))
        | {name: str(daemon.address(name)) for name in daemon.ports}
        for daemon in plan.daemons
    ]
    return {"conf_dir": conf_dir, "daemons": daemons, "settings": settings}


def _settings_in(path: Path) -> dict[str, str]:
    """Reads a site file of the cluster. Unlike the stored plan, the file includes the settings
    that `--faults` and environment variables have added for the latest start."""
    try:
        rows = parse_xml(path.read_bytes()).iter("property")
    except (OSError, XmlError) as error:
        raise ConfigError(f"{path}: {error}: hdfsd cluster up writes this file anew") from error
    return {row.findtext("name", ""): row.findtext("value", "") for row in rows}


def _security(plan: ClusterPlan) -> dict[str, object]:
    realm = realm_of(plan)
    return {
        "realm": REALM,
        "krb5_conf": str(realm.krb5_conf),
        "ca_file": str(realm.directory / CA_FILE),
        "users": {
            name: {
                "principal": f"{name}@{REALM}",
                "keytab": str(realm.keytab(name)),
                "ticket_cache": str(realm.ticket_cache(name)),
            }
            for name in USERS
        },
    }
