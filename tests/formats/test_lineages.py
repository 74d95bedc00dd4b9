"""This version reads the lineages, starts, policies and snapshots of earlier ones."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from tests.formats.lineages import (
    ARCHIVE,
    FACTS,
    LOG,
    POLICY,
    SINGLE_PATHS,
    SNAPSHOT_BYTES,
    facts_of,
    single_site,
)
from tests.formats.make import HERE
from tests.support.archives import unpack
from tests.support.real.ports import cluster_ports


@pytest.fixture(params=sorted(path.parent.name for path in HERE.glob(f"*/{ARCHIVE}")))
def facts(request: pytest.FixtureRequest, tmp_path: Path) -> Any:
    """Unpacks a recorded cluster into `tmp_path`, and returns what its release has read from it."""
    unpack(HERE / request.param / ARCHIVE, tmp_path)
    return json.loads((HERE / request.param / FACTS).read_text())


def read_now(cluster_dir: Path) -> Any:
    return json.loads(json.dumps(facts_of(cluster_dir)))


def test_lineages_and_starts_mean_what_they_meant(facts: Any, tmp_path: Path) -> None:
    assert len(facts["lineages"]) == 5
    assert [len(starts) for starts in facts["starts"]] == [2, 2]
    assert read_now(tmp_path) == facts


@pytest.mark.system
def test_a_namenode_without_ha_continues_its_starts(facts: Any, tmp_path: Path) -> None:
    with single_site(tmp_path / "site", tmp_path) as site:
        site.start("namenode")
        assert site.must("dfs", "-ls", "-C", "/").split() == list(SINGLE_PATHS)
    assert [starts[:-1] for starts in read_now(tmp_path)["starts"]] == facts["starts"]


@pytest.mark.system
def test_the_journal_continues_and_snapshots_stay_as_they_were(
    facts: Any, tmp_path: Path, start_own_cluster: Callable[..., Any]
) -> None:
    cluster = start_own_cluster("--port-base", str(cluster_ports(40)[0]), directory=tmp_path)
    cluster.api.failover()
    fs = cluster.api.fs
    assert fs.cat_file("/logs/log") == LOG
    for name, length in SNAPSHOT_BYTES.items():
        assert fs.cat_file(f"/logs/.snapshot/{name}/log") == LOG[:length]
    (listed,) = json.loads(cluster.must("snapshots", "list", "--json"))
    assert {key: listed[key] for key in POLICY} == POLICY
    for path, (timelines, _) in read_now(tmp_path)["lineages"].items():
        recorded, _ = facts["lineages"][path]
        assert timelines[: len(recorded)] == recorded, path
