"""The checksums of objects in S3."""

from __future__ import annotations

from hashlib import md5

import pytest

from hdfsd.tools.copying.stores.object_sums import md5_tag_in, note_of, noted_crc, tag_of

TAG = md5(b"abcde").hexdigest()
HEAD = {"ContentLength": 5, "ETag": f'"{TAG}"', "Metadata": note_of(7, 5, TAG)}


@pytest.mark.parametrize("chunks", [[b"abcde"], [b"a", b"", b"bcd", b"e"]])
def test_a_tag_depends_on_the_parts_and_not_on_the_chunks(chunks: list[bytes]) -> None:
    sums = b"".join(md5(part).digest() for part in (b"ab", b"cd", b"e"))
    assert tag_of(chunks, 2) == f"{md5(sums).hexdigest()}-3"
    assert (tag_of(chunks), tag_of([])) == (TAG, md5(b"").hexdigest())


@pytest.mark.parametrize(
    ("changed", "crc", "tag"),
    [
        ({}, 7, TAG),
        ({"Metadata": {"Hdfsd-Crc32c": f"00000007 5 {TAG}"}}, 7, TAG),
        ({"Metadata": {"hdfsd-crc32c": "nonsense"}}, None, TAG),
        ({"ContentLength": 6}, None, TAG),
        ({"ETag": f"{'1' * 32}-2"}, None, f"{'1' * 32}-2"),
        ({"ETag": f"{'0' * 32}-1"}, None, None),
        ({"ETag": "1" * 32, "ServerSideEncryption": "aws:kms"}, 7, None),
    ],
)
def test_what_an_object_tells_about_its_bytes(
    changed: dict[str, object], crc: int | None, tag: str | None
) -> None:
    assert (noted_crc(HEAD | changed), md5_tag_in(HEAD | changed)) == (crc, tag)
