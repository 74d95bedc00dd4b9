"""Adapter. Transcripts of commands, run by Hadoop's tools and by hdfsd on one cluster."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from dataclasses import dataclass, replace

from tests.interop.clusters import MixedCluster
from tests.interop.java_shell import SUPERUSER
from tests.support.real.deployments import run_as

NORMAL_FORMS = (
    (re.compile(r"\w{3} \w{3} \d\d \d\d:\d\d:\d\d \w+ \d{4}"), "DATE"),
    (re.compile(r"txid \d+"), "txid N"),
    (re.compile(r"(Uptime: )\d+(, Software version: ).*"), r"\1N\2V"),
    (re.compile(r"\d+ ?\(\d+(\.\d+)? [KMGT]?B\)"), "N (SIZE)"),
    (re.compile(r"\d+\.\d\d%"), "N%"),
    (re.compile(r"(Xceivers: |Num of Blocks: |Blocks: )\d+"), r"\1N"),
    (re.compile(r"thrown: "), ""),
    (re.compile(r"WARNING: with hdfsd's NameNode, storage policy .*"), ""),
    (re.compile(r"/data/dn\d"), "/data/dnN"),
)
STACK = re.compile(r"\s+at |\s+\.\.\. \d+ more|Caused by: ")


@dataclass(frozen=True, slots=True)
class Outcome:
    """What a user sees of one command."""

    code: int
    out: str
    err: str


By = Callable[[MixedCluster, str, list[str]], Outcome]


def by_hadoop(
    cluster: MixedCluster, user: str, words: list[str], tool: str = "dfsadmin"
) -> Outcome:
    answer = cluster.shell.run(tool, *words, user=user)
    return _outcome(answer.code, answer.out.replace("\\t", "\t"), answer.err.replace("\\t", "\t"))


def by_hdfsd(cluster: MixedCluster, user: str, words: list[str], tool: str = "dfsadmin") -> Outcome:
    return _outcome(*run_as(user, cluster.conf, tool, *words, cwd=cluster.local))


def transcript(cluster: MixedCluster, by: By, text: str, address: str) -> dict[str, Outcome]:
    """`address` stands where the text has @."""
    found = {}
    for number, line in enumerate(text.strip().splitlines(), 1):
        user, colon, rest = line.partition(": ")
        words = [word.replace("@", address) for word in shlex.split(rest if colon else line)]
        outcome = by(cluster, user if colon else SUPERUSER, words)
        if words == ["-printTopology"]:
            # Hadoop prints the DataNodes of a rack in the order of a hash table.
            outcome = replace(outcome, out="\n".join(sorted(outcome.out.splitlines())))
        if "@" in line:
            out, err = (text.replace(address, "@") for text in (outcome.out, outcome.err))
            outcome = Outcome(outcome.code, out, err)
        found[f"{number}. {line}"] = outcome
    return found


def _outcome(code: int, out: str, err: str) -> Outcome:
    lines = [line for line in _plain(err).splitlines() if line.strip() and not STACK.match(line)]
    return Outcome(code & 255, _plain(out), "\n".join(lines))


def _plain(text: str) -> str:
    for pattern, replacement in NORMAL_FORMS:
        text = pattern.sub(replacement, text)
    return text


def assert_equal(expected: dict[str, Outcome], found: dict[str, Outcome], who: str) -> None:
    different = [
        f"{line}\n  Hadoop: {expected[line]}\n  {who}: {outcome}"
        for line, outcome in found.items()
        if outcome != expected[line]
    ]
    assert not different, "\n".join(different)
