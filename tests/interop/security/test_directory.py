"""Groups, web logins and credential stores beside Hadoop's own classes."""

from __future__ import annotations

import asyncio
import base64
import http.client
import os
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.http_authentication import HttpAuthentication
from hdfsd.base.config.web_addresses import WebServer
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.http_guard import login_guard
from hdfsd.daemons.web.server.access_rules import RULES
from hdfsd.io.security.group_mapping import uncached_groups
from hdfsd.testing.minicluster.realm import NAME, Realm
from hdfsd.testing.minicluster.site_files import site_xml
from tests.interop.hadoop import Hadoop, write_conf
from tests.interop.security.ldap_forms import ONLY_HERE, REFUSED, working_forms
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.directory import ASKED, CLASSES, MAPPINGS, Directory, password_of
from tests.support.real.ports import HOST, free_ports
from tests.support.sign_on import PREFIX, bad_tokens, sign_on_keys, token

pytestmark = pytest.mark.interop

PROGRAM = "DirectoryAnswers"
UNREAD: Any = None
Answer = tuple[int, str]
"""A status, with the user or the target of the redirect."""


def site_file(path: Path, keys: Mapping[str, str]) -> str:
    path.write_text(site_xml(keys))
    return str(path)


async def our_groups(keys: Mapping[str, str]) -> list[set[str]] | None:
    """Returns the groups of each asked user, or None if the settings are refused."""
    try:
        groups = uncached_groups(Configuration.parse([], keys))
    except ConfigError:
        return None
    return [set(await groups.of(user)) for user in ASKED]


@pytest.mark.soak
def test_both_find_the_same_groups(ldap: Directory, hadoop: Hadoop, tmp_path: Path) -> None:
    forms = [changes for changes, _ in MAPPINGS.values()]
    forms += [*working_forms(ldap.url, f"ldap://{HOST}:{free_ports(1)[0]}"), *ONLY_HERE, *REFUSED]
    files = [site_file(tmp_path / f"{n}.xml", ldap.group_keys(one)) for n, one in enumerate(forms)]
    # The providers of a composite mapping inherit only what core-site.xml sets.
    conf = write_conf(tmp_path / "conf", {}, {})
    site_file(conf / "core-site.xml", ldap.group_keys())
    done = hadoop.run(conf, PROGRAM, "groups", *files, stdin="\n".join(ASKED).encode())
    lines = iter(output_of(done).split("\n"))
    surprises = []
    for form in forms:
        theirs = [set(filter(None, next(lines).split("\t"))) for _ in ASKED]
        ours = asyncio.run(our_groups(ldap.group_keys(form)))
        if form in REFUSED:
            is_expected = ours is None and not any(theirs)
        elif form in ONLY_HERE:
            is_expected = any(ours or ()) and not any(theirs)
        else:
            is_expected = ours == theirs and any(theirs)
        if not is_expected:
            surprises.append(f"{form}: hdfsd finds {ours}, and Hadoop finds {theirs}")
    assert not surprises, "\n".join(surprises)


def hadoops_answer(port: int, headers: Mapping[str, str]) -> Answer:
    connection = http.client.HTTPConnection(HOST, port, timeout=120)
    try:
        connection.request("GET", "/user?a=b", headers=dict(headers))
        reply = connection.getresponse()
        user = reply.read().decode() if reply.status == 200 else ""
        return reply.status, reply.getheader("Location", user)
    finally:
        connection.close()


def our_answer(keys: Mapping[str, str], port: int, headers: Mapping[str, str]) -> Answer:
    async def page(request: HttpRequest) -> HttpResponse:
        return HttpResponse(200, {}, request.query["user.name"].encode())

    async def ask() -> HttpResponse:
        conf = Configuration.parse([], keys)
        guard = login_guard(conf, HttpAuthentication.of_daemon(conf, WebServer.OTHER, None), RULES)
        sent = {**headers, "host": f"{HOST}:{port}"}
        request = HttpRequest("GET", "/user", {}, sent, UNREAD, query_text="a=b", raw_path="/user")
        return await guard.around(page)(request)

    reply = asyncio.run(ask())
    user = reply.body.decode() if reply.status == 200 else ""
    return reply.status, reply.headers.get("Location", user)


