"""The transcripts of data/fsshell and data/schemes are what Hadoop's shell prints with Hadoop.

With `HDFSD_RECORD=1` the tests record them again; review the diff.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.interop.clusters import MixedCluster
from tests.interop.hadoop import HADOOP, NAMESERVICE, NewHadoop, all_of
from tests.interop.java_shell import JavaShell
from tests.interop.shell_schemes import SCHEMES, transcript_at
from tests.interop.shell_transcripts import (
    KEYS,
    SCRIPTS,
    assert_equal,
    expected,
    local_files,
    record,
    transcript_of,
)

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    # An append may begin before the third replica is reported, and no DataNode could replace it.
    keys = KEYS | {"dfs.client.block.write.replace-datanode-on-failure.policy": "NEVER"}
    with MixedCluster(new_hadoop(), all_of(HADOOP, datanodes=3), keys) as made:
        made.create(tools=HADOOP)
        yield made


@pytest.fixture(scope="module")
def shell(cluster: MixedCluster) -> JavaShell:
    """Hadoop's shell. Its log counts as output, because it says where deleted files were moved."""
    return JavaShell(cluster.hadoop, cluster.conf, local_files(cluster.local), logging="")


def assert_recorded(script: Path, found: list[str]) -> None:
    if os.environ.get("HDFSD_RECORD") == "1":
        record(script, found)
    assert_equal(expected(script), found)


@pytest.mark.parametrize("script", SCRIPTS, ids=lambda script: script.stem)
def test_commands(cluster: MixedCluster, shell: JavaShell, script: Path) -> None:
    assert_recorded(script, transcript_of(script, shell, cluster.local))


@pytest.mark.parametrize("script", SCHEMES, ids=lambda script: script.stem)
def test_other_schemes(cluster: MixedCluster, shell: JavaShell, script: Path) -> None:
    default = SCHEMES[script].format(NAMESERVICE)
    assert_recorded(script, transcript_at(default, NAMESERVICE, shell, cluster.local))
