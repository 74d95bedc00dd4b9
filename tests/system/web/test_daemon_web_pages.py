"""Chromium shows what is wrong with a JournalNode and with a failover controller.

The pages of DataNodes and SecondaryNameNodes are checked in test_namenode_web_pages and
test_secondary, where there are some.
"""

from __future__ import annotations

import asyncio
import re
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Page, expect

from tests.support.real.browser import layout_problems
from tests.support.real.journal_rig import Rig, play, settled, write
from tests.support.real.zookeeper import ZooKeeper
from tests.support.waiting import wait_for
from tests.system.controller_pair import Pair, in_zookeeper

pytestmark = pytest.mark.system


class LaggingJournal(threading.Thread):
    """Three JournalNodes, of which one has missed most edits of a segment."""

    def __init__(self, root: Path) -> None:
        super().__init__()
        self._root = root
        self._end = threading.Event()
        self.url = ""

    def run(self) -> None:
        play(self._root, self._story)

    async def _story(self, rig: Rig) -> None:
        writer = await rig.writer()
        await write(writer, 1, 5)
        await settled(writer)
        await rig.stop(2)
        await write(writer, 6, 2005)
        await rig.start(2)
        (late,) = rig.nodes[2].node.journals().values()
        while not late.lag_txns:  # noqa: ASYNC110 - a heartbeat of the writer tells it
            await asyncio.sleep(0.01)
        self.url = f"http://127.0.0.1:{rig.http[2]}/"
        await asyncio.to_thread(self._end.wait)

    def stop(self) -> None:
        self._end.set()
        self.join()


@pytest.fixture
def lagging(tmp_path: Path) -> Iterator[LaggingJournal]:
    made = LaggingJournal(tmp_path)
    made.start()
    try:
        wait_for("the JournalNodes", lambda: made.url or not made.is_alive())
        yield made
    finally:
        made.stop()


def test_a_lagging_journal(lagging: LaggingJournal, page: Page) -> None:
    page.goto(lagging.url)
    expect(page).to_have_url(f"{lagging.url}journalnode.html")
    expect(page.locator("#state")).to_have_text("lagging")
    expect(page.locator("#messages")).to_contain_text("ns1 lacks 2,000 transactions")
    page.get_by_text("Segments", exact=True).click()
    expect(page.get_by_role("table")).to_contain_text("being written")
    assert layout_problems(page) == []


@pytest.fixture(scope="module")
def controller(zookeeper: ZooKeeper, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pair]:
    """One controller; the other NameNode is down."""
    with Pair(tmp_path_factory.mktemp("pair"), **in_zookeeper(zookeeper, "/pages", 10_000)) as pair:
        pair.format()
        pair.start_namenode("nn1")
        pair.start_controller("nn1")
        yield pair


def url_of(controller: Pair) -> str:
    def http_address() -> str | None:
        found = re.search(r"HTTP at (\S+)", controller.log_of("nn1"))
        return found and found[1]

    return f"http://{controller.until('its web pages', http_address)}/"


@pytest.mark.soak
def test_logs_and_their_levels(controller: Pair, page: Page) -> None:
    page.goto(f"{url_of(controller)}logs/")
    page.get_by_role("link", name="zkfc-nn1.log").click()
    expect(page.locator("body")).to_contain_text("STARTUP_MSG")
    page.goto(f"{url_of(controller)}logLevel")
    page.get_by_label("Logger").last.fill("hdfsd.failover")
    page.get_by_label("Level").select_option("DEBUG")
    page.get_by_role("button", name="Set").click()
    expect(page.locator(".panel").first).to_contain_text("Effective Level: DEBUG")
    assert layout_problems(page) == []


@pytest.mark.soak
def test_a_controller_without_zookeeper(controller: Pair, zookeeper: ZooKeeper, page: Page) -> None:
    """The last test, because ZooKeeper does not return."""
    url = url_of(controller)
    controller.until("it is active", lambda: "keeps the lock" in controller.log_of("nn1"))
    page.goto(url)
    state = page.locator("#state")
    expect(state).to_have_text("active")
    page.get_by_text("4 steps").click()
    expect(page.get_by_role("listitem").last).to_contain_text("NameNode is active")
    zookeeper.kill()
    expect(state).to_contain_text("no lock service")
    expect(page.get_by_role("alert")).to_contain_text(f"ZooKeeper at {zookeeper.quorum}")
    assert layout_problems(page) == []
