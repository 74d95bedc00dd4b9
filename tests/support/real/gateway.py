"""Adapter. Runs `hdfsd httpfs` for a cluster, and asks it."""

from __future__ import annotations

import http.client
import shutil
from collections.abc import Mapping
from pathlib import Path

from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process

USER = "user.name=root"
CLUSTER_KEYS = {
    "hadoop.proxyuser.root.users": "*",
    "hadoop.proxyuser.root.hosts": HOST,
}
"""The cluster lets a gateway that runs as root act for its callers."""


class Gateway:
    """A process with its own configuration directory."""

    def __init__(self, cluster_conf: Path, root: Path, keys: Mapping[str, str]) -> None:
        self.port = free_ports(1)[0]
        self.conf = root / "conf"
        shutil.copytree(cluster_conf, self.conf)
        own = {"httpfs.http.hostname": HOST, "httpfs.http.port": str(self.port), **keys}
        (self.conf / "httpfs-site.xml").write_text(site_xml(own))
        (self.conf / "httpfs-signature.secret").write_text("secret")
        words, user = ("--config", self.conf, "httpfs"), {"HADOOP_USER_NAME": "root"}
        self.process = Process(words, root / "httpfs.log", env=user, fork=True)
        self.process.wait_for_port(self.port)

    def url(self, path: str, query: str) -> str:
        return f"http://{HOST}:{self.port}/webhdfs/v1{path}?{USER}&{query}"

    def ask(
        self, verb: str, target: str, body: bytes | None = None, **headers: str
    ) -> tuple[int, Mapping[str, str], bytes]:
        """Status, headers and body; `target` begins with the path in HDFS."""
        return ask(self.port, verb, target, body, **headers)

    def highest_memory_mb(self) -> int:
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        (line,) = (line for line in status.splitlines() if line.startswith("VmHWM"))
        return int(line.split()[1]) // 1024

    def log(self) -> str:
        return self.process.output()

    def stop(self) -> int:
        """Its exit code after SIGTERM."""
        return self.process.stop()


def ask(
    port: int, verb: str, target: str, body: bytes | None = None, **headers: str
) -> tuple[int, Mapping[str, str], bytes]:
    """Asks any WebHDFS server of this machine; headers are named as in `Content_Type`."""
    connection = http.client.HTTPConnection(HOST, port, timeout=120)
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    try:
        connection.request(verb, f"/webhdfs/v1{target}", body, named)
        reply = connection.getresponse()
        return reply.status, dict(reply.getheaders()), reply.read()
    finally:
        connection.close()
