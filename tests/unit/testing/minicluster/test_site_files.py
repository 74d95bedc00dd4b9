"""The configuration files of a local cluster."""

from __future__ import annotations

import os
import subprocess
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.config.web_addresses import TlsAddress
from hdfsd.base.ids import Address
from hdfsd.testing.minicluster.layout import (
    NAMESERVICE,
    ClusterOptions,
    ClusterPlan,
    plan,
    port_names,
    standard_ports,
)
from hdfsd.testing.minicluster.site_files import is_layout_key, site_files, site_xml

DIRECTORY = "/c"


def made(options: ClusterOptions | None = None) -> ClusterPlan:
    options = options or ClusterOptions()
    return plan(DIRECTORY, options, range(20_000, 20_000 + len(port_names(options))))


def conf_of(cluster: ClusterPlan, daemon_id: str | None) -> Configuration:
    directory = cluster.conf_dir
    if daemon_id is not None:
        directory = cluster.conf_dir_of(cluster.find(daemon_id))
    texts = dict(site_files(cluster))
    names = [f"{directory}/core-site.xml", f"{directory}/hdfs-site.xml"]
    return Configuration.parse([(name, texts[name]) for name in names])


def nowhere(host: str) -> bool:
    return False


def test_a_cluster_whose_controllers_have_no_web_pages_yet() -> None:
    former = made().to_json()
    for name in ("zkfc1", "zkfc2"):
        del former["ports"][name]["http"]
    cluster = ClusterPlan.from_json(former, DIRECTORY)
    assert cluster.find("dn3").ports == made().find("dn3").ports
    controller = FailoverSettings.from_configuration(conf_of(cluster, "zkfc2"), nowhere)
    assert controller.http == Address("127.0.0.1", 0)


def test_every_daemon_finds_itself_in_its_files() -> None:
    cluster = made(ClusterOptions(namenodes=3, datanodes=2, volumes=2))
    for daemon in cluster.daemons:
        conf = conf_of(cluster, daemon.id)
        rpc = Address("127.0.0.1", daemon.ports["rpc"])
        if daemon.role == "namenode":
            settings = NameNodeSettings.from_configuration(conf, nowhere)
            assert (settings.node_id, settings.rpc_bind) == (daemon.id, rpc)
            assert settings.name_dirs == daemon.dirs
            assert len(settings.peers) == 2
            assert settings.blocks.safemode.extension_ms == 0
        elif daemon.role == "zkfc":
            controller = FailoverSettings.from_configuration(conf, nowhere)
            assert (controller.node_id[-1], controller.bind) == (daemon.id[-1], rpc)
            assert controller.http == daemon.address("http")
            assert controller.automatic_failover
            assert controller.lock_dir == f"{DIRECTORY}/lock"
            assert controller.zookeeper is None
        elif daemon.role == "journalnode":
            journal = JournalNodeSettings.from_configuration(conf)
            assert (journal.rpc, journal.edits_dir) == (rpc, daemon.dirs[0])
            assert len(journal.peers_of(NAMESERVICE, "127.0.0.1".__eq__)) == 2
        else:
            datanode = DataNodeSettings.from_configuration(conf)
            assert datanode.ipc == rpc
            assert tuple(directory.path for directory in datanode.directories) == daemon.dirs
            assert len(daemon.dirs) == 2


def test_clients_find_the_namenodes() -> None:
    cluster = made()
    settings = ClientSettings.from_configuration(conf_of(cluster, None))
    assert settings.default_fs == f"hdfs://{NAMESERVICE}"
    assert [str(node.rpc) for node in settings.nameservices[NAMESERVICE]] == [
        f"127.0.0.1:{daemon.ports['rpc']}" for daemon in cluster.of_role("namenode")
    ]


def test_web_pages_with_tls_have_the_same_ports() -> None:
    for policy, kind in (("HTTP_ONLY", Address), ("HTTPS_ONLY", TlsAddress)):
        cluster = made(ClusterOptions(overrides={"dfs.http.policy": policy}))
        namenode = NameNodeSettings.from_configuration(conf_of(cluster, "nn1"), nowhere)
        journalnode = JournalNodeSettings.from_configuration(conf_of(cluster, "jn1"))
        datanode = DataNodeSettings.from_configuration(conf_of(cluster, "dn1"))
        for daemon, address in (
            ("nn1", namenode.http_bind),
            ("jn1", journalnode.http),
            ("dn1", datanode.http),
        ):
            assert address == kind("127.0.0.1", cluster.find(daemon).ports["http"])


