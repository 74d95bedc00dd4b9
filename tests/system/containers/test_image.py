"""The Dockerfile and compose.yaml, carried out without Docker."""

from __future__ import annotations

import json
import os
import shlex
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import yaml

from hdfsd.base.config.checks.review import Daemon, review
from hdfsd.base.config.settings.datanode import DataNodeSettings
from hdfsd.base.config.settings.failover import FailoverSettings
from hdfsd.io.site import read_configuration
from hdfsd.testing.minicluster.layout import ClusterOptions, port_names, standard_ports
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.listeners import family_of
from tests.support.real.mini_cluster import SMALL
from tests.support.real.zookeeper import write_zoo_cfg
from tests.system.containers.image import ROOT, Container, Stage, build, instructions, with_hosts
from tests.system.machines import Machines
from tests.system.remote_clients import (
    curl_round_trip,
    native_round_trip,
    output_on,
    publish_on_loopback,
)

pytestmark = pytest.mark.system

SERVICES: Mapping[str, Any] = yaml.safe_load((ROOT / "compose.yaml").read_text())["services"]
QUORUM_PEER = "org.apache.zookeeper.server.quorum.QuorumPeerMain"


def published(service: Mapping[str, Any]) -> list[int]:
    ports: list[int] = []
    for mapping in service.get("ports", ()):
        host, outer, inner = mapping.split(":")
        assert (host, outer) == ("127.0.0.1", inner)
        first, _, last = inner.partition("-")
        ports += range(int(first), int(last or first) + 1)
    return ports


def test_the_image_exposes_the_ports_that_clients_need() -> None:
    numbered = zip(port_names(ClusterOptions()), standard_ports(ClusterOptions()), strict=True)
    needed = {port for (daemon, _), port in numbered if daemon.startswith(("nn", "dn"))}
    assert set(map(int, dict(instructions())["EXPOSE"].split())) == needed


