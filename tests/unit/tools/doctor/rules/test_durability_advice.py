"""The advice for sites that run Hadoop's daemons."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.tools.doctor.rules.durability_advice import SYNC_ON_CLOSE_KEY, durability_advice

SITE = Configuration.defaults().with_overrides({"dfs.datanode.data.dir": "/data"})


def test_a_site_with_the_default_is_advised() -> None:
    assert durability_advice(SITE)[-1] == "  dfs.datanode.synconclose=true"


@pytest.mark.parametrize("value", ["true", "false"])
def test_a_chosen_value_ends_the_advice(value: str) -> None:
    assert durability_advice(SITE.with_overrides({SYNC_ON_CLOSE_KEY: value})) == []


def test_the_files_of_a_client_get_no_advice() -> None:
    assert durability_advice(Configuration.defaults()) == []


def test_clients_that_would_continue_on_one_datanode_are_advised() -> None:
    replace = "dfs.client.block.write.replace-datanode-on-failure"
    conf = Configuration.defaults().with_overrides({f"{replace}.best-effort": "true"})
    assert durability_advice(conf)[-2:] == [
        f"  {replace}.best-effort=false",
        f"  {replace}.min-replication=2",
    ]
