"""The sites that require a second replica."""

from __future__ import annotations

import pytest

from hdfsd.config.configuration import Configuration
from hdfsd.config.second_replica import SECOND_REPLICA_KEY, requires_second_replica
from hdfsd.deploy.site_plan import SitePlan, place, settings_of


@pytest.mark.parametrize(("datanodes", "wanted"), [("a", False), ("a,b", True), ("a,b,c", True)])
def test_the_files_of_init_require_it_also_without_the_key(datanodes: str, wanted: bool) -> None:
    written = settings_of(SitePlan(placement=place(["a,b,c"], datanodes=[datanodes])))
    assert requires_second_replica(Configuration.parse([], written)) is wanted
    written[SECOND_REPLICA_KEY] = "false"
    assert not requires_second_replica(Configuration.parse([], written))
    del written[SECOND_REPLICA_KEY]
    assert requires_second_replica(Configuration.parse([], written)) is wanted


def test_hadoops_defaults_do_not() -> None:
    assert not requires_second_replica(Configuration.defaults())
