"""`hdfsd snapshots restore` with Hadoop's NameNode, whose snapshots and zones differ in details."""

from __future__ import annotations

import getpass

import pytest

from tests.interop.clusters import running_server
from tests.interop.hadoop import HADOOP, Hadoop
from tests.support.distcp_runs import take_snapshot
from tests.support.real.deployments import run_as
from tests.support.real.kms import Kms
from tests.support.real.trees import put, root_of
from tests.support.restore_runs import everything, give, set_acl, set_policy, set_xattr

pytestmark = [pytest.mark.interop, pytest.mark.soak]


def test_attributes_zones_and_quotas(hadoop: Hadoop) -> None:
    def run(line: str, code: int = 0, user: str = "ann") -> str:
        found, output, errors = run_as(user, cluster.conf, *line.split())
        assert found == code, output + errors
        return output + errors

    admin = getpass.getuser()
    with (
        Kms(hadoop.root / "kms") as kms,
        running_server(hadoop, HADOOP, {"hadoop.security.key.provider.path": kms.uri}) as cluster,
        root_of(cluster.conf) as root,
    ):
        plain, zone = root / "data/plain", root / "data/zone"
        run("key create k", user=admin)
        zone.handle.make_directory()
        run("crypto -createZone -keyName k -path /data/zone", user=admin)
        for top in (plain, zone):
            put(top, {"a": b"first", "sub/b": b"second", "sub/empty": b""})
            set_acl(top / "sub", "user:bob:r-x,default:user:eve:rwx")
            set_xattr(top / "sub/b", "user.x")
            set_policy(top / "sub", "WARM")
            root.hdfs.set_mode(f"{top.path}/sub/b", 0o400)
            give(top, "ann")
        root.hdfs.set_mode("/data", 0o777)
        set_acl(root / "data", "default:user:mallory:rwx")
        before = everything(plain), everything(zone)
        for name in ("older", "newer"):
            take_snapshot(name, root / "data")
        assert "0 files restored, 6 unchanged;" in run("snapshots restore /data")
        assert len(run("snapshots versions /data/plain").splitlines()) == 2

        for top in (plain, zone):
            top.handle.delete()
        assert len(run("snapshots versions /data/plain").splitlines()) == 2
        run("dfsadmin -setQuota 12 /data", user=admin)
        assert "must be at least 17" in run("snapshots restore /data/plain", 1)
        run("dfsadmin -clrQuota /data", user=admin)
        assert "snapshot newer of" in run("snapshots restore /data/plain")
        assert "zone with the key k" in run("snapshots restore /data/zone/sub/b", 1)
        run("snapshots restore /data/zone", user=admin)
        assert (everything(plain), everything(zone)) == before
        (zone / "sub").handle.delete()
        assert "2 files restored, 1 directories restored, 1 unchanged;" in run(
            "snapshots restore /data/zone"
        )
        assert everything(zone / "sub")["b"] == before[1]["sub/b"]

        run("dfsadmin -setQuota 1000 /data", user=admin)
        take_snapshot("limited", root / "data")
        run("dfsadmin -clrQuota /data", user=admin)
        run("snapshots restore /data --overwrite", user=admin)
        assert root.hdfs.quota_usage("/data").quota == 1000
