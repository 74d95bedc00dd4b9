"""Core. Compares the journals of a quorum: what a majority holds, and where copies differ.

`verify` judges the current content; `tools.journals.recovery_preview` predicts what a recovery
would do with it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from itertools import pairwise

from hdfsd.base.ids import Epoch, NodeId, StorageInfo, TxId
from hdfsd.journal.editlog.segment_check import SegmentReport
from hdfsd.journal.rules.members import cluster_of
from hdfsd.journal.rules.voters import majority


class Severity(Enum):
    PROBLEM = "problem"
    NOTE = "note"
    """A finding that is worth knowing, although the protocol allows it."""


@dataclass(frozen=True, slots=True)
class JournalFinding:
    severity: Severity
    text: str
    journal: NodeId | None = None
    """The journal concerned, or None if the finding is about several journals."""


@dataclass(frozen=True, slots=True)
class AcceptedRecovery:
    """A recovery that a journal has accepted and that may not have finished."""

    last_txid: TxId
    in_progress: bool
    epoch: Epoch


@dataclass(frozen=True, slots=True)
class JournalContent:
    """One journal, as far as it can be read without changing it."""

    journal: NodeId
    error: str | None = None
    """Why the journal can't be read."""
    formatted: bool = False
    storage: StorageInfo | None = None
    """The storage information, or None if this journal does not report it."""
    promised: Epoch | None = None
    writer_epoch: Epoch | None = None
    committed_txid: TxId | None = None
    """The committed txid, or None if this journal does not report it."""
    accepted: Mapping[TxId, AcceptedRecovery] | None = field(default_factory=dict)
    """The accepted recoveries by first txid. This is None for a live JournalNode, which reports
    them only to its writer."""
    segments: Sequence[SegmentReport] = ()
    learning_until: TxId | None = None
    """The txid that a journal formatted from its peers must reach before it takes part in a
    recovery."""
    notes: Sequence[str] = ()
    damaged: Mapping[TxId, str] = field(default_factory=dict)
    """The damage that a live JournalNode has found itself, or that the inventory of a directory
    shows, by the first txid of the segment."""

    @property
    def is_namenode_directory(self) -> bool:
        """Whether this is a NameNode's own or shared directory, which has no epochs."""
        return self.promised is None

    def best(self) -> Mapping[TxId, SegmentReport]:
        """Returns one copy of each segment, by first txid. Finalized copies take precedence."""
        found: dict[TxId, SegmentReport] = {}
        for report in self.segments:
            known = found.get(report.file.first_txid)
            if known is None or known.file.in_progress:
                found[report.file.first_txid] = report
        return dict(sorted(found.items()))


@dataclass(frozen=True, slots=True)
class TxidSpan:
    """Transactions that the same journals hold with the same bytes."""

    first_txid: TxId
    last_txid: TxId
    holders: tuple[NodeId, ...]
    """The largest group of journals that agree."""
    others: tuple[tuple[NodeId, ...], ...] = ()
    """The groups that hold different bytes under these txids."""
    finalized: bool = False
    """Whether at least one holder has the transactions in a finalized segment."""


@dataclass(frozen=True, slots=True)
class QuorumReport:
    journals: int
    needed: int
    spans: Sequence[TxidSpan]
    durable: Sequence[tuple[TxId, TxId]]
    """The ranges of txids that a majority holds."""
    findings: Sequence[JournalFinding]

    @property
    def problems(self) -> Sequence[JournalFinding]:
        return [f for f in self.findings if f.severity is Severity.PROBLEM]


def verify(contents: Sequence[JournalContent]) -> QuorumReport:
    """Checks the journals against each other; `contents` must cover the whole quorum."""
    needed = majority(len(contents))
    spans = _merged(list(_spans(contents)))
    durable = _ranges([s for s in spans if len(s.holders) >= needed])
    findings = [
        *(
            finding
            for content in contents
            for finding in _check_journal(content, len(contents) == 1)
        ),
        *_storages(contents),
        *_divergences(spans),
        *_coverage(spans, durable, needed, unknown=sum(map(_may_have_more, contents))),
        *_committed(contents, durable),
        *_lagging(contents, durable, needed),
    ]
    return QuorumReport(len(contents), needed, spans, durable, findings)


# -- one journal -----------------------------------------------------------------------------


