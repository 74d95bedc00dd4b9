"""Driver. Reads beans from the /jmx page of another daemon."""

from __future__ import annotations

import json
from typing import Any
from urllib.parse import quote

from hdfsd.base.errors import CorruptData, PeerError
from hdfsd.base.ports.http import HttpClient, read_page

STATUS_BEAN = "Hadoop:service=NameNode,name=NameNodeStatus"
TRANSACTIONS = "Hadoop:service=NameNode,name=NameNodeInfo::JournalTransactionInfo"
FAILOVER_BEAN = "hdfsd:service=NameNode,name=Failover"


async def read_beans(
    http: HttpClient, base_url: str, pattern: str, *, timeout_ms: int
) -> list[dict[str, Any]]:
    """Reads the beans whose names match a pattern such as `Hadoop:service=NameNode,*`. Raises
    LinkError, PeerError if the page is refused, and CorruptData if it is invalid."""
    return await _read(http, f"{base_url}/jmx?qry={quote(pattern, safe='')}", timeout_ms)


async def _read(http: HttpClient, url: str, timeout_ms: int) -> list[dict[str, Any]]:
    data = await read_page(http, url, timeout_ms)
    try:
        return [{"name": bean["name"], **bean} for bean in json.loads(data)["beans"]]
    except (ValueError, KeyError, TypeError) as error:
        raise CorruptData(url, None, f"not a page of JMX beans: {error!r}") from error


async def read_bean(
    http: HttpClient, base_url: str, name: str, *, timeout_ms: int
) -> dict[str, Any]:
    """Reads a bean's attributes, which are empty if the daemon has no such bean. Raises LinkError,
    and CorruptData for an invalid page."""
    try:
        beans = await read_beans(http, base_url, name, timeout_ms=timeout_ms)
    except PeerError:
        return {}
    return next((bean for bean in beans if bean["name"] == name), {})


async def read_last_txid(http: HttpClient, base_url: str, *, timeout_ms: int) -> int:
    """Returns the last transaction in a NameNode's memory. Raises LinkError, PeerError, and
    CorruptData for an invalid page."""
    url = f"{base_url}/jmx?get={quote(TRANSACTIONS, safe='')}"
    found = await _read(http, url, timeout_ms)
    try:
        return int(json.loads(found[0]["JournalTransactionInfo"])["LastAppliedOrWrittenTxId"])
    except (LookupError, TypeError, ValueError) as error:
        raise CorruptData(url, None, f"the page has no transaction id: {error!r}") from error


async def read_transitions(http: HttpClient, base_url: str, *, timeout_ms: int) -> list[str]:
    """Returns a NameNode's last transitions, each with its steps, duration and last transaction;
    empty for a Hadoop NameNode. Raises the same errors as `read_bean`."""
    found = await read_bean(http, base_url, FAILOVER_BEAN, timeout_ms=timeout_ms)
    return [str(line) for line in found.get("Timeline", ())]
