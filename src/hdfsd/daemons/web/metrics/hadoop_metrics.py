"""Core. The text of /prom: names, labels and types of metrics as in PrometheusMetricsSink."""

from __future__ import annotations

import re
from collections.abc import Generator, Iterable

from hdfsd.base.java.numbers import java_double
from hdfsd.daemons.web.metrics.beans import Attributes, Bean

STEP_METRICS = 200
_TAG = "tag."
_WORD = re.compile(r"(?<!^)(?<![A-Z_])(?=[A-Z])|(?<!^)(?=[A-Z][a-z])")
_OTHERS = re.compile(r"[^a-zA-Z0-9]+")
LEFT_OUT = frozenset({"NumOpenConnectionsPerUser", "TotalSyncTimes"})
"""The tags that are not shown, because each change of their values would begin a new time series.
Hadoop leaves out only the first."""


def metric_name(record: str, metric: str) -> str:
    """Builds a metric's name: FSNamesystem and MissingBlocks become
    fs_namesystem_missing_blocks."""
    words = _WORD.split(_capital(record) + _capital(metric))
    return _OTHERS.sub("_", "_".join(words).lower())


def _capital(text: str) -> str:
    return text[:1].upper() + text[1:]


def text_of_records(
    records: Iterable[tuple[Bean, Attributes]],
) -> Generator[None, None, str]:
    """Formats the numbers of each bean, with its tags as labels. Several beans may have the same
    record; as in Hadoop, the last of those with equal labels counts."""
    families: dict[str, tuple[str, dict[str, str]]] = {}
    written = 0
    for bean, attributes in records:
        labels = _labels(attributes)
        for key, value in attributes.items():
            if key.startswith(_TAG) or isinstance(value, bool | str) or value is None:
                continue
            name = metric_name(bean.record, key)
            if name not in families:
                kind = "counter" if key.endswith("NumOps") or key in bean.counters else "gauge"
                families[name] = f"# HELP {name} {key}\n# TYPE {name} {kind}\n", {}
            number = java_double(value) if isinstance(value, float) else str(value)
            families[name][1][labels] = f"{name}{{{labels}}} {number}\n"
            written += 1
            if written % STEP_METRICS == 0:
                yield
    return "".join(head + "".join(samples.values()) for head, samples in families.values())


def _labels(attributes: Attributes) -> str:
    return ",".join(
        f'{key.removeprefix(_TAG).lower()}="{_escaped(value)}"'
        for key, value in attributes.items()
        if key.startswith(_TAG) and key.removeprefix(_TAG) not in LEFT_OUT
    )


def _escaped(value: object) -> str:
    text = "null" if value is None else str(value)
    return text.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
