"""The roles that a configuration gives a host."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.deploy.roles import roles_of, workers_in

SITE = Configuration.defaults().with_overrides(
    {
        "dfs.nameservices": "ns",
        "dfs.ha.namenodes.ns": "nn1,nn2",
        "dfs.namenode.rpc-address.ns.nn1": "a:8020",
        "dfs.namenode.rpc-address.ns.nn2": "b:8020",
        "dfs.ha.automatic-failover.enabled.ns": "true",
        "dfs.namenode.shared.edits.dir": "qjournal://b;c;d/ns",
    }
)


@pytest.mark.parametrize(
    ("host", "roles"),
    [
        ("a", ("namenode", "zkfc")),
        ("b", ("journalnode", "namenode", "zkfc")),
        ("d", ("journalnode", "datanode")),
        ("f", ()),
    ],
)
def test_roles_follow_from_the_addresses_and_the_workers(host: str, roles: tuple[str, ...]) -> None:
    assert roles_of(SITE, ("d", "e"), host.__eq__) == roles


def test_without_workers_data_directories_make_a_datanode() -> None:
    assert roles_of(SITE, (), "f".__eq__) == ()
    with_data = SITE.with_overrides({"dfs.datanode.data.dir": "/data"})
    assert roles_of(with_data, (), "f".__eq__) == ("datanode",)


def test_the_workers_file_may_have_comments_and_any_line_ends() -> None:
    assert workers_in("# rack 1\r\na # old\r\n\r\n  b\n") == ("a", "b")
