"""Commands, daemons and the doctor name the cause of a failed authentication, with a real KDC."""

from __future__ import annotations

import json
import shutil
import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest

from hdfsd.protocol.security.kerberos.causes import Cause
from tests.support.real.commands import HDFSD, IGNORE_SPACE, output_of, run_hdfsd
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

Variables = Mapping[str, str]
NO_KEYTABS = ("-Ddfs.namenode.keytab.file=", "-Ddfs.journalnode.keytab.file=")
"""The options that make this machine look like a client's, which has no daemon's keytab."""


@pytest.fixture(scope="module")
def secure(kerberos: None, start_cluster: StartCluster) -> MiniCluster:
    return start_cluster("--secure", *SMALL)


def run(
    cluster: MiniCluster, variables: Variables, *words: str
) -> subprocess.CompletedProcess[bytes]:
    return run_hdfsd(*words, env={**cluster.env("alice"), **variables})


def doctor(cluster: MiniCluster, variables: Variables, *options: str) -> dict[str, Any]:
    ignored = ("--ignore", "few-journalnodes", "--ignore", "dangerous-value", *IGNORE_SPACE)
    done = run(cluster, variables, "doctor", *options, "--json", "--timeout", "60", *ignored)
    return dict(json.loads(done.stdout))


def assert_one_line(done: subprocess.CompletedProcess[bytes], cause: Cause) -> None:
    (line,) = done.stderr.decode().splitlines()
    assert done.returncode != 0
    assert cause.words.search(line)
    assert cause.cure in line, line


def assert_found(
    report: Mapping[str, Any], cause: Cause, rule: str = "authentication-failed"
) -> None:
    assert [one["remedy"] for one in report["findings"] if one["rule"] == rule] == [cause.cure]


def keytab(path: object, principal: str) -> Variables:
    return {"KRB5KEYTAB": str(path), "KRB5PRINCIPAL": principal}


def no_ticket(cluster: MiniCluster) -> Variables:
    return {"KRB5CCNAME": str(cluster.directory / "no-tickets")}


def expired_ticket(cluster: MiniCluster) -> Variables:
    cluster.realm.add("brief", "witness")
    cache = cluster.realm.kinit("brief", "-l", "1s")
    witness = cluster.realm.kinit("witness", "-l", "2s")  # A ticket works through its last second.
    wait_for("the expiry", lambda: has_expired(witness))
    return {"KRB5CCNAME": str(cache)}


def has_expired(cache: Path) -> bool:
    return subprocess.run(["klist", "-s", "-c", cache], check=False).returncode != 0


def changed(cluster: MiniCluster, user: str, request: str) -> Variables:
    cluster.realm.add(user)
    cluster.realm.administer(f"{request} {user}")
    return keytab(cluster.realm.keytab(user), user)


LOGINS: Mapping[Cause, Callable[[MiniCluster], Variables]] = {
    Cause.NO_TICKET: no_ticket,
    Cause.EXPIRED_TICKET: expired_ticket,
    Cause.UNKNOWN_PRINCIPAL: lambda c: changed(c, "deleted", "delprinc -force"),
    Cause.OUTDATED_KEY: lambda c: changed(c, "rekeyed", "cpw -randkey"),
    Cause.UNREADABLE_KEYTAB: lambda c: {
        **no_ticket(c),
        "KRB5_CLIENT_KTNAME": str(c.realm.krb5_conf),
    },
    Cause.OTHER_HOST: lambda c: keytab(c.realm.keytab("dn"), "dn/elsewhere"),
}


@pytest.mark.parametrize("cause", LOGINS, ids=lambda cause: cause.name)
def test_a_bad_login(secure: MiniCluster, cause: Cause) -> None:
    variables = LOGINS[cause](secure)
    assert_one_line(run(secure, variables, "dfs", "-ls", "/"), cause)
    assert_found(doctor(secure, variables, *NO_KEYTABS), cause)


def test_no_common_protection(secure: MiniCluster) -> None:
    cause, weaker = Cause.NO_COMMON_PROTECTION, "-Dhadoop.rpc.protection=integrity"
    assert_one_line(run(secure, {}, "dfs", weaker, "-ls", "/"), cause)
    assert_found(doctor(secure, {}, weaker), cause)


