"""Adapter. Checks an installed wheel, without the checkout and the development dependencies."""

from __future__ import annotations

import os
import pkgutil
import platform
import subprocess
import sys
import tempfile
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

from hdfsd.testing import Cluster

PATIENT = {"ha.health-monitor.rpc-timeout.ms": 60_000}
LATE_IMPORTS = ("ldap3", "hdfsd.io.locks.zookeeper")
"""Modules that depend on the installed libraries, and that these clusters would not import."""


def survive_a_failover(*, secure: bool) -> None:
    data = os.urandom(1 << 20)
    with Cluster(secure=secure, datanodes=1, settings=PATIENT, timeout=180) as cluster:
        cluster.wait_until_healthy()
        cluster.fs.pipe_file("/before", data)
        killed = cluster.active
        killed.kill()
        cluster.fs.pipe_file("/after", data)
        assert cluster.active is not killed
        assert cluster.fs.cat_file("/before") == cluster.fs.cat_file("/after") == data


def control_a_daemon() -> None:
    with tempfile.TemporaryDirectory() as directory:
        env = {**os.environ, "HADOOP_PID_DIR": directory, "HADOOP_LOG_DIR": directory}
        command = [sys.executable, "-m", "hdfsd.cli.main", "--daemon"]
        daemon = ["journalnode", f"-Ddfs.journalnode.edits.dir={directory}/edits"]
        daemon += (f"-Ddfs.journalnode.{kind}-address=127.0.0.1:0" for kind in ("rpc", "http"))
        verbs = ("start", "status", "stop", "status")
        codes = [subprocess.call([*command, verb, *daemon], env=env) for verb in verbs]
    assert codes == [0, 0, 0, 3], codes


def main() -> None:
    assert os.geteuid() != 0
    assert find_spec("hdfs_native") is None
    for name in Path(__file__).with_name("portable_names.txt").read_text().split():
        pkgutil.resolve_name(name)
    for module in LATE_IMPORTS:
        import_module(module)
    control_a_daemon()
    survive_a_failover(secure=False)
    survive_a_failover(secure=True)
    sys.stdout.write(f"Python {platform.python_version()}: both clusters survived a failover.\n")


if __name__ == "__main__":
    main()
