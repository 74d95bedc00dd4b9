"""Adapter. Chromium, driven by Playwright, and checks of a page's layout.

While a browser runs, asyncio.run fails in the same thread: use threads or processes beside it.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Browser, Page, Route, sync_playwright

SETTING = "HDFSD_CHROMIUM"
"""The path of Chromium, unless it is on PATH."""
QUIET = (
    *("--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync"),
    *("--disable-background-networking", "--disable-component-update"),
)
PHONE, SCREEN = 360, 1280

CHECKS = Path(__file__).with_name("layout_checks.js").read_text()


@contextmanager
def chromium(program: str) -> Iterator[Browser]:
    with sync_playwright() as playwright:
        started = playwright.chromium.launch(executable_path=program, args=QUIET)
        try:
            yield started
        finally:
            started.close()


def program() -> str | None:
    return os.environ.get(SETTING) or shutil.which("chromium")


@contextmanager
def held_requests(page: Page, pattern: str) -> Iterator[None]:
    """Keeps the page's requests whose address matches from reaching the server until the end."""
    held: list[Route] = []
    is_holding = True
    page.route(
        re.compile(pattern), lambda route: held.append(route) if is_holding else route.continue_()
    )
    yield
    is_holding = False
    for route in held:
        route.continue_()


def layout_problems(page: Page) -> list[str]:
    """What is wrong with the layout on a phone and on a screen, in light and in dark."""
    found = []
    for scheme in ("light", "dark"):
        page.emulate_media(color_scheme=scheme, reduced_motion="reduce")
        for width in (PHONE, SCREEN):
            page.set_viewport_size({"width": width, "height": 800})
            found += [f"{scheme}, {width} px: {each}" for each in page.evaluate(CHECKS)]
    return found