def test_an_untrusted_certificate(secure: MiniCluster) -> None:
    cause, untrusting = Cause.UNTRUSTED_CERTIFICATE, "-Dhadoop.ssl.client.conf=none.xml"
    assert_one_line(run(secure, {}, "dfs", untrusting, "-ls", "swebhdfs://hdfsd/"), cause)
    assert_found(doctor(secure, {}, untrusting), cause)


def test_clock_skew(secure: MiniCluster, need_program: Callable[[str, str], str]) -> None:
    secure.acting_as("bob").must("groups")  # With this service ticket, the NameNode is the judge.

    def an_hour_ahead(*words: str) -> subprocess.CompletedProcess[bytes]:
        command = [need_program("faketime", "faketime"), "-f", "+1h", *HDFSD, *words]
        variables = secure.env("bob") | {"FAKETIME_DONT_FAKE_MONOTONIC": "1"}
        return subprocess.run(command, env=variables, capture_output=True, check=False)

    assert_one_line(an_hour_ahead("groups"), Cause.CLOCK_SKEW)
    assert Cause.CLOCK_SKEW.description in secure.log("nn1")
    options = (*NO_KEYTABS, "--json", "--timeout", "60", "--ignore", "clocks-apart")
    report = json.loads(an_hour_ahead("doctor", *options).stdout)
    assert_found(report, Cause.CLOCK_SKEW)


def test_a_daemon_with_the_principal_of_another_host(secure: MiniCluster) -> None:
    own = ("--config", str(secure.conf_dir / "dn1"))
    wrong = ("-Ddfs.datanode.kerberos.principal=dn/_HOST", "-Ddfs.datanode.hostname=elsewhere")
    done = run(secure, {}, *own, "datanode", *wrong)
    assert done.returncode == 1
    assert b"Traceback" not in done.stderr
    assert done.stderr.decode().endswith(
        f"{Cause.OTHER_HOST.cure} (the keytab has dn/localhost@HDFSD.TEST)\n"
    )
    assert_found(doctor(secure, {}, *own, *wrong), Cause.OTHER_HOST, "keytab-unusable")


def test_the_doctor_says_what_it_could_not_check(secure: MiniCluster) -> None:
    with_keytab = doctor(secure, no_ticket(secure))
    assert with_keytab["findings"] == []
    assert with_keytab["asked"] == {"NameNodes": 2, "JournalNodes": 1, "DataNodes": 1}
    assert [line.partition(",")[0] for line in with_keytab["notChecked"]] == ["your own login"]

    superuser = {"KRB5CCNAME": str(secure.realm.ticket_cache("hdfs"))}
    (line,) = doctor(secure, superuser, *NO_KEYTABS)["notChecked"]
    assert "JournalNode" in line
    assert "only accessible by nn/localhost" in line

    addresses = (
        f"-Ddfs.journalnode.rpc-address={secure.address('jn1')}",
        f"-Ddfs.journalnode.https-address={secure.address('jn1', 'http')}",
    )
    from_pages = doctor(secure, superuser, *NO_KEYTABS, *addresses)
    assert (from_pages["findings"], from_pages["notChecked"]) == ([], [])


def test_the_doctor_works_with_a_token(secure: MiniCluster, tmp_path: Path) -> None:
    secure.must("fetchdt", str(tmp_path / "token"))
    variables = {**no_ticket(secure), "HADOOP_TOKEN_FILE_LOCATION": str(tmp_path / "token")}
    report = doctor(secure, variables, *NO_KEYTABS)
    assert (report["findings"], report["asked"]["DataNodes"]) == ([], 1)
    assert any("does not show its state" in line for line in report["notChecked"])


