"""The stored record of an object, which any writer of its file can forge."""

from __future__ import annotations

import json

from hypothesis import given
from hypothesis import strategies as st

from hdfsd.daemons.web.s3.checksums import Checksum
from hdfsd.daemons.web.s3.records import Record, is_header

STORED = (
    b'{"headers":{"content-type":"text/csv","x-amz-meta-a":"\xc3\xa9"},"md5":"00ff-2",'
    b'"checksum":["crc32","AAAAAA==-2"],"version":"16390-7-1799000000000","upload":"16386-ab"}'
)
"""A record as version 0.8.0 writes it. Every later version must read it."""


def test_a_stored_record_opens_and_holds_only_for_its_version() -> None:
    record = Record.parse(STORED)
    assert record.headers == {"content-type": "text/csv", "x-amz-meta-a": "é"}
    assert record.checksum == Checksum("crc32", "AAAAAA==-2")
    assert record.encoded() == STORED
    assert record.etag("16390-7-1799000000000") == '"00ff-2"'
    assert record.etag("16390-8-1799000000000").endswith('-0"')


NAMES = st.sampled_from(["headers", "md5", "checksum", "content-type", "set-cookie", "crc32"])
VALUES = st.recursive(
    NAMES | st.text() | st.integers() | st.none(),
    lambda inner: st.lists(inner, max_size=2) | st.dictionaries(NAMES, inner),
)


@given(VALUES)
def test_a_forged_record_adds_no_other_header(value: object) -> None:
    record = Record.parse(json.dumps(value).encode())
    assert set(record.headers) <= {"content-type"}
    assert all(map(is_header, (*record.headers.values(), record.md5, *(record.checksum or ()))))
