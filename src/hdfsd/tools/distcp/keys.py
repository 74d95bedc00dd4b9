"""Core. Hadoop's `distcp.*` keys. A key that asks for another result is obeyed or refused.

Source: Hadoop's DistCpConstants and CopyFilter.
"""

from __future__ import annotations

from collections.abc import Container

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.copying.refusals import Refused

TIMES_KEY = "distcp.update.modification.time"
FILTERS_FILE_KEY = "distcp.filters.file"
FILTERS_CLASS_KEY = "distcp.filters.class"
PATTERN_KEY = "distcp.exclude-file-regex"
PATTERN_CLASS = "org.apache.hadoop.tools.RegexpInConfigurationFilter"
_OBEYED = (TIMES_KEY, FILTERS_FILE_KEY, FILTERS_CLASS_KEY, PATTERN_KEY)
_UNSUPPORTED = ("distcp.copy.listing.class", "distcp.track.missing.source")
_OPTIONS = {
    "distcp.atomic.copy": "-atomic",
    "distcp.copy.append": "-append",
    "distcp.copy.diff": "-diff",
    "distcp.copy.overwrite": "-overwrite",
    "distcp.copy.rdiff": "-rdiff",
    "distcp.delete.missing.source": "-delete",
    "distcp.preserve.status": "-p",
    "distcp.source.listing": "-f",
    "distcp.sync.folders": "-update",
    "distcp.update.root.attributes": "-updateRoot",
}
"""The keys in which Hadoop passes these options on to its tasks."""


def check_keys(conf: Configuration, options: Container[str]) -> None:
    """Raises Refused for an unsupported key that would change the result of the copy."""
    for key in filter(conf.get, _UNSUPPORTED):
        raise Refused(f"{key} is not supported, because no MapReduce job runs")
    for key, option in _OPTIONS.items():
        if (conf.get(key) or "false").lower() != "false" and option not in options:
            raise Refused(f"{key} does not replace an option: give {option}, or unset the key")
    name = conf.get(FILTERS_CLASS_KEY)
    if name not in (None, PATTERN_CLASS):
        raise Refused(f"{FILTERS_CLASS_KEY}: {name} is not supported; use -filters")
    if name is None and conf.get(PATTERN_KEY):
        raise Refused(f"{PATTERN_KEY} is valid only with {FILTERS_CLASS_KEY}={PATTERN_CLASS}")


def unused_keys(conf: Configuration) -> list[str]:
    """Returns the keys that are meant for a copy, and have no effect."""
    keys = (key for key, _ in conf.set_keys() if key not in _OBEYED)
    return [key for key in keys if key.startswith(("distcp.", "fs.s3a."))]
