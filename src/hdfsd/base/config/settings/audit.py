"""Data. The settings of a NameNode's audit log."""

from __future__ import annotations

from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import keyed_values, setting
from hdfsd.base.units import parse_size_bytes

DEFAULT_LOGGERS = frozenset(
    {
        "default",
        "org.apache.hadoop.hdfs.server.namenode.FSNamesystem$FSNamesystemAuditLogger",
    }
)
TOP_LOGGER = "org.apache.hadoop.hdfs.server.namenode.top.TopAuditLogger"
"""The class that counts calls by user, which hdfsd always does."""
LOGGER_KEY = "hdfs.audit.logger"
FILE_BYTES_KEY = "hdfs.audit.log.maxfilesize"
BACKUPS_KEY = "hdfs.audit.log.maxbackupindex"
"""Hadoop's log4j.properties reads these three as Java properties."""


@dataclass(frozen=True, slots=True, kw_only=True)
class AuditSettings:
    logger: str = setting("hdfs.audit.logger")
    """The level and the appender, such as `INFO,RFAAUDIT`."""
    directory: str | None = setting("hdfsd.audit.log.dir", unset=None)
    file_bytes_max: int
    backups_max: int = setting("hdfs.audit.log.maxbackupindex")
    classes: tuple[str, ...] = setting("dfs.namenode.audit.loggers")
    debug_commands: tuple[str, ...] = setting("dfs.namenode.audit.log.debug.cmdlist")
    in_background: bool = setting("dfs.namenode.audit.log.async")
    blocks_calls: bool = setting("dfs.namenode.audit.log.async.blocking")
    """Whether calls wait while the buffer is full. Otherwise their lines are dropped."""
    buffer_lines: int = setting("dfs.namenode.audit.log.async.buffer.size")
    with_port: bool = setting("dfs.namenode.audit.log.with.remote.port")
    with_tracking_id: bool = setting("dfs.namenode.audit.log.token.tracking.id")
    with_context: bool = setting("hadoop.caller.context.enabled")
    context_chars_max: int = setting("hadoop.caller.context.max.size")
    signature_bytes_max: int = setting("hadoop.caller.context.signature.max.size")
    separator: str

    @property
    def has_default_class(self) -> bool:
        """Whether the list of classes asks for the lines that hdfsd can write."""
        return not self.classes or not DEFAULT_LOGGERS.isdisjoint(self.classes)

    @property
    def foreign_classes(self) -> list[str]:
        """The listed Java classes that hdfsd can't run."""
        return [name for name in self.classes if name not in {*DEFAULT_LOGGERS, TOP_LOGGER}]

    @classmethod
    def from_configuration(cls, conf: Configuration) -> AuditSettings:
        values, key = keyed_values(cls, conf), "hadoop.caller.context.separator"
        separator = conf.get_untrimmed(key) or ","
        if values["with_port"] and separator in ("\t", "\n", "="):
            raise conf.bad_value(key, "a separator other than a tab, a line break or =")
        return cls(file_bytes_max=_file_bytes(conf), separator=separator, **values)


def _file_bytes(conf: Configuration) -> int:
    """Reads a size in log4j's form, such as 256MB, or in Hadoop's, such as 256m."""
    text = (conf.get(FILE_BYTES_KEY) or "").lower().removesuffix("b")
    try:
        size = parse_size_bytes(text)
    except ValueError:
        size = 0
    if size < 1:
        raise conf.bad_value(FILE_BYTES_KEY, "a size such as 256MB")
    return size
