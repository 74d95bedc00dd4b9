"""Runs the containers of the Kubernetes manifests as processes, with a real API server.

Each pod has a network namespace, and a hosts file stands in for the cluster's DNS. Commands, site
files and readiness probes are those of the manifests; only the directories are moved.
"""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.support.real.commands import HDFSD, output_of
from tests.support.real.lease_servers import KUBERNETES_BIN, Etcd, Kubernetes
from tests.support.real.listeners import listeners
from tests.support.real.processes import Process
from tests.system.machines import Machines

pytestmark = [pytest.mark.system, pytest.mark.soak]

COUNTS = {"journalnode": 3, "namenode": 2, "datanode": 3}
PODS = [f"{role}-{number}" for role, count in COUNTS.items() for number in range(count)]
WITH_HOSTS = ("unshare", "--mount", "bash", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"')


class Pods:
    def __init__(self, machines: Machines) -> None:
        self.machines, self.root = machines, machines.root
        etcd = Etcd(
            machines.processes, 1, host=machines.hosts["api"], network=machines.network("api")
        )
        self.api = Kubernetes(etcd)
        names = (f"{machines.hosts[pod]} {pod}.{pod[:-2]}.hdfsd.svc\n" for pod in PODS)
        (self.root / "hosts").write_text("127.0.0.1 localhost\n" + "".join(names))
        self.specs = {
            role: self.get("statefulset", role)["spec"]["template"]["spec"] for role in COUNTS
        }
        site = self.get("configmap", "site")["data"]
        for pod in PODS:
            (self.root / pod / "site").mkdir(parents=True)
            for name, text in site.items():
                moved = text.replace(">/data/", f">{self.root}/{pod}/")
                moved = moved.replace(">/etc/hadoop/", f">{self.root}/{pod}/site/")
                (self.root / pod / "site" / name).write_text(moved)

    def get(self, kind: str, name: str) -> Any:
        return json.loads(self.api.control("get", kind, name, "-ojson"))

    def run(self, pod: str, name: str, *words: str) -> Process:
        env = {
            "POD_NAME": pod,
            "HADOOP_CONF_DIR": f"{self.root}/{pod}/site",
            "KUBERNETES_SERVICE_HOST": self.api.host,
            "KUBERNETES_SERVICE_PORT": str(self.api.port),
            "HDFS-SITE.XML_hdfsd.ha.kubernetes.service-account.dir": str(self.api.root),
            "HDFS-SITE.XML_hdfsd.service.user": "root",
        }
        command = [*WITH_HOSTS, f"{self.root}/hosts", *HDFSD, *words]
        return self.machines.spawn(f"{pod}.{name}", pod, command, env=env)

    def start(self, role: str) -> None:
        pods, spec = [pod for pod in PODS if pod.startswith(role)], self.specs[role]
        first = spec.get("initContainers", ())
        waiting = {pod: [self.run(pod, c["name"], *c["args"][1:]) for c in first] for pod in pods}
        for pod, processes in waiting.items():
            for process in processes:
                assert process.wait() == 0, process.end_of_log()
            for container in spec["containers"]:
                self.run(pod, container["name"], *container["args"][1:])
        for pod in pods:
            for container in spec["containers"]:
                self.until_ready(pod, container)

    def until_ready(self, pod: str, container: Any) -> None:
        for kind in ("startupProbe", "livenessProbe", "readinessProbe"):
            if get := container[kind].get("httpGet"):
                url = f"http://{self.machines.hosts[pod]}:{get['port']}{get['path']}"
                probe = self.machines.on(None, ["curl", "-fs", "--noproxy", "*", url])
            else:
                probe = self.machines.on(pod, container[kind]["exec"]["command"])
            self.machines.processes[f"{pod}.{container['name']}"].wait_for(
                kind,
                lambda probe=probe: (
                    not subprocess.run(probe, capture_output=True, check=False).returncode
                ),
            )

    def dfs(self, *words: str) -> str:
        client = self.run("datanode-0", "client", "dfs", *words)
        assert client.wait() == 0, client.end_of_log()
        return client.output()

    def holder(self) -> str:
        return str(self.get("lease", "hdfsd-hdfsd")["spec"]["holderIdentity"].partition("_")[0])


@pytest.fixture
def pods(kubernetes_programs: None, network_namespaces: None, tmp_path: Path) -> Iterator[Pods]:
    machines = Machines(tmp_path, "api", *PODS)
    try:
        machines.make()
        yield Pods(machines)
    finally:
        machines.stop()


def test_the_pods_form_a_cluster_that_survives_the_loss_of_its_active_pod(pods: Pods) -> None:
    for role in COUNTS:
        pods.start(role)
    pods.machines.processes.wait_for(
        "three DataNodes", lambda: "Live datanodes (3)" in report(pods)
    )
    pods.dfs("-put", str(pods.root / "hosts"), "/hosts")
    # The policy of the API server closes exactly the ports that no client needs.
    rules = pods.get("networkpolicy", "daemons")["spec"]["ingress"]
    for_all = {one["port"] for rule in rules if "from" not in rule for one in rule["ports"]}
    names = (f"{role}-0.{one['name']}" for role in COUNTS for one in pods.specs[role]["containers"])
    used = {port for name in names for _, port in listeners(pods.machines.processes[name].pid)}
    assert (for_all - used, used - for_all) == (set(), {8018, 8019, 8480, 8485})
    active = pods.holder()
    pods.machines.processes.kill(f"{active}.zkfc", f"{active}.namenode")
    assert "namenode-0.namenode" in pods.dfs("-cat", "/hosts")
    assert pods.holder() != active


def test_a_journalnode_with_a_new_volume_waits_for_its_name(pods: Pods) -> None:
    pods.start("journalnode")
    pods.start("namenode")
    pod, hosts = "journalnode-2", pods.root / "hosts"
    pods.machines.processes.kill(f"{pod}.journalnode")
    shutil.rmtree(pods.root / pod / "journal")
    names = hosts.read_text()
    hosts.write_text(names.replace(f"{pod}.", "other."))
    prepare = pods.run(pod, "prepare", "prepare", "journalnode")
    prepare.wait_for_output(f"waiting for the name {pod}.")
    hosts.write_text(names)
    assert prepare.wait() == 0
    assert "journalnode: copied" in prepare.output()
    pods.run(pod, "journalnode", "journalnode")
    pods.until_ready(pod, pods.specs["journalnode"]["containers"][0])


def test_the_pods_are_placed_on_two_workers_beside_a_control_plane(pods: Pods) -> None:
    api, room = pods.api, {"cpu": "64", "memory": "256Gi", "pods": "100"}
    common = [f"--kubeconfig={api.kubeconfig}", "--leader-elect=false", "--secure-port=0"]
    controllers = "--controllers=statefulset,serviceaccount,persistentvolume-binder"
    for program, *words in (["kube-controller-manager", controllers], ["kube-scheduler"]):
        pods.machines.spawn(program, "api", [str(KUBERNETES_BIN / program), *common, *words])
    volume = {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"]}
    items = [
        {"kind": "PersistentVolume", "metadata": {"name": pod}}
        | {"spec": {**volume, "hostPath": {"path": "/unused"}}}
        for pod in PODS
    ] + [
        {"kind": "Node", "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}}}
        | {"status": {"capacity": room, "allocatable": room}}
        for name in ("control", "worker1", "worker2")
    ]
    listed = {"apiVersion": "v1", "kind": "List"}
    listed["items"] = [{"apiVersion": "v1", **item} for item in items]
    output_of(api.kubectl("create", "-f-", stdin=json.dumps(listed).encode()))
    api.control("taint", "node", "control", "node-role.kubernetes.io/control-plane:NoSchedule")
    api.control("taint", "node", "--all", "node.kubernetes.io/not-ready-")

    def nodes() -> list[str]:
        return api.control("get", "pods", "-ojsonpath={.items[*].spec.nodeName}").split()

    pods.machines.processes.wait_for("a node for each pod", lambda: len(nodes()) == len(PODS))
    assert set(nodes()) == {"worker1", "worker2"}


def report(pods: Pods) -> str:
    command = pods.run("datanode-0", "client", "dfsadmin", "-report")
    command.wait()
    return command.output()
