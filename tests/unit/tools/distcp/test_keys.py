"""Keys that ask for another result are refused, unless they are obeyed."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.copying.refusals import Refused
from hdfsd.tools.distcp.keys import check_keys, unused_keys


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("distcp.filters.class", "com.example.Filter"),
        ("distcp.exclude-file-regex", ".*"),
        ("distcp.copy.listing.class", "com.example.Listing"),
        ("distcp.delete.missing.source", "true"),
        ("distcp.preserve.status", "UG"),
    ],
)
def test_a_key_is_refused_by_name(key: str, value: str) -> None:
    with pytest.raises(Refused, match=key):
        check_keys(Configuration.parse([], {key: value}), ["-update"])


def test_harmless_keys_only_cause_a_warning() -> None:
    keys = {"distcp.atomic.copy": "False", "distcp.max.maps": "3", "distcp.sync.folders": "true"}
    conf = Configuration.parse([], keys | {"distcp.filters.file": "filters"})
    check_keys(conf, ["-update"])
    assert unused_keys(conf) == list(keys)
