"""The manual's recipes for S3 and NFS on top of a mount. The S3 client is `hdfsd distcp` with s3fs,
and the NFS clients are libnfs and Linux."""

from __future__ import annotations

import os
import random
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.conftest import missing
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mounts import RCLONE, mounted, shell
from tests.support.real.ports import free_ports
from tests.support.real.processes import Process
from tests.support.real.trees import contents, put, root_of
from tests.support.waiting import wait_for
from tests.system.machines import Machines
from tests.system.nfs.guests import Guest
from tests.system.page_commands import blocks_of

pytestmark = [pytest.mark.system, pytest.mark.soak, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1}
DATA = random.Random(1).randbytes(1 << 20) * 60


@contextmanager
def served(cluster: Cluster, title: str, directory: Path) -> Iterator[int]:
    """Runs a recipe on a mount of the cluster, and yields its port."""
    if not RCLONE.exists():
        missing(f"no {RCLONE}: make test-soak installs it with micromamba")
    (block,) = (one for one in blocks_of("docs/users/mount.md") if one.title == title)
    (port,), top = free_ports(1), directory / "top"
    line = re.sub(r":\d+", f":{port}", block.text.splitlines()[1]).replace("/mnt/data", str(top))
    command, env = [RCLONE, *line.split()[1:]], {"HOME": str(directory)}
    with mounted(cluster.env, "/", top), Process(command, directory / "log", env=env) as server:
        server.wait_for_port(port)
        yield port


def test_s3(hdfs_cluster: Cluster, tmp_path: Path) -> None:
    files = {"small": b"text", "sub/[a]* ü": b"odd", "sub/in parts": DATA}
    with root_of(hdfs_cluster.conf_dir) as root:
        put(root / "source", files)
        (root / "source/empty").handle.make_directory()  # Its marker must not become a file.
        put(root / "bucket/copy", {"old/extra": b"x", "s*": b"x"})
        with served(hdfs_cluster, "serve S3", tmp_path) as port:
            env = hdfs_cluster.env | {
                "FSSPEC_S3_ENDPOINT_URL": f"http://127.0.0.1:{port}",
                "AWS_ACCESS_KEY_ID": "ACCESS_KEY",
                "AWS_SECRET_ACCESS_KEY": "SECRET_KEY",
                "AWS_EC2_METADATA_DISABLED": "true",
                "no_proxy": "*",
            }
            for line in ("-update -delete /source s3://bucket/copy", "s3a://bucket/copy /back"):
                output_of(run_hdfsd("distcp", *line.split(), env=env))
        for copy in ("bucket/copy", "back"):
            assert (contents(root / copy) == files) is True


def test_nfs(
    hdfs_cluster: Cluster, tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    need_program("nfs-cp", "libnfs-utils")
    hdfs_cluster.fs.pipe_file("/stored", DATA)
    with served(hdfs_cluster, "serve NFS", tmp_path) as port:
        options = f"nfsport={port}&mountport={port}&auto-traverse-mounts=0"
        url = f"'nfs://127.0.0.1//{{}}?{options}'".format
        shell(f"nfs-cp {url('stored')} local; nfs-cp local {url('written')}", tmp_path)
        wait_for("rclone's upload", lambda: hdfs_cluster.fs.exists("/written"))
    assert (hdfs_cluster.fs.cat_file("/written") == DATA) is True


@pytest.mark.usefixtures("network_namespaces")
@pytest.mark.skipif(os.uname().machine != "x86_64", reason="User-Mode Linux runs only on x86")
def test_ganesha(
    hdfs_cluster: Cluster, tmp_path: Path, need_program: Callable[[str, str], str]
) -> None:
    ganesha = need_program("ganesha.nfsd", "nfs-ganesha nfs-ganesha-vfs")
    need_program("cc", "gcc")
    need_program("linux.uml", "user-mode-linux")
    (block,) = (one for one in blocks_of("docs/users/mount.md") if "ganesha.conf" in one.text)
    top, conf, local = tmp_path / "top", tmp_path / "ganesha.conf", tmp_path / "local"
    local.write_bytes(DATA[:9_000_001])
    shell("ssh-keygen -q -t ed25519 -N '' -f key", tmp_path)
    with mounted(hdfs_cluster.env, "/", top, "noforget,rewrite_limit=0"), ExitStack() as stack:
        machines = Machines(tmp_path, "server", "client")
        stack.callback(machines.stop)
        machines.make()
        host = machines.hosts["server"]
        recipe = block.text.replace("127.0.0.1", host).replace("/mnt/data", str(top))
        conf.write_text(f'{recipe}NFSv4 {{ Graceless = true; RecoveryRoot = "{tmp_path}"; }}\n')
        command = [ganesha, "-F", "-L", "STDERR", "-f", str(conf), "-p", f"{tmp_path}/pid"]
        machines.spawn("ganesha", "server", command).wait_for_output("NFS SERVER INITIALIZED")
        guest = Guest(machines, "client", tmp_path / "key")
        guest.plug_in()
        guest.boot("mkdir /run/data", f"mount -t nfs -o vers=4.2,sync {host}:/data /run/data")
        script = (
            f"cd /run/data; mkdir d; cp {local} d/a; mv d/a d/b; echo 3 >/proc/sys/vm/drop_caches"
        )
        assert guest.run(["sh", "-ec", f"{script}; cmp {local} d/b; ls d"]) == "b\n"
        assert (hdfs_cluster.fs.cat_file("/d/b") == local.read_bytes()) is True
