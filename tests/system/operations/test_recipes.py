"""The recipes of the manual, taken from its pages and run against a fresh local cluster.

A recipe runs as one shell script in an empty directory, and every command must succeed. The test
replaces only what a reader would replace: the names of machines, and paths outside the directory.
"""

from __future__ import annotations

import getpass
import os
import re
import subprocess
import sys
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from tests.support.real.commands import run_hdfsd
from tests.support.real.mini_cluster import PATIENT, SMALL, MiniCluster, StartCluster
from tests.support.real.ports import free_ports
from tests.support.real.socket_directory import socket_directory
from tests.system.page_commands import ROOT, Block, blocks_of

PAGES = sorted(
    f"{folder}/{path.stem}"
    for folder in ("users", "operators")
    for path in (ROOT / "docs" / folder).glob("*.md")
)
RUN_ELSEWHERE = {
    "users/getting-started": ("", "operations/test_pages.py"),
    "operators/deployment": ("on node", "operations/test_deployment.py"),
    "operators/daemons": ("on node", "operations/test_deployment.py"),
    "operators/journalnodes": ("on node", "operations/test_deployment.py"),
    "operators/namenodes": ("on node", "operations/test_deployment.py"),
    "operators/datanodes": ("on node", "operations/test_package_life.py"),
    "operators/upgrades": ("on node", "operations/test_package_life.py"),
    "operators/backup": ("once|regularly|first|on each|on the kms", "metadata/test_backup.py"),
    "operators/mirror": ("first|after|when", "copies/test_mirror.py"),
    "operators/tls": ("openssl|keytool", "tls_page.py"),
}
"""The first comments of the blocks that another file of tests/system runs, and that file."""
OWN_VARIABLES = ("PYTEST", "HADOOP")
CURLRC = 'fail-with-body\nsilent\nshow-error\nnoproxy = "*"\n'
"""Makes an HTTP error fail the script."""
TRAP = """trap 'echo "failed: $BASH_COMMAND"' ERR\n"""
LANGUAGES = {"mermaid", "sh", "python", "sql", "text", "ini", "java", "json", "xml", "yaml"}
"""Every block names its language, so that commands can't escape the check."""
USER = getpass.getuser()

Names = Callable[[MiniCluster], Mapping[str, object]]


@dataclass(frozen=True, slots=True, kw_only=True)
class Recipe:
    page: str
    sections: tuple[str, ...] = ()
    """The headings whose blocks are run; by default, all."""
    cluster: tuple[str, ...] | None = SMALL
    """The options of `hdfsd cluster up`, or None if the page needs no cluster or starts its own."""
    names: Names = lambda _: {}
    """Returns what replaces the page's machines and paths. It may start a further daemon."""
    variables: Mapping[str, str] = field(default_factory=dict)
    given: str = ""
    """Commands that create what the text of the page asks the reader to have."""
    then: str = ""
    """Commands that check the result."""
    prints: str
    """A regular expression that the output must contain."""
    is_in_gate: bool = False

    @property
    def blocks(self) -> list[Block]:
        return [
            block
            for block in blocks_of(f"docs/{self.page}.md")
            if (not self.sections or block.section in self.sections)
            and block.mark != "not run"
            and not is_run_elsewhere(self.page, block)
        ]


def is_run_elsewhere(page: str, block: Block) -> bool:
    return page in RUN_ELSEWHERE and bool(re.match(RUN_ELSEWHERE[page][0], block.title))


def mount_table() -> dict[str, str]:
    """Returns the keys in the first table of docs/users/viewfs.md, as variables."""
    rows = re.findall(r"^\| `(fs\..+)` \| `(.+)` \|$", read("users/viewfs"), re.MULTILINE)
    return {f"CORE-SITE.XML_{key}": value for key, value in rows}


def read(page: str) -> str:
    return (ROOT / f"docs/{page}.md").read_text()


def start_gateway(cluster: MiniCluster) -> dict[str, object]:
    (port,) = free_ports(1)
    address = ("-Dhttpfs.http.hostname=127.0.0.1", f"-Dhttpfs.http.port={port}")
    cluster.spawn("httpfs", "httpfs", *address).wait_for_port(port)
    return {"gw1:14000": f"127.0.0.1:{port}"}


def journalnodes(cluster: MiniCluster) -> dict[str, object]:
    """Retires four of seven JournalNodes, so that the page can add them again."""
    addresses = {f"node{number}:8485": cluster.address(f"jn{number}") for number in range(1, 8)}
    cluster.must("journal", "remove", *map(str, list(addresses.values())[3:]))
    return dict(addresses)


