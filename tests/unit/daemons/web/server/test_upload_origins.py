"""Which web pages a browser may upload files from."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Mapping
from dataclasses import replace

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.http.web import CROSS_ORIGIN_FILTER, WebHdfsSettings
from hdfsd.base.ids import Address
from hdfsd.daemons.web.server.upload_origins import UploadOrigins
from tests.unit.daemons.web.webhdfs.requests import request

PAGES = [Address("nn1", 9870), Address("nn2", 80)]
CORS = "hadoop.http.cross-origin"


async def addresses_of(hosts: Collection[str]) -> Mapping[str, Collection[str]]:
    known = {"nn1": {"10.0.0.1"}, "alias": {"10.0.0.1"}, "elsewhere": {"10.0.0.9"}}
    return {host: known[host] for host in hosts if host in known}


def ask(origin: str | None, **keys: str) -> dict[str, str]:
    settings = WebHdfsSettings.from_configuration(Configuration.parse([], keys))
    headers = {} if origin is None else {"origin": origin}
    asked = replace(request("OPTIONS /f?op=CREATE"), headers=headers)
    return dict(asyncio.run(UploadOrigins(settings, PAGES, addresses_of).headers(asked)))


@pytest.mark.parametrize(
    ("origin", "allowed"),
    [
        (None, True),
        ("http://nn1:9870", True),
        ("http://NN1:9870", True),
        ("http://alias:9870", True),
        ("http://nn2", True),
        ("http://nn1:80", False),
        ("http://elsewhere:9870", False),
        ("http://unknown:9870", False),
        ("https://elsewhere", False),
        ("null", False),
    ],
)
def test_only_pages_of_namenodes(origin: str | None, allowed: bool) -> None:
    assert ("Access-Control-Allow-Origin" in ask(origin)) is allowed


def test_other_sites_that_the_administrator_allows() -> None:
    keys = {
        f"{CORS}.enabled": "true",
        f"{CORS}.allowed-origins": "http://elsewhere:9870",
        "hadoop.http.filter.initializers": CROSS_ORIGIN_FILTER,
    }
    assert ask("http://elsewhere:9870", **keys)
    assert not ask("http://other:9870", **keys)


def test_the_header_against_forged_requests_may_be_sent() -> None:
    assert ask("http://nn1:9870")["Access-Control-Allow-Headers"] == "accept"
    protected = ask("http://nn1:9870", **{"dfs.webhdfs.rest-csrf.enabled": "true"})
    assert protected["Access-Control-Allow-Headers"] == "accept,X-XSRF-HEADER"
