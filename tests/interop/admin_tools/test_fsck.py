"""`fsck` of Hadoop and of hdfsd, while Hadoop's NameNode is active and while ours is.

All four runs of the transcript give the same output, apart from times, addresses and ids.
"""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Callable, Iterator

import pytest
from hdfs_native import Client

from tests.interop.admin_tools.bean_comparison import beans_at
from tests.interop.clusters import BOTH_KINDS, MixedCluster
from tests.interop.hadoop import HDFSD, HOST, NAMESERVICE, Hadoop, NewHadoop
from tests.interop.java_shell import SUPERUSER
from tests.support.real.deployments import run_as
from tests.support.real.files import files_in
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.interop, pytest.mark.timeout(600)]

TRANSCRIPT = """
/
/t -files -blocks -locations
/t -files -blocks -racks -maintenance
/t/lost -files -blocks -replicaDetails -upgradedomains
/t/few -showprogress
/t -openforwrite -files -blocks
/t -storagepolicies -includeSnapshots -files
/t -list-corruptfileblocks
/t -list-corruptfileblocks -includeSnapshots
/none
none
-blockId BLOCK
-blockId BLOCK blk_7 x
-blockId
-blockId x
/t /q
-no /t
file:///
alice: /t/d
alice: /
alice: /t -list-corruptfileblocks
alice: -blockId BLOCK
"""
CHECK_NOTHING = ("/none", "none", "file:///")
"""The lines for which Hadoop's command exits with 0, and ours with 255."""
STRIPED_TRANSCRIPT = """
/
/e -files -blocks -locations
/e -files -blocks -racks -maintenance
/e -files -blocks -replicaDetails -upgradedomains
/e/few -storagepolicies -files
/e -list-corruptfileblocks
-blockId BLOCK
"""
NORMAL_FORMS = (
    (re.compile(r"\w{3} \w{3} \d\d \d\d:\d\d:\d\d \w+ \d{4}"), "DATE"),
    (re.compile(r"in \d+ milliseconds"), "in N milliseconds"),
    (re.compile(rf"{HOST}:\d+"), "ADDRESS"),
    (re.compile(r"DS-[-0-9a-f]+"), "DS-ID"),
    (re.compile("STALE_BLOCK_CONTENT"), "LIVE"),  # After a failover.
    (re.compile(r"thrown: "), ""),
)
"""What differs between two runs."""
Outcome = tuple[int, str, str]
By = Callable[[MixedCluster, str, list[str]], Outcome]


@pytest.fixture(scope="module")
def cluster(new_hadoop: NewHadoop) -> Iterator[MixedCluster]:
    """nn1 is Hadoop's, everything else ours."""
    with MixedCluster(new_hadoop(), BOTH_KINDS | {"dn0": HDFSD}) as made:
        made.create()
        yield made


def put(cluster: MixedCluster, path: str, size: int, replication: int) -> None:
    """Writes a file with blocks of 1024 bytes."""
    (cluster.local / "data").write_bytes(b"x" * size)
    options = ("-Ddfs.blocksize=1024", f"-Ddfs.replication={replication}")
    cluster.shell.must("dfs", *options, "-put", "data", path)


def lose_a_block(cluster: MixedCluster) -> str:
    """Writes /t/lost and deletes its second block from the disk; returns the name of that block."""
    put(cluster, "/t/lost", 2000, 1)
    text = by_hadoop(cluster, SUPERUSER, ["/t/lost", "-files", "-blocks"])[1]
    name = re.findall(r"(blk_\d+)_\d+", text)[-1]
    for index in range(2):
        disk = cluster.root / f"data/dn{index}"
        if files := list(files_in(disk, f"current/BP-*/current/finalized/**/{name}*")):
            cluster.stop(f"dn{index}")
            for file in files:
                file.unlink()
            cluster.start(f"dn{index}")
    return name


def by_hadoop(cluster: MixedCluster, user: str, words: list[str]) -> Outcome:
    answer = cluster.shell.run("fsck", *words, user=user)
    return _outcome(answer.code, answer.out.replace("\\t", "\t"), answer.err.replace("\\t", "\t"))


def by_hdfsd(cluster: MixedCluster, user: str, words: list[str]) -> Outcome:
    return _outcome(*run_as(user, cluster.conf, "fsck", *words, cwd=cluster.local))


def _outcome(code: int, out: str, err: str) -> Outcome:
    for pattern, replacement in NORMAL_FORMS:
        out, err = pattern.sub(replacement, out), pattern.sub(replacement, err)
    # The usage has our own words.
    return code & 255, out, err.partition("Usage: ")[0]


def transcript(
    cluster: MixedCluster, by: By, block: str, lines: str = TRANSCRIPT
) -> dict[str, Outcome]:
    found = {}
    for line in lines.strip().splitlines():
        user, colon, rest = line.partition(": ")
        words = shlex.split((rest if colon else line).replace("BLOCK", block))
        found[line] = by(cluster, user if colon else SUPERUSER, words)
    return found


def assert_equal(expected: dict[str, Outcome], found: dict[str, Outcome], who: str) -> None:
    different = [
        f"{line}\n--- Hadoop: {expected[line][0]}\n{expected[line][1]}{expected[line][2]}"
        f"\n--- {who}: {outcome[0]}\n{outcome[1]}{outcome[2]}"
        for line, outcome in found.items()
        if outcome != expected[line]
    ]
    assert not different, "\n".join(different)