def journal_files(cluster: MiniCluster) -> dict[str, object]:
    cluster.must("dfsadmin", "-rollEdits")
    data = cluster.directory / "data"
    segment = cluster.wait_for("a segment", lambda: sorted(data.glob("jn?/*/current/edits_0*")))[0]
    return {"edits_…": segment} | {f"jn{n}/ns": data / f"jn{n}/hdfsd" for n in (1, 2, 3)}


def web_address(name: str) -> Names:
    return lambda cluster: {name: f"localhost:{cluster.address('nn1', 'http').port}"}


ICEBERG_TABLE = """python - <<'END'
import fsspec, pyarrow
from pyiceberg.catalog import load_catalog
from pyiceberg.io import FSSPEC_FILE_IO
from pyiceberg.io.fsspec import SCHEME_TO_FS

SCHEME_TO_FS["hdfs"] = lambda _: fsspec.filesystem("hdfsd")
catalog = load_catalog("lake", uri="sqlite:///catalog.db", **{"py-io-impl": FSSPEC_FILE_IO})
catalog.create_namespace("shop")
rows = pyarrow.table({"year": [2025], "total": [3]})
catalog.create_table("shop.sales", rows.schema, "hdfs://hdfsd/sales").append(rows)
END"""
"""Writes a table in place of Spark. tests/apps/test_spark.py runs the same recipe with Spark."""
UNEVEN_VOLUMES = """head -c 64M /dev/zero | hdfsd dfs -put - /uneven
until hdfsd dfsadmin -report | grep -E '^DFS Used: [0-9]+ .64[.]'; do sleep 0.2; done"""
"""Puts a block on one volume and waits for a heartbeat, because a plan uses the reported usage."""
SECURE = ("--secure", *SMALL)
RECIPES = (
    Recipe(
        page="users/clients",
        cluster=("--namenodes=3", "-Ddfs.namenode.state.context.enabled=true", *SMALL),
        given="exec < <(echo Y)",
        then="hdfsd haadmin -getServiceState nn3",
        prints="^observer$",
    ),
    Recipe(
        page="users/containers",
        names=lambda cluster: {"localhost:8020": cluster.address("nn1")},
        given="hdfsd dfs -mkdir /found; unset HADOOP_CONF_DIR",
        prints=" /found$",
    ),
    Recipe(page="users/distcp", then="hdfsd dfs -cat /copy/a.csv", prints="^year,sum$"),
    Recipe(page="users/mount", sections=("Mounting HDFS",), prints="^hdfs/greeting:hello$"),
    Recipe(page="users/fsspec", prints=r"hello(?s:.*)2026(?s:.*)2026"),
    Recipe(
        page="users/hdfs-urls",
        given=ICEBERG_TABLE,
        prints=r"2025 +3$(?s:.*)'year': \[2025, 2026\], 'total': \[3, 4\]",
        is_in_gate=True,
    ),
    Recipe(
        page="users/local-cluster",
        cluster=None,
        then="hdfsd dfs -cat /user/alice/greeting",
        prints="^hello$",
    ),
    Recipe(
        page="users/shell",
        sections=("The shell", "WebHDFS"),
        names=lambda cluster: {
            "/usr/local/bin": ".",
            "other-cluster:9870": cluster.address("nn1", "http"),
        },
        given="hdfsd dfs -mkdir /data; echo hello | hdfsd dfs -put - /data/day1",
        then="./hdfs dfs -cat /day1; ./hadoop fs -cat /day1",
        prints="^hello\nhello$",
    ),
    Recipe(page="users/shell", sections=("Delegation tokens",), cluster=SECURE, prints="yarn"),
    Recipe(
        page="users/snapshots",
        then="hdfsd dfs -test -f /data/report",
        prints=r"^-\s+\./report$",
        is_in_gate=True,
    ),
    Recipe(
        page="users/undo", prints=r"/data +24 +7 +4 +1 +scheduled-(?s:.*)1 directories restored"
    ),
    Recipe(page="users/other-languages", cluster=None, prints='"url": (?s:.*)^kill nn'),
    Recipe(page="users/tests", cluster=None, prints="2 passed(?s:.*)^hello"),
    Recipe(
        page="users/viewfs",
        cluster=("--nameservices=2", *SMALL),
        variables=mount_table(),
        then="hdfsd dfs -cat hdfs://ns2/logs/a.csv",
        prints="^year,sum$",
    ),
    Recipe(
        page="users/webhdfs",
        sections=("WebHDFS",),
        names=web_address("node1:9870"),
        prints="^year,sum$",
        is_in_gate=True,
    ),
    Recipe(
        page="users/webhdfs",
        sections=("With Kerberos",),
        cluster=SECURE,
        names=web_address("node1:9871"),
        prints="FileStatuses(?s:.*)FileStatuses",
    ),
    Recipe(page="operators/balancing", sections=("The balancer",), prints="balanced"),
    Recipe(
        page="operators/balancing",
        sections=("The disk balancer",),
        cluster=("--volumes=2", "-Ddfs.disk.balancer.plan.threshold.percent=0.000001", *SMALL),
        names=lambda cluster: {"dn7:9867": cluster.address("dn1"), "dn7": "127.0.0.1"},
        given=UNEVEN_VOLUMES,
        prints="PLAN_(DONE|UNDER_PROGRESS)",
    ),
    Recipe(page="operators/caching", prints="reports +2 .* /reports/daily"),
    Recipe(
        page="operators/datanodes",
        cluster=None,
        then="ls -A ~",
        prints=r"^\.dn\.\d+$",
    ),
    Recipe(
        page="operators/election",
        cluster=None,
        then="cat etc/*-site.xml",
        prints="hdfsd.ha.etcd.endpoints",
    ),
    Recipe(
        page="operators/encryption",
        cluster=("--kms", *SMALL),
        then="hdfsd dfs -cat /sales/report.csv",
        prints="^year,sum$",
    ),
    Recipe(
        page="operators/erasure-coding",
        cluster=("--journalnodes=1", "--datanodes=6"),
        then="hdfsd ec -getPolicy -path /cold/2019.csv; hdfsd ec -getPolicy -path /cold",
        prints="^RS-3-2-1024k\nRS-4-2-256k$",
    ),
    Recipe(page="operators/failover", then="hdfsd haadmin -getServiceState nn2", prints="^active$"),
    Recipe(
        page="operators/federation",
        cluster=None,
        then="hdfsd dfs -cat hdfs://ns2/data/greeting",
        prints="^hello$",
    ),
    Recipe(
        page="operators/httpfs",
        cluster=(*(f"-Dhadoop.proxyuser.{USER}.{key}=*" for key in ("hosts", "users")), *SMALL),
        names=start_gateway,
        given="hdfsd dfs -mkdir /data; hdfsd dfs -chown ann /data",
        prints="year,sum$",
    ),
    Recipe(
        page="operators/journalnodes",
        sections=("Change the set of JournalNodes",),
        cluster=("--journalnodes=7", "--datanodes=1"),
        names=journalnodes,
        then="hdfsd dfs -mkdir /after; hdfsd dfs -ls /",
        prints=" /after$",
    ),
    Recipe(
        page="operators/journalnodes",
        sections=("Inspect a journal",),
        cluster=("--datanodes=1",),
        names=journal_files,
        then="cat out.xml",
        prints="OP_START_LOG_SEGMENT",
    ),
    Recipe(
        page="operators/migration",
        names=lambda cluster: {"/etc/hadoop/conf": cluster.conf_dir / "nn1"},
        prints="Steps in",
    ),
    Recipe(
        page="operators/namenodes",
        names=lambda _: {"fsimage_…": "image"},
        given="hdfsd dfsadmin -fetchImage .; mv fsimage_* image",
        then="hdfsd oiv -p XML -i repaired",
        prints="<INodeSection>",
    ),
    Recipe(
        page="operators/racks",
        cluster=("--storage-types=DISK,ARCHIVE", *SMALL),
        then="hdfsd storagepolicies -getStoragePolicy -path /logs",
        prints="BlockStoragePolicy.COLD",
    ),
    Recipe(
        page="operators/troubleshooting",
        cluster=(),
        names=lambda _: {"doctor": "doctor --timeout 20"},
        prints="is HEALTHY",
    ),
    Recipe(page="operators/upgrades", prints="Rolling upgrade is finalized"),
    Recipe(
        page="operators/usage",
        given="hdfsd dfs -mkdir /data; hdfsd dfsadmin -saveNamespace",
        then="head -c 4 inodes.parquet",
        prints="^/data has 0 files(?s:.*)^The change is 0 files(?s:.*)^PAR1$",
    ),
)