@pytest.mark.soak
def test_both_let_the_same_users_log_in(
    ldap: Directory, realm: Realm, hadoop: Hadoop, tmp_path: Path
) -> None:
    logins = [f"alice:{password_of('alice')}", "alice:", "alice:wrong", "eve:x", ":x", "alice:\0"]
    passwords = [
        {"authorization": f"Basic {base64.b64encode(one.encode()).decode()}"} for one in logins
    ]
    tokens = [
        token(),
        token("RS512"),
        token(exp=None),
        token(aud=["x", "yarn"]),
        *bad_tokens().values(),
    ]
    browsers = [{"user-agent": "Mozilla/5.0", "cookie": f"hadoop-jwt={one}"} for one in tokens]
    cases = [
        (ldap.login_keys(), [*passwords, {}]),
        (sign_on_keys(), [*browsers, {"user-agent": "Mozilla/5.0"}, {"user-agent": "curl/8"}]),
    ]
    shared = {
        "hadoop.http.filter.initializers": f"{CLASSES}AuthenticationFilterInitializer",
        f"{PREFIX}kerberos.principal": f"HTTP/localhost@{NAME}",
        f"{PREFIX}kerberos.keytab": str(realm.keytab("HTTP")),
    }
    ports, words = free_ports(2), []
    for port, (keys, _) in zip(ports, cases):
        words += [site_file(tmp_path / f"{port}.xml", shared | keys), f"http://{HOST}:{port}"]
    java = {"JAVA_TOOL_OPTIONS": f"-Djava.security.krb5.conf={realm.krb5_conf}"}
    conf = write_conf(tmp_path / "conf", {}, {})
    hadoop.start("web", conf, PROGRAM, "serve", *words, env=java).wait_for_output("serving\n")
    for port, (keys, requests) in zip(ports, cases):
        theirs = [hadoops_answer(port, headers) for headers in requests]
        assert theirs[0] == (200, "alice")
        assert [our_answer(keys, port, headers) for headers in requests] == theirs


@pytest.mark.parametrize("scheme", ["jceks", pytest.param("localjceks", marks=pytest.mark.soak)])
def test_each_changes_the_others_credential_store(
    hadoop: Hadoop, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, scheme: str
) -> None:
    monkeypatch.setenv("HADOOP_CREDSTORE_PASSWORD", "sesame")
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-Djdk.jceks.iterationCount=10000")
    provider = ("-provider", f"{scheme}://file{tmp_path}/store.jceks")
    conf = write_conf(tmp_path / "conf", {}, {})

    def theirs(commands: list[str]) -> str:
        typed = "\n".join("\t".join([*command.split(), *provider]) for command in commands)
        return output_of(hadoop.run(conf, PROGRAM, "credential", stdin=typed.encode()))

    def ours(commands: list[str]) -> str:
        runs = (
            run_hdfsd("credential", *one.split(), *provider, env=os.environ) for one in commands
        )
        return "".join(f"{done.stdout.decode()}exit {done.returncode}\n" for done in runs)

    assert "exit 0" in theirs(["create Theirs -value sécret"])
    assert "exit 0" in ours(["create Ours -value pässword"])
    commands = [
        *("check theirs -value sécret", "check OURS -value pässword", "check ours -value no"),
        *("check absent -value no", "create third -value 3", "delete third -f"),
    ]
    expected = theirs(commands)
    assert expected.count("match success") == 2
    # Hadoop's `check` exits with 0 also if the password differs.
    assert ours(commands) == re.sub(r"(match failed.*\nexit) 0", r"\1 1", expected)
    assert "exit 0" in ours(["delete theirs -f"])
    assert theirs(["list"]) == ours(["list"])
