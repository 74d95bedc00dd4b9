"""The sources of groups. tests/unit/base/config/checks has the mistakes."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.groups import MAPPING_KEY, GroupMapping, Kind


def sources_of(name: str, accepted: str = "") -> tuple[object, ...]:
    keys = {MAPPING_KEY: f"org.apache.hadoop.security.{name}"}
    conf = Configuration.parse([], keys | {"hdfsd.unprotected.accepted": accepted})
    return GroupMapping.from_configuration(conf).sources


def test_a_site_that_went_without_its_directory_keeps_the_groups_of_the_machine() -> None:
    assert sources_of("LdapGroupsMapping", accepted=MAPPING_KEY) == (Kind.MACHINE,)


def test_the_null_mapping_asks_nobody() -> None:
    assert sources_of("NullGroupsMapping") == ()
