"""The other commands of operators on a journal whose set of JournalNodes has changed."""

from __future__ import annotations

import json
import shutil
from concurrent.futures import FIRST_COMPLETED, ThreadPoolExecutor, wait

import pytest

from tests.interop.hadoop import NAMESERVICE, UNATTENDED, Hadoop
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.journal_members import FIRST, SPARE, ChangingCluster
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

NEW = ("jn2", "jn3", "jn4")
KEY = "dfs.namenode.shared.edits.dir"


@pytest.fixture(params=[True, False], ids=["outdated", "updated"])
def is_outdated(request: pytest.FixtureRequest) -> bool:
    return bool(request.param)


@pytest.fixture
def changed(hadoop: Hadoop, is_outdated: bool) -> ChangingCluster:
    """A cluster in which jn3 and jn4 have replaced jn0 and jn1, which still run. Only nn1 runs."""
    cluster = ChangingCluster(hadoop)
    cluster.create()
    cluster.hdfsd("dfs", "-mkdir", "/before")
    cluster.kill("nn2", "jn5")
    cluster.hdfsd("journal", "replace", "jn0", "jn3", "jn1", "jn4")
    cluster.hdfsd("dfs", "-mkdir", "/after")
    if not is_outdated:
        cluster.configure(*NEW)
    return cluster


def refusal(cluster: ChangingCluster, *words: str, code: int = 1) -> str:
    (line,) = cluster.hdfsd("journal", *words, code=code).splitlines()
    return line


def upgraded(cluster: ChangingCluster) -> list[str]:
    return [n for n in (*FIRST, *SPARE) if any(cluster.directory(n).glob("*/previous"))]


def test_new_standby_observes_and_takes_over(changed: ChangingCluster) -> None:
    shutil.rmtree(changed.directory("nn2"))
    output_of(
        run_hdfsd("--config", str(changed.conf_of("nn2")), "prepare", "namenode", "--timeout", "30")
    )
    changed.prepare("nn2", "-bootstrapStandby", *UNATTENDED)
    changed.start("nn2")
    changed.hdfsd("haadmin", "-transitionToObserver", "nn2")

    def observes(path: str) -> None:
        changed.hdfsd("dfs", "-mkdir", path)
        count = sum(map(int, changed.hdfsd("dfs", "-count", "/").split()[:2]))
        wait_for(
            f"{path} on the observer",
            lambda: changed.bean("nn2", "FSNamesystem")["FilesTotal"] == count,
        )

    observes("/observed")
    changed.start("jn5")
    changed.hdfsd("journal", "replace", "jn2", "jn5")
    changed.kill(*FIRST)
    observes("/observed-again")
    changed.kill("nn1")
    changed.hdfsd("haadmin", "-transitionToStandby", "nn2")
    changed.activate("nn2")
    changed.hdfsd("dfs", "-mkdir", "/before/x", "/after/x", "/observed-again/x")


def test_takeover_waits_for_the_one_answer_with_the_new_set(hadoop: Hadoop) -> None:
    cluster = ChangingCluster(hadoop)
    cluster.own_settings["nn2"] |= {
        "dfs.ha.tail-edits.in-progress": "false",
        "dfs.ha.tail-edits.period": "3600s",
    }
    cluster.create()
    cluster.hdfsd("journal", "replace", "jn0", "jn3", "jn1", "jn4")
    cluster.hdfsd("dfs", "-mkdir", "/after")
    cluster.kill("nn1", "jn0", "jn1")  # Their refusals arrive before the answer of jn2.
    cluster.activate("nn2")
    cluster.hdfsd("dfs", "-mkdir", "/after/x")


def test_inspection_and_a_lost_disk(changed: ChangingCluster, is_outdated: bool) -> None:
    for words in (("verify",), ("recover", "--dry-run")):
        done = run_hdfsd("--config", str(changed.conf), "journal", *words, "--json")
        assert done.returncode == 0, done
        text = json.dumps(json.loads(done.stdout)["journals"])
        assert tuple(n for n in (*FIRST, *SPARE) if changed.at(n) in text) == NEW
        assert (b"is outdated" in done.stderr) == is_outdated

    def prepare(name: str) -> tuple[int, str]:
        """Stops a JournalNode, moves its directory to `changed.root`, and prepares a new one."""
        changed.kill(name)
        shutil.rmtree(changed.root / name, ignore_errors=True)
        changed.directory(name).rename(changed.root / name)
        conf = str(changed.conf_of(name))
        done = run_hdfsd("--config", conf, "prepare", "journalnode", "--timeout", "30")
        return done.returncode, (done.stdout + done.stderr).decode()

    if is_outdated:
        for member in ("jn3", "jn2"):  # The site file names only the second.
            code, output = prepare(member)
            assert (code, output.count("\n")) == (1, 1), output
            assert f"{KEY} is outdated" in output
            assert not (changed.directory(member) / NAMESERVICE / "current").exists()
            shutil.copytree(changed.root / member, changed.directory(member), dirs_exist_ok=True)
            changed.start(member)
    code, output = prepare("jn0")
    assert (code, "nothing to do" in output) == (0, True), output

    changed.configure(*NEW)
    code, output = prepare("jn3")
    assert (code, "copied" in output) == (0, True), output
    assert (changed.directory("jn3") / NAMESERVICE / "current/hdfsd-members").exists()