@pytest.mark.parametrize("name", ["nn1", "nn2", "dn1", "dn2", "dn3"])
def test_a_service_publishes_the_ports_of_its_settings(
    name: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("HADOOP_CONF_DIR", raising=False)
    for variable, value in SERVICES[name]["environment"].items():
        monkeypatch.setenv(variable, value)
    conf = read_configuration()
    if name.startswith("nn"):
        own = FailoverSettings.from_configuration(conf, name.__eq__).namenode
        addresses, daemon = [own.rpc, own.http], Daemon.NAMENODE
    else:
        settings = DataNodeSettings.from_configuration(conf)
        addresses, daemon = [settings.data, settings.http, settings.ipc], Daemon.DATANODE
    assert {address.port for address in addresses} <= set(published(SERVICES[name]))
    assert not review(conf, daemon).refusals


@pytest.mark.parametrize(
    ("variables", "refusal"),
    [
        ({"KERBEROS_ENABLED": "true"}, "this image fetches no keytabs"),
        ({"WAITFOR": "namenode"}, "WAITFOR=namenode: write HOST:PORT"),
        ({"WAITFOR": "a:1", "WAITFOR_TIMEOUT": "5m"}, "write a number of seconds"),
    ],
)
def test_the_entry_point_refuses_what_it_can_not_do(
    variables: dict[str, str], refusal: str
) -> None:
    command = [ROOT / "container/hdfsd-entrypoint", "true"]
    done = subprocess.run(command, env=os.environ | variables, capture_output=True, check=False)
    assert done.returncode == 1
    assert refusal in done.stderr.decode()


@pytest.fixture(scope="module")
def image(
    tmp_path_factory: pytest.TempPathFactory,
    need_program: Callable[[str, str], str],
    network_namespaces: None,
) -> Stage:
    """The image. It is built once in $HDFSD_IMAGE_DIR, if that is set."""
    for program in ("debootstrap", "socat", "curl", "rustc"):
        need_program(program, program)
    return build(Path(os.environ.get("HDFSD_IMAGE_DIR") or tmp_path_factory.mktemp("image")))


@contextmanager
def network(root: Path, *names: str) -> Iterator[Machines]:
    machines = Machines(root, *names)
    try:
        machines.make()
        yield machines
    finally:
        machines.stop()


@pytest.mark.usefixtures("network_namespaces")
def test_the_cluster_of_the_default_command_takes_faults(tmp_path: Path) -> None:
    script = json.loads(dict(instructions())["CMD"])[-1].removeprefix("exec hdfsd ")
    words = shlex.split(script.replace("$HDFSD_ADVERTISE", "localhost"))
    with network(tmp_path, "hdfs") as machines:
        inside = {"cwd": tmp_path, "network": machines.network("hdfs")}
        machines.processes.hdfsd("up", *words, *SMALL, **inside).wait_for_output("export HADOOP")
        output_of(run_hdfsd("cluster", "fail-calls", "active", "mkdirs", "--message=no", **inside))
        remote = json.loads(output_of(run_hdfsd("cluster", "env", "--json", **inside)))["remote"]
        refused = run_hdfsd("--config", remote["conf_dir"], "dfs", "-mkdir", "/a", **inside)
        assert refused.stderr == b"mkdir: no\n"


@pytest.mark.soak
def test_the_default_command_serves_clients_on_the_host(image: Stage, tmp_path: Path) -> None:
    with network(tmp_path, "hdfs") as machines:
        variables = {"HDFS-SITE.XML_dfs.permissions.enabled": "false"}
        container = Container(image, machines, "hdfs", variables)
        container.start()
        container.wait_until_healthy()
        users = {Path(f"/proc/{pid}").stat().st_uid for pid in family_of(container.process.pid)[1:]}
        assert users == {1000}
        assert "running without the native extension" not in container.process.output()
        publish_on_loopback(machines, "hdfs", image.ports)
        native = native_round_trip("hdfs://localhost:8020", "/a")
        assert output_on(machines, None, *native) == "native"
        assert output_on(machines, None, *curl_round_trip("localhost:9870", "/b", "me")) == "curl"

        output_of(container.run("hdfs", "dfsadmin", "-safemode", "enter"))
        assert container.run(*image.commands["HEALTHCHECK"]).returncode == 1
        assert container.stop() == 0
        assert "nn1 stopped: exit code 0" in container.process.output()

        # Clients in other containers need another name. The volume keeps the files.
        container = Container(image, machines, "hdfs", {"HDFSD_ADVERTISE": "hdfs"})
        container.start()
        container.wait_until_healthy()
        assert output_of(container.run("hadoop", "fs", "-cat", "/a", "/b")) == "nativecurl"
        assert f"Name: {machines.hosts['hdfs']}:9866" in output_of(
            container.run("hdfs", "dfsadmin", "-report")
        )


@pytest.mark.soak
def test_containers_that_are_configured_for_the_image_of_apache(
    image: Stage, tmp_path: Path
) -> None:
    settings = {
        "CORE-SITE.XML_fs.default.name": "hdfs://namenode",
        "HDFS-SITE.XML_dfs.namenode.rpc-address": "namenode:8020",
        "HDFS-SITE.XML_dfs.replication": "1",
        "YARN-SITE.XML_yarn.resourcemanager.hostname": "resourcemanager",
    }
    formatting = {"ENSURE_NAMENODE_DIR": "/tmp/elsewhere", "ENSURE_NAMENODE_CLUSTERID": "CID-mine"}
    with network(tmp_path, "namenode", "datanode") as machines:
        datanode = Container(image, machines, "datanode", settings | {"WAITFOR": "namenode:8020"})
        datanode.start("hdfs", "datanode")
        datanode.process.wait_for_output("Waiting for namenode:8020")
        assert datanode.run(*image.commands["HEALTHCHECK"]).returncode == 1
        namenode = Container(image, machines, "namenode", settings | formatting)
        namenode.start("hdfs", "namenode")
        namenode.process.wait_for_output("registered DataNode")
        datanode.wait_until_healthy()
        output_of(datanode.run("hdfs", "dfs", "-put", "-", "/f", stdin=b"content"))
        assert namenode.stop() == 0
        namenode.start("hdfs", "namenode")
        namenode.wait_until_healthy()
        assert output_of(datanode.run("hdfs", "dfs", "-ls", "-C", "/")) == "/f\n"
        version = namenode.run("cat", "/data/.local/share/hdfsd/dfs/name/current/VERSION")
        assert "clusterID=CID-mine" in output_of(version)


def start_zookeeper(machines: Machines, name: str, command: list[str]) -> None:
    """Starts Debian's ZooKeeper with the variables that are meant for its image."""
    variables = SERVICES[name]["environment"]
    conf = write_zoo_cfg(
        machines.root / name, "initLimit=120", "syncLimit=120", *variables["ZOO_SERVERS"].split()
    )
    conf.with_name("myid").write_text(variables["ZOO_MY_ID"])
    words = [*command[:-1], QUORUM_PEER, str(conf)]
    machines.spawn(name, name, with_hosts(conf.with_name("hosts"), machines.hosts, words))


@pytest.mark.soak
def test_the_services_of_compose_survive_a_namenode(
    image: Stage, tmp_path: Path, zookeeper_command: list[str]
) -> None:
    with network(tmp_path, *SERVICES) as machines:
        containers: dict[str, Container] = {}

        def start(name: str) -> None:
            containers[name] = Container(image, machines, name, SERVICES[name]["environment"])
            containers[name].start(*(w.replace("$$", "$") for w in SERVICES[name]["command"]))

        def wait_until_healthy(name: str) -> None:
            check = SERVICES[name].get("healthcheck", {"test": []})["test"]
            containers[name].wait_until_healthy(*check[1:])

        def on_host(*command: str) -> str:
            names = dict.fromkeys(containers, "127.0.0.1")
            return output_on(machines, None, *with_hosts(tmp_path / "hosts", names, command))

        def wait_for_active(name: str) -> None:
            state = ("hdfs", "haadmin", "-getServiceState", name)
            machines.processes.wait_for(
                f"{name} is active", lambda: containers["dn1"].run(*state).stdout == b"active\n"
            )

        for name, service in reversed(list(SERVICES.items())):  # Any order must work.
            start(name) if "build" in service else start_zookeeper(
                machines, name, zookeeper_command
            )
        for name in containers:
            wait_until_healthy(name)
            publish_on_loopback(machines, name, published(SERVICES[name]))
        failover = ("hdfs", "haadmin", "-failover", "nn2", "nn1")  # Either may have been elected.
        machines.processes.wait_for("nn1", lambda: containers["dn1"].run(*failover).returncode == 0)
        wait_for_active("nn1")
        machines.processes.wait_for(
            "three DataNodes",
            lambda: containers["nn1"].process.output().count("registered DataNode") >= 3,
        )
        conf = tmp_path / "conf"
        conf.mkdir()
        for file in ("core-site.xml", "hdfs-site.xml"):
            (conf / file).write_text(on_host("curl", "-fsS", "http://nn1:9870/conf"))
        as_superuser = ("env", "HADOOP_USER_NAME=hdfs")
        assert on_host(*as_superuser, *native_round_trip("hdfs://hdfsd", "/a", conf)) == "native"
        assert on_host(*curl_round_trip("nn1:9870", "/b", "hdfs")) == "curl"

        # The death of the NameNode's process ends its container, which Docker would restart.
        beans = json.loads(
            on_host("curl", "-fsS", "http://nn1:9870/jmx?qry=java.lang:type=Runtime")
        )
        containers["nn1"].run("bash", "-c", f"kill -9 {beans['beans'][0]['Name'].split('@')[0]}")
        containers["nn1"].process.wait()
        wait_for_active("nn2")
        assert on_host(*as_superuser, *native_round_trip("hdfs://hdfsd", "/c", conf)) == "native"
        created = output_of(containers["s3"].run("hdfsd", "s3", "keys", "create", "ann"))
        key = ":".join(line.partition("=")[2] for line in created.split())
        signed = ("--aws-sigv4", "aws:amz:any:s3", "-Hx-amz-content-sha256: UNSIGNED-PAYLOAD")
        assert "<ID>ann</ID>" in on_host("curl", "-fsS", "-u", key, *signed, "http://s3:9878/")
        start("nn1")
        wait_until_healthy("nn1")
        assert containers["nn2"].stop() == 0
        assert containers["nn2"].process.output().count("SHUTDOWN_MSG") == 2
        wait_for_active("nn1")
        read = containers["dn2"].run("hdfs", "dfs", "-cat", "/a", "/b", "/c")
        assert output_of(read) == "nativecurlnative"
