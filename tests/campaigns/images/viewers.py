"""Compares the processors of `hdfsd oiv` with the namespace. `xml_documents` has those for XML."""

from __future__ import annotations

import io
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

import pyarrow.parquet as pq

from hdfsd.base.errors import FileNotFound
from hdfsd.cli.inspect.oiv_files import plain
from hdfsd.namenode.image import saved_snapshots
from hdfsd.namenode.image.columns.inode_batches import InodeBatches
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer import corruption, parquet
from hdfsd.namenode.image.viewer.browser import ImageBrowser
from hdfsd.namenode.image.viewer.delimited import MINUTE_MS, Columns, DelimitedText, csv
from hdfsd.namenode.image.viewer.distribution import Distribution
from hdfsd.namenode.image.viewer.inode_paths import InodePaths
from hdfsd.namenode.namespace.checks.permission import mode_text
from hdfsd.namenode.namespace.state import attributes, usage
from hdfsd.namenode.namespace.state.acl import entry_text
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, FILE, ROOT, SYMLINK
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.wire.integers import saturated
from simulator.ports.randomness import SimDice
from tests.campaigns.images.loads import batch_sizes
from tests.campaigns.images.namespaces import Sample

TYPES = {FILE: "file", DIRECTORY: "directory", SYMLINK: "symlink"}


def delimited_text(reader: ImageReader, columns: Columns = Columns(), parts: int = 1) -> str:  # noqa: B008
    text = DelimitedText(reader, InodePaths(reader), columns, str)
    return "".join(line for part in range(parts) for line in text.lines(part, parts))


def parquet_rows(reader: ImageReader) -> list[dict[str, Any]]:
    parquet.write(InodeBatches(reader), InodePaths(reader), file := io.BytesIO())
    table = pq.ParquetFile(file).read(use_threads=False)
    return table.drop_columns(["modified", "accessed"]).to_pylist()


def corruption_lines(reader: ImageReader) -> list[str]:
    return list(corruption.CorruptionReport(reader, InodePaths(reader)).lines())[1:]


def distribution_text(reader: ImageReader, *, readable: bool = False) -> str:
    distribution = Distribution(1 << 20, 1 << 16)
    list(distribution.read(reader))
    return distribution.report(readable=readable)


def browsed(reader: ImageReader) -> list[object]:
    """Returns all answers about the root and its children."""
    browser = ImageBrowser(reader)
    answers: list[object] = [browser.summary("/"), listing := browser.listing("/")]
    for path in (f"/{child['pathSuffix']}" for child in listing[:5]):
        with suppress(FileNotFound):  # A damaged name is shown with replaced characters.
            answers += (browser.listing(path), browser.acl(path), browser.xattrs(path))
    return answers


def check(sample: Sample, dice: SimDice) -> None:
    ns, image = sample.ns, sample.image
    if (compressed := ImageReader(image, "image")).codec:
        image = b"".join(plain(compressed))
    reader: Callable[[], ImageReader] = lambda: ImageReader(image, "image", sizes=batch_sizes(dice))  # noqa: E731
    rows = {ns.path_of_row(row): row for row in ns.subtree(ROOT)}
    _check_delimited(reader(), ns, rows, dice)
    _check_parquet(reader(), ns, rows)
    _check_distribution(reader(), ns, dice)
    assert corruption_lines(reader()) == []
    browser = ImageBrowser(reader())
    for path in (dice.pick(list(rows)) for _ in range(8)):
        _check_browser(browser, ns, path)


def _length(ns: Namespace, row: int) -> int:
    return ns.blocks.length(row) if ns.kinds[row] == FILE else 0


def _line(ns: Namespace, path: str, row: int, delimiter: str) -> str:
    """Returns the line of an inode, without the optional columns."""
    kind, (user, group, mode) = ns.kinds[row], ns.permissions[ns.perms[row]]
    times = (ns.mtimes[row], 0 if kind == DIRECTORY else ns.atimes[row])
    replication, sizes, quotas = 0, (0, 0, 0), (0, 0)
    if kind == FILE:
        layout = ns.layouts[ns.layout_of[row]]
        replication = 0 if layout.ec_policy_id else layout.replication
        sizes = (layout.block_size, ns.blocks.count(row), ns.blocks.length(row))
    elif kind == DIRECTORY:
        quotas = attributes.quotas_of(ns, row)[:2]
    permission = f"{'d' if kind == DIRECTORY else '-'}{mode_text(mode)}{'+' * (row in ns.acls)}"
    text = partial(csv, delimiter=delimiter)
    minutes = (time_ms - time_ms % MINUTE_MS for time_ms in times)
    values = (
        text(path),
        replication,
        *minutes,
        *sizes,
        *quotas,
        permission,
        *map(text, (user, group)),
    )
    return delimiter.join(map(str, values))


