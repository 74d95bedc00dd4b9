"""Adapter. `hdfsd oiv -p Web`: serves an image over HTTP until Ctrl-C."""

from __future__ import annotations

import asyncio
import sys

from hdfsd.base.ids import Address
from hdfsd.base.ports.http import HttpRequest, HttpResponse
from hdfsd.daemons.web.webhdfs.image import ImagePages
from hdfsd.io.http.server_and_client import RealHttpServer
from hdfsd.namenode.image.sections import ImageReader
from hdfsd.namenode.image.viewer.browser import ImageBrowser


async def serve(reader: ImageReader, address: Address) -> None:
    """Serves the image until it is cancelled. Raises CorruptData, or ConfigError if it can't
    listen."""
    pages = ImagePages(ImageBrowser(reader))

    async def handle(request: HttpRequest) -> HttpResponse:
        # The summary of a large directory takes seconds and must not block other requests.
        return await asyncio.to_thread(
            pages.reply, request.method, request.path, request.query_text
        )

    listener = await RealHttpServer().serve(address, handle)
    try:
        print(
            f"WebImageViewer started. Listening on {listener.address}."
            " Press Ctrl+C to stop the viewer.",
            file=sys.stderr,
            flush=True,
        )
        await asyncio.Event().wait()
    finally:
        await listener.close()
