"""`hdfsd cluster up --secure` and `Cluster(secure=True)`."""

from __future__ import annotations

import json
import os
import shlex
import ssl
import stat
import subprocess
from collections.abc import Callable, Iterator
from http.client import HTTPSConnection
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.testing import Cluster, ClusterError
from hdfsd.testing.minicluster import cluster as local_cluster
from hdfsd.testing.minicluster import realm
from tests.support.real.commands import HDFSD, output_of, run_hdfsd
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.ports import free_ports
from tests.support.real.processes import Processes
from tests.support.waiting import PATIENCE_S, wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("kerberos")]


def small(
    directory: Path, *, secure: bool = True, datanodes: int = 1, kms: bool = False
) -> Cluster:
    return Cluster(
        secure=secure,
        kms=kms,
        directory=directory,
        journalnodes=1,
        datanodes=datanodes,
        faults=True,
        settings=PATIENT,
        timeout=PATIENCE_S,
    )


@pytest.fixture(scope="module")
def secure(kerberos: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with small(tmp_path_factory.mktemp("secure") / "a b,%é", kms=True) as cluster:
        yield cluster


def test_users_have_their_own_rights(secure: Cluster) -> None:
    alice, carol = secure.user("alice"), secure.user("carol")
    alice.fs.pipe_file("note", b"hello")
    assert secure.fs.info("/user/alice/note")["owner"] == "alice"
    assert carol.fs.cat_file("/user/alice/note") == b"hello"
    with pytest.raises(PermissionError, match="user=carol"):
        carol.fs.rm_file("/user/alice/note")
    with pytest.raises(ClusterError, match="can't be a user"):
        secure.user("a b")


def test_a_shell_becomes_bob(secure: Cluster) -> None:
    given = {**os.environ, "HADOOP_USER_NAME": "hdfs"}
    line = output_of(run_hdfsd("cluster", "env", f"--dir={secure.directory}", "bob", env=given))
    script = f"{line}{shlex.join(HDFSD)} dfs -touchz mine"
    subprocess.run(["sh", "-c", script], env=given, check=True)
    assert secure.fs.info("/user/bob/mine")["owner"] == "bob"
    refused = run_hdfsd("cluster", "env", f"--dir={secure.directory}", "eve")
    assert b"no ticket for 'eve', only for alice, bob, hdfs" in refused.stderr


def test_the_certificate_passes_strict_checks(secure: Cluster) -> None:
    context = ssl.create_default_context(cafile=secure.ca_file)
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    connection = HTTPSConnection(urlsplit(secure.webhdfs_url).netloc, context=context)
    connection.connect()
    connection.close()


def test_the_kms_serves_users_with_tickets(secure: Cluster) -> None:
    alice = secure.user("alice").env
    output_of(run_hdfsd("key", "create", "first", env=alice))
    assert (secure["kms"].dirs[0] / "kms.keystore").exists()
    refused = run_hdfsd("key", "list", env={**alice, "KRB5CCNAME": os.devnull})
    assert refused.returncode != 0
    assert b"first" not in refused.stdout


def test_ok_to_stop_gets_all_answers(secure: Cluster) -> None:
    done = run_hdfsd("ok-to-stop", "--json", "--timeout", "60", "localhost", env=secure.env)
    reasons = json.loads(done.stdout)["reasons"]
    assert {reason["area"] for reason in reasons} == {"namenodes", "journal", "blocks"}, reasons
    assert all(reason["certain"] for reason in reasons)
    assert done.returncode == 1


def test_secrets_are_private(secure: Cluster) -> None:
    private = secure.krb5_conf.parent
    assert stat.S_IMODE(private.stat().st_mode) == 0o700
    for path in (secure.user("bob").keytab, private / "cookie-secret", private / "keystore.p12"):
        assert stat.S_IMODE(path.stat().st_mode) == 0o600


def test_faults_work_and_leave_the_process_s_environment_alone(secure: Cluster) -> None:
    before = dict(os.environ)
    old = secure.active
    assert secure.failover().id != old.id
    with secure["kdc"].kill(), secure.active.drop_replies("mkdirs") as dropped:
        secure.fs.mkdir("/while-the-kdc-is-down")
        assert dropped.hits == 1
    with pytest.raises(ClusterError, match="can only be killed"):
        secure["kdc"].partition()
    secure.wait_until_healthy()
    assert "krb5kdc" not in secure.last_warnings()
    assert os.environ == before


@pytest.mark.soak
def test_httpfs_and_curl_need_only_the_environment(
    secure: Cluster, processes: Processes, need_program: Callable[[str, str], str]
) -> None:
    (port,) = free_ports(1)
    words = ("--config", secure.conf_dir, "httpfs", f"-Dhttpfs.http.port={port}")
    processes.hdfsd("httpfs", *words).wait_for_port(port)
    secure.user("bob").fs.pipe_file("/user/bob/page", b"text")
    for server in (secure.webhdfs_url, f"https://localhost:{port}"):
        url = f"{server}/webhdfs/v1/user/bob/page?op=OPEN"
        curl = [need_program("curl", "curl"), "-fsSL", "--negotiate", "-u", ":", url]
        assert subprocess.check_output(curl, env=secure.user("bob").env) == b"text"


@pytest.mark.soak
def test_a_second_cluster_becomes_secure_restarts_and_survives_chaos(
    secure: Cluster, tmp_path: Path
) -> None:
    with small(tmp_path, secure=False, datanodes=3, kms=True) as plain:
        output_of(run_hdfsd("key", "create", "kept", env=plain.env))
        plain.fs.pipe_file("/old", b"before")
    with small(tmp_path, datanodes=3) as other:
        other.stop()
        other.start()
        assert "kept" in output_of(run_hdfsd("key", "list", env=other.user("bob").env))
        with other.chaos(seed=1, rounds=8, seconds=0.2) as chaos:
            while chaos.running:
                assert other.user("bob").fs.cat_file("/old") == b"before"
                assert not secure.user("bob").fs.exists("/old")
        assert len(chaos.events) == 8


def test_daemons_outlive_their_tickets(tmp_path: Path) -> None:
    prepared = realm.Realm(tmp_path / "security", port=0)
    daemons = [f"{name}/localhost" for name in ("nn", "dn", "jn")]
    prepared.create([*daemons, "witness"])
    prepared.administer(*(f"modprinc -maxlife 4s {name}" for name in (*daemons, "witness")))
    with small(tmp_path) as cluster:
        logins = cluster["kdc"].log_path.read_text().count("dn/localhost@HDFSD.TEST for krbtgt")
        klist = ["klist", "-s", "-c", str(prepared.kinit("witness"))]
        wait_for("the expiry", lambda: subprocess.run(klist, check=False).returncode)
        cluster.fs.pipe_file("/over-old-connections", b"1")
        old = cluster.active
        old.kill().heal()
        cluster.wait_until_healthy()
        cluster.fs.pipe_file("/over-new-connections", b"2")
        assert cluster.fs.cat_file("/over-old-connections") == b"1"
        log = cluster["kdc"].log_path.read_text()
        assert log.count("dn/localhost@HDFSD.TEST for krbtgt") > logins
        assert "expired" not in cluster.last_warnings()


def test_a_missing_kdc_is_named_before_anything_is_created(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr(realm, "SYSTEM_PROGRAMS", str(tmp_path))
    with pytest.raises(ConfigError, match="krb5kdc: install the package krb5-kdc"):
        local_cluster.up(str(tmp_path), {"secure": True}, None)
    assert not (tmp_path / "cluster.json").exists()
