"""Adapter. aiohttp's parser of requests, with one limit for all headers and discreet errors."""

from __future__ import annotations

import asyncio
from typing import Any

from aiohttp import web, web_protocol
from aiohttp.http_exceptions import BadHttpMessage, HttpProcessingError, InvalidHeader
from aiohttp.http_parser import HttpRequestParserPy

from hdfsd.protocol.security.spnego import without_secrets

TLS_HANDSHAKE = b"\x16"
"""The first byte that a client of TLS sends."""


def use_own_parser(connection: web.RequestHandler) -> None:
    """Replaces the parser of one new connection. aiohttp has no option for this, so pyproject.toml
    bounds its version."""
    connection._parser = RequestParser(
        connection,
        asyncio.get_running_loop(),
        connection._read_bufsize,
        max_line_size=connection.max_line_size,
        max_field_size=connection.max_field_size,
        max_headers=connection.max_headers,
        payload_exception=web.RequestPayloadError,
        auto_decompress=False,  # Bodies are stored as they are sent.
        max_msg_queue_size=web_protocol.MAX_MSG_QUEUE_SIZE,
    )


class RequestParser(HttpRequestParserPy):
    """The parser in Python, because Hadoop's webhdfs:// client sends UTF-8 in paths without
    percent-encoding, which the parser in C refuses."""

    _is_new = True

    def feed_data(self, data: bytes, *arguments: Any, **options: Any) -> Any:
        is_first, self._is_new = self._is_new, False
        if is_first and data.startswith(TLS_HANDSHAKE):
            # The parser would wait for the end of a line, which random bytes need not contain.
            raise BadHttpMessage("This port has no TLS")
        try:
            parsed = super().feed_data(data, *arguments, **options)
        except InvalidHeader:
            # The message may quote a value without the name that marks it as a secret.
            raise BadHttpMessage("Invalid HTTP header") from None
        except HttpProcessingError as error:
            # The message quotes the request, and goes into the log and the response.
            error.message = without_secrets(error.message)
            raise
        if self._lines:
            self._check_size(self._lines)
        return parsed

    def parse_message(self, lines: list[bytes]) -> Any:
        self._check_size(lines)
        return super().parse_message(lines)

    def _check_size(self, lines: list[bytes]) -> None:
        """Limits the sum of the headers. aiohttp limits only each line, and their number."""
        if sum(map(len, lines)) - len(lines[0]) > self.max_field_size:
            lines.clear()
            raise BadHttpMessage(
                f"the headers are longer than hadoop.http.max.request.header.size"
                f" ({self.max_field_size} bytes)"
            )
