"""The sites that require a second replica."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.second_replica import (
    SECOND_REPLICA_KEY,
    pipeline_min,
    requires_second_replica,
)
from hdfsd.tools.deploy.site_plan import SitePlan, place, settings_of


@pytest.mark.parametrize(("datanodes", "wanted"), [("a", None), ("a,b", True), ("a,b,c", True)])
def test_the_files_of_init_never_turn_it_off(datanodes: str, wanted: bool | None) -> None:
    written = settings_of(SitePlan(placement=place(["a,b,c"], datanodes=[datanodes])))
    assert requires_second_replica(Configuration.parse([], written)) is wanted


@pytest.mark.parametrize(
    ("keys", "with_one", "with_two"),
    [({}, 1, 2), ({SECOND_REPLICA_KEY: "true"}, 2, 2), ({SECOND_REPLICA_KEY: "false"}, 1, 1)],
)
def test_by_default_it_needs_two_known_datanodes(
    keys: dict[str, str], with_one: int, with_two: int
) -> None:
    choice = requires_second_replica(Configuration.parse([], keys))
    assert pipeline_min(3, is_required=choice, knows_two=False) == with_one
    assert pipeline_min(3, is_required=choice, knows_two=True) == with_two
    assert pipeline_min(2, is_required=choice, knows_two=True) == 1
