"""Cache pools and directives: Hadoop's `cacheadmin` and ours, with either NameNode active.

All four runs of the transcript give the same output, apart from times and ids. Our DataNode caches
for both NameNodes; Hadoop's needs a library that is not part of its jars.
"""

from __future__ import annotations

import re
import shlex
import shutil
from collections.abc import Callable, Iterator
from typing import NamedTuple

import pytest

from tests.interop.clusters import ONE_OF_OURS, MixedCluster
from tests.interop.hadoop import HADOOP, HDFSD, NewHadoop
from tests.interop.java_shell import SUPERUSER
from tests.support.real.commands import run_hdfsd
from tests.support.real.deployments import run_as
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.soak, pytest.mark.timeout(600)]

SETTINGS = {
    "dfs.datanode.max.locked.memory": "65536",
    "dfs.cachereport.intervalMsec": "300",
    "dfs.namenode.path.based.cache.refresh.interval.ms": "1000",
}
DATA = "x" * 100
TRANSCRIPT = """
-addPool p -owner ann -group staff -mode 0750 -limit 1000 -maxTtl 2d
-addPool p
-addPool q
-listPools
-listPools -stats p
-listPools none
bob: -listPools
bob: -addPool x
bob: -modifyPool p -limit 5
bob: -removePool p
-modifyPool p -limit 2000 -mode 755
-modifyPool p -defaultReplication 2 -maxTtl never
-modifyPool p -defaultReplication 1 -owner ann -group staff -limit 3000
-modifyPool p
-modifyPool none -limit 5
-modifyPool p -limit -5
-addDirective -path /cached -pool p
-addDirective -path /cached/f -pool p -replication 1 -ttl 30m
-addDirective -path /cached -pool none
-addDirective -path /cached -pool p -ttl 5y
-addDirective -path /cached -pool p -replication 0
-addDirective -path /cached -pool p -replication 300
-addDirective -path /cached -pool p -replication 300 -force
ann: -addDirective -path /none -pool p
bob: -addDirective -path /cached -pool p
-listDirectives
-listDirectives -pool p -path /cached/f
-listDirectives -pool none
-listDirectives -id 99999
bob: -listDirectives
-modifyPool p -mode 700
bob: -listDirectives
bob: -listPools -stats
-modifyDirective -id # -replication 2
-modifyDirective -id # -pool q
-modifyDirective -id # -path /else -ttl 1d
-modifyDirective -id #
-modifyDirective -id 99999 -replication 1
bob: -modifyDirective -id # -replication 1
bob: -removeDirective #
-removeDirective #
-removeDirective #
-removeDirective x
-removeDirectives -path /cached
-removeDirectives -path /cached/f
-listDirectives -stats
-removePool p
-removePool p
-removePool q
-listPools
-addDirective -path /cached
-addDirective -pool p
-addDirective -path /cached -pool p more
-addDirective -path /cached -pool p -replication many
-addDirective -path
-modifyDirective -path /cached
-listDirectives more
-removeDirective
-addPool
-addPool p -mode 9
-listPools p more
-help nothing
listPools
"""
NORMAL_FORMS = (
    (re.compile(r"(directive|ID) \d+"), r"\1 #"),
    (re.compile(r"(?m)^ *\d+ (?=\w+ +\d+ )"), "# "),
    (re.compile(r"\d{4}-\d\d-\d\dT\S+"), "DATE"),
    (re.compile(r" +"), " "),
)


class Outcome(NamedTuple):
    """What a script sees of one command: the rest of the errors is help."""

    code: int
    out: str
    first_error: str


By = Callable[[MixedCluster, str, list[str]], tuple[int, str, str]]


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    """nn1 is ours; nn2 is Hadoop's, and starts with an image of nn1 that has a pool."""
    with MixedCluster(new_hadoop(), ONE_OF_OURS, SETTINGS) as made:
        made.create()
        (made.local / "f").write_text(DATA)
        made.shell.must("dfs", "-mkdir", "/cached", "/kept")
        made.shell.must("dfs", "-put", "f", "/cached/f")
        made.shell.must("dfs", "-put", "f", "/kept/f")
        made.shell.must("cacheadmin", "-addPool", "kept", "-limit", "5000", "-mode", "0700")
        made.shell.must("cacheadmin", "-addDirective", "-path", "/kept", "-pool", "kept")
        made.save("nn1")
        made.bootstrap("nn2", HADOOP)
        yield made


