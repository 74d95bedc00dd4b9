"""Adapter. `hdfsd`, with a NameNode for which small tasks take as long as huge ones.

Each task that takes long prints a line, so that a test can count how often it was started.
"""

from __future__ import annotations

import asyncio
import os
import sys
import time
from collections.abc import Generator
from typing import Any

from hdfsd.base.errors import StorageError
from hdfsd.cli.main import main
from hdfsd.namenode.background.image_saver import Images
from hdfsd.namenode.namespace.query import status
from hdfsd.namenode.server import NameNodeServer
from hdfsd.namenode.services.client_names import ClientNames
from hdfsd.namenode.services.client_reads import ClientReads
from hdfsd.namenode.services.datanode import DatanodeService
from hdfsd.protocol.rpc.call import Call
from hdfsd.protocol.rpc.intake import Intake
from hdfsd.testing.injection.wrapping import around

LONG_S = 3.0
"""More than the time-out that `hdfsd init` gives clients."""
BLOCKING_S = 0.05
BEGUN = "long work has begun:"
NO_SPACE = "the disk for images is full"
FULL_DISK = "full-disk"
"""While this file is in the working directory, saving an image fails."""


def _announce(name: str) -> None:
    os.write(2, f"{BEGUN} {name}\n".encode())


def _steps(name: str) -> Generator[None, None, bool]:
    _announce(name)
    until_s = time.monotonic() + LONG_S
    while time.monotonic() < until_s:
        time.sleep(0.005)
        yield
    return True


def install() -> None:
    @around(Intake, "offer_run")
    def leave_to_python(original: Any, *arguments: Any, **options: Any) -> Any:
        intake, _, _, events, index = arguments[:5]
        method = intake._routes.find(events[index].header).method
        is_slow = method.name in ("getContentSummary", "delete")
        return 0 if is_slow else original(*arguments, **options)

    @around(status, "content_summary")  # type: ignore[arg-type]
    def summary(
        original: Any, ns: Any, who: Any, path: str, *others: Any
    ) -> Generator[None, None, Any]:
        yield from _steps(f"summary of {path}")
        return (yield from original(ns, who, path, *others))

    @around(ClientNames, "delete")
    def delete(original: Any, service: ClientNames, request: Any, call: Call) -> Any:
        if call.found is None:
            return _steps("deletion")
        call.found = None
        return original(service, request, call)

    @around(ClientReads, "get_preferred_block_size")
    def block_the_loop(original: Any, *arguments: Any) -> Any:
        time.sleep(BLOCKING_S)
        return original(*arguments)

    @around(Images, "save_namespace")
    async def save(original: Any, images: Images) -> Any:
        await asyncio.sleep(LONG_S)
        if os.path.exists(FULL_DISK):
            raise StorageError(NO_SPACE)
        return await original(images)

    @around(DatanodeService, "block_report")
    async def report(original: Any, *arguments: Any) -> Any:
        _announce("report")
        await asyncio.sleep(LONG_S)
        return await original(*arguments)

    @around(NameNodeServer, "_load")
    async def load(original: Any, *arguments: Any) -> Any:
        await asyncio.sleep(LONG_S)
        return await original(*arguments)


if __name__ == "__main__":
    install()
    sys.exit(main())