def _check_journal(content: JournalContent, alone: bool) -> Iterator[JournalFinding]:
    def problem(text: str) -> JournalFinding:
        return JournalFinding(Severity.PROBLEM, text, content.journal)

    def note(text: str) -> JournalFinding:
        return JournalFinding(Severity.NOTE, text, content.journal)

    if content.error is not None:
        yield problem(content.error)
        return
    if not content.formatted:
        yield problem("is not formatted")
    yield from map(note, content.notes)
    yield from (problem(f"has a damaged segment: {cause}") for cause in content.damaged.values())
    if (content.promised or 0) < (content.writer_epoch or 0):
        yield problem(
            f"has promised epoch {content.promised}, below its last writer's"
            f" {content.writer_epoch}: it could accept a fenced writer"
        )
    for report in content.segments:
        yield from (problem(f"{report.file.name} {text}") for text in report.problems())
        if content.is_namenode_directory or not report.may_have_lost_edits:
            yield from (note(f"{report.file.name} {text}") for text in report.notes())
        elif report.good_txid_after_damage is None:
            yield problem(f"{report.file.name} is damaged {report.damage}")
        surplus = report.surplus()
        if surplus is not None:
            finding = note if content.is_namenode_directory else problem
            yield finding(f"{report.file.name} {surplus}")
    yield from map(problem, _overlaps(content))
    yield from map(problem, _unfinished_recoveries(content))
    if alone:
        yield from map(problem, _gaps(content))


def _overlaps(content: JournalContent) -> Iterator[str]:
    before: SegmentReport | None = None
    for report in content.best().values():
        if before is not None and before.end_txid is not None:
            if before.end_txid >= report.file.first_txid:
                yield f"{report.file.name} begins within {before.file.name}"
        before = report


def _gaps(content: JournalContent) -> Iterator[str]:
    end: TxId | None = None
    for report in content.best().values():
        if end is not None and report.file.first_txid > end + 1:
            yield f"has no transactions {end + 1} to {report.file.first_txid - 1}"
        end = report.end_txid or end


def _unfinished_recoveries(content: JournalContent) -> Iterator[str]:
    best = content.best()
    for first, accepted in (content.accepted or {}).items():
        report = best.get(first)
        if report is not None and not report.file.in_progress:
            continue
        end = None if report is None else report.end_txid
        if end != accepted.last_txid:
            held = "holds none of it" if end is None else f"holds it up to {end}"
            yield (
                f"accepted a recovery of the segment at {first} up to {accepted.last_txid} in epoch"
                f" {accepted.epoch}, but {held}"
            )


# -- all journals ----------------------------------------------------------------------------


def _spans(contents: Sequence[JournalContent]) -> Iterator[TxidSpan]:
    """Splits the txids at every start and end of a segment, so that each journal holds all or
    nothing of a piece."""
    pieces = [
        (content.journal, report.first_txid, report.end_txid, report)
        for content in contents
        for report in content.best().values()
        if report.first_txid is not None and report.end_txid is not None
    ]
    cuts = sorted({cut for _, first, last, _ in pieces for cut in (first, last + 1)})
    starting = sorted(pieces, key=lambda piece: piece[1])
    active: list[tuple[NodeId, TxId, TxId, SegmentReport]] = []
    for first, end in pairwise(cuts):
        while starting and starting[0][1] <= first:
            active.append(starting.pop(0))
        active = [piece for piece in active if piece[2] >= first]
        held = {journal: report for journal, _, _, report in active}
        if held:
            yield from _agreed(TxId(first), TxId(end - 1), held)


def _agreed(first: TxId, last: TxId, held: Mapping[NodeId, SegmentReport]) -> Iterator[TxidSpan]:
    """Yields the spans before and after the first difference between the copies, unless they are
    empty."""
    sums = {journal: _sums(report, first, last) for journal, report in held.items()}
    common = min(_common(a, b) for a in sums.values() for b in sums.values())
    if common:
        yield _span(first, TxId(first + common - 1), [tuple(held)], held)
    if common < last - first + 1:
        groups: dict[bytes, list[NodeId]] = {}
        for journal, values in sums.items():
            groups.setdefault(values[common:].tobytes(), []).append(journal)
        ordered = sorted(map(tuple, groups.values()), key=lambda group: -len(group))
        yield _span(TxId(first + common), last, ordered, held)


def _span(
    first: TxId,
    last: TxId,
    groups: Sequence[tuple[NodeId, ...]],
    held: Mapping[NodeId, SegmentReport],
) -> TxidSpan:
    finalized = any(not held[journal].file.in_progress for journal in groups[0])
    return TxidSpan(first, last, groups[0], tuple(groups[1:]), finalized)


def _sums(report: SegmentReport, first: TxId, last: TxId) -> memoryview[int]:
    assert report.first_txid is not None
    start = first - report.first_txid
    return memoryview(report.checksums)[start : start + last - first + 1]


def _common(one: memoryview[int], other: memoryview[int]) -> int:
    """Returns the length of the common prefix."""
    if one == other:
        return len(one)
    pairs = enumerate(zip(one, other, strict=True))
    return next(index for index, (a, b) in pairs if a != b)


