"""Adapter. Opens the audit log that the environment and the configuration ask for."""

from __future__ import annotations

import logging
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.audit import BACKUPS_KEY, FILE_BYTES_KEY, LOGGER_KEY, AuditSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.java.java_options import COMMAND_VARIABLE
from hdfsd.base.logs.logger_names import AUDIT, parse_level
from hdfsd.io.java_properties import java_properties
from hdfsd.io.process.audit_writer import AuditWriter
from hdfsd.io.process.logs import add_log_file, copy_to_log
from hdfsd.io.process.rotating_file import RotatingFile

log = logging.getLogger(__name__)

FILE_NAME = "hdfs-audit.log"
NO_APPENDER, FILE_APPENDER = "nullappender", "rfaaudit"
DAEMON_APPENDERS = frozenset({"console", "rfa", "drfa"})
"""The appenders that Hadoop's log4j.properties has for the daemon's own log."""


def namenode_properties(environment: Mapping[str, str]) -> dict[str, str]:
    """Returns the Java properties that Hadoop's scripts would give a NameNode."""
    properties = java_properties({**environment, COMMAND_VARIABLE: "namenode"})
    if chosen := environment.get("HDFS_AUDIT_LOGGER"):
        properties.setdefault(LOGGER_KEY, chosen)
    return properties


def with_audit_properties(conf: Configuration, environment: Mapping[str, str]) -> Configuration:
    """Adds the properties of the audit log, unless the configuration has them as keys."""
    properties, keys = namenode_properties(environment), (LOGGER_KEY, FILE_BYTES_KEY, BACKUPS_KEY)
    given = {k: properties[k] for k in keys if k in properties and conf.source(k) == "default"}
    return conf.with_overrides(given, "the environment") if given else conf


@contextmanager
def open_audit_log(settings: AuditSettings) -> Iterator[AuditWriter | None]:
    """Yields the destination of the audit log, or None if the log is off. Raises ConfigError."""
    appenders = _apply_logger(settings)
    if not appenders:
        yield None
        return
    file = _open_file(settings) if appenders - DAEMON_APPENDERS else None
    copies = file is None or not appenders.isdisjoint(DAEMON_APPENDERS)

    def append(chunks: Sequence[bytes]) -> None:
        if copies:
            copy_to_log(b"".join(chunks).decode())
        if file is not None:
            file.append(chunks)

    writer = AuditWriter(append, settings)
    try:
        yield writer
    finally:
        if writer.close() and file is not None:
            file.close()


def _apply_logger(settings: AuditSettings) -> set[str]:
    """Sets the level of the audit logger, and returns its appenders in lower case."""
    for name in settings.foreign_classes:
        log.warning("dfs.namenode.audit.loggers: the Java class %s is ignored", name)
    level_name, *names = (part.strip() for part in settings.logger.split(","))
    level = parse_level(level_name)
    if level is None:
        raise ConfigError(
            f"{LOGGER_KEY} or HDFS_AUDIT_LOGGER is {settings.logger!r}: write a level and an"
            " appender, such as INFO,RFAAUDIT"
        )
    logging.getLogger(AUDIT).setLevel(level)
    appenders = {name.lower() for name in names} - {"", NO_APPENDER}
    if appenders and not settings.has_default_class:
        log.warning("no audit log is written, because dfs.namenode.audit.loggers lacks `default`")
        return set()
    for name in names:
        if name.lower() in appenders - DAEMON_APPENDERS - {FILE_APPENDER}:
            log.warning("%s: the appender %s is unknown; RFAAUDIT replaces it", LOGGER_KEY, name)
    return appenders


def _open_file(settings: AuditSettings) -> RotatingFile | None:
    directory = namenode_properties(os.environ).get("hadoop.log.dir") or settings.directory
    if directory is None:
        log.warning("the audit log goes to this log, because HADOOP_LOG_DIR is not set")
        return None
    path = os.path.abspath(os.path.join(directory, FILE_NAME))
    try:
        os.makedirs(directory, exist_ok=True)
        file = RotatingFile(path, settings.file_bytes_max, settings.backups_max)
    except OSError as error:
        raise ConfigError(f"the audit log {path} can't be written: {error.strerror}") from error
    add_log_file(path)
    log.info("writing the audit log to %s", path)
    return file
