"""Checks that a damaged image gives the same result or error with all sizes of batches, and raises
only hdfsd's own errors (P9). An image that loads after repairs must give a consistent namespace."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from random import Random

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, InvariantBroken, NotBuilt
from hdfsd.namenode.image import repairs, sections
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.namespace.state import usage
from simulator.drawn_sizes import some_kinds
from simulator.ports.randomness import SimDice
from tests.campaigns.images import damages, usage_reports, viewers, xml_documents
from tests.campaigns.images.loads import SINGLE_RECORDS, batch_sizes, loaded, saved, started
from tests.campaigns.images.namespaces import Sample, weighted
from tests.support.contradictions import Records, check_goes_on, check_usage_report, view_of
from tests.support.usage_from_scratch import check_usage

TOOLS = (
    viewers.delimited_text,
    viewers.delimited_text,
    viewers.parquet_rows,
    viewers.corruption_lines,
    viewers.distribution_text,
    viewers.browsed,
    xml_documents.xml_of,
)


class Refusal(str):
    """The message of an error."""


def _outcome[T](work: Callable[..., T], *arguments: object) -> T | Refusal:
    try:
        return work(*arguments)
    except (CorruptData, NotBuilt) as error:
        assert str(error).startswith("image"), error  # noqa: PT017
        return Refusal(str(error))


def _check_equal(found: object, expected: object, what: str = "the load") -> None:
    if isinstance(found, Refusal) and isinstance(expected, Refusal) and what == "the load":
        if "occurs twice" in found + expected or "are listed twice" in found + expected:
            return  # Either of the two records may be met first.
    if isinstance(found, dict) and isinstance(expected, dict):
        for key, value in expected.items():
            assert found[key] == value, f"sizes change {key}: {found[key]}, not {value}"
    assert found == expected, f"sizes change {what}: {found!s:.170}, not {expected!s:.170}"


def _damaged(sample: Sample, dice: SimDice, count: int) -> Iterator[bytes]:
    kinds = some_kinds(damages.KINDS, dice)
    for _ in range(count):
        yield weighted(kinds, dice)(damages.Damage(sample.image, dice))


def _load(image: bytes, sizes: Sizes, is_strict: bool) -> dict[str, object]:
    """Returns everything that tells two loads apart."""
    lines: list[str] = []
    with repairs.reported("image", lines.append) as repaired:
        ns = loaded(image, sizes, None if is_strict else repaired)
    found: dict[str, object] = {
        "the repairs": sorted(lines) if len(lines) <= repairs.REPORTED_MAX else lines[-1],
        "the counts": (ns.inode_count, ns.extra_rows, ns.blocks.total),
        "the usage": [usage.of_tree(ns, row) for row in ns.rows_by_id()],
        "the image": saved(ns, sizes),
    }
    try:
        blocks = started(ns).blocks.blocks
    except InvariantBroken as error:  # Only the block map notices a block of two files.
        assert "B1" in str(error), error  # noqa: PT017
        return found
    owners = {blocks.block(n): (blocks.inode_id(n), blocks.replication(n)) for n in blocks.rows()}
    return found | {"the blocks": owners}


def check_loads(sample: Sample, dice: SimDice) -> None:
    for image in _damaged(sample, dice, 5):
        is_strict = dice.chance(0.25)
        expected = check_load(image, batch_sizes(dice), is_strict=is_strict)
        if isinstance(expected, dict):
            check_usage(loaded(expected["the image"], SINGLE_RECORDS))


def check_load(image: bytes, sizes: Sizes, *, is_strict: bool) -> dict[str, object] | Refusal:
    """Checks that these sizes give the same outcome as single records, and returns that outcome."""
    expected = _outcome(_load, image, SINGLE_RECORDS, is_strict)
    _check_equal(_outcome(_load, image, sizes, is_strict), expected)
    return expected


def check_tools(sample: Sample, dice: SimDice) -> None:
    def run(tool: Callable[[ImageReader], object], image: bytes, sizes: Sizes) -> object:
        return _outcome(lambda: tool(ImageReader(image, "image", sizes=sizes)))

    for image in _damaged(sample, dice, 3):
        for tool in (usage_reports.whole_report, dice.pick(TOOLS), dice.pick(TOOLS)):
            _check_equal(
                run(tool, image, batch_sizes(dice)), run(tool, image, ORDINARY), tool.__name__
            )
        if isinstance(missing := _outcome(_missing_inodes, image), set):
            if not isinstance(lines := run(viewers.corruption_lines, image, ORDINARY), Refusal):
                found = [line.split("\t") for line in lines]
                assert {int(one[1]) for one in found if "CorruptNode" in one[0]} == missing


def _missing_inodes(image: bytes) -> set[int]:
    reader = ImageReader(image, "image")
    entries = reader.messages(sections.INODE_DIR)
    listed = {inode_id for one in entries for inode_id in (one.parent, *one.children)}
    return listed - {one.id for one in list(reader.messages(sections.INODE))[1:]}


def check_forgotten_changes(sample: Sample, dice: SimDice) -> None:
    """An image that lacks records of changes, as Hadoop's may, loads as Hadoop shows it."""
    random, records = Random(dice.token(8)), Records(saved(sample.ns, SINGLE_RECORDS))
    records.forget_changes(random)
    image = records.encoded()
    _check_equal(_load(image, batch_sizes(dice), False), _load(image, SINGLE_RECORDS, False))
    ns = loaded(image, batch_sizes(dice), lambda _: None)
    view = view_of(ns)
    assert view.items() <= records.view().items()
    check_usage_report(image, view)
    if ns.snapshots.count <= 4:
        check_goes_on(ns, random)
