"""Logins through slapd and single sign-on at real daemons, with and without Kerberos."""

from __future__ import annotations

import asyncio
import json
import re
import subprocess
from collections.abc import Mapping
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web_logins import PasswordLogin
from hdfsd.io.security.ldap_users import LdapPasswords
from tests.support.real.directory import ODD, PEOPLE, Directory, password_of
from tests.support.real.gateway import CLUSTER_KEYS, Gateway
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.ports import HOST, free_ports
from tests.support.sign_on import PREFIX, PROVIDER_URL, bad_tokens, sign_on_keys, token

pytestmark = pytest.mark.system

ALICE = ("-u", f"alice:{password_of('alice')}")
BOB = ("-u", f"bob:{password_of('bob')}")
BROWSER = ("-A", "Mozilla/5.0")
HOME = "/webhdfs/v1/?op=GETHOMEDIRECTORY"
SCHEMES = f"{PREFIX}multi-scheme-auth-handler.schemes"


def curl(url: str, *options: str, env: Mapping[str, str] | None = None) -> tuple[int, str]:
    """Returns the status, and the headers with the body."""
    words = ["curl", "-sik", "--noproxy", "*", "-w", "%{http_code}", *options, url]
    text = subprocess.run(words, capture_output=True, text=True, env=env, check=True).stdout
    return int(text[-3:]), text[:-3]


def active_url(cluster: MiniCluster) -> str:
    return cluster.api.active.http_url


def transfer(url: str, *options: str) -> tuple[int, str]:
    """Follows the redirect of WebHDFS, but never one to the provider of single sign-on."""
    status, text = curl(url, *options)
    if status != 307:
        return status, text
    return curl(re.findall(r"^Location: (.+)$", text, re.MULTILINE)[0], *options)


def write_and_read(url: str, path: str, *login: str) -> str:
    """Writes and reads a file through the redirects of WebHDFS, and returns its owner."""
    file = f"{url}/webhdfs/v1{path}?user.name=bob&op="
    data = ("-H", "Content-Type: application/octet-stream", "--data-binary", "content")
    assert transfer(f"{file}CREATE", "-X", "PUT", *data, *login)[0] == 201
    assert transfer(f"{file}OPEN", *login)[1].endswith("\n\ncontent")
    status = curl(f"{file}GETFILESTATUS", *login)[1].rpartition("\n\n")[2]
    return str(json.loads(status)["FileStatus"]["owner"])


@pytest.fixture(scope="module")
def plain(ldap: Directory, start_cluster: StartCluster) -> MiniCluster:
    """A cluster without Kerberos, whose administrators are a group of the directory."""
    keys = {**CLUSTER_KEYS, **ldap.group_keys(), **ldap.login_keys()}
    keys |= {"hadoop.security.authorization": "true", "dfs.cluster.administrators": "x Analysts"}
    cluster = start_cluster(*SMALL, keys=keys)
    cluster.must("dfs", "-chmod", "777", "/")
    return cluster


def test_a_password_logs_in_without_kerberos(plain: MiniCluster, tmp_path: Path) -> None:
    url, jar = active_url(plain), str(tmp_path / "cookies")
    assert write_and_read(url, "/by-password", *ALICE) == "alice"
    assert curl(f"{url}/dfshealth.html", "-c", jar, *ALICE)[0] == 200
    for _ in range(2):
        assert "/user/alice" in curl(f"{url}{HOME}&User.Name=bob", "-b", jar, "-c", jar)[1]
    assert [curl(f"{url}/logs/", *login)[0] for login in (ALICE, BOB)] == [200, 403]
    assert curl(f"{url}/logs/?user.name=alice", *BOB)[0] == 403
    assert curl(f"{url}{HOME}&doas=alice", *BOB)[0] == 403


def test_nothing_else_logs_in(plain: MiniCluster) -> None:
    url = active_url(plain)
    for path in ("/", "/jmx?", "/fsck?path=/", HOME):
        status, text = curl(f"{url}{path}&user.name=root".replace("/&", "/?"))
        assert (status, "WWW-Authenticate: Basic" in text, "Negotiate" in text) == (
            401,
            True,
            False,
        )
    forged = 'hadoop.auth="u=root&p=root&t=ldap&e=253402300799000&s="'
    assert curl(url + HOME, "-b", forged)[0] == 401
    for login in ("alice:", "alice:wrong", f"*:{password_of('alice')}", f":{password_of('')}"):
        assert curl(url + HOME, "-u", login)[0] == 403, login
    assert curl(url + HOME, "-u", "alice:wrong", *BROWSER)[0] == 401


@pytest.mark.parametrize("name", ["BOB", "\N{FULLWIDTH LATIN SMALL LETTER B}ob"])
def test_another_spelling_does_not_make_another_user(plain: MiniCluster, name: str) -> None:
    url = active_url(plain) + HOME
    status, text = curl(url, "-u", f"{name}:{password_of('bob')}")
    assert (status, "Log in as 'bob'" in text) == (403, True)
    assert "'bob'" not in curl(url, "-u", f"{name}:wrong")[1]


def test_httpfs_applies_the_rule_of_a_domain_without_kerberos(
    plain: MiniCluster, tmp_path: Path
) -> None:
    # slapd accepts only distinguished names, so the login and the domain together form one.
    keys = {
        f"{PREFIX}ldap.basedn": " ",
        f"{PREFIX}ldap.binddomain": f"shop,{PEOPLE}",
        "hadoop.security.auth_to_local": "RULE:[1:$1]s/cn=///L",
    }
    gateway = Gateway(plain.conf_dir, tmp_path, keys)
    with gateway.process:
        login = f"cn=BOB:{password_of('bob')}"
        assert '/user/bob"' in curl(f"http://{HOST}:{gateway.port}{HOME}", "-u", login)[1]


