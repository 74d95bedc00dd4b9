"""Lists of DataNodes; expected values as in Hadoop's TestHostFileManager."""

from __future__ import annotations

import pytest

from hdfsd.namenode.blocks.host_lists import (
    IN_MAINTENANCE,
    HostEntry,
    HostLists,
    HostProperties,
    properties_of,
    words_of,
)


def test_no_list_allows_every_datanode() -> None:
    lists = HostLists()
    assert lists.includes("10.0.0.1", 9866)
    assert not lists.excludes("10.0.0.1", 9866)


def test_an_entry_without_a_port_stands_for_the_whole_machine() -> None:
    lists = HostLists([HostEntry("10.0.0.1"), HostEntry("10.0.0.2", 9866)])
    assert lists.includes("10.0.0.1", 1)
    assert lists.includes("10.0.0.2", 9866)
    assert not lists.includes("10.0.0.2", 1)
    assert not lists.includes("10.0.0.3", 9866)
    lists = HostLists(excluded=[HostEntry("10.0.0.1"), HostEntry("10.0.0.2", 9866)])
    assert lists.excludes("10.0.0.1", 1)
    assert not lists.excludes("10.0.0.2", 1)
    assert lists.includes("10.0.0.1", 1)


def test_included_datanodes_that_are_missing() -> None:
    one, two, three = HostEntry("10.0.0.1"), HostEntry("10.0.0.2", 5), HostEntry("10.0.0.3", 6)
    lists = HostLists([one, two, three])
    assert lists.missing({("10.0.0.1", 9), ("10.0.0.2", 7), ("10.0.0.3", 6)}) == [two]


def test_words_of_a_file() -> None:
    assert words_of("a b\tc:1\n# d\ne # f\n\n  a\n") == ["a", "b", "c:1", "e"]
    assert words_of("a, b;c\r\n\ufeffd") == ["a", "b", "c", "d"]
    assert words_of("# only a comment\n") == []


def test_maintenance_ends_at_its_time() -> None:
    lists = HostLists(maintained=[(HostEntry("10.0.0.1"), 50), (HostEntry("10.0.0.1", 7), 90)])
    assert lists.is_in_maintenance("10.0.0.1", 5, 49)
    assert not lists.is_in_maintenance("10.0.0.1", 5, 50)
    assert lists.is_in_maintenance("10.0.0.1", 7, 89)
    assert not lists.is_in_maintenance("10.0.0.2", 5, 0)


def test_json_lists_in_both_forms() -> None:
    expected = [
        HostProperties("a"),
        HostProperties("b", 9866, "rack1", IN_MAINTENANCE, 1500000000000),
    ]
    entries = [
        '{"hostName": "a"}',
        '{"hostName": "b", "port": 9866, "upgradeDomain": "rack1", "adminState": "IN_MAINTENANCE",'
        ' "maintenanceExpireTimeInMS": 1500000000000}',
    ]
    assert properties_of(f"[{','.join(entries)}]\n") == expected
    assert properties_of("\n".join(entries)) == expected
    assert properties_of("") == []


@pytest.mark.parametrize(
    ("written", "number"), [('"9866"', 9866), ('" 9866 "', 9866), ("9866.0", 9866), ("null", 0)]
)
def test_numbers_as_templates_write_them(written: str, number: int) -> None:
    text = f'{{"hostName": "a", "port": {written}, "maintenanceExpireTimeInMS": {written}}}'
    assert properties_of(text) == [HostProperties("a", number, maintenanceExpireTimeInMS=number)]


def test_an_upgrade_domain_may_be_a_number() -> None:
    assert properties_of('{"hostName": "a", "upgradeDomain": 7}')[0].upgradeDomain == "7"


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("[{", "Expecting"),
        ('[{"hostName": null}]', "write hostName in quotes"),
        ('[{"hostName": "a", "port": "${port}"}]', "a: port is .*, not a whole number"),
        ('[{"hostName": "a", "port": true}]', "a: port is true, not a whole number"),
        ('[{"hostName": "a", "port": 98660}]', "a: port is 98660, not 0 to 65535"),
        ('[{"port": 5}]', "write an object with hostName"),
        ('[{"hostName": "a", "adminstate": "NORMAL"}]', "of hostName, port, upgradeDomain"),
        ('[{"hostName": "a", "adminState": "IN_SERVICE"}]', "a: adminState is 'IN_SERVICE'"),
    ],
)
def test_a_wrong_json_list_is_refused(text: str, message: str) -> None:
    with pytest.raises(ValueError, match=message):
        properties_of(text)
