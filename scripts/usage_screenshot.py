"""Adapter. Makes the manual's picture of the tab "Usage", from an invented namespace.

Run it with `.venv/bin/python -m scripts.usage_screenshot`. It needs Chromium.
"""

from __future__ import annotations

import getpass
import hashlib
import random
import sys
import time
from pathlib import Path

from playwright.sync_api import expect

from bench.servers.single_namenode import HdfsdSide
from hdfsd.base.ids import TxId
from hdfsd.io.site import configuration_of
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.files import md5_line, md5_name
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.save import save
from hdfsd.protocol.wire.messages import fsimage as pb
from tests.support.real import browser
from tests.support.usage_images import Planted

PICTURE = Path(__file__).resolve().parents[1] / "docs/usage.png"
GIB = 1 << 30
DIRECTORIES = (
    ("/warehouse/sales", "hive", 300, 6 * GIB, 3),
    ("/warehouse/clicks", "hive", 400, 3 * GIB, 0),
    ("/warehouse/customers", "hive", 120, 4 * GIB, 20),
    ("/warehouse/staging", "hive", 100, 4 * GIB, 40),
    ("/archive/2023", "etl", 200, 6 * GIB, 900),
    ("/archive/2024", "etl", 200, 4 * GIB, 500),
    ("/archive/2025", "etl", 150, 4 * GIB, 200),
    ("/user/ann", "ann", 90, 5 * GIB, 50),
    ("/user/bob", "bob", 60, 4 * GIB, 10),
    ("/user/ann/.Trash/Current", "ann", 30, 3 * GIB, 2),
    ("/logs/gateway", "flume", 200, 2 * GIB, 0),
    ("/logs/sensors", "flume", 20_000, 40_000, 12),
)
"""The path and owner of each directory, its files, their mean size, and their age in days."""


def invented() -> Planted:
    planted, dice = Planted(int(time.time() * 1000)), random.Random(1)
    for path, owner, count, size, days in DIRECTORIES:
        for number in range(count):
            age = days * dice.uniform(0.7, 1.3)
            planted.write(f"{path}/part-{number}", dice.randrange(2 * size), owner=owner, days=age)
    planted.apply(ops.TimesOp("/user/bob/part-0", -1, planted.now_ms))
    planted.apply(ops.SetQuotaOp("/logs", 22_000, -1))
    planted.snapshot("/warehouse", "before-cleanup")
    planted.delete("/warehouse/staging")
    return planted


def main() -> None:
    if (program := browser.program()) is None:
        sys.exit("Chromium was not found: run apt-get install chromium, or set HDFSD_CHROMIUM")
    with HdfsdSide.formatted() as namenode:
        (image,) = (path for path in namenode.current.glob("fsimage_*") if not path.suffix)
        empty = sections.ImageReader(image.read_bytes(), image.name)
        info = empty.records(sections.NS_INFO).take(pb.NameSystemSection)
        data = b"".join(save(invented().ns, sections.ImageHeader(info.namespaceId, TxId(0))))
        image.write_bytes(data)
        digest = hashlib.md5(data, usedforsecurity=False).hexdigest()
        Path(md5_name(str(image))).write_text(md5_line(digest, image.name))
        conf, _ = configuration_of(["--config", str(namenode.conf)])
        address = conf.get("dfs.namenode.http-address")
        with namenode.running(), browser.chromium(program) as chromium:
            page = chromium.new_page(viewport={"width": 1240, "height": 1290}, color_scheme="light")
            page.goto(f"http://{address}/dfshealth.html?user.name={getpass.getuser()}#tab-usage")
            expect(page.locator(".treemap")).to_be_visible(timeout=60_000)
            page.screenshot(path=PICTURE)
    print(f"wrote {PICTURE}")


if __name__ == "__main__":
    main()
