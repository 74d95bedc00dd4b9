"""Adapter. Reads the two configurations of `hdfsd httpfs`: the gateway's and the cluster's.

As in Hadoop, the gateway's configuration is the cluster's site files followed by httpfs-site.xml,
all from one directory, which is $HTTPFS_CONFIG if that is set. `httpfs.hadoop.config.dir` names
another directory for the cluster. Old environment variables override some keys.
"""

from __future__ import annotations

import logging
import os
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import AUTHENTICATION_KEY, uses_kerberos
from hdfsd.base.config.http.http_authentication import is_kerberos
from hdfsd.base.config.http.web_logins import works_without_kerberos
from hdfsd.base.config.protection.security import SecuritySettings, keytab_of
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.web.server.page_access import ADMINISTRATORS
from hdfsd.io.site import GATEWAY_FILE, generic_options, read_configuration, with_variables
from hdfsd.io.small_files import read_small

log = logging.getLogger(__name__)

SECRET_FILE = "httpfs-signature.secret"
SECRET_KEY = "hadoop.http.authentication.signature.secret.file"
SECRET_BYTES = 32
LOGIN_KEY = "httpfs.hadoop.authentication.type"
PRINCIPAL_KEY = "httpfs.hadoop.authentication.kerberos.principal"
KEYTAB_KEY = "httpfs.hadoop.authentication.kerberos.keytab"
VARIABLES: Mapping[str, str] = MappingProxyType(
    {
        "HTTPFS_HTTP_HOSTNAME": "httpfs.http.hostname",
        "HTTPFS_HTTP_PORT": "httpfs.http.port",
        "HTTPFS_MAX_HTTP_HEADER_SIZE": "hadoop.http.max.request.header.size",
        "HTTPFS_MAX_THREADS": "hadoop.http.max.threads",
        "HTTPFS_SSL_ENABLED": "httpfs.ssl.enabled",
        "HTTPFS_SSL_KEYSTORE_FILE": "ssl.server.keystore.location",
        "HTTPFS_SSL_KEYSTORE_PASS": "ssl.server.keystore.password",
    }
)


@dataclass(frozen=True, slots=True)
class HttpFsConfiguration:
    own: Configuration
    cluster: Configuration
    directory: str | None
    """The directory of httpfs-site.xml."""
    rest: Sequence[str]
    """The remaining arguments."""


def httpfs_configuration(arguments: Sequence[str]) -> HttpFsConfiguration:
    """Reads both configurations. Raises ConfigError."""
    options = generic_options(arguments, anywhere=True)
    directory = options.directory or os.environ.get("HTTPFS_CONFIG")
    own = read_configuration(
        directory, files=options.files, overrides=options.overrides, last=GATEWAY_FILE
    )
    for variable, key in VARIABLES.items():
        if variable in os.environ:
            log.warning(
                "Environment variable %s is deprecated and overriding property %s, please set the"
                " property in %s instead.",
                variable,
                key,
                "ssl-server.xml" if key.startswith("ssl.") else GATEWAY_FILE,
            )
    own = with_variables(own, VARIABLES)
    administrators = own.get_untrimmed("httpfs.http.administrators")
    if administrators:
        own = own.with_overrides({ADMINISTRATORS: administrators}, "httpfs.http.administrators")
    other = own.value("httpfs.hadoop.config.dir")
    cluster = own if other is None else read_configuration(other, overrides=options.overrides)
    directory = directory or os.environ.get("HADOOP_CONF_DIR")
    if is_kerberos(own, LOGIN_KEY):
        own, cluster = _with_kerberos(own), _with_kerberos(cluster)
    has_guard = is_kerberos(own, LOGIN_KEY) or works_without_kerberos(own)
    if has_guard and directory is not None and own.source(SECRET_KEY) == "default":
        secret_file = {SECRET_KEY: os.path.join(directory, SECRET_FILE)}
        own = own.with_overrides(secret_file, "the default of HttpFS")
    return HttpFsConfiguration(own, cluster, directory, options.rest)


def _with_kerberos(conf: Configuration) -> Configuration:
    """Turns Kerberos on, as Hadoop's gateway does when it logs in from a keytab."""
    if uses_kerberos(conf):
        return conf
    return conf.with_overrides({AUTHENTICATION_KEY: "kerberos"}, LOGIN_KEY)


def security_of(found: HttpFsConfiguration, host: str) -> SecuritySettings:
    """Returns the settings of the gateway's login. Raises ConfigError."""
    own = found.own
    if not is_kerberos(own, LOGIN_KEY):
        if uses_kerberos(own) or uses_kerberos(found.cluster):
            raise ConfigError(
                f"{AUTHENTICATION_KEY}=kerberos needs {LOGIN_KEY}=kerberos in {GATEWAY_FILE}, with"
                f" {PRINCIPAL_KEY} and {KEYTAB_KEY}"
            )
        return SecuritySettings()
    settings = SecuritySettings.from_configuration(found.cluster)
    if not settings.kerberos:
        return settings
    return replace(settings, keytab=keytab_of(own, PRINCIPAL_KEY, KEYTAB_KEY, host))


def cookie_secret(found: HttpFsConfiguration) -> bytes:
    """Returns the secret that signs cookies: the content of a file, or else random bytes, with
    which other gateways refuse this gateway's cookies. Raises ConfigError if a configured file
    can't be read."""
    is_set = found.own.source(SECRET_KEY) != "default"
    path = found.own.value(SECRET_KEY) if is_set else None
    if path is None and found.directory is not None:
        path = os.path.join(found.directory, SECRET_FILE)
    content = b""
    if path is not None and (is_set or os.path.exists(path)):
        try:
            content = read_small(path)
        except OSError as error:
            raise ConfigError(f"{SECRET_KEY}={path}: {error.strerror}") from error
    return content or secrets.token_bytes(SECRET_BYTES)