def _merged(spans: Sequence[TxidSpan]) -> Sequence[TxidSpan]:
    """Joins adjacent spans that have the same holders."""
    found: list[TxidSpan] = []
    for span in spans:
        before = found[-1] if found else None
        if (
            before is not None
            and before.last_txid + 1 == span.first_txid
            and (set(before.holders), before.others, before.finalized)
            == (set(span.holders), span.others, span.finalized)
        ):
            found[-1] = TxidSpan(
                before.first_txid, span.last_txid, span.holders, span.others, span.finalized
            )
        else:
            found.append(span)
    return found


def _ranges(spans: Sequence[TxidSpan]) -> Sequence[tuple[TxId, TxId]]:
    found: list[tuple[TxId, TxId]] = []
    for span in spans:
        if found and found[-1][1] + 1 == span.first_txid:
            found[-1] = (found[-1][0], span.last_txid)
        else:
            found.append((span.first_txid, span.last_txid))
    return found


def _storages(contents: Sequence[JournalContent]) -> Iterator[JournalFinding]:
    """Reports journals that belong to different namespaces; only one namespace can be right."""
    by_storage: dict[tuple[int, str, int], list[NodeId]] = {}
    for content in contents:
        if content.storage is not None:
            by_storage.setdefault(cluster_of(content.storage), []).append(content.journal)
    if len(by_storage) > 1:
        details = "; ".join(
            f"{', '.join(journals)}: namespace {namespace}, cluster {cluster}, cTime {ctime}"
            for (namespace, cluster, ctime), journals in by_storage.items()
        )
        yield JournalFinding(
            Severity.PROBLEM, f"the journals belong to different namespaces: {details}"
        )


def _divergences(spans: Sequence[TxidSpan]) -> Iterator[JournalFinding]:
    for span in spans:
        if span.others:
            groups = " and ".join(", ".join(group) for group in (span.holders, *span.others))
            yield JournalFinding(
                Severity.PROBLEM,
                f"txids {span.first_txid} to {span.last_txid} differ between {groups}",
            )


def _may_have_more(content: JournalContent) -> bool:
    """Returns whether the journal may have acknowledged transactions that it can't show."""
    has_lost = any(report.may_have_lost_edits for report in content.best().values())
    return bool(content.error or content.damaged or has_lost)


def _coverage(
    spans: Sequence[TxidSpan], durable: Sequence[tuple[TxId, TxId]], needed: int, unknown: int
) -> Iterator[JournalFinding]:
    end: TxId | None = None
    for span in spans:
        if end is not None and span.first_txid > end + 1:
            text = f"no journal holds txids {end + 1} to {span.first_txid - 1}"
            yield JournalFinding(Severity.PROBLEM, text)
        end = span.last_txid
        if len(span.holders) >= needed:
            continue
        holders = ", ".join(span.holders)
        text = f"txids {span.first_txid} to {span.last_txid} are on {holders} only"
        if durable and span.last_txid < durable[0][0]:
            why = "older than the transactions that a majority keeps"
            yield JournalFinding(Severity.NOTE, f"{text}: {why}")
        elif not span.finalized and (not durable or span.first_txid > durable[-1][1]):
            why = "not acknowledged to a writer; a recovery keeps or drops them"
            if len(span.holders) + unknown >= needed:
                why = "a journal that is damaged or can't be read may have acknowledged them too"
            yield JournalFinding(Severity.NOTE, f"{text}: {why}")
        else:
            yield JournalFinding(Severity.PROBLEM, f"{text}: less than a majority of {needed}")


def _committed(
    contents: Sequence[JournalContent], durable: Sequence[tuple[TxId, TxId]]
) -> Iterator[JournalFinding]:
    newest = durable[-1][1] if durable else 0
    for content in contents:
        if content.committed_txid is not None and content.committed_txid > newest:
            yield JournalFinding(
                Severity.PROBLEM,
                f"knows txid {content.committed_txid} as committed, but a majority holds"
                f" {'none' if newest == 0 else f'only up to {newest}'}",
                content.journal,
            )


def _lagging(
    contents: Sequence[JournalContent], durable: Sequence[tuple[TxId, TxId]], needed: int
) -> Iterator[JournalFinding]:
    """Reports the transactions that a journal lacks although a majority holds them."""
    if needed == 1:
        return
    for content in contents:
        if content.error is not None:
            continue
        missing = list(_missing(content, durable))
        if missing:
            details = ", ".join(f"{first} to {last}" for first, last in missing)
            text = f"lacks txids {details}, which a majority holds"
            yield JournalFinding(Severity.NOTE, text, content.journal)


def _missing(
    content: JournalContent, durable: Sequence[tuple[TxId, TxId]]
) -> Iterator[tuple[TxId, TxId]]:
    held = [
        (r.first_txid, r.end_txid)
        for r in content.best().values()
        if r.first_txid is not None and r.end_txid is not None
    ]
    for first, last in durable:
        at = first
        for begin, end in held:
            if end < at or begin > last:
                continue
            if begin > at:
                yield at, TxId(begin - 1)
            at = TxId(end + 1)
        if at <= last:
            yield at, last