def test_the_same_words_and_codes(cluster: MixedCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    cluster.shell.must("dfs", "-mkdir", "-p", "/t/d")
    cluster.shell.must("dfs", "-touchz", "/t/d/empty")
    put(cluster, "/t/good", 3000, 2)
    put(cluster, "/t/few", 10, 3)
    block = lose_a_block(cluster)
    cluster.shell.must("dfsadmin", "-allowSnapshot", "/t")
    cluster.shell.must("dfs", "-createSnapshot", "/t", "s1")
    monkeypatch.setenv("HADOOP_CONF_DIR", str(cluster.conf))
    writer = Client(f"hdfs://{NAMESERVICE}").create("/t/open")
    writer.write(b"x")
    missing = "MISSING 1 blocks of total size 976 B"
    wait_for("the block is missing", lambda: missing in by_hadoop(cluster, SUPERUSER, ["/"])[1])
    expected = transcript(cluster, by_hadoop, block)
    ours = expected | {line: (255, *expected[line][1:]) for line in CHECK_NOTHING}
    assert_equal(ours, transcript(cluster, by_hdfsd, block), "hdfsd of Hadoop")
    cluster.activate("nn2")
    wait_for("the block is missing", lambda: missing in by_hdfsd(cluster, SUPERUSER, ["/"])[1])
    assert_equal(expected, transcript(cluster, by_hadoop, block), "Hadoop of hdfsd")
    assert_equal(ours, transcript(cluster, by_hdfsd, block), "hdfsd of hdfsd")
    writer.close()


def test_the_remains_of_a_damaged_file_are_saved(cluster: MixedCluster) -> None:
    assert by_hadoop(cluster, SUPERUSER, ["/t/lost", "-move"])[0] == 1
    assert cluster.shell.must("dfs", "-cat", "/lost+found/t/lost/*") == "x" * 1024
    assert by_hdfsd(cluster, SUPERUSER, ["/t/lost", "-delete"])[0] == 1
    assert by_hdfsd(cluster, SUPERUSER, ["/t"])[0] == 0


def figures_of_groups(cluster: MixedCluster, namenode: str) -> dict[str, object]:
    """Returns what the beans, dfsadmin and a writer with too few DataNodes are told."""
    beans, prefix = beans_at(cluster.ports[namenode]["http"]), "Hadoop:service=NameNode,name="
    groups = dict(beans[f"{prefix}ECBlockGroupsState"])
    groups.pop("UsedEcPolicies", None)
    report = cluster.shell.must("dfsadmin", *cluster.only(namenode), "-report")
    refusal = cluster.shell.run("dfs", "-put", "-", "/wide/f").err
    return {
        **groups,
        "verdict": json.loads(beans[f"{prefix}NameNodeInfo"]["VerifyECWithTopologyResult"]),
        "report": report[report.index("Replicated Blocks:") : report.index("-----")].splitlines(),
        "refusal": re.findall("File .* could only be written .* running", refusal)[0],
    }


@pytest.mark.soak
def test_the_same_words_about_block_groups(hadoop: Hadoop) -> None:
    datanodes = dict.fromkeys(("dn0", "dn1", "dn2", "dn3", "dn4"), HDFSD)
    keys = {"dfs.namenode.redundancy.interval.seconds": "1h", "dfs.blocksize": str(1 << 20)}
    with MixedCluster(hadoop, BOTH_KINDS | datanodes, keys) as cluster:
        cluster.create()
        shell = cluster.shell
        shell.must("dfs", "-mkdir", "/e", "/wide")
        shell.must("ec", "-enablePolicy", "-policy", "RS-3-2-1024k")
        shell.must("ec", "-setPolicy", "-path", "/e", "-policy", "RS-3-2-1024k")
        shell.must("ec", "-setPolicy", "-path", "/wide", "-policy", "RS-6-3-1024k")
        files = {"empty": (0, ""), "good": ((3 << 20) + 1, ""), "few": (3 << 20, "04")}
        for name, (size, lost) in (files | {"lost": (3 << 20, "123")}).items():
            shell.must("dfs", "-put", "-", f"/e/{name}", stdin=b"x" * size)
            text = by_hadoop(cluster, SUPERUSER, [f"/e/{name}", "-files", "-blocks", "-racks"])[1]
            units = re.findall(r"(blk_-\d+):", text)
            for index in lost:
                for file in files_in(cluster.root / "data", f"dn*/**/{units[int(index)]}*"):
                    file.unlink()
        cluster.kill(*datanodes)
        for cached in files_in(cluster.root / "data", "dn*/**/replicas"):
            cached.unlink()
        cluster.start(*datanodes)

        def when_reported(namenode: str) -> tuple[dict[str, Outcome], dict[str, object]]:
            cluster.activate(namenode)
            for name in datanodes:  # Replicas are stale from a failover until the next report.
                shell.must("dfsadmin", "-triggerBlockReport", cluster.at(name))
            words = ["-blockId", units[4]]
            wait_for(
                "reports", lambda: "stale Replica: 0" in by_hdfsd(cluster, SUPERUSER, words)[1]
            )
            lacking = ("MISSING BLOCK GROUPS:\t1", "Missing internal blocks:\t2 ")
            wait_for(
                "the losses are known",
                lambda: all(part in by_hdfsd(cluster, SUPERUSER, ["/"])[1] for part in lacking),
            )
            said = transcript(cluster, by_hadoop, units[4], STRIPED_TRANSCRIPT)
            return said, figures_of_groups(cluster, namenode)

        expected, found = when_reported("nn1"), when_reported("nn2")
        assert_equal(expected[0], found[0], "hdfsd")
        for name, figure in expected[1].items():
            assert found[1][name] == figure, name