def test_a_zookeeper_takes_the_lock_s_place() -> None:
    conf = conf_of(made(ClusterOptions(zookeeper="z:2181")), "zkfc1")
    settings = FailoverSettings.from_configuration(conf, nowhere)
    assert settings.lock_dir is None
    assert settings.zookeeper is not None
    assert (settings.zookeeper.quorum, settings.zookeeper.parent_znode) == (
        "z:2181",
        "/hdfsd-20000",
    )


def test_the_user_s_settings_win() -> None:
    options = ClusterOptions(datanodes=1, overrides={"dfs.replication": "2", "x": "<a & b>"})
    conf = conf_of(made(options), "nn1")
    assert (conf.get("dfs.replication"), conf.get("x")) == ("2", "<a & b>")
    assert conf_of(made(ClusterOptions(datanodes=1)), None).get("dfs.replication") == "1"


def test_site_xml_escapes() -> None:
    conf = Configuration.parse([("x", site_xml({"k<": "a&b"}))])
    assert conf.get("k<") == "a&b"


def test_an_exposed_cluster_listens_everywhere_and_advertises_its_name() -> None:
    options = ClusterOptions(bind="0.0.0.0", advertise="hdfs.test", standard_ports=True)
    cluster = plan(DIRECTORY, options, standard_ports(options)).at("10.0.0.5")
    assert ClusterPlan.from_json(cluster.to_json(), DIRECTORY) == cluster
    assert cluster.find("nn2").address("rpc") == Address("10.0.0.5", 8030)
    namenode = NameNodeSettings.from_configuration(conf_of(cluster, "nn1"), nowhere)
    controller = FailoverSettings.from_configuration(conf_of(cluster, "zkfc1"), nowhere)
    journal = JournalNodeSettings.from_configuration(conf_of(cluster, "jn1"))
    datanode = DataNodeSettings.from_configuration(conf_of(cluster, "dn1"))
    bound = [
        *(namenode.rpc_bind, namenode.http_bind, controller.bind, controller.http),
        *(journal.rpc_bind, journal.http_bind, datanode.data, datanode.http, datanode.ipc),
    ]
    ports = (8020, 9870, 8019, 8018, 8485, 8480, 9866, 9864, 9867)
    assert bound == [Address("0.0.0.0", port) for port in ports]
    assert datanode.hostname == "hdfs.test"
    remote = dict(site_files(cluster))[f"{cluster.remote_conf_dir}/hdfs-site.xml"]
    assert "hdfs.test:8030" in remote
    assert "10.0.0.5" not in remote


def test_all_addresses_and_directories_count_as_layout() -> None:
    cluster = made(ClusterOptions(bind="0.0.0.0"))
    for daemon in cluster.daemons:
        for key, entry in conf_of(cluster, daemon.id).set_keys():
            if any(part in entry.value for part in ("127.0.0.1", "0.0.0.0", f"{DIRECTORY}/")):
                # A variable may name another list of DataNodes, which the cluster only reads.
                assert is_layout_key(key) or key == "dfs.hosts.exclude", key
    assert all(map(is_layout_key, ["fs.default.name", "dfs.name.dir", "dfs.namenode.edits.dir"]))
    assert not any(map(is_layout_key, ["dfs.replication", "dfs.datanode.du.reserved"]))


def test_fencing_reads_the_lock_in_a_directory_with_odd_characters(tmp_path: Path) -> None:
    options = ClusterOptions(overrides={"dfs.namenode.shared.edits.dir": "file:///shared"})
    cluster = plan(f"{tmp_path}/a, %41 é\\n", options, range(20_000, 20_023))
    settings = FailoverSettings.from_configuration(conf_of(cluster, "zkfc2"), nowhere)
    (method,) = settings.fencing_methods
    directory = Path(cluster.find("nn1").dirs[0])
    directory.mkdir(parents=True)
    (directory / "in_use.lock").write_text("not-a-pid@host")
    variables = {"dfs_namenode_name_dir": settings.environments["nn1"]["dfs.namenode.name.dir"]}
    command = ["bash", "-c", f"{method.removeprefix('shell(')[:-1]}; echo $pid"]
    assert subprocess.check_output(command, env=os.environ | variables) == b"not-a-pid\n"
