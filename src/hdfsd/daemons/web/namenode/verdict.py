"""Core. Turns a report of `hdfsd doctor --json` into the verdict of the overview page."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from typing import Any

FINDINGS_PER_RULE_MAX = 5
"""The number of findings that one rule may show. A lost rack causes one for each DataNode."""
TEXT_CHARS_MAX = 1000
SECRET_CHARS_MIN = 6
"""The length from which a hidden value is recognised without its key. A shorter one may be part of
any sentence."""
WITHHELD = "the message is not shown, because it may contain a value that /conf hides"
FOR_ADMINISTRATORS = "only administrators see the details"


def verdict_of(
    report: Mapping[str, Any], hidden: Mapping[str, str], wall_ms: int
) -> dict[str, Any]:
    """Returns the JSON of /verdict. `hidden` has the keys and values that no page may show.

    Advice does not make a cluster unhealthy. A cluster that could not be checked completely is
    never called healthy.
    """
    counts = Counter(finding["severity"] for finding in report["findings"])
    fallback = "unknown" if report["notChecked"] else "healthy"
    by_rule: Counter[str] = Counter()
    shown = []
    for finding in report["findings"]:
        by_rule[finding["rule"]] += 1
        if by_rule[finding["rule"]] <= FINDINGS_PER_RULE_MAX:
            shown.append(_public_finding(finding, hidden))
    return {
        "status": next((worst for worst in ("critical", "warning") if counts[worst]), fallback),
        "checked_wall_ms": wall_ms,
        "asked": report["asked"],
        "counts": {severity: counts[severity] for severity in ("critical", "warning", "advice")},
        "findings": shown,
        "not_checked": [
            WITHHELD if _reveals(line, hidden) else _clipped(line) for line in report["notChecked"]
        ],
    }


def without_details(verdict: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a verdict for callers who may not see private names, which any finding may quote."""
    texts = {"problem": FOR_ADMINISTRATORS, "remedy": "log in, or run `hdfsd doctor`"}
    kinds = dict.fromkeys((one["severity"], one["rule"]) for one in verdict["findings"])
    return {
        **verdict,
        "findings": [{"severity": s, "rule": rule, "subject": rule, **texts} for s, rule in kinds],
        "not_checked": [FOR_ADMINISTRATORS for _ in verdict["not_checked"][:1]],
        "withheld": True,
    }


def failed_report(reason: str) -> dict[str, Any]:
    """Returns the report of a check that could not be made."""
    return {"findings": [], "notChecked": [reason], "asked": {}}


def _public_finding(finding: Mapping[str, str], hidden: Mapping[str, str]) -> dict[str, str]:
    texts = {part: finding[part] for part in ("subject", "problem", "remedy")}
    if _reveals("\n".join(texts.values()), hidden):
        texts = {"subject": "configuration", "problem": WITHHELD, "remedy": "run `hdfsd doctor`"}
    clipped = {part: _clipped(text) for part, text in texts.items()}
    return {"severity": finding["severity"], "rule": finding["rule"], **clipped}


def _reveals(text: str, hidden: Mapping[str, str]) -> bool:
    return any(
        key in text or (len(value) >= SECRET_CHARS_MIN and value in text)
        for key, value in hidden.items()
    )


def _clipped(text: str) -> str:
    return text if len(text) <= TEXT_CHARS_MAX else f"{text[: TEXT_CHARS_MAX - 1]}…"
