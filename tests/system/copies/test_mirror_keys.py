"""`hdfsd mirror` between two sites that have their own key servers."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = pytest.mark.system

OPTIONS = {"kms": True, "journalnodes": 1, "datanodes": 1, "settings": PATIENT}
BLACKLIST = "<property><name>hadoop.kms.blacklist.DECRYPT_EEK</name><value>*</value></property>"


def must(cluster: Cluster, line: str) -> str:
    return output_of(run_hdfsd(*line.split(), env=cluster.env))


@pytest.mark.soak
def test_a_round_waits_until_the_target_has_the_key() -> None:
    def once(code: int) -> str:
        done = run_hdfsd("mirror", "--once", "/data", target, env=east.env)
        assert done.returncode == code, done.stderr.decode()
        return done.stderr.decode()

    def copy_keys() -> None:
        with west["kms"].stop():
            shutil.copy(Path(east["kms"].dirs[0], "kms.keystore"), west["kms"].dirs[0])

    def set_acls(text: str) -> None:
        with west["kms"].stop():
            acls.write_text(text)

    with (
        Cluster(timeout=PATIENCE_S, **OPTIONS) as east,
        Cluster(timeout=PATIENCE_S, **OPTIONS) as west,
    ):
        target, acls = (
            f"hdfs://{west.active.address}/data",
            west.directory / "conf/kms/kms-acls.xml",
        )
        for cluster in (east, west):
            must(cluster, "key create k")
        east.fs.makedirs("/data/zone")
        must(east, "crypto -createZone -keyName k -path /data/zone")
        east.fs.pipe("/data/zone/a", b"secret")
        assert "lacks the source's key k@0" in once(1)
        usual = acls.read_text()
        set_acls(strict := usual.replace("</configuration>", f"{BLACKLIST}</configuration>"))
        assert "lacks the source's key k@0" in once(1)
        set_acls(usual)
        copy_keys()
        assert "k@0" not in once(0)

        must(east, "key roll k")
        must(east, "crypto -reencryptZone -start -path /data/zone")
        wait_for("the new key", lambda: "Completed" in must(east, "crypto -listReencryptionStatus"))
        assert f"k@1, so {target}/zone/a would be unreadable" in once(1)
        assert b"k@1" in run_hdfsd("mirror", "status", target, env=west.env).stdout
        assert must(west, "dfs -cat /data/zone/a") == "secret"

        set_acls(strict)
        assert "lacks the source's key k@1" in once(1)
        copy_keys()
        assert "k@1 was not compared" in once(0)
        set_acls(usual)
        assert must(west, "dfs -cat /data/zone/a") == "secret"
