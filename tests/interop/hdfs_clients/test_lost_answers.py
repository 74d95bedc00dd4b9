"""A call of Java's client is executed only once, even if its reply is lost. The active executes the
call, the reply is lost, and the NameNode is killed (lost_answers). The client repeats the call to
the other NameNode, which knows it from the journal.

A second execution would fail, as that of a rename does, or would undo what another client has done
in between.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from tests.interop.hadoop import Hadoop
from tests.support.waiting import wait_for
from tests.system.lost_answers import LossyCluster
from tests.system.witnesses import Watch, faults_of, record_of

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

ANSWER_SECONDS = 180


class JavaClient:
    """One FileSystem in one JVM; `do` returns the result of a call."""

    def __init__(self, hadoop: Hadoop, conf: Path) -> None:
        self._process = hadoop.start("client", conf, "LostAnswers", stdin=True, stdout=True)

    def do(self, *words: object) -> str:
        self._process.stdin.write(("\t".join(map(str, words)) + "\n").encode())
        return self._process.read_line(ANSWER_SECONDS).strip()


@pytest.fixture(scope="module")
def lossy(
    start_cluster: Callable[..., Any], tmp_path_factory: pytest.TempPathFactory
) -> Iterator[LossyCluster]:
    made = LossyCluster.over(start_cluster(), tmp_path_factory.mktemp("lossy") / "conf")
    yield made
    made.close()


@pytest.fixture(scope="module")
def java(lossy: LossyCluster, module_hadoop: Hadoop) -> JavaClient:
    return JavaClient(module_hadoop, lossy.conf)


def rival(lossy: LossyCluster, *words: str) -> None:
    """Runs a command of another client, which reaches the NameNodes without the relays."""
    lossy.cluster.hdfsd("dfs", *words).check_returncode()


@pytest.mark.soak
def test_rename(lossy: LossyCluster, java: JavaClient) -> None:
    assert java.do("put", "/rename/a", 10) == "done"
    with lossy.loses_answer("rename"):
        assert java.do("rename", "/rename/a", "/rename/b") == "true"
    assert java.do("exists", "/rename/a") == "false"
    with lossy.loses_answer("rename2"):
        assert java.do("rename2", "/rename/b", "/rename/c") == "done"
    assert java.do("length", "/rename/c") == "10"


def test_delete(lossy: LossyCluster, java: JavaClient) -> None:
    java.do("put", "/delete/a", 10)
    with lossy.loses_answer("delete"):
        assert java.do("delete", "/delete/a") == "true"
    assert java.do("delete", "/delete/a") == "false"


def test_create(lossy: LossyCluster, java: JavaClient) -> None:
    with lossy.loses_answer("create"):
        assert java.do("create", "/create/a") == "done"
    assert java.do("close", "/create/a", 1_000) == "done"
    assert java.do("length", "/create/a") == "1000"


def test_append(lossy: LossyCluster, java: JavaClient) -> None:
    java.do("put", "/append/a", 1_000)
    with lossy.loses_answer("append"):
        assert java.do("append", "/append/a") == "done"
    assert java.do("close", "/append/a", 500) == "done"
    assert java.do("length", "/append/a") == "1500"


def test_concat(lossy: LossyCluster, java: JavaClient) -> None:
    java.do("put", "/concat/a", 1_000)
    java.do("put", "/concat/b", 500)
    with lossy.loses_answer("concat"):
        assert java.do("concat", "/concat/a", "/concat/b") == "done"
    assert java.do("length", "/concat/a") == "1500"
    assert java.do("exists", "/concat/b") == "false"


def test_truncate(lossy: LossyCluster, java: JavaClient) -> None:
    """Hadoop's NameNode refuses this retry (HDFS-16381); ours continues the truncation."""
    java.do("put", "/truncate/a", 1_000)
    with lossy.loses_answer("truncate"):
        assert java.do("truncate", "/truncate/a", 400) == "false", "its block must be cut first"
    wait_until_closed(java, "/truncate/a")
    assert java.do("length", "/truncate/a") == "400"
    with lossy.loses_answer(
        "truncate", partial(rival, lossy, "-appendToFile", __file__, "/truncate/a")
    ):
        assert java.do("truncate", "/truncate/a", 0) == "true", "all blocks go: nothing to wait for"
    assert java.do("length", "/truncate/a") == str(Path(__file__).stat().st_size)


@pytest.mark.soak
@pytest.mark.parametrize("before", ["644", "666"], ids=["change", "no change"])
def test_a_mode_opens_no_file_again(lossy: LossyCluster, java: JavaClient, before: str) -> None:
    java.do("put", "/mode", 0)
    java.do("setPermission", "/mode", before)
    with lossy.loses_answer("setPermission", partial(rival, lossy, "-chmod", "600", "/mode")):
        assert java.do("setPermission", "/mode", 666) == "done"
    assert java.do("permission", "/mode") == "rw-------"


@pytest.mark.soak
def test_a_close_succeeds_although_its_file_is_gone_since(
    lossy: LossyCluster, java: JavaClient
) -> None:
    assert java.do("create", "/closed") == "done"
    with lossy.loses_answer("complete", partial(rival, lossy, "-rm", "-skipTrash", "/closed")):
        assert java.do("close", "/closed", 0) == "done"


@pytest.mark.soak
def test_a_truncation_whose_client_has_heard_that_it_must_wait(
    lossy: LossyCluster, java: JavaClient
) -> None:
    """The client does not repeat the call; the next active completes the truncation by itself."""
    faults = faults_of(lossy.cluster)
    datanodes = [daemon.id for daemon in record_of(lossy.cluster).plan.of_role("datanode")]
    java.do("put", "/truncate/b", 1_000)
    with Watch(lossy.cluster) as watch:
        watch.wait_for_states("ACTIVE", "STANDBY")
        active = watch.wait_for_active()
        for datanode in datanodes:
            faults.freeze(datanode)
        try:
            assert java.do("truncate", "/truncate/b", 400) == "false"
            faults.kill(active)
            watch.wait_for_active(other_than=active)
        finally:
            for datanode in datanodes:
                faults.thaw(datanode)
        wait_until_closed(java, "/truncate/b")
        watch.wait_for_states("ACTIVE", "STANDBY")
    assert java.do("length", "/truncate/b") == "400"


def wait_until_closed(java: JavaClient, path: str) -> None:
    wait_for(f"{path} is closed", lambda: java.do("isFileClosed", path) == "true")


@pytest.mark.soak
def test_extended_attributes(lossy: LossyCluster, java: JavaClient) -> None:
    java.do("put", "/xattr/a", 10)
    with lossy.loses_answer("setXAttr"):
        assert java.do("setXAttr", "/xattr/a") == "done"
    with lossy.loses_answer("removeXAttr"):
        assert java.do("removeXAttr", "/xattr/a") == "done"


@pytest.mark.soak
def test_snapshots(lossy: LossyCluster, java: JavaClient) -> None:
    java.do("put", "/snapshots/a", 10)
    assert java.do("allowSnapshot", "/snapshots") == "done"
    with lossy.loses_answer("createSnapshot"):
        assert java.do("createSnapshot", "/snapshots", "s1").endswith("/snapshots/.snapshot/s1")
    with lossy.loses_answer("renameSnapshot"):
        assert java.do("renameSnapshot", "/snapshots", "s1", "s2") == "done"
    assert java.do("length", "/snapshots/.snapshot/s2/a") == "10"
    with lossy.loses_answer("deleteSnapshot"):
        assert java.do("deleteSnapshot", "/snapshots", "s2") == "done"
    assert java.do("exists", "/snapshots/.snapshot/s2") == "false"
