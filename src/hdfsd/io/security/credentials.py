"""Adapter. Values kept outside the configuration: in a file (`@file`) or a credential provider.

Source: Hadoop Configuration.getPassword, AbstractJavaKeyStoreProvider, ZKUtil.
As in Hadoop, providers are asked before the configuration. Of Hadoop's providers, hdfsd supports
Java key stores in local files (`localjceks://file/…`, `jceks://file/…`), which `hadoop credential`
and `hdfsd credential` write.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.ldap import Password
from hdfsd.base.errors import ConfigError
from hdfsd.base.texts import plain_text
from hdfsd.io.small_files import read_small
from hdfsd.protocol.security.keystores import jceks

PROVIDERS_KEY = "hadoop.security.credential.provider.path"
PASSWORD_FILE_KEY = "hadoop.security.credstore.java-keystore-provider.password-file"
PASSWORD_VARIABLE = "HADOOP_CREDSTORE_PASSWORD"
NO_PASSWORD = "none"
SCHEMES = ("localjceks", "jceks")


def resolved(text: str) -> str:
    """Returns the value, or the content of the file that `@file` names."""
    if not text.startswith("@"):
        return text
    try:
        return plain_text(read_small(text[1:])).strip()
    except (OSError, UnicodeDecodeError) as error:
        raise ConfigError(f"{text}: {error}") from error


def secret(
    key: str, clear_text: str, configuration: Mapping[str, str], environment: Mapping[str, str]
) -> str:
    """Returns the value that a provider has for `key`, or else `clear_text`, its value in the
    configuration.

    Raises ConfigError, which names the provider that can't be opened, and what to do.
    """
    for provider in configuration.get(PROVIDERS_KEY, "").split(","):
        if not provider.strip():
            continue
        found = _asked(provider.strip(), key, configuration, environment)
        if found is not None:
            return found
    return clear_text


def password_of(password: Password, conf: Configuration) -> str:
    """Returns a password from the first of its places that has one, or "". Raises ConfigError."""
    for alias in password.aliases:
        if found := secret(alias, "", *places_of(conf)):
            return found
    return password.clear_text or (resolved(f"@{password.file}") if password.file else "")


def places_of(conf: Configuration) -> tuple[Mapping[str, str], Mapping[str, str]]:
    """Returns the `configuration` and `environment` that the functions of this module take."""
    directory = {} if conf.directory is None else {"HADOOP_CONF_DIR": conf.directory}
    keys = {key: conf.get(key) or "" for key in (PROVIDERS_KEY, PASSWORD_FILE_KEY)}
    return keys, {**os.environ, **directory}


def _asked(
    provider: str, key: str, configuration: Mapping[str, str], environment: Mapping[str, str]
) -> str | None:
    if not is_local(provider):
        raise ConfigError(
            f"{PROVIDERS_KEY}: hdfsd can't open {provider}, where {key} may be: copy it to a store"
            f" in a local file (`hdfsd credential create {key} -provider localjceks://file/PATH`)"
            " and name that, or set the key itself and leave the provider out for this daemon"
        )
    try:
        content = read_small(path_of(provider))
    except FileNotFoundError:
        return None  # As in Hadoop, a missing store is an empty one.
    except OSError as error:
        raise ConfigError(f"{provider}: can't be read: {error.strerror}") from error
    with explained(provider):
        return jceks.secret(content, store_password(configuration, environment), key)


def is_local(provider: str) -> bool:
    location = uris.parse(provider)
    return location.scheme in SCHEMES and location.authority in ("file", "file@")


def path_of(provider: str) -> Path:
    """Returns the file of a local store. Raises ConfigError."""
    if "${" in provider:
        # No file has an unexpanded variable in its path, and a missing store would silently count
        # as empty.
        raise ConfigError(f"{PROVIDERS_KEY}: {provider}: the ${{…}} has no value: write the path")
    return Path(uris.file_path(provider))


@contextmanager
def explained(provider: str) -> Iterator[None]:
    """Turns BadStore into a ConfigError that says where the store's password is set."""
    try:
        yield
    except jceks.BadStore as error:
        raise ConfigError(
            f"{provider}: {error}. Set its password in {PASSWORD_VARIABLE} or in the file"
            f" that {PASSWORD_FILE_KEY} names; the default is {NO_PASSWORD!r}"
        ) from error


def store_password(configuration: Mapping[str, str], environment: Mapping[str, str]) -> str:
    if PASSWORD_VARIABLE in environment:
        return environment[PASSWORD_VARIABLE]
    name = configuration.get(PASSWORD_FILE_KEY)
    if not name:
        return NO_PASSWORD
    # Hadoop looks for the file on its class path, which includes the configuration directory.
    path = Path(environment.get("HADOOP_CONF_DIR", os.curdir), name)
    try:
        return plain_text(read_small(path)).strip()
    except (OSError, UnicodeDecodeError) as error:
        raise ConfigError(f"{PASSWORD_FILE_KEY}={name}: {error}") from error
