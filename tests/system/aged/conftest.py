"""The cluster of ten years, with each kind of journal."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from tests.conftest import missing
from tests.interop.bookkeeper import bookkeeper, jars
from tests.support.aged.history import History
from tests.support.aged.ledgers import write_ledgers
from tests.support.aged.storage import settings_for, write_history
from tests.support.real.mini_cluster import PATIENT, MiniCluster, clusters
from tests.support.real.rpc_calls import in_own_loop

SHARED_EDITS = "dfs.namenode.shared.edits.dir"


@pytest.fixture(scope="module")
def journal() -> str:
    """The scheme of the shared journal. A module can override this fixture."""
    return "qjournal"


@pytest.fixture(scope="module")
def old_cluster(
    journal: str, request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[MiniCluster]:
    """A running cluster with a key server, whose data is that of `History()`."""
    history, root = History(), tmp_path_factory.mktemp("aged")
    keys = settings_for(history, root) | {"dfs.namenode.checkpoint.check.period": "1s"}
    shared = root / "edits" if journal == "file" else None
    with ExitStack() as running:
        if shared is not None:
            keys[SHARED_EDITS] = shared.as_uri()
        if journal == "bookkeeper":
            if (lib := jars()) is None:
                missing("no BookKeeper jars or no Java: make interop installs both")
            quorum = request.getfixturevalue("zookeeper").quorum
            running.enter_context(bookkeeper(lib, tmp_path_factory.mktemp("bookies"), quorum, 3))
            keys[SHARED_EDITS] = f"bookkeeper://{quorum}/hdfs/aged"
        start = running.enter_context(clusters(lambda: root / "cluster", PATIENT))
        cluster = start("--kms", f"--journalnodes={3 if journal == 'qjournal' else 1}", keys=keys)
        cluster.down()
        write_history(history, cluster.directory, shared)
        if journal == "bookkeeper":
            in_own_loop(write_ledgers(history, cluster.directory))
        cluster.up()
        yield cluster
