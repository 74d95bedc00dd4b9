"""Java's client, hdfs-native and the Go client at each level of protection, through a failover.

The latter two always take the strongest level on offer, so each level has its own cluster.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from pathlib import Path

import pytest

from hdfsd.base.config.protection.security import UNWRAPPED_KEY
from hdfsd.testing import Cluster
from tests.conftest import missing
from tests.interop.hadoop import Hadoop
from tests.interop.hdfs_clients.other_clients import CLIENTS, OtherClient, ask_all, directory_of
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600), pytest.mark.usefixtures("kerberos")]

KINDS = ("java", "hdfs_native", "go")
CONTENT = "".join(f"{number:05}" for number in range(10_000))
ALLOWED = {UNWRAPPED_KEY: "true"}
SUITES_KEY = "dfs.encrypt.data.transfer.cipher.suites"


@pytest.fixture(autouse=True)
def _installed() -> None:
    if not (CLIENTS / "go-program").exists():
        missing("no clients: make interop installs them")


@pytest.fixture
def cluster(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Cluster]:
    levels, settings = request.param
    with Cluster(
        secure=True,
        protection=levels,
        datanodes=2,
        settings={**PATIENT, **settings},
        directory=tmp_path / "cluster",
        timeout=PATIENCE_S,
    ) as started:
        for kind in KINDS:
            started.fs.makedirs(directory_of(kind))
            started.fs.chown(directory_of(kind), "alice")
        yield started


def assert_all_answer(clients: Mapping[str, OtherClient], command: str, answer: str) -> None:
    assert ask_all(clients.values(), command) == dict.fromkeys(clients, answer)


@pytest.mark.parametrize(
    "cluster",
    [
        pytest.param(("authentication", {}), id="authentication", marks=pytest.mark.soak),
        pytest.param(("integrity", ALLOWED), id="integrity", marks=pytest.mark.soak),
        pytest.param(("privacy", ALLOWED), id="privacy"),
        pytest.param(
            ("privacy,integrity,authentication", ALLOWED), id="all", marks=pytest.mark.soak
        ),
        pytest.param(("privacy", ALLOWED | {SUITES_KEY: ""}), id="no AES", marks=pytest.mark.soak),
        pytest.param(
            ("authentication", {"dfs.encrypt.data.transfer": "true"}),
            id="encryption keys",
            marks=pytest.mark.soak,
        ),
    ],
    indirect=True,
)
def test_clients_work_through_a_failover(cluster: Cluster, hadoop: Hadoop) -> None:
    clients = {kind: OtherClient(kind, hadoop, cluster.user("alice").env) for kind in KINDS}
    assert_all_answer(clients, "connect", "ok")
    assert_all_answer(clients, f"write before {CONTENT}", "ok")
    assert_all_answer(clients, "read before", f"ok {CONTENT}")

    cluster.failover()
    # The Go client does not return to a NameNode for some seconds after it has refused a call.
    wait_for("the Go client's failover", lambda: clients["go"].ask("count") == "ok 1")
    assert_all_answer(clients, "read before", f"ok {CONTENT}")
    assert_all_answer(clients, f"write after {CONTENT}", "ok")
    assert_all_answer(clients, "count", "ok 2")
    for kind in KINDS:
        path = f"{directory_of(kind)}/after"
        assert cluster.fs.cat_file(path) == CONTENT.encode()
        assert cluster.fs.info(path)["owner"] == "alice"


@pytest.mark.parametrize("cluster", [("privacy", {})], ids=["privacy"], indirect=True)
@pytest.mark.soak
def test_the_refusal_of_the_go_client_names_the_key(cluster: Cluster, hadoop: Hadoop) -> None:
    client = OtherClient("go", hadoop, cluster.user("alice").env)
    answer = client.ask("connect")
    assert UNWRAPPED_KEY in (client.ask("count") if answer == "ok" else answer)
