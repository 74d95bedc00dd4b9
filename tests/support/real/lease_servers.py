"""Adapter. Real servers for the lease locks: members of etcd, and a Kubernetes API server on etcd.

They listen on one address only: on loopback, or in the network namespace that `network` names.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from tests.support import certificates
from tests.support.real.commands import in_network, output_of
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process, Processes

ROOT = Path(__file__).parents[3]
KUBERNETES_BIN = Path(os.environ.get("HDFSD_KUBERNETES_BIN") or ROOT / ".hadoop/kubernetes/bin")
MANIFESTS = ROOT / "packaging/kubernetes/hdfsd.yaml"
NAMESPACE, ACCOUNT = "hdfsd", "namenode"
"""The names that the manifests use."""


class Servers:
    """Processes at one address, with certificates of an authority of their own."""

    def __init__(self, processes: Processes, name: str, host: str, network: str | None) -> None:
        self.processes, self.host, self.network = processes, host, network
        self.root = processes.directory / name
        self.root.mkdir(parents=True)
        self.authority = certificates.authority("authority")
        self.trusted, self.identity = self.root / "ca.crt", self.root / "server.pem"
        self.trusted.write_bytes(self.authority.certificate_pem())
        self.identity.write_bytes(certificates.issue("server", self.authority, host).pem())

    def run(self, *words: str | Path, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        command = [*in_network(self.network), *map(str, words)]
        return subprocess.run(command, input=stdin, capture_output=True, check=False, timeout=120)


class Etcd(Servers):
    """The processes etcd0, etcd1 and so on. With `tls`, clients need a certificate."""

    def __init__(
        self,
        processes: Processes,
        members: int = 3,
        *,
        host: str = HOST,
        network: str | None = None,
        tls: bool = False,
        options: Sequence[str] = (),
    ) -> None:
        super().__init__(processes, "etcd", host, network)
        self._options = options
        ports, self._tls = free_ports(2 * members), tls
        self.names = [f"etcd{number}" for number in range(members)]
        self.urls = [f"http{'s' * tls}://{host}:{port}" for port in ports[:members]]
        self.peers = [f"http://{host}:{port}" for port in ports[members:]]
        self.keys = {"hdfsd.ha.etcd.endpoints": ",".join(self.urls)}
        self.start()

    def _member(self, number: int) -> list[str]:
        return [
            f"--name={self.names[number]}",
            f"--data-dir={self.root / self.names[number]}",
            f"--initial-advertise-peer-urls={self.peers[number]}",
            f"--initial-cluster={','.join(map('='.join, zip(self.names, self.peers)))}",
        ]

    def launch(self, number: int, *options: str) -> None:
        own = (f"--cert-file={self.identity}", f"--key-file={self.identity}")
        tls = (*own, f"--trusted-ca-file={self.trusted}", "--client-cert-auth") * self._tls
        url = self.urls[number]
        listen = (f"--listen-client-urls={url}", f"--advertise-client-urls={url}")
        words = [*self._member(number), *listen, f"--listen-peer-urls={self.peers[number]}"]
        command = ["etcd", *words, *tls, *self._options, *options]
        self.processes.start(self.names[number], command, network=self.network)

    def start(self) -> None:
        """Starts the members that do not run, and waits until all serve."""
        for number, name in enumerate(self.names):
            if name not in self.processes or self.processes[name].poll() is not None:
                self.launch(number)
        self.processes.wait_for("etcd", lambda: not self.attempt("endpoint", "health").returncode)

    def attempt(self, *words: str, urls: Sequence[str] = ()) -> subprocess.CompletedProcess[bytes]:
        tls = (f"--cacert={self.trusted}", f"--cert={self.identity}", f"--key={self.identity}")
        endpoints = f"--endpoints={','.join(urls or self.urls)}"
        return self.run("etcdctl", endpoints, *tls * self._tls, *words)

    def control(self, *words: str) -> str:
        return output_of(self.attempt(*words))

    def raise_alarm(self) -> None:
        """Raises NOSPACE, as a member does whose database is full."""
        member = int(self.control("member", "list").partition(",")[0], 16)
        alarm = json.dumps({"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": str(member)})
        url = f"{self.urls[0]}/v3/maintenance/alarm"
        output_of(self.run("curl", "-fsS", "--noproxy", "*", "-d", alarm, url))

    def leader(self) -> Process:
        rows = [line.split(", ") for line in self.control("endpoint", "status").splitlines()]
        url = next(row[0] for row in rows if row[4] == "true")
        return self.processes[self.names[self.urls.index(url)]]

    def back_up(self) -> None:
        output_of(self.attempt("snapshot", "save", f"{self.root}/backup", urls=self.urls[:1]))

    def restore(self) -> None:
        """Replaces all members by those that the backup gives."""
        self.processes.kill(*self.names)
        for number, name in enumerate(self.names):
            shutil.rmtree(self.root / name)
            self.control("snapshot", "restore", f"{self.root}/backup", *self._member(number))
        self.start()


class Kubernetes(Servers):
    """The process `apiserver`, with hdfsd's manifests and a token of their service account."""

    def __init__(self, etcd: Etcd) -> None:
        super().__init__(etcd.processes, "kubernetes", etcd.host, etcd.network)
        self.etcd, self.port = etcd, free_ports(1)[0]
        self.url = f"https://{self.host}:{self.port}"
        key = rsa.generate_private_key(65537, 2048)
        pem = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, NoEncryption())
        (self.root / "signing.pem").write_bytes(pem)
        (self.root / "users.csv").write_text("test-token,admin,1,system:masters\n")
        self.kubeconfig = self.root / "kubeconfig"
        self.kubeconfig.write_text(
            f"clusters: [{{name: c, cluster: {{server: '{self.url}',"
            f" certificate-authority: '{self.trusted}'}}}}]\n"
            "users: [{name: u, user: {token: test-token}}]\ncurrent-context: x\n"
            f"contexts: [{{name: x, context: {{cluster: c, user: u, namespace: {NAMESPACE}}}}}]\n"
        )
        self.start()
        files = (f"--filename={one}" for one in (MANIFESTS, MANIFESTS.with_name("s3.yaml")))
        self.control("apply", "--validate=strict", "--warnings-as-errors", *files)
        (self.root / "token").write_text(self.control("create", "token", ACCOUNT))
        (self.root / "namespace").write_text(NAMESPACE)
        self.keys = {
            "hdfsd.ha.kubernetes.enabled": "true",
            "hdfsd.ha.kubernetes.api-servers": self.url,
            "hdfsd.ha.kubernetes.service-account.dir": str(self.root),
        }

    def start(self) -> None:
        options = {
            "etcd-servers": ",".join(self.etcd.urls),
            "bind-address": self.host,
            "advertise-address": self.host,
            "secure-port": self.port,
            "endpoint-reconciler-type": "none",
            "tls-cert-file": self.identity,
            "tls-private-key-file": self.identity,
            "token-auth-file": self.root / "users.csv",
            "authorization-mode": "RBAC",
            "service-account-issuer": self.url,
            "service-account-key-file": self.root / "signing.pem",
            "service-account-signing-key-file": self.root / "signing.pem",
            "service-cluster-ip-range": "10.214.0.0/24",
        }
        command = [KUBERNETES_BIN / "kube-apiserver", *(f"--{k}={v}" for k, v in options.items())]
        server = self.processes.start("apiserver", command, network=self.network)
        server.wait_for_port(self.port)
        server.wait_for("ready", lambda: not self.kubectl("get", "--raw=/readyz").returncode)

    def kubectl(self, *words: str, stdin: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        own = (f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.root}/cache")
        return self.run(KUBERNETES_BIN / "kubectl", *own, *words, stdin=stdin)

    def control(self, *words: str) -> str:
        return output_of(self.kubectl(*words))

    def back_up(self) -> None:
        self.etcd.back_up()

    def restore(self) -> None:
        self.processes.kill("apiserver")
        self.etcd.restore()
        self.start()
