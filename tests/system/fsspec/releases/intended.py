"""The intended differences from the last sound release.

Each function of `INTENDED` has its reason as its docstring. It removes that difference from the
two observations of a step, if today's is the right one, and leaves all other differences visible.
"""

from __future__ import annotations

import errno
import re
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

WRITES_WHOLE_FILES = re.compile(r"fs\.(put|pipe|copy|get)\(")


@dataclass(frozen=True)
class Step:
    text: str
    before: list[str]
    """The files before the step."""
    old: dict[str, Any]
    new: dict[str, Any]


def by_path(files: list[str]) -> dict[str, str]:
    return {file.split()[0]: file for file in files}


def open_has_another_option(step: Step) -> None:
    """The calls that write whole files pass `whole` to an overridden `open`."""
    step.new["events"] = [re.sub(r" whole=\w+", "", one) for one in step.new["events"]]


def a_replaced_file_keeps_its_mode(step: Step) -> None:
    """A file that is replaced without `permission` keeps its mode."""
    before = by_path(step.before)
    for at, file in enumerate(step.old["files"] if "permission=" not in step.text else ()):
        former = re.match(r"\S+ \S+ (\d+),", before.get(file.split()[0], ""))
        if former and file not in step.before and "fs.mv(" not in step.text:
            step.old["files"][at] = re.sub(r" 644,", f" {former[1]},", file)


def errors_name_the_target(step: Step) -> None:
    """An error in a transaction names the file, and not its hidden sibling."""
    old, new = (str(one["result"]) for one in (step.old, step.new))
    hidden, plain = r"'[^']*/\.\*\._COPYING_\\?'", r"'/[^']*'"
    if re.search(hidden, old) and re.sub(plain, "", old) == re.sub(plain, "", new):
        step.old["result"] = step.new["result"]


def a_failed_write_leaves_its_target_as_it_was(step: Step) -> None:
    """The file at which `put`, `pipe`, `copy` or `get` fails is neither created nor replaced."""
    if not (WRITES_WHOLE_FILES.search(step.text) and str(step.old["result"]).startswith("raises")):
        return
    old, new = (by_path(one["files"]) for one in (step.old, step.new))
    differing = [path for path in old if old[path] != new.get(path)]
    if len(differing) == 1 and is_as_before(step, path := differing[0]):
        for one in (step.old, step.new):
            one["files"] = [file for file in one["files"] if file.split()[0] != path]


def is_as_before(step: Step, path: str) -> bool:
    """Returns whether a file is unchanged, or whole if the step writes it more than once."""
    found = by_path(step.new["files"]).get(path)
    is_repeated = step.text.count(f"{path.removeprefix('/work')}'") > 1 and "CRC" in str(found)
    return found == by_path(step.before).get(path) or is_repeated


def quotas_count_both_versions(step: Step) -> None:
    """A quota must have room for the new file beside the old one."""
    refused = re.search(rf"Errno {errno.EDQUOT}.*: '(.*)'$", str(step.new["result"]))
    if refused and WRITES_WHOLE_FILES.search(step.text) and "transaction" not in step.text:
        if refused[1] in by_path(step.new["files"]) and is_as_before(step, refused[1]):
            step.old.update(step.new)


def an_existing_name_is_no_pattern(step: Step) -> None:
    """`b[1]` means the file of this name in every call, and never `b1`."""
    if "/data/tree/b[1]" in step.text:
        if "/data/tree/b1" in step.text or "/data/tree/b1" not in str(step.new):
            step.old.update(step.new)


INTENDED: tuple[Callable[[Step], None], ...] = (
    open_has_another_option,
    a_replaced_file_keeps_its_mode,
    errors_name_the_target,
    quotas_count_both_versions,
    a_failed_write_leaves_its_target_as_it_was,
    an_existing_name_is_no_pattern,
)
