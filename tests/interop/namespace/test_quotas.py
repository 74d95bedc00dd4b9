"""Calls at the limit of a quota, on Hadoop's NameNode and on ours. Blocks have 1,024 bytes."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.snapshot_side import Marks, Side
from tests.interop.snapshot_steps import Step

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.slow, pytest.mark.timeout(600)]

START = "mkdirs @/q 0; allowSnapshot @/q; setQuota @/q 99 99999 -"
SNAPSHOT = "createSnapshot @/q s"
FILE, OUTSIDE = "create @/q/f 1000 0", "create @/g 1000 0"
KEPT_REPLICAS = f"{FILE}; setReplication @/q/f 3; {SNAPSHOT}; setReplication @/q/f 1"
TO_SSD = f"{FILE}; mkdirs @/q/d 0; setStoragePolicy @/q/d ALL_SSD; setQuota @/q 0 10 SSD"
TIGHT = "setQuota @/q 99 1500 -"

REFUSED = {
    "overwrite": f"{FILE}; {SNAPSHOT}; setQuota @/q 2 9999 -; create @/q/f 0 1",
    "new-block": f"{FILE}; {TIGHT}; create @/q/g 1 0",
    "grown-block": f"create @/q/f 1 0; {SNAPSHOT}; append @/q/f 999; delete @/q/f 0; {TIGHT};"
    " create @/q/g 1 0",
    "grown-and-cut": f"create @/q/f 1 0; {SNAPSHOT}; append @/q/f 999; truncate @/q/f 0; {TIGHT};"
    " create @/q/g 1 0",
    "append": f"{KEPT_REPLICAS}; setQuota @/q 99 3050 -; append @/q/f 1",
    "copying-cut": f"{FILE}; {SNAPSHOT}; {TIGHT}; truncate @/q/f 10",
    "cut-in-place": f"{FILE}; setQuota @/q 99 1010 -; truncate @/q/f 10",
    "cut-by-type": f"setStoragePolicy @/q HOT; setQuota @/q 0 1500 DISK; {FILE}; {SNAPSHOT};"
    " truncate @/q/f 10",
    "concat": f"{KEPT_REPLICAS}; create @/q/g 500 0; setQuota @/q 99 4000 -; concat @/q/f @/q/g",
    "replication": f"{KEPT_REPLICAS}; setQuota @/q 99 3500 -; setReplication @/q/f 4",
    "rename": f"{FILE}; {OUTSIDE}; {TIGHT}; rename2 @/g @/q/g 0",
    "rename-within": f"{FILE}; {SNAPSHOT}; {TIGHT}; rename2 @/q/f @/q/g 0",
    "rename-names": f"{FILE}; {SNAPSHOT}; setQuota @/q 2 9999 -; rename @/q/f @/q/g",
    "rename-to-type-in-snapshot": f"{SNAPSHOT}; {TO_SSD}; rename2 @/q/f @/q/d/f 0",
    "renamed-away": f"{FILE}; {SNAPSHOT}; rename2 @/q/f @/f 0; {TIGHT}; create @/q/g 1 0",
}
ACCEPTED = {
    "cut-at-boundary": f"create @/q/f 2000 0; {SNAPSHOT}; {TIGHT}; truncate @/q/f 1024",
    "freeing-cut": f"create @/q/f 2000 0; {TIGHT}; truncate @/q/f 10",
    "kept-replicas": f"{KEPT_REPLICAS}; {TIGHT}; setReplication @/q/f 3",
    "rename-above-snapshot": "disallowSnapshot @/q; create @/q/d/f 1000 0; allowSnapshot @/q/d;"
    f" createSnapshot @/q/d s; {TIGHT}; rename2 @/q/d/f @/q/f 0",
    "rename-to-type": f"{TO_SSD}; rename2 @/q/f @/q/d/f 0",
    "rename-over": f"{FILE}; {OUTSIDE}; {TIGHT}; rename2 @/g @/q/f 1",
    "policy": f"{FILE}; setQuota @/q 0 10 SSD; setStoragePolicy @/q/f ALL_SSD",
}
REFUSED_BY_HDFSD = {
    "rename-over-kept": f"{FILE}; {OUTSIDE}; {SNAPSHOT}; {TIGHT}; rename2 @/g @/q/f 1",
    "replicas-of-cut": f"{FILE}; {SNAPSHOT}; truncate @/q/f 0; {TIGHT}; setReplication @/q/f 3",
    "block-with-kept-replicas": f"create @/q/f 0 0; setReplication @/q/f 3; {SNAPSHOT};"
    f" setReplication @/q/f 1; {TIGHT}; append @/q/f 1000",
}
"""Hadoop's checks of these calls overlook what a snapshot keeps."""


@pytest.fixture(scope="module")
def servers(new_hadoop: NewHadoop) -> Iterator[list[Path]]:
    with (
        running_server(new_hadoop(), HADOOP, {}) as theirs,
        running_server(new_hadoop(), HDFSD, {}) as ours,
    ):
        yield [theirs.conf, ours.conf]


async def _last_outcome(conf: Path, name: str, script: str) -> str:
    """Returns the outcome of the last call, and the space that is charged after it."""
    side, outcome = Side(name, conf, f"/{name}", Marks()), "ok"
    try:
        await side.prepare()
        for verb, *words in map(str.split, f"{START}; {script}".split(";")):
            assert outcome.startswith("ok"), outcome
            arguments = (int(word) if word.isdigit() else word.strip("-") for word in words)
            outcome = await side.do(Step(verb, tuple(arguments)))
        usage = (await side.call("getQuotaUsage", path=f"/{name}/q")).usage
        return f"{outcome}; {usage.spaceConsumed}"
    finally:
        await side.close()


@pytest.mark.parametrize("name", REFUSED | ACCEPTED)
def test_both_give_the_same_answer(servers: list[Path], name: str) -> None:
    script = (REFUSED | ACCEPTED)[name]
    theirs, ours = (asyncio.run(_last_outcome(conf, name, script)) for conf in servers)
    assert ours == theirs
    assert "ExceededException" in ours if name in REFUSED else ours.startswith("ok")


@pytest.mark.parametrize("name", REFUSED_BY_HDFSD)
def test_only_hdfsd_keeps_the_quota(servers: list[Path], name: str) -> None:
    script = REFUSED_BY_HDFSD[name]
    theirs, ours = (asyncio.run(_last_outcome(conf, name, script)) for conf in servers)
    assert theirs.startswith("ok")
    assert "DSQuotaExceededException" in ours
