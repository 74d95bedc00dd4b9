"""Commands and fsspec with a delegation token alone, and `hdfsd fetchdt`."""

from __future__ import annotations

import os
import stat
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.fsspec import HdfsdFileSystem
from hdfsd.io.security.held_tokens import read_token_file
from hdfsd.protocol.security.tokens.encoding import from_url_string, to_url_string
from hdfsd.protocol.security.tokens.token_files import token_file
from hdfsd.testing import Cluster
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import SingleSite
from tests.support.real.kms import Kms
from tests.support.real.ports import HOST, free_ports
from tests.support.real.token_holders import fetched, holder_of, token_cluster
from tests.support.waiting import wait_for

pytestmark = [pytest.mark.system, pytest.mark.usefixtures("kerberos")]


@pytest.fixture(scope="module")
def secure(kerberos: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with token_cluster(tmp_path_factory.mktemp("tokens")) as cluster:
        yield cluster


def refusal(env: dict[str, str], *words: str) -> str:
    done = run_hdfsd(*words, env=env)
    assert done.returncode != 0
    return done.stderr.decode()


@pytest.mark.soak
def test_a_token_serves_through_a_failover_and_a_restart_until_it_is_cancelled(
    secure: Cluster, tmp_path: Path
) -> None:
    path = fetched(secure, tmp_path / "token", "--renewer", "bob")
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    holder, alice, bob = holder_of(secure, path), secure.user("alice").env, secure.user("bob").env
    output_of(run_hdfsd("dfs", "-put", "-", "mine", env=holder, stdin=b"hello"))
    assert "only with kerberos" in refusal(holder, "fetchdt", str(tmp_path / "second"))
    assert "non-matching renewer bob" in refusal(alice, "fetchdt", "--renew", str(path))

    for words in (("-safemode", "enter"), ("-saveNamespace",), ("-safemode", "leave")):
        output_of(run_hdfsd("dfsadmin", *words, env=secure.env))
    former = secure.active
    secure.failover()
    output_of(run_hdfsd("fetchdt", "--renew", str(path), env=bob))
    former.kill().heal()
    secure.failover()
    assert output_of(run_hdfsd("dfs", "-cat", "mine", env=holder)) == "hello"
    assert secure.fs.info("/user/alice/mine")["owner"] == "alice"

    output_of(run_hdfsd("fetchdt", "--cancel", str(path), env=holder))
    said = refusal(holder, "dfs", "-ls", "/")
    assert "can't be found in cache" in said
    assert "`hdfsd fetchdt FILE`" in said


def test_other_commands_and_fsspec_need_no_ticket(secure: Cluster, tmp_path: Path) -> None:
    path = fetched(secure, tmp_path / "token")
    holder = holder_of(secure, path)
    for command in ("cacheadmin -listPools", "storagepolicies -listPolicies", "lsSnapshottableDir"):
        output_of(run_hdfsd(*command.split(), env=holder))
    settings = {
        "hadoop.token.files": path,
        "hadoop.security.kerberos.ticket.cache.path": tmp_path / "none",
    }
    with HdfsdFileSystem(conf_dir=secure.conf_dir, settings=settings) as files:
        files.pipe_file("note", b"text")
        # So many reads also use kept connections to the NameNode and the DataNodes.
        assert {files.cat_file("/user/alice/note") for _ in range(20)} == {b"text"}


def test_a_proxy_user_fetches_the_token_of_another(secure: Cluster, tmp_path: Path) -> None:
    path = tmp_path / "token"
    output_of(
        run_hdfsd("fetchdt", str(path), env=secure.user("bob").env | {"HADOOP_PROXY_USER": "alice"})
    )
    shown = output_of(run_hdfsd("fetchdt", "--print", "--verbose", str(path), env=secure.env))
    assert "owner=alice, renewer=, realUser=bob@HDFSD.TEST," in shown
    output_of(run_hdfsd("dfs", "-mkdir", "through-bob", env=holder_of(secure, path)))
    assert secure.fs.info("/user/alice/through-bob")["owner"] == "alice"
    as_hdfs = secure.user("bob").env | {"HADOOP_PROXY_USER": "hdfs"}
    assert "not allowed to impersonate hdfs" in refusal(as_hdfs, "dfs", "-ls", "/")


@pytest.mark.soak
def test_a_token_of_webhdfs_is_fetched_renewed_and_cancelled(
    secure: Cluster, tmp_path: Path
) -> None:
    path = fetched(secure, tmp_path / "token", "--webservice", secure.webhdfs_url)
    alice = secure.user("alice").env
    shown = output_of(run_hdfsd("fetchdt", "--print", str(path), env=alice))
    assert shown.startswith("Token (SWEBHDFS delegation token ")
    url = secure.webhdfs_url.replace("https", "swebhdfs")
    output_of(run_hdfsd("dfs", "-ls", f"{url}/", env=holder_of(secure, path)))
    for action in ("--renew", "--cancel"):
        output_of(run_hdfsd("fetchdt", action, str(path), env=alice))
    assert "unknown token" in refusal(alice, "fetchdt", "--renew", str(path))


@pytest.mark.soak
@pytest.mark.parametrize("helper", ["secondarynamenode", "backup"])
def test_a_token_is_in_the_checkpoint_of_another_daemon(helper: str, tmp_path: Path) -> None:
    backup_rpc, backup_http = free_ports(2)
    keys = {
        "dfs.namenode.delegation.token.always-use": "true",
        "dfs.namenode.backup.address": f"{HOST}:{backup_rpc}",
        "dfs.namenode.backup.http-address": f"{HOST}:{backup_http}",
        "dfs.namenode.checkpoint.check.period": 1,
        "dfs.namenode.checkpoint.period": 1,
    }
    path, current = tmp_path / "token", tmp_path / "name/current"
    with SingleSite(tmp_path, keys) as site:
        config = ("--config", str(site.conf_dir))
        site.create()
        site.must("dfs", "-chmod", "777", "/")
        alice = os.environ | {"HADOOP_USER_NAME": "alice"}
        output_of(run_hdfsd(*config, "fetchdt", str(path), env=alice))
        if helper == "backup":
            site.spawn(helper, "namenode", "-backup", f"-Ddfs.namenode.name.dir={tmp_path}/backup")
        else:
            site.start(helper)
        wait_for("a checkpoint", lambda: len(list(current.glob("fsimage_*.md5"))) > 1)
        if helper == "backup":
            (token,) = read_token_file(str(path)).values()
            there = replace(token, password=b"wrong", service=f"{HOST}:{backup_rpc}")
            words = (*config, "dfs", "-ls", f"hdfs://{there.service}/")
            assert "DIGEST" in refusal(os.environ | {"HADOOP_TOKEN": to_url_string(there)}, *words)
            right = to_url_string(replace(there, password=token.password))
            output_of(run_hdfsd(*words, env=os.environ | {"HADOOP_TOKEN": right}))
        site.processes.kill(helper, "namenode")
        site.start("namenode")
        holder = os.environ | {"HADOOP_TOKEN_FILE_LOCATION": str(path)}
        output_of(run_hdfsd(*config, "dfs", "-mkdir", "/mine", env=holder))
        assert " alice " in output_of(run_hdfsd(*config, "dfs", "-ls", "/"))


@pytest.mark.soak
def test_a_token_of_a_kms_is_renewed_and_cancelled(tmp_path: Path) -> None:
    path, yarn = tmp_path / "token", os.environ | {"HADOOP_USER_NAME": "yarn"}
    with Kms(tmp_path) as kms:
        _, reply = kms.ask("GET", "?op=GETDELEGATIONTOKEN&renewer=yarn&user.name=alice")
        token = replace(from_url_string(reply["Token"]["urlString"]), service=kms.uri)
        path.write_bytes(token_file({kms.uri: token}))
        for action in ("--renew", "--cancel"):
            output_of(run_hdfsd("fetchdt", action, str(path), env=yarn))
        assert "unknown token" in refusal(yarn, "fetchdt", "--renew", str(path))
