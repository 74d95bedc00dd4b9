"""Core. Formats a report about usage for a terminal."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any

from hdfsd.base.control_characters import one_line
from hdfsd.base.units import rough_duration
from hdfsd.namenode.namespace.checks.quota import binary_prefix
from hdfsd.tools.console.table_listing import TableListing

Row = Mapping[str, Any]
Cells = dict[str, Callable[[Row], str]]
"""The function that makes each cell of a row, by the column's title. The last cell is a name."""
_DAY_MS = 86_400_000
_ACCESS_TIMES = {
    "on": "",
    "off": "Access times are off (dfs.namenode.accesstime.precision is 0), so only changes count.",
    "not_seen": "No file was read after its last change. Access times may be disabled"
    " (dfs.namenode.accesstime.precision).",
}
_NEW_CHECKPOINT = """Wait for the next checkpoint, or save one now (with Hadoop, in safe mode):
  hdfsd dfsadmin -saveNamespace"""


def _size(key: str) -> Callable[[Row], str]:
    return lambda row: binary_prefix(row[key])


def _count(key: str) -> Callable[[Row], str]:
    return lambda row: f"{row[key]:,}"


def _counted(number: int, one: str, many: str) -> str:
    return f"{number:,} {one if number == 1 else many}"


def _percent(part: int, whole: int) -> str:
    return f"{100 * part / whole:.0f} %" if whole else "-"


_SIZES: Cells = {"ON DISKS": _size("disk_bytes"), "BYTES": _size("bytes"), "FILES": _count("files")}
_PATH: Cells = {"PATH": lambda row: row["path"]}
_OWNER: Cells = {"OWNER": lambda row: row["owner"]}


def report_text(report: Row, now_ms: int) -> str:
    parts = [*_head(report, now_ms), *_lists(report)]
    if "growth" in report:
        parts += _growth(report["growth"], now_ms)
    return "\n\n".join(parts)


def _head(report: Row, now_ms: int) -> Iterator[str]:
    image, total = report["image"], report["total"]
    lines = [f"Image of {_image_text(image, now_ms)}"]
    # The first transaction after a checkpoint only starts a segment of the edit log.
    if (later := image["later_transactions"] or 0) > 1:
        lines += [f"It lacks the last {later:,} transactions.", _NEW_CHECKPOINT]
    yield "\n".join(lines)
    yield (
        f"{one_line(total['path'])} has {_counted(total['files'], 'file', 'files')} and"
        f" {_counted(total['directories'], 'directory', 'directories')}, with"
        f" {binary_prefix(total['bytes'])}, which take {binary_prefix(total['disk_bytes'])} on the"
        " disks."
    )


def _image_text(image: Row, now_ms: int) -> str:
    saved = _moment(image["saved_ms"], now_ms) if image["saved_ms"] else "at an unknown time"
    text = f"transaction {image['txid']} from {one_line(image['source'])}, saved {saved}."
    if image["newest_change_ms"]:
        text += f"\nIts newest change was made {_moment(image['newest_change_ms'], now_ms)}."
    return text


def _moment(time_ms: int, now_ms: int) -> str:
    days = (now_ms - time_ms) // _DAY_MS
    age = f"{days} days" if days > 1 else rough_duration(now_ms - time_ms)
    return f"{age} ago ({datetime.fromtimestamp(time_ms // 1000):%Y-%m-%d %H:%M})"


def _lists(report: Row) -> Iterator[str]:
    total = report["total"]
    sizes: Cells = {"SHARE": lambda row: _percent(row["disk_bytes"], total["disk_bytes"]), **_SIZES}
    small: Cells = {"SMALL FILES": _count("small_files")}
    yield _table("Largest directories", sizes | _PATH, report["directories"])
    yield _table("Largest owners", sizes | small | _OWNER, report["owners"])
    yield _table(
        f"Small files, below {binary_prefix(report['small_bytes'])}: {total['small_files']:,}",
        small | {"OF ITS FILES": _small_share} | _PATH,
        report["small_files"],
        empty="",
    )
    ages = _table(
        "Present files, by the time since the last read or change",
        sizes | {"AGE": _age},
        report["ages"],
    )
    yield "\n".join(filter(None, (ages, _ACCESS_TIMES[report["image"]["access_times"]])))
    unused: Cells = {"ON DISKS": lambda row: binary_prefix(row["disk_bytes_by_age"][-1])}
    yield _table(
        f"Not used for a year: {unused['ON DISKS'](total)} on the disks",
        unused | _PATH,
        report["unused"],
        empty="",
    )
    yield _table("Only in snapshots, by the newest that has it", sizes | _PATH, report["snapshots"])
    in_trash = [
        {"path": row["path"]}
        | {key: row[key] - row[f"snapshot_{key}"] for key in ("files", "bytes", "disk_bytes")}
        for row in report["trash"]
    ]
    yield _table("In the trash", sizes | _PATH, in_trash)
    quotas: Cells = {
        "FULL": lambda row: _percent(row["used"], row["quota"]),
        "USED": lambda row: (_count if row["kind"] == "names" else _size)("used")(row),
        "QUOTA": lambda row: (_count if row["kind"] == "names" else _size)("quota")(row),
        "OF": lambda row: row["kind"],
    }
    yield _table("Nearly full quotas", quotas | _PATH, report["quotas"])


def _small_share(row: Row) -> str:
    """Returns the percentage of small files, not counting files that exist only in snapshots."""
    return _percent(row["small_files"], row["files"] - row["snapshot_files"])


def _age(row: Row) -> str:
    start, end = row["from_days"], row["to_days"]
    if end is None:
        return f"{start} days or more"
    return f"{start} to {end} days" if start else "less than a day"


def _signed(key: str, text_of: Callable[[int], str]) -> Callable[[Row], str]:
    return lambda row: ("+" if row[key] > 0 else "") + text_of(row[key])


def _growth(growth: Row, now_ms: int) -> Iterator[str]:
    changes: Cells = {
        "ON DISKS": _signed("disk_bytes", binary_prefix),
        "BYTES": _signed("bytes", binary_prefix),
        "FILES": _signed("files", "{:,}".format),
    }
    files, length, space = (changes[key](growth["total"]) for key in ("FILES", "BYTES", "ON DISKS"))
    yield (
        f"Since the image of {_image_text(growth['image'], now_ms)}\n"
        f"The change is {files} files, {length}, and {space} on the disks."
    )
    yield _table("Directories that have grown most", changes | _PATH, growth["directories"])
    yield _table("Directories that have gained most files", changes | _PATH, growth["files"])
    yield _table("Owners who have grown most", changes | _OWNER, growth["owners"])


def _table(title: str, cells: Cells, rows: Sequence[Row], empty: str = ": none") -> str:
    if not rows:
        return f"{title}{empty}"
    *numbers, name = cells
    table = TableListing(*numbers, right=numbers)
    for row in rows:
        table.add(*(cells[column](row) for column in numbers))
    names = [name, *(one_line(cells[name](row)) for row in rows)]
    lines = zip(str(table).splitlines(), names, strict=True)
    return "\n".join([title, *(f" {figures}  {text}" for figures, text in lines)])
