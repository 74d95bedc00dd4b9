"""`hdfsd kms` and `hdfsd key` as real processes."""

from __future__ import annotations

import asyncio
import json
import os
import subprocess
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import pytest

from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.security.held_tokens import read_token_file
from hdfsd.io.security.kms_login import own_key_provider
from hdfsd.io.security.web_tls import ClientTls
from hdfsd.io.site import read_configuration
from hdfsd.protocol.security.tokens.encoding import from_url_string, to_url_string
from hdfsd.testing.minicluster.realm import Realm
from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.certificates import authority, issue
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.deployments import SingleSite
from tests.support.real.kdc import login_as
from tests.support.real.kms import OPEN_KEYS, Kms, kerberos_site
from tests.support.real.ports import HOST
from tests.support.real.processes import Processes
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.system


def key(kms: Kms, line: str, **variables: str) -> subprocess.CompletedProcess[bytes]:
    return run_hdfsd("--config", str(kms.conf), "key", *line.split(), env=os.environ | variables)


def test_a_server_that_has_lost_its_store_is_passed_over(tmp_path: Path) -> None:
    with Kms(tmp_path / "sick") as sick:
        same_port = {"hadoop.kms.http.host": "127.0.0.2", "hadoop.kms.http.port": str(sick.port)}
        healthy = Kms(tmp_path / "healthy", same_port)
        with Processes(tmp_path) as processes:
            server = processes.hdfsd("kms", "--config", healthy.conf, "kms")
            other = f"-provider kms://http@127.0.0.2:{sick.port}/kms"
            server.wait_for("a key", lambda: not key(sick, f"create sales {other}").returncode)
            output_of(key(sick, "create sales"))
            sick.store.unlink()
            assert key(sick, "list").returncode != 0
            both = f"-provider kms://http@{HOST};127.0.0.2:{sick.port}/kms"
            assert "\nsales" in output_of(key(sick, f"list {both}"))