def script_of(recipe: Recipe, directory: Path, names: Mapping[str, object]) -> str:
    """Writes the recipe's files and programs to the directory, and returns its commands."""
    commands = [recipe.given]
    for number, block in enumerate(recipe.blocks):
        # Without this option, the command writes to /etc/hdfsd of this machine.
        text = block.text.replace("hdfsd init ", "hdfsd init --out etc ")
        for name, replacement in names.items():
            text = text.replace(name, str(replacement))
        if block.language == "sh":
            commands.append(text)
        elif block.is_program:
            (directory / f"program{number}.py").write_text(text)
            commands.append(f"python program{number}.py")
        elif block.title:
            (directory / block.title).write_text(text)
    return "\n".join([*commands, recipe.then])


def case(recipe: Recipe) -> object:
    name = "-".join((recipe.page, *recipe.sections[:1])).replace(" ", "-")
    return pytest.param(recipe, id=name, marks=() if recipe.is_in_gate else pytest.mark.soak)


@pytest.mark.system
@pytest.mark.timeout(600)
@pytest.mark.parametrize("recipe", [case(recipe) for recipe in RECIPES])
def test_a_recipe_works_as_written(
    recipe: Recipe,
    tmp_path: Path,
    start_own_cluster: StartCluster,
    need_program: Callable[[str, str], str],
    request: pytest.FixtureRequest,
) -> None:
    text = "".join(block.text for block in recipe.blocks)
    if "curl " in text:
        need_program("curl", "curl")
    if "hdfsd mount" in text:
        request.getfixturevalue("fuse")
    if recipe.cluster == SECURE or re.search("--secure|secure=True", text):
        request.getfixturevalue("kerberos")
    environment = {k: v for k, v in os.environ.items() if not k.startswith(OWN_VARIABLES)}
    names: Mapping[str, object] = {}
    if recipe.cluster is not None:
        cluster = start_own_cluster(*recipe.cluster)
        environment, names = cluster.env(), recipe.names(cluster)
    elif "hdfsd cluster up" in text and "Cluster(" not in text:
        # A cluster that is only used, and not broken, must not fail over on a busy machine.
        environment |= {f"HDFS-SITE.XML_{key}": str(value) for key, value in PATIENT.items()}
    (tmp_path / ".curlrc").write_text(CURLRC)
    # A DataNode refuses a domain socket below /tmp, so the home directory is elsewhere.
    with socket_directory() as home:
        environment |= {
            "PATH": f"{Path(sys.executable).parent}:{environment['PATH']}",
            "HOME": str(home),
            "CURL_HOME": str(tmp_path),
            **recipe.variables,
        }
        try:
            done = subprocess.run(
                ["bash", "-euo", "pipefail", "-c", TRAP + script_of(recipe, tmp_path, names)],
                cwd=tmp_path,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                text=True,
                check=False,
            )
        finally:
            if recipe.cluster is None:
                run_hdfsd("cluster", "down", cwd=tmp_path)
    assert done.returncode == 0, done.stdout[-5000:]
    assert re.search(recipe.prints, done.stdout, re.MULTILINE), done.stdout[-5000:]


