"""Signed bodies, with the examples of AWS's manual, and damaged ones."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hdfsd.base.ports.http import HttpRequest
from hdfsd.daemons.web.s3.aws_chunks import AwsChunks
from hdfsd.daemons.web.s3.errors import S3Error
from hdfsd.daemons.web.s3.parts import listed_in
from hdfsd.daemons.web.s3.payload import Payload
from hdfsd.daemons.web.s3.signatures import URL_PARAMETERS, Signatures, claim_of
from hdfsd.daemons.web.s3.writes import _deletions_in

SECRET = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"
NOW_S = 1_369_353_600
CONTENT = b"a" * 66_560
Example = tuple[dict[str, str], bytes]


def example(more: dict[str, str], signatures: Sequence[str], trailers: bytes = b"") -> Example:
    headers = {
        "content-encoding": "aws-chunked",
        "host": "s3.amazonaws.com",
        "x-amz-date": "20130524T000000Z",
        "x-amz-decoded-content-length": "66560",
        "x-amz-storage-class": "REDUCED_REDUNDANCY",
        **more,
    }
    headers["authorization"] = (
        "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
        f"SignedHeaders={';'.join(sorted(headers))},Signature={signatures[0]}"
    )
    chunks = (
        f"{size:x};chunk-signature={signature}\r\n".encode() + (CONTENT[:size] or trailers)
        for size, signature in zip((65_536, 1024, 0), signatures[1:], strict=True)
    )
    return headers, b"\r\n".join(chunks) + b"\r\n"


SIGNED = example(
    {"content-length": "66824", "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
    (
        "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
        "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
        "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
        "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
    ),
)
WITH_TRAILER = example(
    {
        "x-amz-content-sha256": "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER",
        "x-amz-trailer": "x-amz-checksum-crc32c",
    },
    (
        "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
        "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
        "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
        "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992",
    ),
    b"x-amz-checksum-crc32c:sOO8/Q==\r\nx-amz-trailer-signature:"
    b"d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n",
)


async def pieces(body: bytes, step: int) -> AsyncIterator[bytes]:
    for at in range(0, len(body), step):
        yield body[at : at + step]


def read(headers: dict[str, str], body: bytes, step: int = 5000, now_s: int = NOW_S) -> bytes:
    request = HttpRequest("PUT", "/examplebucket/chunkObject.txt", {}, headers, pieces(body, step))
    signatures = Signatures(request, claim_of(request, now_s), SECRET)
    return asyncio.run(Payload(headers, request.body, signatures, 1 << 20).read())


@pytest.mark.parametrize("step", [7, 65_536, 1 << 20])
@pytest.mark.parametrize("sent", [SIGNED, WITH_TRAILER])
def test_the_examples_are_accepted(sent: Example, step: int) -> None:
    assert read(*sent, step) == CONTENT


@pytest.mark.parametrize("sent", [SIGNED, WITH_TRAILER])
def test_no_changed_byte_and_no_cut_gives_other_content(sent: Example) -> None:
    headers, body = sent
    places = [*range(100), *range(65_600, 65_730), *range(66_720, len(body))]
    accepted = []
    for at in places:
        for damaged in (body[:at], body[:at] + b"7" + body[at + 1 :]):
            with suppress(S3Error):
                if damaged != body:
                    accepted.append(read(headers, damaged))
    # Only the final empty line may be missing.
    assert accepted == [CONTENT] * len(accepted)
    assert len(accepted) <= 2


def test_an_unsigned_header_and_an_old_request_are_refused() -> None:
    headers, body = SIGNED
    with pytest.raises(S3Error, match="x-amz-copy-source is not signed"):
        read(headers | {"x-amz-copy-source": "private/key"}, body)
    with pytest.raises(S3Error, match="15 minutes"):
        read(headers, body, now_s=NOW_S + 901)


WORDS = st.sampled_from([b"0", b"3", b"abc", b"\r\n", b"\n", b":", b";chunk-signature=", b"f" * 99])


@given(st.lists(WORDS | st.binary(max_size=4)))
def test_any_body_gives_content_or_an_error_of_s3(parts: list[bytes]) -> None:
    def decoded(sent: list[bytes]) -> tuple[bytes, dict[str, str]] | None:
        chunks = AwsChunks(None)
        with suppress(S3Error):
            return b"".join(piece for part in sent for piece in chunks.feed(part)), chunks.end()
        return None

    assert decoded(parts) == decoded([b"".join(parts)])


@given(st.data())
def test_any_presigned_url_is_refused_with_an_error_of_s3(data: st.DataObject) -> None:
    usual = (
        "AWS4-HMAC-SHA256",
        "k/20130524/r/s3/aws4_request",
        "host",
        "0",
        "20130524T000000Z",
        "9",
    )
    query = {
        name: data.draw(st.just(value) | st.text(max_size=20))
        for name, value in zip(URL_PARAMETERS, usual, strict=True)
    }
    request = HttpRequest("GET", data.draw(st.text()), query, {"host": "h"}, pieces(b"", 1))
    with pytest.raises(S3Error):
        Signatures(request, claim_of(request, NOW_S), SECRET)


TAGS = ("CompleteMultipartUpload", "Delete", "Part", "PartNumber", "ETag", "Object", "Key", "x:y")
TEXTS = st.sampled_from(("1", "0" * 32, "&x;", "&#0;", "<!DOCTYPE a>", "<![CDATA[")) | st.text()
ELEMENTS = st.recursive(
    TEXTS,
    lambda inner: (
        st.builds("<{0}>{1}</{0}>".format, st.sampled_from(TAGS), inner)
        | st.builds(str.__add__, inner, inner)
    ),
)


@pytest.mark.parametrize(
    ("root", "parse"), [("CompleteMultipartUpload", listed_in), ("Delete", _deletions_in)]
)
@given(content=ELEMENTS, encoding=st.sampled_from(("utf-8", "utf-16", "utf-7", "euc-jp", "none")))
def test_any_document_is_parsed_or_refused_with_an_error_of_s3(
    root: str, parse: Callable[[bytes], object], content: str, encoding: str
) -> None:
    document = f'<?xml version="1.0" encoding="{encoding}"?><{root}>{content}</{root}>'
    try:
        assert parse(document.encode())
    except S3Error as error:
        assert error.status in (400, 501)  # noqa: PT017