def by_hadoop(cluster: MixedCluster, user: str, words: list[str]) -> tuple[int, str, str]:
    answer = cluster.shell.run("cacheadmin", *words, user=user)
    return answer.code & 255, answer.out, answer.err


def by_hdfsd(cluster: MixedCluster, user: str, words: list[str]) -> tuple[int, str, str]:
    return run_as(user, cluster.conf, "cacheadmin", *words, cwd=cluster.local)


def transcript(cluster: MixedCluster, by: By) -> dict[str, Outcome]:
    """`#` stands for the id of the directive that was added last."""
    found, last_id = {}, ""
    for number, line in enumerate(TRANSCRIPT.strip().splitlines(), 1):
        user, colon, rest = line.partition(": ")
        words = [word.replace("#", last_id) for word in shlex.split(rest if colon else line)]
        code, out, err = by(cluster, user if colon else SUPERUSER, words)
        if added := re.fullmatch(r"Added cache directive (\d+)\n", out):
            last_id = added[1]
        found[f"{number}. {line}"] = Outcome(code, _plain(out), _plain(err).partition("\n")[0])
    return found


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


def is_cached(cluster: MixedCluster) -> bool:
    """Whether the block of /kept/f is in the memory of the DataNode, as the active NameNode sees
    it."""
    _, out, _ = by_hdfsd(cluster, SUPERUSER, ["-listDirectives", "-stats", "-path", "/kept"])
    return out.split()[-4:] == ["100", "100", "1", "1"]


def test_both_viewers_show_the_pools_of_an_image(cluster: MixedCluster) -> None:
    image = max(cluster.current("nn1").glob("fsimage_" + "[0-9]" * 19))
    made = [cluster.local / f"{kind}.xml" for kind in (HADOOP, HDFSD)]
    words = ["-p", "XML", "-i", str(image), "-o"]
    cluster.shell.must("oiv", *words, str(made[0]))
    assert run_hdfsd("oiv", *words, str(made[1])).returncode == 0
    hadoops, ours = (path.read_bytes() for path in made)
    assert b"<poolName>kept</poolName>" in ours
    assert hadoops == ours


def test_everything_is_the_same_and_survives_failovers(cluster: MixedCluster) -> None:
    wait_for("ours has it cached", lambda: is_cached(cluster))
    wait_for(
        "a heartbeat after the cache report",
        lambda: "Cache Used: 4096 (4 KB)" in cluster.shell.must("dfsadmin", "-report"),
    )
    ours = transcript(cluster, by_hadoop), transcript(cluster, by_hdfsd)
    lists = [["-listPools", "-stats"], ["-listDirectives", "-stats"]]
    before = [by_hadoop(cluster, SUPERUSER, words) for words in lists]
    assert before == [by_hdfsd(cluster, SUPERUSER, words) for words in lists], "spaces included"
    cluster.activate("nn2")
    wait_for("Hadoop's has it cached", lambda: is_cached(cluster))
    assert before == [by_hdfsd(cluster, SUPERUSER, words) for words in lists]
    expected = transcript(cluster, by_hadoop)
    assert_equal(expected, transcript(cluster, by_hdfsd), "hdfsd of Hadoop")
    assert_equal(expected, ours[0], "Hadoop of hdfsd")
    assert_equal(expected, ours[1], "hdfsd of hdfsd")


def test_ours_starts_with_an_image_of_hadoops(cluster: MixedCluster) -> None:
    """The active NameNode is Hadoop's, unless this test runs alone."""
    cluster.kill("nn1")
    cluster.activate("nn2")
    before = by_hadoop(cluster, SUPERUSER, ["-listDirectives"])
    cluster.save("nn2")
    shutil.rmtree(cluster.current("nn1").parent)
    cluster.bootstrap("nn1", HDFSD)
    cluster.activate("nn1")
    assert before == by_hadoop(cluster, SUPERUSER, ["-listDirectives"])
    wait_for("it is cached again", lambda: is_cached(cluster))
