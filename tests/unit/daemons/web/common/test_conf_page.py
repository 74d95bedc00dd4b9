"""/conf in the format of Hadoop's ConfServlet, with secrets redacted."""

from __future__ import annotations

import asyncio
import json
from typing import Any
from xml.etree.ElementTree import fromstring

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.common.conf_page import ConfPage
from tests.support.http_requests import nothing

SITE = """<configuration>
<property><name>dfs.replication</name><value>2</value><final>true</final></property>
<property><name>dfs.web.ugi</name><value>${user.name} &lt;b&gt;</value></property>
<property><name>my.password</name><value>secret</value></property>
<property><name>fs.s3a.secret.key</name><value>secret</value></property>
<property><name>dfs.namenode.bookkeeperjournal.digestPw</name><value>secret</value></property>
</configuration>"""


def ask(accept: str = "*/*", **query: str) -> HttpResponse:
    conf = Configuration.parse([("/conf/hdfs-site.xml", SITE)], user_name="alice")
    request = HttpRequest("GET", "/conf", query, {"accept": accept}, nothing())
    return asyncio.run(ConfPage(conf).handle(request))


def as_json(**query: str) -> Any:
    answer = ask(accept="application/json", **query)
    assert answer.headers["Content-Type"] == "application/json; charset=utf-8"
    assert isinstance(answer.body, bytes)
    return json.loads(answer.body)


def test_all_settings_with_their_files() -> None:
    found = {one["key"]: one for one in as_json()["properties"]}
    assert found["dfs.replication"] == {
        "key": "dfs.replication",
        "value": "2",
        "isFinal": True,
        "resource": "/conf/hdfs-site.xml",
    }
    assert found["dfs.blocksize"]["resource"] == "default"
    assert found["dfs.web.ugi"]["value"] == "alice <b>"
    hidden = {key for key, one in found.items() if one["value"] == "<redacted>"}
    own_key = "dfs.namenode.bookkeeperjournal.digestPw"
    assert {"my.password", "fs.s3a.secret.key", own_key} <= hidden


def test_one_setting() -> None:
    assert as_json(name="dfs.web.ugi")["property"]["value"] == "alice <b>"
    missing = ask(name="no.such")
    assert (missing.status, missing.body) == (404, b"Property no.such not found")


def test_xml_when_json_is_not_asked_for() -> None:
    answer = ask(name="dfs.web.ugi")
    assert isinstance(answer.body, bytes)
    (found,) = fromstring(answer.body)
    assert {part.tag: part.text for part in found} == {
        "name": "dfs.web.ugi",
        "value": "alice <b>",
        "final": "false",
        "source": "/conf/hdfs-site.xml",
    }
    everything = ask().body
    assert isinstance(everything, bytes)
    assert b"<value>secret</value>" not in everything


def test_the_format_in_the_address() -> None:
    assert json.loads(ask(format="json", name="dfs.web.ugi").body)  # type: ignore[arg-type]
    xml = ask(accept="application/json", format="xml").body
    assert isinstance(xml, bytes)
    assert xml.startswith(b"<?xml")
    assert ask(format="<b>").status == 400


def test_a_pattern_that_is_none() -> None:
    conf = Configuration.parse([], {"hadoop.security.sensitive-config-keys": "ok (broken"})
    with pytest.raises(ConfigError, match="sensitive-config-keys"):
        ConfPage(conf)


def test_a_hidden_value_leaves_its_key_unset_in_a_downloaded_site_file() -> None:
    body = ask().body
    assert isinstance(body, bytes)
    client = Configuration.parse([("core-site.xml", body)])
    assert client.get("dfs.replication") == "2"
    assert [key for key, value in client.set_values() if "redacted" in value] == []
    assert client.source("fs.s3a.secret.key") == "default"
    assert as_json(name="fs.s3a.secret.key")["property"]["value"] == "<redacted>"
