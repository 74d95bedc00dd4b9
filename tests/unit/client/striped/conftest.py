"""Six DataNodes that the tests of this folder share."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.support.fakes.striped_cluster import RS_3_2, StripedCluster


@pytest.fixture(scope="module")
def six_nodes(tmp_path_factory: pytest.TempPathFactory) -> Iterator[StripedCluster]:
    cluster = StripedCluster(tmp_path_factory.mktemp("striped"), 6)
    yield cluster
    cluster.stop()


@pytest.fixture
def striped(six_nodes: StripedCluster) -> Iterator[StripedCluster]:
    six_nodes.begin(RS_3_2)
    yield six_nodes
    six_nodes.heal()