def test_upgrade_rollback_and_finalization(changed: ChangingCluster) -> None:
    def upgrade() -> None:
        changed.kill("nn1")
        changed.start("nn1", options=["-upgrade"])
        wait_for("nn1 active", lambda: changed.state("nn1") == "active")
        assert tuple(upgraded(changed)) == NEW

    upgrade()
    changed.hdfsd("dfs", "-mkdir", "/undone")
    assert "finalize it first" in refusal(changed, "add", "jn0", "jn1")
    changed.kill("nn1")
    changed.prepare("nn1", "-rollback", typed="Y\n")
    assert upgraded(changed) == []
    upgrade()
    changed.hdfsd("dfs", "-mkdir", "/undone", "/before/x", "/after/x")
    changed.prepare("nn2", "-bootstrapStandby", *UNATTENDED)
    changed.start("nn2")
    changed.hdfsd("dfsadmin", "-finalizeUpgrade")
    wait_for("no old state", lambda: upgraded(changed) == [])
    changed.hdfsd("journal", "add", "jn0", "jn1")  # They have missed the upgrade.
    changed.kill("nn1", "jn3", "jn4")
    changed.activate("nn2")
    changed.hdfsd("dfs", "-mkdir", "/undone/x")


def test_rolling_upgrade_is_rolled_back(changed: ChangingCluster) -> None:
    changed.start("nn2")  # The standby makes the image for a rollback.
    changed.hdfsd("dfsadmin", "-rollingUpgrade", "prepare")
    query = ("dfsadmin", "-rollingUpgrade", "query")
    wait_for("the image", lambda: "Proceed with" in changed.hdfsd(*query))
    changed.hdfsd("dfs", "-mkdir", "/undone")
    changed.kill("nn1", "nn2")
    changed.start("nn1", options=["-rollingUpgrade", "rollback"])
    changed.activate("nn1")
    changed.hdfsd("dfs", "-mkdir", "/undone", "/before/x", "/after/x")
    changed.hdfsd("journal", "verify")


def test_formatting_needs_the_new_site_file(changed: ChangingCluster, is_outdated: bool) -> None:
    changed.kill("nn1")
    if is_outdated:
        versions = {path: path.read_bytes() for path in changed.root.rglob("VERSION")}
        done = changed.run("nn1", "-format", *UNATTENDED)
        assert done.returncode == 1
        (line,) = done.stderr.decode().splitlines()
        assert f"qjournal://{changed.at('jn3')};" in line
        assert versions == {path: path.read_bytes() for path in versions}
        changed.configure(*NEW)
    changed.prepare("nn1", "-format", *UNATTENDED)
    if is_outdated:  # The retired JournalNodes, with the former namespace, show the way.
        changed.configure(*FIRST)
    changed.start("nn1", "jn5")
    changed.activate("nn1")
    changed.hdfsd("dfs", "-mkdir", "/before")
    assert "belongs to another cluster" in refusal(changed, "add", "jn0", "jn1")
    changed.hdfsd("journal", "replace", "jn2", "jn5")
    changed.hdfsd("dfs", "-mkdir", "/after")


def test_second_operator_is_refused_and_may_undo(hadoop: Hadoop) -> None:
    cluster = ChangingCluster(hadoop)
    # Neither a survey nor a copy ends by itself within the test's time limit.
    for name in ("get-journal-state", "accept-recovery"):
        cluster.hdfs_site[f"dfs.qjournal.{name}.timeout.ms"] = "3600000"
    cluster.own_settings["jn5"]["dfs.edit.log.transfer.bandwidthPerSec"] = "1"
    cluster.create()
    cluster.hdfsd("dfs", "-mkdir", *(f"/{number}" for number in range(50)))
    before, pool = cluster.members()["members"], ThreadPoolExecutor()

    cluster.processes["jn4"].freeze()
    both = [pool.submit(refusal, cluster, "add", other, "jn4") for other in ("jn3", "jn5")]
    (second,), (first,) = wait(both, return_when=FIRST_COMPLETED)
    assert "another change is running" in second.result()
    cluster.hdfsd("journal", "undo")
    assert "has stopped the change" in first.result()
    assert cluster.members()["version"] == 0
    cluster.processes["jn4"].thaw()

    cluster.hdfsd("dfsadmin", "-rollEdits")
    copying = pool.submit(refusal, cluster, "add", "jn3", "jn5")
    wait_for("a copy on jn3", lambda: any(cluster.directory("jn3").glob("*/current/edits_0*")))
    assert "another change is running" in refusal(cluster, "resume")
    cluster.hdfsd("dfs", "-mkdir", "/during")
    cluster.hdfsd("journal", "undo")
    assert "has stopped the change" in copying.result()
    assert (cluster.members()["members"], cluster.members()["target"]) == (before, [])
    cluster.hdfsd("journal", "add", "jn3", "jn4")
    cluster.hdfsd("dfs", "-mkdir", "/during/x")