def test_keys_outlive_a_kill_and_rules_follow_their_file(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HADOOP_KEYSTORE_PASSWORD", "sesame")
    current = "key/k/_currentversion?user.name=bob"
    with Kms(tmp_path) as kms:
        output_of(key(kms, "create k"))
        status, version = kms.ask("GET", current)
        assert status == 200
        kms.process.close()
        kms.start()
        assert kms.ask("GET", current) == (200, version)

        kms.set_acls(OPEN_KEYS | {"hadoop.kms.blacklist.GET": "bob"})
        assert kms.ask("GET", current)[0] == 403
        (kms.conf / "kms-acls.xml").write_text("<configuration>")
        assert kms.ask("GET", current)[0] == 403
        (kms.conf / "kms-acls.xml").unlink()
        assert kms.ask("GET", current)[0] == 403

        _, beans = kms.ask("GET", "/kms/jmx?qry=metrics:name=hadoop.kms.unauthorized.calls.meter")
        assert beans["beans"][0]["Count"] == 3
        assert 'hdfsd_kms_calls_total{kind="key"} 4' in kms.ask("GET", "/metrics")[1]
        assert kms.process.stop() == 0
    log = (tmp_path / "kms.log").read_text()
    assert "UNAUTHORIZED[op=GET_CURRENT_KEY, key=k, user=bob," in log
    assert version["material"] not in log

    monkeypatch.delenv("HADOOP_KEYSTORE_PASSWORD")
    refused = run_hdfsd("--config", str(kms.conf), "kms")
    assert refused.returncode == 1
    assert b"the password is wrong" in refused.stderr


def secure_kms(directory: Path, realm: Realm) -> Kms:
    """Returns a KMS with Kerberos and TLS, at which alice may act for bob."""
    realm.add(f"HTTP/{HOST}")
    site = kerberos_site(realm) | {
        "hadoop.kms.ssl.enabled": "true",
        "hadoop.kms.proxyuser.alice.users": "bob",
        "hadoop.kms.proxyuser.alice.hosts": HOST,
    }
    kms = Kms(directory, site, OPEN_KEYS | {"hadoop.kms.acl.CREATE": "alice"}, host=HOST)
    signer = authority("test")
    (directory / "own.p12").write_bytes(issue("kms", signer).pkcs12("secret"))
    (directory / "ca.pem").write_bytes(signer.certificate_pem())
    files = {
        "ssl-server.xml": {
            "ssl.server.keystore.location": f"{directory}/own.p12",
            "ssl.server.keystore.password": "secret",
        },
        "ssl-client.xml": {"ssl.client.truststore.location": f"{directory}/ca.pem"},
    }
    for name, keys in files.items():
        (kms.conf / name).write_text(site_xml(keys))
    return kms


async def token_of_alice(kms: Kms, realm: Realm) -> str:
    conf, login = read_configuration(str(kms.conf)), login_as(realm, "alice")
    http = RealHttpClient(ClientTls(conf), login)
    try:
        provider = own_key_provider(KeyProviderSettings.from_configuration(conf), http, login)
        return await provider.get_token("alice")
    finally:
        await http.close()


def test_kerberos_tokens_and_tls(
    tmp_path: Path, realm: Realm, need_program: Callable[[str, str], str]
) -> None:
    def curl(target: str, tickets: str, *more: str) -> str:
        words = ["-s", "--noproxy", "*", "--negotiate", "-u", ":", "--cacert", "ca.pem", *more]
        command = [need_program("curl", "curl"), *words, f"https://{HOST}:{kms.port}{target}"]
        variables = os.environ | realm.environment | {"KRB5CCNAME": tickets}
        done = subprocess.run(
            command,
            cwd=tmp_path,
            env=variables,
            capture_output=True,
            timeout=PATIENCE_S,
            check=True,
        )
        return done.stdout.decode()

    alice, bob, nobody = str(realm.kinit("alice")), str(realm.kinit("bob")), f"{tmp_path}/none"
    with secure_kms(tmp_path, realm) as kms:
        output_of(key(kms, "create k", KRB5CCNAME=alice))
        assert b"User:bob not allowed" in key(kms, "create b", KRB5CCNAME=bob).stderr
        as_proxy = key(kms, "create b", KRB5CCNAME=alice, HADOOP_PROXY_USER="bob")
        assert b"User:bob not allowed" in as_proxy.stderr
        assert b"kinit" in key(kms, "list", KRB5CCNAME=nobody).stderr

        assert json.loads(curl("/kms/v1/keys/names", bob)) == ["k"]
        assert "not allowed to impersonate" in curl("/kms/v1/keys/names?doAs=alice", bob)
        for target in ("/kms/v1/key/k/_currentversion", "/kms/conf", "/jmx", "/kms/logs/"):
            assert curl(f"{target}?user.name=alice", nobody).startswith("Authentication required")

        token = from_url_string(asyncio.run(token_of_alice(kms, realm)))
        held = to_url_string(replace(token, service=f"{HOST}:{kms.port}"))
        output_of(key(kms, "create t", KRB5CCNAME=nobody, HADOOP_TOKEN=held))
        assert "OK[op=CREATE_KEY, key=t, user=alice," in kms.process.output()
        assert curl(f"/kms/v1/?op=CANCELDELEGATIONTOKEN&token={held}", nobody, "-XPUT") == ""
        assert b"can't be found" in key(kms, "list", KRB5CCNAME=nobody, HADOOP_TOKEN=held).stderr
        assert held not in kms.process.output()


def test_fetchdt_adds_a_token_of_the_kms_while_that_answers(tmp_path: Path) -> None:
    def fetched() -> tuple[list[str], bytes]:
        done = run_hdfsd("--config", str(site.conf_dir), "fetchdt", path)
        output_of(done)
        return [token.kind for token in read_token_file(path).values()], done.stderr

    path, kms = str(tmp_path / "token"), Kms(tmp_path / "kms")
    keys = {
        "dfs.namenode.delegation.token.always-use": "true",
        "hadoop.security.key.provider.path": kms.uri,
    }
    with SingleSite(tmp_path, keys) as site:
        site.create()
        with kms:
            assert fetched() == (["HDFS_DELEGATION_TOKEN", "kms-dt"], b"")
        kinds, warning = fetched()
        assert kinds == ["HDFS_DELEGATION_TOKEN"]
        assert b"no token for encryption zones" in warning


def test_the_kms_of_a_secure_site_asks_for_tickets_by_itself(tmp_path: Path, realm: Realm) -> None:
    realm.add(f"HTTP/{HOST}")
    own = kerberos_site(realm)
    site = {key: text for key, text in own.items() if not key.startswith("hadoop.kms.")}
    site |= {"hadoop.security.authentication": "kerberos"}
    refused = run_hdfsd("--config", str(Kms(tmp_path / "bare", site).conf), "kms")
    assert b"has no key for HTTP/HOST" in refused.stderr
    site["dfs.web.authentication.kerberos.keytab"] = own[
        "hadoop.kms.authentication.kerberos.keytab"
    ]
    with Kms(tmp_path / "kms", site, host=HOST) as kms:
        assert kms.ask("GET", "keys/names?user.name=alice")[0] == 401
        assert [kms.ask("GET", page)[0] for page in ("/metrics", "/jmx")] == [200, 200]
        tickets = {**realm.environment, "KRB5CCNAME": f"FILE:{realm.kinit('alice')}"}
        output_of(key(kms, "create k", **tickets))