def test_daemons_still_exchange_images(plain: MiniCluster) -> None:
    assert curl(f"{active_url(plain)}/imagetransfer?getimage=1&txid=latest", "-I")[0] == 200


@pytest.mark.parametrize("kind", ["password", "sign-on"])
def test_httpfs_has_both_logins(
    plain: MiniCluster, ldap: Directory, tmp_path: Path, kind: str
) -> None:
    keys, login = ldap.login_keys("httpfs.authentication."), ALICE
    if kind == "sign-on":
        keys, login = sign_on_keys(), ("-b", f"hadoop-jwt={token()}")
    keys["httpfs.authentication.kerberos.endpoint.whitelist"] = "/isReady"
    gateway = Gateway(plain.conf_dir, tmp_path, keys)
    with gateway.process:
        url = f"http://{HOST}:{gateway.port}"
        assert write_and_read(url, f"/gateway-{kind}", *login) == "alice"
        assert curl(f"{url}{HOME}&user.name=root")[0] == 401
        assert [curl(url + path)[0] for path in ("/isReady", "/jmx")] == [200, 401]
        assert password_of("alice") not in gateway.log()


@pytest.mark.usefixtures("kerberos")
def test_passwords_and_tickets_log_in_side_by_side(
    ldap: Directory, start_own_cluster: StartCluster
) -> None:
    keys = ldap.login_keys() | {
        f"{PREFIX}type": "multi-scheme",
        SCHEMES: "basic,negotiate",
        f"{SCHEMES}.basic.handler": "ldap",
        f"{SCHEMES}.negotiate.handler": "kerberos",
    }
    cluster = start_own_cluster("--secure", *SMALL, keys=keys)
    url = active_url(cluster)
    offers = [line for line in curl(url + HOME)[1].lower().split("\n") if "www-auth" in line]
    assert [line.split()[1] for line in offers] == ["basic", "negotiate"]
    assert write_and_read(url, "/user/alice/by-password", *ALICE) == "alice"
    assert "/user/bob" in curl(url + HOME, "--negotiate", "-u:", env=cluster.env("bob"))[1]
    assert curl(url + HOME, "-u", "alice:")[0] == 403
    for path in ("/logs/", "/imagetransfer?getimage=1&txid=latest"):
        assert curl(url + path, *ALICE)[0] == 403
    assert "is HEALTHY" in cluster.must("fsck", "/")


@pytest.mark.usefixtures("kerberos")
def test_browsers_sign_on_and_programs_use_tickets(start_own_cluster: StartCluster) -> None:
    cluster = start_own_cluster("--secure", *SMALL, keys=sign_on_keys())
    url = active_url(cluster)
    login = (*BROWSER, "-b", f"other=1; hadoop-jwt={token()}")
    assert write_and_read(url, "/user/alice/signed-on", *login) == "alice"
    for problem, bad in {"missing": "", **bad_tokens()}.items():
        status, text = curl(url + HOME, *BROWSER, "-b", f"hadoop-jwt={bad}")
        assert status == 302, problem
        assert f"Location: {PROVIDER_URL}?originalUrl={url}{HOME}\n" in text
    assert "WWW-Authenticate: Negotiate" in curl(url + HOME)[1]
    assert "is HEALTHY" in cluster.must("fsck", "/")
    daemon = f"hadoop-jwt={token(sub=cluster.login.principal)}"
    assert curl(f"{url}/imagetransfer", "-X", "PUT", *BROWSER, "-b", daemon)[0] == 403


def accepts(keys: Mapping[str, str], user: str, password: str, **properties: str) -> bool:
    conf = Configuration.parse([], keys, properties=properties)
    check = LdapPasswords(PasswordLogin.from_configuration(conf).connection, conf)
    name = "uid=" + user.replace(",", "\\,") + f",{PEOPLE}"
    return asyncio.run(check.accepts(name, password))


def test_the_check_of_passwords_tries_each_server(ldap: Directory) -> None:
    dead = f"ldap://{HOST}:{free_ports(1)[0]}"
    keys = ldap.login_keys() | {f"{PREFIX}ldap.providerurl": f"{dead} {ldap.url}"}
    assert accepts(keys, ODD, password_of(ODD))
    assert not accepts(keys, "alice", "")
    with pytest.raises(OSError, match=dead):
        accepts(keys | {f"{PREFIX}ldap.providerurl": dead}, "alice", password_of("alice"))


def test_start_tls_verifies_the_server(ldap: Directory) -> None:
    keys, alice = ldap.login_keys(), ("alice", password_of("alice"))
    keys[f"{PREFIX}ldap.enablestarttls"] = "true"
    trust = {"javax.net.ssl.trustStore": str(ldap.root / "authority.pem")}
    assert accepts(keys, *alice, **trust)
    with pytest.raises(OSError, match="CERTIFICATE_VERIFY_FAILED"):
        accepts(keys, *alice)
    keys[f"{PREFIX}ldap.providerurl"] = ldap.url.replace(HOST, "localhost")
    with pytest.raises(OSError, match="Hostname mismatch"):
        accepts(keys, *alice, **trust)
    assert accepts(keys | {f"{PREFIX}ldap.hostname.verification.disable": "true"}, *alice, **trust)