def test_wrong_use_gets_one_line_and_changes_nothing(
    changed: ChangingCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    before = changed.members()
    alias = changed.at("jn2").replace("127.0.0.1", "localhost")
    for words, code, expected in (
        (("remove", "jn0"), 1, "is not a member"),
        (("replace", "jn5", "jn0"), 1, "is not a member"),
        (("add", "jn3"), 1, "is a member already"),
        (("add", "jn0", "jn0"), 1, "name each JournalNode once"),
        (("add", "jn0", "jn5"), 1, "does not answer"),
        (("add", alias), 1, "are the same JournalNode"),
        (("remove", "jn2"), 1, "would have 2 JournalNodes"),
        (("remove", *NEW), 1, "would have 0 JournalNodes"),
        (("resume",), 1, "no change is unfinished"),
        (("undo",), 1, "no change is unfinished"),
        (("add",), 2, "the arguments are"),
        (("replace", "jn2"), 2, "the arguments are"),
        (("add", "localhost:port"), 2, "localhost:port"),
        (("add", "-ns", "other", "jn0"), 2, "is not in dfs.nameservices"),
        (("-D", f"{KEY}=file://{changed.root}", "add", "jn0"), 2, "names no JournalNodes"),
    ):
        assert expected in refusal(changed, *words, code=code), words
    with monkeypatch.context() as patch:
        patch.setenv("HADOOP_USER_NAME", "alice")
        for words in (("add", "jn0", "jn1"), ("undo",)):
            assert "Superuser privilege is required" in refusal(changed, *words)
    changed.hdfsd("haadmin", "-transitionToStandby", "nn1")
    assert "must be active" in refusal(changed, "add", "jn0", "jn1")
    changed.kill("nn1")
    assert "must be active" in refusal(changed, "add", "jn0", "jn1")
    assert changed.members() == before


@pytest.mark.parametrize("retired", ["running", "stopped"])
def test_the_edits_are_not_moved_onto_themselves(hadoop: Hadoop, retired: str) -> None:
    cluster = ChangingCluster(hadoop)
    cluster.create()
    cluster.hdfsd("dfs", "-mkdir", "/before")
    cluster.hdfsd("journal", "replace", *(name for pair in zip(FIRST, SPARE) for name in pair))
    cluster.hdfsd("dfs", "-mkdir", "/after")
    cluster.kill("jn0", "jn1")
    assert f"{KEY} is outdated" in cluster.hdfsd("getconf", "-journalNodes")
    report = cluster.hdfsd("doctor", code=None)
    assert (cluster.at("jn3") in report, cluster.at("jn0") in report) == (True, False), report
    cluster.kill("nn1", "nn2")
    if retired == "stopped":
        cluster.kill("jn2")
    cluster.configure(*SPARE)
    cluster.prepare("nn1", "-initializeSharedEdits", "-force")
    assert not any(cluster.directory("jn3").glob("*/before-format"))
    cluster.start("nn1")
    cluster.activate("nn1")
    cluster.hdfsd("dfs", "-mkdir", "/before/x", "/after/x")


def test_the_edits_move_on_after_all_journalnodes_were_replaced(hadoop: Hadoop) -> None:
    cluster = ChangingCluster(hadoop)
    cluster.create()
    cluster.hdfsd("journal", "replace", *(name for pair in zip(FIRST, SPARE) for name in pair))
    cluster.hdfsd("dfs", "-mkdir", "/after")
    cluster.kill("nn1", "nn2", *FIRST)
    (shared := cluster.root / "shared").mkdir()
    cluster.hdfs_site[KEY] = shared.as_uri()
    cluster.prepare("nn1", "-initializeSharedEdits")
    cluster.kill(*SPARE)
    cluster.start("nn1")
    cluster.activate("nn1")
    cluster.hdfsd("dfs", "-mkdir", "/after/x")
