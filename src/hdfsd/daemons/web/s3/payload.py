"""Driver. Reads the body of a request, and verifies its length and each digest that it has."""

from __future__ import annotations

import hashlib
import re
from base64 import b64encode
from collections.abc import AsyncIterator, Mapping

from hdfsd.base.errors import DeadlineExceeded, OutcomeUnknown
from hdfsd.daemons.web.s3 import checksums
from hdfsd.daemons.web.s3.aws_chunks import AwsChunks
from hdfsd.daemons.web.s3.checksums import Digests
from hdfsd.daemons.web.s3.errors import S3Error, not_implemented
from hdfsd.daemons.web.s3.signatures import UNSIGNED, Signatures

OBJECT_BYTES_MAX = 5 << 30
"""The largest upload, copy or part. An object of several parts can be larger."""
DOCUMENT_BYTES_MAX = 4 << 20
HEADERS = checksums.HEADERS | {
    *("x-amz-sdk-checksum-algorithm", "x-amz-trailer", "x-amz-decoded-content-length"),
}
_SIGNED_CHUNKS = re.compile(r"STREAMING-AWS4-HMAC-SHA256-PAYLOAD(-TRAILER)?")
_UNSIGNED_CHUNKS = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"


class Payload:
    """The content of one request. Everything here raises S3Error."""

    def __init__(
        self,
        headers: Mapping[str, str],
        body: AsyncIterator[bytes],
        signatures: Signatures,
        bytes_max: int,
    ) -> None:
        self._headers, self._body, self._bytes_max = headers, body, bytes_max
        self._stated_sha256 = stated = signatures.claim.payload
        self._chunks = self._sha256 = None
        if stated == _UNSIGNED_CHUNKS or _SIGNED_CHUNKS.fullmatch(stated):
            self._chunks = AwsChunks(None if stated == _UNSIGNED_CHUNKS else signatures.verify_next)
        elif stated.startswith("STREAMING-"):
            raise not_implemented(f"bodies that are signed as {stated}")
        elif "aws-chunked" in headers.get("content-encoding", ""):
            raise S3Error("InvalidRequest", "With aws-chunked, x-amz-content-sha256 is STREAMING-…")
        elif stated != UNSIGNED:
            self._sha256 = hashlib.sha256()
        length = headers.get("x-amz-decoded-content-length" if self._chunks else "content-length")
        if length is not None and not re.fullmatch(r"[0-9]{1,18}", length):
            raise S3Error("InvalidArgument", "The length of the body is no number")
        self._length = None if length is None else int(length)
        self._check_length(self._length or 0)
        self._checksum = checksums.checksum_in(headers)
        self._trailer = headers.get("x-amz-trailer", "").strip().lower()
        self.algorithm = self._algorithm()
        """The algorithm of the checksum that the client sends."""

    def _algorithm(self) -> str | None:
        sent = [self._checksum.algorithm] if self._checksum else []
        if self._trailer:
            sent.append(checksums.algorithm_named(self._trailer.removeprefix(checksums.PREFIX)))
        named = self._headers.get("x-amz-sdk-checksum-algorithm")
        if len(sent) > 1 or (named and sent != [checksums.algorithm_named(named)]):
            raise S3Error("InvalidRequest", "The request must have one checksum, of the named kind")
        return sent[0] if sent else None

    def _check_length(self, length: int) -> None:
        if length > self._bytes_max:
            raise S3Error("EntityTooLarge", f"The body may have at most {self._bytes_max} bytes")

    async def pieces(self, digests: Digests) -> AsyncIterator[bytes]:
        """Yields the content and adds it to the digests, which must use `algorithm` if there is
        one. The content is right only if the iteration ends without an error."""
        try:
            async for data in self._body:
                if self._sha256 is not None:
                    self._sha256.update(data)
                for piece in self._chunks.feed(data) if self._chunks else (data,):
                    digests.update(piece)
                    self._check_length(digests.length)
                    yield piece
        except DeadlineExceeded as error:
            raise S3Error("RequestTimeout", str(error)) from None
        except OutcomeUnknown as error:
            raise S3Error("IncompleteBody", str(error)) from None
        self._verify(digests, self._chunks.end() if self._chunks else {})

    async def read(self) -> bytes:
        return b"".join([piece async for piece in self.pieces(Digests(self.algorithm))])

    def _verify(self, digests: Digests, trailers: Mapping[str, str]) -> None:
        if self._length not in (None, digests.length):
            raise S3Error(
                "IncompleteBody", f"The body has {digests.length} of {self._length} bytes"
            )
        if self._sha256 is not None and self._sha256.hexdigest() != self._stated_sha256.lower():
            raise S3Error("XAmzContentSHA256Mismatch", "x-amz-content-sha256 does not fit the body")
        if (md5 := self._headers.get("content-md5")) is not None:
            if md5 != b64encode(digests.md5.digest()).decode():
                code = "BadDigest" if re.fullmatch(r"[\w+/]{22}==", md5) else "InvalidDigest"
                raise S3Error(code, "Content-MD5 does not fit the body")
        if list(trailers) != ([self._trailer] if self._trailer else []):
            raise S3Error("InvalidRequest", "The trailers are not those that x-amz-trailer names")
        if (
            self.algorithm
            and (self._checksum or checksums.checksum_in(trailers)) != digests.checksum
        ):
            raise S3Error("BadDigest", f"The {self.algorithm.upper()} does not fit the body")