def test_journal_and_prepare_use_the_daemons_keytabs(secure: MiniCluster) -> None:
    nobody = no_ticket(secure)
    assert output_of(run(secure, nobody, "journal", "verify")).endswith("clean\n")
    own = ("--config", str(secure.conf_dir / "jn1"))
    assert "nothing to do" in output_of(run(secure, nobody, *own, "prepare", "journalnode"))
    (line,) = run(secure, {}, "journal", *NO_KEYTABS, "verify").stderr.decode().splitlines()
    assert "can read the keytab of dfs.namenode.keytab.file" in line
    missing = "-Ddfs.journalnode.keytab.file=/no/such.keytab"
    refused = run(secure, {}, *own, "prepare", missing, "journalnode")
    assert_one_line(refused, Cause.UNREADABLE_KEYTAB)


@pytest.mark.soak
def test_prepare_restores_a_namenode_and_a_journalnode(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--secure", "--datanodes", "1")
    for name, role in ((cluster.api.standby.id, "namenode"), ("jn3", "journalnode")):
        with cluster.without(name):
            shutil.rmtree(cluster[name].dirs[0])
            words = ("--config", str(cluster.conf_dir / name), "prepare", role, "zkfc")
            words = words if role == "namenode" else words[:-1]
            assert f"{role}: copied" in output_of(run(cluster, no_ticket(cluster), *words))
    cluster.api.wait_until_healthy()


def commands(cluster: MiniCluster) -> list[tuple[str, ...]]:
    datanode = str(cluster.address("dn1"))
    return [
        ("dfsadmin", "-report"),
        ("dfsadmin", "-refreshUserToGroupsMappings"),
        ("dfsadmin", "-getDatanodeInfo", datanode),
        ("haadmin", "-explain"),
        ("debug", "recoverLease", "-path", "/closed", "-retries", "3"),
        ("fsck", "/"),
        ("dfs", "-cat", "/closed"),
        ("dfs", "-checksum", "/closed"),
        ("dfsadmin", "-safemode", "get"),
        ("dfsadmin", "-fetchImage", str(cluster.directory / "image")),
        ("dfsadmin", "-reconfig", "datanode", datanode, "properties"),
        ("dfsadmin", "-triggerBlockReport", datanode),
        ("dfsadmin", "-allowSnapshot", "/user/hdfs"),
        ("haadmin", "-checkHealth", "nn1"),
        ("cacheadmin", "-listPools"),
        ("groups",),
        ("storagepolicies", "-listPolicies"),
        ("lsSnapshottableDir",),
        ("lsSnapshot", "/user/hdfs"),
        ("snapshotDiff", "/user/hdfs", ".", "."),
    ]


def test_commands_do_not_take_a_missing_ticket_for_an_outage(secure: MiniCluster) -> None:
    for words in commands(secure)[:6]:
        assert_one_line(run(secure, no_ticket(secure), *words), Cause.NO_TICKET)


@pytest.mark.soak
def test_every_command_works_with_a_ticket_and_with_a_keytab(
    secure: MiniCluster, tmp_path: Path
) -> None:
    secure.must("dfs", "-put", "-", "/closed", stdin=b"text")
    path = secure.realm.keytab("hdfs")
    for variables in (
        {"KRB5CCNAME": str(secure.realm.ticket_cache("hdfs"))},
        {"KRB5CCNAME": str(tmp_path / "new"), "KRB5_CLIENT_KTNAME": str(path)},
        {**no_ticket(secure), **keytab(path, "hdfs")},
    ):
        for words in commands(secure):
            output_of(run(secure, variables, *words))
        (secure.directory / "image").unlink()
        line = ("completion", "words", "bash", "hdfsd dfs -ls /clo", " ")
        assert "/closed" in output_of(run(secure, variables, *line))
    for words in commands(secure)[6:]:
        assert_one_line(run(secure, no_ticket(secure), *words), Cause.NO_TICKET)


def test_a_running_daemon_whose_key_is_outdated(secure: MiniCluster) -> None:
    """This test is the last one, because the DataNode's keytab stays outdated."""
    secure.realm.administer("cpw -randkey -keepold dn/localhost")
    done = run(secure, {}, "dfsadmin", "-getDatanodeInfo", str(secure.address("dn1")))
    assert_one_line(done, Cause.OUTDATED_KEY)
    assert Cause.OUTDATED_KEY.description in secure.log("dn1")
