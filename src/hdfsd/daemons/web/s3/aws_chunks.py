"""Core. Decodes a body in the encoding `aws-chunked`, and verifies its signatures.

Each chunk is a line with its size, then its data and a line end. A chunk of size 0 is followed by
the trailers and an empty line. Data is passed on before its signature is verified, so that the size
of a chunk costs no memory. The caller must therefore publish nothing before `end` has returned.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Callable, Iterator

from hdfsd.daemons.web.s3.errors import S3Error

LINE_BYTES_MAX = 256
TRAILERS_MAX = 4
_SIZE = re.compile(r"([0-9a-fA-F]{1,16})(?:;chunk-signature=(\w+))?")
_OF_NOTHING = hashlib.sha256().hexdigest()
Verify = Callable[[str, str, str], None]
"""The function `Signatures.verify_next`."""


class AwsChunks:
    """The decoder of one body. Its methods raise S3Error."""

    def __init__(self, verify: Verify | None) -> None:
        """`verify` is None for a body without signatures."""
        self._verify = verify
        self._line = b""
        self._on_line: Callable[[str], None] = self._begin_chunk
        self._left = 0
        self._signature = ""
        self._sha256 = hashlib.sha256()
        self._trailers: dict[str, str] = {}

    def feed(self, data: bytes) -> Iterator[bytes]:
        """Yields the content within the next bytes of the body."""
        at = 0
        while at < len(data):
            if self._left:
                piece = data[at : at + self._left]
                at, self._left = at + len(piece), self._left - len(piece)
                if self._verify is not None:
                    self._sha256.update(piece)
                yield piece
                continue
            end = data.find(b"\n", at) + 1 or len(data)
            self._line, at = self._line + data[at:end], end
            if len(self._line) > LINE_BYTES_MAX:
                raise _malformed("a line is too long")
            if self._line.endswith(b"\n"):
                line, self._line = self._line, b""
                self._on_line(line.rstrip(b"\r\n").decode("latin-1"))

    def _begin_chunk(self, line: str) -> None:
        if (found := _SIZE.fullmatch(line)) is None:
            raise _malformed("a chunk does not begin with its size")
        if found[2] and self._verify is None:
            raise _malformed("x-amz-content-sha256 says that the chunks have no signatures")
        self._left, self._signature = int(found[1], 16), found[2] or ""
        self._on_line = self._end_chunk if self._left else self._add_trailer
        if not self._left:
            self._verify_chunk()

    def _end_chunk(self, line: str) -> None:
        if line:
            raise _malformed("a chunk is longer than its size")
        self._verify_chunk()
        self._on_line = self._begin_chunk

    def _verify_chunk(self) -> None:
        if self._verify is not None:
            self._verify("PAYLOAD", f"{_OF_NOTHING}\n{self._sha256.hexdigest()}", self._signature)
            self._sha256 = hashlib.sha256()

    def _add_trailer(self, line: str) -> None:
        name, colon, value = line.lower().partition(":")[0], *line.partition(":")[1:]
        if line and (not colon or name in self._trailers or len(self._trailers) == TRAILERS_MAX):
            raise _malformed("the last chunk is followed by something other than trailers")
        if line:
            self._trailers[name] = value.strip()

    def end(self) -> dict[str, str]:
        """Returns the verified trailers of a complete body."""
        if self._on_line != self._add_trailer or self._line:
            raise _malformed("the body ends before its last chunk")
        if self._verify is not None and self._trailers:
            signature = self._trailers.pop("x-amz-trailer-signature", "")
            text = "".join(f"{name}:{value}\n" for name, value in self._trailers.items())
            self._verify("TRAILER", hashlib.sha256(text.encode()).hexdigest(), signature)
        return self._trailers


def _malformed(cause: str) -> S3Error:
    return S3Error("IncompleteBody", f"The encoding aws-chunked is broken: {cause}")