def _check_delimited(
    reader: ImageReader, ns: Namespace, rows: dict[str, int], dice: SimDice
) -> None:
    columns = Columns(dice.pick("\t,|"), dice.chance(0.5), dice.chance(0.5))
    lines = delimited_text(reader, columns, dice.pick((1, 1, 3))).split("\n")[1:-1]
    optional = columns.storage_policy + columns.ec_policy
    found = {
        parts[0]: parts[1:] for parts in (one.rsplit(columns.delimiter, optional) for one in lines)
    }
    assert len(lines) == len(rows)
    for path, row in rows.items():
        policies = found[_line(ns, path, row, columns.delimiter)]
        if columns.storage_policy and ns.kinds[row] == FILE:
            assert int(policies[0]) == ns.layouts[ns.layout_of[row]].storage_policy_id


def _check_parquet(reader: ImageReader, ns: Namespace, rows: dict[str, int]) -> None:
    table = parquet_rows(reader)
    assert len(table) == ns.inode_count
    by_path = {one["path"]: one for one in table if one["path"]}
    assert by_path.keys() == rows.keys()
    for path, row in rows.items():
        expected = dict(zip(("owner", "owner_group", "mode"), ns.permissions[ns.perms[row]]))
        expected |= {"id": ns.ids[row], "type": TYPES[ns.kinds[row]], "has_acl": row in ns.acls}
        if ns.kinds[row] == FILE:
            expected |= {"bytes": _length(ns, row), "blocks": ns.blocks.count(row)}
            expected["is_open"] = row in ns.open_files
            if not ns.snapshots.count:
                expected["disk_bytes"] = saturated(usage.of_tree(ns, row).space)
        elif ns.kinds[row] == SYMLINK:
            expected["link_target"] = ns.symlinks[row].decode()
        assert {key: by_path[path][key] for key in expected} == expected, path


def _check_distribution(reader: ImageReader, ns: Namespace, dice: SimDice) -> None:
    lines = distribution_text(reader, readable=dice.chance(0.5)).splitlines()[1:]
    totals = {name: int(value) for name, value in (line.split(" = ") for line in lines[-5:])}
    kinds = [ns.kinds[row] for row in saved_snapshots.all_rows(ns)]
    assert totals["totalFiles"] == kinds.count(FILE)
    assert totals["totalFiles"] == sum(int(line.split("\t")[1]) for line in lines[:-5])
    assert totals["totalDirectories"] == kinds.count(DIRECTORY)
    assert totals["maxFileSize"] >= max(_length(ns, row) for row in ns.subtree(ROOT))


def _check_browser(browser: ImageBrowser, ns: Namespace, path: str) -> None:
    row = ns.lookup(path)
    found, below = browser.status(path), list(ns.subtree(row))
    assert (found["fileId"], found["length"]) == (ns.ids[row], _length(ns, row))
    assert (found["type"].lower(), found["modificationTime"]) == (
        TYPES[ns.kinds[row]],
        ns.mtimes[row],
    )
    listed = ns.children.rows.get(row, ()) if ns.kinds[row] == DIRECTORY else [row]
    assert {one["fileId"] for one in browser.listing(path)} == {ns.ids[one] for one in listed}
    summary = browser.summary(path)
    assert summary["directoryCount"] + summary["fileCount"] == len(below)
    assert summary["length"] == sum(_length(ns, one) for one in below)
    assert browser.acl(path)["entries"] == list(map(entry_text, ns.acls.get(row, ())))
    assert browser.xattrs(path) == ns.xattrs.get(row, ())
    with suppress(FileNotFound):
        raise AssertionError(browser.status(f"{path}/missing"))
