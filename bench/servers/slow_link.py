"""Adapter. A TCP proxy that delays the data from the client to the server and keeps its order.

    python -m bench.servers.slow_link [HOST:]LISTEN_PORT HOST:PORT DELAY_MS

Only this direction is delayed, which delays every reply by the same time.
"""

from __future__ import annotations

import asyncio
import sys

HOST = "127.0.0.1"
READ_BYTES = 1 << 20


async def forward(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, delay_s: float
) -> None:
    """Forwards data and its end. A client may still wait for replies after that end."""
    loop = asyncio.get_running_loop()
    try:
        while data := await reader.read(READ_BYTES):
            if delay_s:
                loop.call_later(delay_s, writer.write, data)
            else:
                writer.write(data)
            await writer.drain()
        await asyncio.sleep(delay_s)
        writer.write_eof()
    except OSError:
        writer.close()


async def main() -> None:
    own_host, _, port = sys.argv[1].rpartition(":")
    delay_s = int(sys.argv[3]) / 1000
    host, _, target = sys.argv[2].rpartition(":")

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            there, back = await asyncio.open_connection(host, int(target), limit=READ_BYTES)
        except OSError:
            writer.close()
            return
        await asyncio.gather(forward(reader, back, delay_s), forward(there, writer, 0))
        back.close()
        writer.close()

    server = await asyncio.start_server(serve, own_host or HOST, int(port), limit=READ_BYTES)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(main())