@pytest.mark.parametrize("page", PAGES)
def test_every_block_is_run_or_says_why_not(page: str) -> None:
    blocks = blocks_of(f"docs/{page}.md")
    assert 2 * len(blocks) == read(page).count("```")
    assert {block.language for block in blocks} <= LANGUAGES
    run = [block for recipe in RECIPES if recipe.page == page for block in recipe.blocks]
    forgotten = [
        block.text
        for block in blocks
        if block.language in ("sh", "python")
        and not (block in run or block.mark == "not run" or is_run_elsewhere(page, block))
    ]
    assert not forgotten, "add a recipe above, or put <!-- not run: REASON --> before the block"


@pytest.mark.parametrize("page", RUN_ELSEWHERE)
def test_the_other_files_read_their_pages(page: str) -> None:
    source = (ROOT / "tests/system" / RUN_ELSEWHERE[page][1]).read_text()
    assert f'"docs/{page}.md"' in source or f'procedure("{Path(page).name}")' in source


def test_the_monitored_hosts_are_those_of_the_deployment() -> None:
    deployed = re.findall(
        r"^\| `(\w+)` \| (node.+?) \|", read("operators/deployment"), re.MULTILINE
    )
    jobs = re.findall(r"job_name: hdfsd-(\w+)\n.*\n.*\[(.+)\]", read("operators/monitoring"))
    assert len(jobs) == 4
    assert {role: re.sub(r":\d+", "", targets) for role, targets in jobs} == dict(deployed)
