"""Compares the report of `hdfsd usage` with the namespace, and with a report that was made with
other sizes of batches."""

from __future__ import annotations

import json
from typing import Any

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import FileNotFound, PathIsNotDirectory
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.usage.growth import EarlierUsage
from hdfsd.namenode.image.usage.report import Row, report, tree_of
from hdfsd.namenode.image.usage.totals import Usage
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state import usage as quota_usage
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY, ROOT
from hdfsd.namenode.namespace.state.tables.storage_policy import STORAGE_TYPE_NAMES
from hdfsd.namenode.namespace.state.tree import Namespace
from simulator.ports.randomness import SimDice
from tests.campaigns.images.loads import SINGLE_RECORDS, batch_sizes, loaded
from tests.campaigns.images.namespaces import Sample
from tests.support.steps import finished
from tests.support.usage_images import FIELDS, NOW_MS, SMALL_BYTES, check_totals


def usage_in(reader: ImageReader) -> Usage:
    return Usage(reader, NOW_MS, SMALL_BYTES, lambda done, total: None)


def whole_report(reader: ImageReader) -> str:
    usage = usage_in(reader)
    return json.dumps([report(usage, usage.tree.root, 5), tree_of(usage, 5)])


def check(sample: Sample, dice: SimDice) -> None:
    def reader(sizes: Sizes) -> ImageReader:
        return ImageReader(sample.image, "image", sizes=sizes)

    ns, usage = sample.ns, usage_in(reader(batch_sizes(dice)))
    check_totals(usage, ns)
    assert whole_report(reader(batch_sizes(dice))) == whole_report(reader(ORDINARY))
    row = dice.pick([ROOT, dice.pick(list(ns.subtree(ROOT)))])
    path = ns.path_of_row(row)
    if ns.kinds[row] == DIRECTORY:
        _check_report(report(usage, usage.find(path), dice.pick((1, 100))), ns, path)
        _check_growth(usage, sample, path)
    for below in ("missing", ".snapshot"):
        try:
            usage.find(f"{path}/{below}")
        except (FileNotFound, PathIsNotDirectory) as error:
            could_exist = ns.kinds[row] == DIRECTORY and below == "missing"
            assert isinstance(error, FileNotFound) == could_exist, error  # noqa: PT017
        else:
            raise AssertionError(f"{path}/{below} was found")
    paths: list[str] = []
    for one in tree_of(usage, dice.pick((1, 4))):
        paths.append("" if one["parent"] is None else f"{paths[one['parent']]}/{one['name']}")
        _check_figures(one, ns, paths[-1] or "/")


def _summary(ns: Namespace, path: str) -> Any:
    return finished(status.content_summary(ns, None, path))


def _check_figures(row: Row, ns: Namespace, path: str) -> None:
    summary = _summary(ns, path)
    assert all(row[name] == getattr(summary, field) for name, field in FIELDS.items()), path


def _check_report(found: Row, ns: Namespace, top: str) -> None:
    for row in (found["total"], *found["directories"], *found["unused"], *found["trash"]):
        assert row["path"].startswith(top)
        _check_figures(row, ns, row["path"])
    assert all(row["path"].endswith("/.Trash") for row in found["trash"])
    for row in found["snapshots"]:
        root, _, name = row["path"].partition("/.snapshot/")
        assert name, row
        assert ns.snapshots.directories[ns.lookup(root or "/")].named(name)
    for row in found["quotas"]:
        directory = ns.lookup(row["path"])
        names, space, types = attributes.quotas_of(ns, directory)
        limits = dict(zip(("names", "space", *STORAGE_TYPE_NAMES), (names, space, *types)))
        assert row["quota"] == limits[row["kind"]]
        if not ns.snapshots.count:  # With snapshots, a report follows the content summary.
            use = quota_usage.of_tree(ns, directory)
            used = (use.inodes, use.space, *quota_usage.types_at(ns, directory, use))
            assert row["used"] == dict(zip(limits, used))[row["kind"]], row


def _check_growth(usage: Usage, sample: Sample, top: str) -> None:
    before = loaded(sample.earlier_image, SINGLE_RECORDS)
    earlier = EarlierUsage(usage_in(ImageReader(sample.earlier_image, "earlier")), top)
    growth = earlier.growth(usage, 3)
    for row in (growth["total"] | {"path": top}, *growth["directories"], *growth["files"]):
        path, then = row["path"], before.lookup(row["path"])
        had = then >= 0 and before.kinds[then] == DIRECTORY and _summary(before, path).spaceConsumed
        assert row["disk_bytes"] == _summary(sample.ns, path).spaceConsumed - had, path
