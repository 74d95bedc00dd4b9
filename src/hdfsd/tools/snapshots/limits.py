"""Adapter. Learns the NameNodes' limits of snapshots from their pages /conf; no RPC tells them."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Sequence
from contextlib import suppress

from hdfsd.base.config.configuration import Configuration, SetProperty
from hdfsd.base.config.nameservices import NameNodeAddresses, namenodes
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.base.ports.http import HttpClient, read_page
from hdfsd.base.texts import XmlError, parse_xml
from hdfsd.io.http.server_and_client import http_client_of
from hdfsd.tools.copying.places import Place
from hdfsd.tools.snapshots.capacity import DIRECTORY_KEY, FILE_SYSTEM_KEY, ORDERED_KEY, Limits
from hdfsd.tools.snapshots.sites import nameservice_of

log = logging.getLogger(__name__)

TIMEOUT_MS = 5_000


def limits_of(directory: Place) -> Limits:
    """Returns the strictest limits of the NameNodes that answer, because each may become active.
    If none answers, it warns and takes the limits from this machine's site files."""
    conf, settings = directory.clients.filesystems.conf, directory.clients.filesystems.settings
    name = nameservice_of(conf, settings, directory.root.removeprefix("hdfs://"))
    known = [node for nodes in settings.nameservices.values() for node in nodes]
    # With `-fs`, the site's web address may be that of another NameNode.
    if not known and conf.source("fs.defaultFS") != "-D":
        with suppress(ConfigError):
            known += namenodes(conf, "")
    nodes = settings.nameservices.get(name) or [
        node for node in known if node.rpc in directory.hdfs.namenodes
    ]
    if shown := asyncio.run(_ask_all(conf, nodes)):
        return Limits.strictest(shown)
    log.warning(
        "the page /conf of %s can't be read, so its limits of snapshots are taken from this"
        " machine's site files",
        directory.root,
    )
    return Limits.of(conf.scoped(name, ""), may_be_hadoop=True)


async def _ask_all(conf: Configuration, nodes: Sequence[NameNodeAddresses]) -> list[Limits]:
    http = http_client_of(conf)
    try:
        return [one for one in await asyncio.gather(*(_ask(http, node) for node in nodes)) if one]
    finally:
        await http.close()


async def _ask(http: HttpClient, node: NameNodeAddresses) -> Limits | None:
    try:
        page = await read_page(http, f"{url_of(node.http)}/conf", TIMEOUT_MS)
        return _limits_in(page)
    except (HdfsdError, OSError, ValueError, XmlError) as error:
        log.info("can't read the settings of %s: %s", node.http, error)
        return None


def _limits_in(page: bytes) -> Limits | None:
    rows = {row.findtext("name"): row for row in parse_xml(page).iter("property")}
    entries = {
        key: SetProperty(rows[key].findtext("value", ""), False, "/conf")
        for key in (DIRECTORY_KEY, FILE_SYSTEM_KEY, ORDERED_KEY)
        if key in rows
    }
    is_hadoop = any(row.findtext("source") == "hdfs-default.xml" for row in rows.values())
    return Limits.of(Configuration(entries), may_be_hadoop=is_hadoop) if rows else None
