"""The manual's recipe for NFS-Ganesha on top of a mount, with Linux as the client."""

from __future__ import annotations

import os
import random
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.mounts import mounted, shell
from tests.system.machines import Machines
from tests.system.nfs.guests import Guest
from tests.system.page_commands import blocks_of

pytestmark = [pytest.mark.system, pytest.mark.soak, pytest.mark.usefixtures("fuse")]

HDFS_CLUSTER = {"journalnodes": 1, "datanodes": 1}
DATA = random.Random(1).randbytes(1 << 20) * 9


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
