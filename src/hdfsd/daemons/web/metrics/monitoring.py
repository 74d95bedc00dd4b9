"""Driver. /jmx, /prom and /metrics, which every daemon serves.

Beans are read in steps, and for one request at a time, so that even thousands of DataNodes in them
delay other requests by a few milliseconds only (P7).
"""

from __future__ import annotations

import asyncio
from abc import abstractmethod
from collections.abc import AsyncIterator, Generator, Mapping, Sequence
from typing import Any

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.registry import Collector

from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.metrics.beans import Attributes, Bean, Source, bean_of
from hdfsd.daemons.web.metrics.common_beans import CommonBeans
from hdfsd.daemons.web.metrics.hadoop_metrics import text_of_records
from hdfsd.daemons.web.metrics.object_names import selector
from hdfsd.daemons.web.metrics.private_attributes import public_attributes
from hdfsd.daemons.web.server.jackson_text import json_text, object_text
from hdfsd.daemons.web.server.response_cache import SharedAnswers
from hdfsd.daemons.web.server.router import Route

_JSON = {
    "Content-Type": "application/json; charset=utf8",
    "Cache-Control": "no-cache",
    "Access-Control-Allow-Methods": "GET",
    "Access-Control-Allow-Origin": "*",
}
_PROMETHEUS = {
    "Content-Type": "text/plain; version=0.0.4; charset=utf-8",
    "Cache-Control": "no-cache",
}


class Panel(Collector):
    """A part of a daemon's monitoring: one bean and the metrics that belong to it."""

    @abstractmethod
    def bean(self) -> dict[str, Any]: ...


class SteppedCollector(Collector):
    """A collector whose metrics take so long to collect that it works in steps."""

    @abstractmethod
    def prepare(self) -> Generator[None]:
        """Collects the metrics in steps; `collect` is called afterwards."""


def monitoring_routes(
    *sources: Source, collectors: Sequence[Collector], common: CommonBeans | None = None
) -> dict[str, Route]:
    """Returns the routes of /jmx, /prom and /metrics. The sources and collectors are called for
    each request."""
    pages = _Pages(sources, collectors, common)
    return {
        "/jmx": Route(pages.jmx),
        "/prom": Route(pages.prom),
        "/metrics": Route(pages.metrics),
    }


class _Pages:
    def __init__(
        self, sources: Sequence[Source], collectors: Sequence[Collector], common: CommonBeans | None
    ) -> None:
        self._sources = [*sources, *([common] if common is not None else ())]
        self._collectors = [*collectors, *(common.collectors if common is not None else ())]
        self._tags = {"tag.Hostname": common.host_name} if common is not None else {}
        self._registry = CollectorRegistry()
        for collector in self._collectors:
            self._registry.register(collector)
        self._answers = SharedAnswers()

    def _beans(self) -> list[Bean]:
        return [bean_of(one) for source in self._sources for one in source()]

    async def jmx(self, request: HttpRequest) -> HttpResponse:
        """Serves /jmx like JMXJsonServlet: all beans, those that match the pattern `qry`, or the
        attribute that `get` names as BEAN::ATTRIBUTE. The parameter `without`, which Hadoop
        ignores, names a bean to leave out.

        Invalid requests also get status 200, which Hadoop has already sent when it finds the error.
        As in Hadoop, `callback` has no effect, so no other site can run the answer as a script.
        """
        wanted, attribute = request.query.get("qry", ""), None
        without, is_public = request.query.get("without"), not request.sees_private_names
        if "get" in request.query:
            parts = request.query["get"].rstrip(":").split("::")
            if len(parts) != 2:
                return _answer({"result": "ERROR", "message": "query format is not as expected."})
            wanted, attribute = parts

        async def collect() -> bytes:
            selects = selector(wanted)
            chosen = [bean for bean in self._beans() if selects(bean.key) and bean.name != without]
            shown = [text async for text in self._texts(chosen, attribute, is_public)]
            listed = f"[ {', '.join(shown)} ]" if shown else "[ ]"
            return f'{{\n  "beans" : {listed}\n}}'.encode()

        key = request.path, wanted, attribute, without, is_public
        return HttpResponse(200, _JSON, await self._answers.get(key, collect))

    async def prom(self, request: HttpRequest) -> HttpResponse:
        """Serves the records of Hadoop's metrics system, like PrometheusServlet."""

        async def collect() -> bytes:
            records = [(bean, await self._read(bean)) for bean in self._beans() if bean.record]
            return (await in_steps(text_of_records(records))).encode()

        return HttpResponse(200, _PROMETHEUS, await self._answers.get(request.path, collect))

    async def metrics(self, request: HttpRequest) -> HttpResponse:
        """Serves the metrics under hdfsd's own names, in the text format of Prometheus."""

        async def collect() -> bytes:
            for collector in self._collectors:
                if isinstance(collector, SteppedCollector):
                    await in_steps(collector.prepare())
            return generate_latest(self._registry)

        return HttpResponse(200, _PROMETHEUS, await self._answers.get(request.path, collect))

    async def _texts(
        self, beans: Sequence[Bean], attribute: str | None, is_public: bool
    ) -> AsyncIterator[str]:
        """Yields each bean as JSON, or only one of its attributes. A bean that lacks that attribute
        ends the list with an error."""
        for bean in beans:
            found = await self._read(bean)
            if is_public:
                found = public_attributes(bean.name, found)
            kind = found.get("modelerType") or bean.name.rpartition("=")[2]
            shown: dict[str, Any] = {"name": bean.name, "modelerType": kind}
            if attribute is None:
                shown |= found
            elif found.get(attribute) is not None:
                shown[attribute] = found[attribute]
            else:
                message = f"No attribute with name {attribute} was found."
                yield json_text(shown | {"result": "ERROR", "message": message}, 1)
                return
            yield await in_steps(object_text(shown, 1))

    async def _read(self, bean: Bean) -> Attributes:
        await asyncio.sleep(0)  # Yield before each bean, because many small beans take long too.
        found = bean.read()
        if isinstance(found, Generator):
            found = await in_steps(found)
        return {**found, **self._tags} if bean.record else found


async def in_steps[T](work: Generator[None, None, T]) -> T:
    """Returns the value of a generator, and lets other tasks run between its steps."""
    while True:
        try:
            next(work)
        except StopIteration as done:
            value: T = done.value
            return value
        await asyncio.sleep(0)


def _answer(content: Mapping[str, Any]) -> HttpResponse:
    return HttpResponse(200, _JSON, json_text(content).encode())
