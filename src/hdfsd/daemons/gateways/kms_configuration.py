"""Adapter. The files of `hdfsd kms`: kms-site.xml, kms-acls.xml and the key store's password."""

from __future__ import annotations

import logging
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from types import MappingProxyType

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.base.texts import plain_text
from hdfsd.daemons.ignored_words import ignore_words
from hdfsd.daemons.web.kms.acls import ACLS_FILE, Acls, acl_doubts, misplaced_rules
from hdfsd.daemons.web.server.page_access import ADMINISTRATORS
from hdfsd.io.security.credentials import NO_PASSWORD
from hdfsd.io.site import KMS_FILE, generic_options, read_configuration, resource, with_variables
from hdfsd.io.small_files import read_small
from hdfsd.protocol.kms.settings import PASSWORD_FILE_KEY, with_secure_defaults

log = logging.getLogger(__name__)

PASSWORD_VARIABLE = "HADOOP_KEYSTORE_PASSWORD"
VARIABLES: Mapping[str, str] = MappingProxyType(
    {
        "KMS_HTTP_PORT": "hadoop.kms.http.port",
        "KMS_SSL_ENABLED": "hadoop.kms.ssl.enabled",
        "KMS_SSL_KEYSTORE_FILE": "ssl.server.keystore.location",
        "KMS_SSL_KEYSTORE_PASS": "ssl.server.keystore.password",
    }
)
"""The old environment variables that override keys, as in Hadoop."""


def kms_configuration(arguments: Sequence[str]) -> Configuration:
    """Reads the site files followed by kms-site.xml. Raises ConfigError."""
    options = generic_options(arguments, anywhere=True)
    ignore_words("kms", options.rest)
    directory = options.directory or os.environ.get("KMS_CONFIG")
    conf = read_configuration(
        directory, files=options.files, overrides=options.overrides, last=KMS_FILE
    )
    conf = with_secure_defaults(with_variables(conf, VARIABLES))
    for doubt in misplaced_rules(conf):
        log.warning("%s", doubt)
    key = "hadoop.kms.http.administrators"
    return conf.with_overrides({ADMINISTRATORS: conf.get_untrimmed(key) or ""}, key)


def store_password(conf: Configuration) -> str:
    """Returns the password of the key store. Raises ConfigError."""
    password, name = os.environ.get(PASSWORD_VARIABLE), conf.value(PASSWORD_FILE_KEY)
    if password is None and name is not None:
        try:
            password = plain_text(read_small(Path(conf.directory or os.curdir, name))).strip()
        except OSError as error:
            raise ConfigError(f"{PASSWORD_FILE_KEY}={name}: {error.strerror}") from error
        except UnicodeDecodeError:
            raise ConfigError(f"{PASSWORD_FILE_KEY}={name}: the file is not text") from None
    if password is not None and not password.isascii():
        raise ConfigError("the password of the key store must be ASCII, as Java requires")
    return NO_PASSWORD if password is None else password


class AclFile:
    """The rules of kms-acls.xml, which are read again when the file has changed."""

    def __init__(self, conf: Configuration) -> None:
        """Reads the file. Raises ConfigError."""
        self._conf = conf
        self._path = Path(conf.directory or os.curdir, ACLS_FILE)
        self._mark = self._look()
        self._acls = self._read() or Acls({})

    def current(self) -> Acls:
        """Returns the newest rules. The former ones stay if the file is missing or invalid."""
        if (mark := self._look()) != self._mark:
            self._mark = mark
            try:
                if (acls := self._read()) is None:
                    raise ConfigError(f"{self._path} is missing")
                self._acls = acls
                log.info("the rules in %s were read again", self._path)
            except ConfigError as error:
                log.error("the former rules stay in force: %s", error)
        return self._acls

    def _read(self) -> Acls | None:
        found = resource(self._conf, ACLS_FILE)
        if found is None:
            return None
        for doubt in acl_doubts(found):
            log.warning("%s", doubt)
        return Acls.from_configuration(found)

    def _look(self) -> tuple[int, ...] | None:
        try:
            status = self._path.stat()
        except OSError:
            return None
        return status.st_ino, status.st_size, status.st_ctime_ns
