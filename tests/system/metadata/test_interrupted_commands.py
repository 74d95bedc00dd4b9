"""A command that creates a directory is cut off at each of its writes. What it leaves never looks
finished, and the same command completes it."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from pathlib import Path

import pytest
from hdfs_native import Client

from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.cuts import Cuts
from tests.support.real.deployments import SingleSite, Site, defined
from tests.support.real.kms import Kms
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, cluster_ports, free_ports
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.timeout(900)]
soak = pytest.mark.soak
LOCATION = "hdfsd-journal"


class Pair(Site):
    """Two NameNodes with manual failover. The commands are those of nn1, whose directories are
    below `cuts.directory`. The journal is a shared directory there, or else a JournalNode."""

    def __init__(self, root: Path, *, is_split: bool = False, on_journalnode: bool = False) -> None:
        self.cuts = Cuts(own := root / "own")
        self.ports = dict(zip(("nn1", "nn2", "jn", "web1", "web2", "web3"), free_ports(6)))
        quorum = f"qjournal://{HOST}:{self.ports['jn']}/ns"
        keys = {
            "fs.defaultFS": "hdfs://ns",
            "dfs.nameservices": "ns",
            "dfs.ha.namenodes.ns": "nn1,nn2",
            "dfs.ha.namenode.id": "nn1",
            "dfs.namenode.name.dir.ns.nn1": f"{own}/a,{own}/b" if is_split else f"{own}/a",
            "dfs.namenode.edits.dir.ns.nn1": f"{own}/edits" if is_split else f"{own}/a",
            "dfs.namenode.name.dir.ns.nn2": root / "nn2",
            "dfs.namenode.shared.edits.dir": quorum if on_journalnode else f"file://{own}/shared",
            "dfs.journalnode.rpc-address": f"{HOST}:{self.ports['jn']}",
            "dfs.journalnode.http-address": f"{HOST}:{self.ports['web3']}",
            "dfs.journalnode.edits.dir": root / "journal",
            "dfs.namenode.safemode.extension": 0,
        }
        for number in "12":
            for kind, name in (("rpc", "nn"), ("http", "web")):
                address = f"{HOST}:{self.ports[name + number]}"
                keys[f"dfs.namenode.{kind}-address.ns.nn{number}"] = address
        super().__init__(root, keys)

    def words(self, *words: str) -> tuple[str, ...]:
        return ("--config", str(self.conf_dir), *words)

    def start_journalnode(self) -> None:
        self.spawn("jn", "journalnode").wait_for_port(self.ports["jn"])

    def lead(self, node: str, *options: str) -> Client:
        process = self.spawn(node, "namenode", f"-Ddfs.ha.namenode.id={node}", *options)
        process.wait_for_port(self.ports[node])
        words = ("haadmin", "-transitionToActive", "--forceactive", node)
        process.wait_for("an active NameNode", lambda: self.hdfsd(*words).returncode == 0)
        return Client(f"hdfs://{HOST}:{self.ports[node]}")

    def use(self, *paths: str) -> None:
        """Formats nn1, and lets it make one segment for each directory."""
        self.must("namenode", "-format")
        client = self.lead("nn1")
        for path in paths:
            client.mkdirs(path, 0o755, True)
            self.must("dfsadmin", "-fs", f"hdfs://{HOST}:{self.ports['nn1']}", "-rollEdits")
        wait_for("the journal's record", (self.cuts.directory / "a/current" / LOCATION).exists)
        self.processes.kill("nn1")

    def assert_serves(self, *paths: str) -> None:
        assert {row.path for row in self.lead("nn1").list_status("/", False)} == {*paths}
        self.processes.kill("nn1")


def marked(root: Path) -> dict[str, set[str]]:
    """Returns the names in each `current` that has a VERSION, except in temporary directories."""
    found = (path.parent for path in root.rglob("current/VERSION"))
    return {
        place: {path.name for path in current.iterdir() if path.suffix != ".tmp"}
        for current in found
        if "arriving" not in (place := str(current.parent.relative_to(root)))
        and ".partial-" not in place
    }


def namespaces(root: Path) -> set[str]:
    texts = ((root / place / "current/VERSION").read_text() for place in marked(root))
    return {line for text in texts for line in text.split() if line.startswith("namespaceID=")}


def check(cuts: Cuts, repeat: Callable[[], object], *, enough: str = "") -> None:
    """Checks a command that ends. A directory with a VERSION has all that it had before or all that
    it will have, and a repetition gives the same directories as an undisturbed run. `enough` is an
    image directory from which a start fills the other one, named `b`."""
    before, after = marked(cuts.states[0]), marked(cuts.states[-1])
    assert after
    for state in cuts.each():
        found = marked(state)
        for place, names in found.items():
            assert names in (before.get(place), after[place]), place
        if enough in found:
            assert found.keys() >= after.keys() - {"b"}
        elif found != after or before == after:
            repeat()
            assert marked(cuts.directory) == after
        assert len(namespaces(cuts.directory)) == 1


@pytest.mark.parametrize(
    ("is_split", "command"),
    [
        (False, "prepare --timeout 0s namenode"),
        pytest.param(True, "prepare --timeout 0s namenode", marks=soak),
        pytest.param(True, "namenode -format -nonInteractive", marks=soak),
    ],
)
@pytest.mark.soak
def test_a_first_format(tmp_path: Path, command: str, *, is_split: bool) -> None:
    with Pair(tmp_path, is_split=is_split) as site:
        site.cuts.record(*site.words(*command.split()))
        check(site.cuts, partial(site.must, *command.split()), enough="a")


@soak
def test_a_format_that_replaces_a_namespace(tmp_path: Path) -> None:
    with Pair(tmp_path) as site:
        site.use("/old")
        site.cuts.record(*site.words("namenode", "-format", "-force"))
        check(site.cuts, partial(site.must, "namenode", "-format", "-force"))
        site.assert_serves()


@soak
def test_prepare_formats_journalnodes_again_only_if_they_had_no_writer(tmp_path: Path) -> None:
    with Pair(tmp_path, on_journalnode=True) as site:
        site.start_journalnode()
        words = ("prepare", "--timeout", "0s", "namenode")
        site.cuts.record(*site.words(*words))
        unfinished = [one for one in site.cuts.states if (one / "a/arriving/current").exists()]
        for state in unfinished:
            site.cuts.put_back(state)
            assert "formatted" in site.must(*words)

        # The format may also have reached only some of the JournalNodes.
        rpc, http = (f"{HOST}:{port}" for port in free_ports(2))
        keys = {"rpc-address": rpc, "http-address": http, "edits.dir": tmp_path / "second"}
        options = defined({f"dfs.journalnode.{key}": value for key, value in keys.items()})
        site.spawn("second", "journalnode", *options).wait_for_port(int(rpc.partition(":")[2]))
        both = f"qjournal://{HOST}:{site.ports['jn']};{rpc}/ns"
        site.configure({"dfs.namenode.shared.edits.dir": both})
        site.cuts.put_back(unfinished[-1])
        assert "formatted" in site.must(*words)
        site.assert_serves()

        site.cuts.put_back(unfinished[-1])
        said = site.run(*words)
        assert "a namespace exists in the shared journal" in said.stderr
        assert "-format" not in said.stderr
        assert site.run("namenode", "-format", "-nonInteractive").returncode == 1


@soak
@pytest.mark.parametrize("is_used", [False, True])
def test_the_format_of_a_journalnode(tmp_path: Path, *, is_used: bool) -> None:
    with Pair(tmp_path, on_journalnode=True) as site:
        cuts, force = Cuts(tmp_path / "journal"), ["-force"] * is_used
        if is_used:
            site.start_journalnode()
            site.use("/old")
            site.processes.kill("jn")
        with cuts.start(*site.words("journalnode")) as process:
            process.wait_for_port(site.ports["jn"])
            site.must("namenode", "-format", *force)

        def repeat() -> None:
            if not marked(cuts.directory):
                assert "the journal is formatted" not in site.must("prepare", "journalnode")
            shutil.rmtree(site.cuts.directory)
            site.start_journalnode()
            site.must("namenode", "-format", "-nonInteractive", *force)
            site.processes.kill("jn")

        check(cuts, repeat)


@soak
def test_prepare_copies_a_journal(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--datanodes", "1")
    cluster.must("dfsadmin", "-rollEdits")
    node = cluster.daemon(cluster.ids("journalnode")[-1])
    words = ("--config", cluster.record.plan.conf_dir_of(node), "prepare", "journalnode")
    with cluster.without(node.id):
        shutil.rmtree(node.dirs[0])
        cuts = Cuts(Path(node.dirs[0]))
        cuts.record(*words)
        for state in cuts.each():
            said = output_of(run_hdfsd(*words))
            assert ("nothing to do" in said) == bool(marked(state)), said
            # This file keeps the JournalNode from voting until it has fetched the rest.
            assert all("learning-until" in names for names in marked(cuts.directory).values())
            assert marked(cuts.directory)


@soak
@pytest.mark.parametrize("kind", ["new", "used", "new in an upgrade", "used in an upgrade"])
def test_a_bootstrap(tmp_path: Path, kind: str) -> None:
    with Pair(tmp_path, is_split=kind.startswith("new"), on_journalnode=True) as site:
        site.start_journalnode()
        site.use("/old")
        site.lead("nn1")
        site.must("namenode", "-Ddfs.ha.namenode.id=nn2", "-bootstrapStandby")
        site.processes.kill("nn1")
        site.lead("nn2", *["-upgrade"] * ("upgrade" in kind))
        words = ["namenode", "-bootstrapStandby", "-nonInteractive"]
        if kind.startswith("new"):
            shutil.rmtree(site.cuts.directory)
        else:
            words.append("-force")

        def repeat() -> None:
            site.must(*words)
            assert (site.cuts.directory / "a/previous/VERSION").exists() == ("upgrade" in kind)

        site.cuts.record(*site.words(*words))
        check(site.cuts, repeat, enough="a" if kind.startswith("new") else "")
        site.processes.kill("nn2")
        site.assert_serves("/old")


@soak
@pytest.mark.parametrize("source", ["the own directories", "another journal"])
def test_a_new_shared_journal(tmp_path: Path, source: str) -> None:
    with Pair(tmp_path) as site:
        site.use("/one", "/two")
        own = site.cuts.directory
        if source == "another journal":
            site.configure({"dfs.namenode.shared.edits.dir": f"file://{own}/new"})
        else:
            shutil.rmtree(own / "shared")
        uri = str(site.keys["dfs.namenode.shared.edits.dir"])

        def segments() -> list[str]:
            return sorted(one.name for one in Path(uri.removeprefix("file://")).glob("*/edits_*"))

        words = ("namenode", "-initializeSharedEdits", "-force")
        site.cuts.record(*site.words(*words))
        complete = segments()
        for _ in site.cuts.each():
            # A NameNode starts only on the journal that this record names.
            is_named = (own / "a/current" / LOCATION).read_text().strip() == uri
            if is_named and Path(uri.removeprefix("file://"), "current/VERSION").exists():
                assert segments() == complete
            else:
                site.must(*words)
                assert segments() == complete
        site.assert_serves("/one", "/two")


@soak
def test_an_upgrade(tmp_path: Path) -> None:
    with SingleSite(tmp_path) as site:
        site.create()
        site.must("dfs", "-mkdir", "/old")
        site.processes.kill("namenode")
        cuts = Cuts(tmp_path / "name")
        cuts.record("--config", site.conf_dir, "namenode", "-upgradeOnly")
        for _ in cuts.each():
            done = site.run("namenode", "-upgradeOnly")
            assert done.returncode == 0 or "previous fs state should not exist" in done.stderr
            assert (cuts.directory / "previous/VERSION").exists()
            assert_lists(site, "/old")


def assert_lists(site: SingleSite, path: str, *options: str) -> None:
    site.start("namenode", *options)
    site.must("dfs", "-ls", path)
    site.processes.kill("namenode")


@pytest.fixture
def single(tmp_path: Path) -> Iterator[SingleSite]:
    with SingleSite(tmp_path, {"dfs.replication": 1}) as site:
        site.create()
        site.must("dfs", "-mkdir", "/old")
        yield site


@soak
def test_the_first_checkpoint_and_its_import(single: SingleSite) -> None:
    words = ("secondarynamenode", "-checkpoint", "force")
    cuts = Cuts(single.root / "checkpoints")
    cuts.record("--config", single.conf_dir, *words)
    for state in cuts.each():
        assert all(map(has_image, marked(state).values()))
        single.must(*words)

    single.processes.kill("namenode")
    shutil.rmtree(single.root / "name")
    cuts = Cuts(single.root / "name")
    with cuts.start("--config", single.conf_dir, "namenode", "-importCheckpoint") as process:
        process.wait_for_port(single.ports["namenode"])
    for state in cuts.each():
        assert_lists(single, "/old", *[] if marked(state) else ["-importCheckpoint"])


def has_image(names: set[str]) -> bool:
    return any(name.startswith("fsimage_") and f"{name}.md5" in names for name in names)


@soak
def test_the_first_start_of_a_backup_node(single: SingleSite) -> None:
    cuts, (rpc, http) = Cuts(single.root / "copy"), free_ports(2)
    keys = {
        "dfs.namenode.name.dir": cuts.directory,
        "dfs.namenode.backup.address": f"{HOST}:{rpc}",
        "dfs.namenode.backup.http-address": f"{HOST}:{http}",
    }
    words = ("namenode", *defined(keys), "-backup")

    def serves() -> bool:
        return single.hdfsd("dfs", "-ls", f"hdfs://{HOST}:{rpc}/old").returncode == 0

    with cuts.start("--config", single.conf_dir, *words) as process:
        process.wait_for("the BackupNode", serves)
    for state in cuts.each():
        assert all(map(has_image, marked(state).values()))
        with single.spawn("backup", *words) as process:
            process.wait_for("the BackupNode", serves)


@soak
@pytest.mark.parametrize("is_upgrade", [False, True])
def test_the_volumes_and_pools_of_a_datanode(single: SingleSite, *, is_upgrade: bool) -> None:
    cuts = Cuts(single.root / "data")
    single.configure({"dfs.datanode.data.dir": f"{cuts.directory}/1,{cuts.directory}/2"})

    def has_pools() -> bool:
        return len([*cuts.directory.glob("?/current/BP-*/current/VERSION")]) == 2

    def serves() -> bool:
        words = ("-cat", "/old/file") if is_upgrade else ("-put", "-f", "-", "/old/file")
        return has_pools() and single.hdfsd("dfs", *words, stdin=b"x").returncode == 0

    if is_upgrade:
        single.start("datanode")
        wait_for(
            "a file", lambda: not single.hdfsd("dfs", "-put", __file__, "/old/file").returncode
        )
        single.processes.kill("datanode", "namenode")
        single.start("namenode", "-upgrade")
    with cuts.start("--config", single.conf_dir, "datanode") as process:
        process.wait_for(
            "its pools", lambda: "Live datanodes (1)" in single.must("dfsadmin", "-report")
        )
    for state in cuts.each():
        for pool in state.glob("?/current/BP-*/current/VERSION"):
            assert {"finalized", "rbw"} <= {one.name for one in pool.parent.iterdir()}
        single.processes.kill("namenode")  # It would remember the DataNodes of other states.
        single.start("namenode")
        with single.spawn("datanode", "datanode") as process:
            process.wait_for("the DataNode", serves)
            assert len([*cuts.directory.glob("?/current/BP-*/previous/VERSION")]) == 2 * is_upgrade


def count_files(root: Path) -> int:
    """Counts all files but the segments, of which each attempt of a backup adds one."""
    return sum(1 for path in root.rglob("*") if not path.name.startswith("edits_"))


@soak
def test_a_backup_and_its_restores(tmp_path: Path) -> None:
    with Pair(tmp_path, is_split=True, on_journalnode=True) as site, Kms(tmp_path / "kms") as kms:
        site.start_journalnode()
        site.use("/old")
        site.lead("nn1")
        output_of(run_hdfsd("--config", str(kms.conf), "key", "create", "key"))
        backup, unpacked = tmp_path / "backups/one", tmp_path / "unpacked/one"
        (tmp_path / "passphrase").write_text("a passphrase for this test")
        sealed = (str(backup), "--passphrase-file", str(tmp_path / "passphrase"))
        create = ("backup", "create", *sealed, "--kms-conf", str(kms.conf))
        restore = ("backup", "restore", *sealed, "--yes")
        for path, words in ((backup, create), (unpacked, (*restore, "--to", str(unpacked)))):
            cuts = Cuts(path.parent)
            cuts.record(*site.words(*words))
            complete = count_files(path)
            for _ in cuts.each():
                if not path.exists():
                    site.must(*words)
                assert count_files(path) == complete
            site.must("backup", "verify", *sealed)
        site.processes.kill("nn1", "jn")
        kms.process.kill()

        for role, cuts in (("namenode", site.cuts), ("journalnode", Cuts(tmp_path / "journal"))):
            shutil.rmtree(cuts.directory)
            cuts.record(*site.words(*restore, "--role", role))
            check(cuts, partial(site.must, *restore, "--role", role))
        site.start_journalnode()
        site.assert_serves("/old")

        cuts, store = Cuts(tmp_path / "keys"), tmp_path / "keys/store"
        other = Kms(tmp_path / "other", {"hadoop.kms.key.provider.uri": f"jceks://file@{store}"})
        words = ("--config", str(other.conf), *restore, "--role", "kms")
        cuts.record(*words)
        for _ in cuts.each():
            if not store.exists():
                output_of(run_hdfsd(*words))
            assert store.read_bytes() == kms.store.read_bytes()
            assert int(store.with_suffix(".restored").read_text())


@soak
def test_a_new_key_store_and_its_first_key(tmp_path: Path) -> None:
    cuts = Cuts(tmp_path / "keys")
    kms = Kms(tmp_path, {"hadoop.kms.key.provider.uri": f"jceks://file@{cuts.directory}/store"})
    key = ("--config", str(kms.conf), "key")
    with cuts.start("--config", kms.conf, "kms") as process:
        process.wait_for_port(kms.port)
        output_of(run_hdfsd(*key, "create", "first"))
    for _ in cuts.each():
        with kms:
            if "first" not in output_of(run_hdfsd(*key, "list")):
                output_of(run_hdfsd(*key, "create", "first"))
            output_of(run_hdfsd(*key, "roll", "first"))


@soak
def test_a_salvage(tmp_path: Path) -> None:
    with Pair(tmp_path, on_journalnode=True) as site:
        site.start_journalnode()
        site.must("namenode", "-format")
        site.lead("nn1")
        for number in range(40):
            Client(f"hdfs://{HOST}:{site.ports['nn1']}").mkdirs(f"/{number}", 0o755, True)
        site.processes.kill("nn1", "jn")
    cuts = Cuts(tmp_path / "journal/ns")
    with next(cuts.directory.glob("current/edits_inprogress_*")).open("r+b") as file:
        file.seek(1024)
        file.write(bytes(512))
    words = ("journal", "salvage", str(cuts.directory))
    cuts.record(*words, "--accept-loss")

    def content(root: Path) -> Mapping[str, bytes]:
        segments = root.glob("current/edits_*")
        return {one.suffix: one.read_bytes() for one in segments if one.suffix != ".tmp"}

    def promise(root: Path) -> int:
        return int((root / "current/last-promised-epoch").read_text())

    for _ in cuts.each():
        output_of(run_hdfsd(*words, "--accept-loss"))
        assert "nothing that stops a recovery" in output_of(run_hdfsd(*words))
        assert content(cuts.directory) == content(cuts.states[-1])
        assert promise(cuts.directory) >= promise(cuts.states[-1]) > promise(cuts.states[0])


def test_init(tmp_path: Path) -> None:
    cuts = Cuts(tmp_path / "conf")
    words = ("init", "a,b,c", "--out", str(cuts.directory), "--program", "/usr/bin/hdfsd")

    def content() -> dict[Path, bytes]:
        return {one: one.read_bytes() for one in cuts.directory.rglob("*") if one.is_file()}

    cuts.record(*words)
    complete = content()
    for _ in cuts.each():
        if not (cuts.directory / "hdfs-site.xml").exists():
            output_of(run_hdfsd(*words))
        assert content() == complete


@soak
def test_the_first_start_of_a_local_cluster(tmp_path: Path) -> None:
    cluster, options = MiniCluster(tmp_path / "cluster"), ("--kms", *SMALL)
    options += ("--port-base", str(cluster_ports()[0]))
    cuts = Cuts(cluster.directory)
    try:
        words = ("cluster", "up", "--dir", str(cluster.directory), "--foreground", *options)
        with cuts.start(*words, forks=2) as process:  # The guard forks the launcher.
            process.wait_for("the pool", lambda: any(cluster.directory.rglob("BP-*/*/VERSION")))
            cluster.kill_everything()
        for state in cuts.each():
            if (state / "conf/jn1").exists() and not (state / "conf/exclude").exists():
                continue  # One loop writes all site files, so the first ones stand for the rest.
            cluster.up(*options)
            cluster.must("dfs", "-put", "-", "/file", stdin=b"content")
            cluster.wait_for_standby()
            cluster.kill_everything()
    finally:
        cluster.close()
