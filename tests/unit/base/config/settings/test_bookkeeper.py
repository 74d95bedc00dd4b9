"""The settings of a journal in BookKeeper."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.bookkeeper import BookKeeperSettings
from hdfsd.base.errors import ConfigError


def settings_of(**values: str) -> BookKeeperSettings:
    names = {name.replace("_", "-"): value for name, value in values.items()}
    prefix = "dfs.namenode.bookkeeperjournal"
    conf = Configuration.parse([], {f"{prefix}.{key}": value for key, value in names.items()})
    return BookKeeperSettings.from_configuration(conf)


def test_the_defaults_are_those_of_hadoop_2() -> None:
    found = settings_of()
    assert (found.ensemble_size, found.write_quorum, found.ack_quorum) == (3, 2, 2)
    assert (found.add_ms, found.read_ms, found.ask_next_ms) == (5000, 5000, 2000)
    assert (found.session_ms, found.ledgers_root, found.password) == (3000, "/ledgers", "")
    assert found.lost_ms == 20_000


def test_the_ack_quorum_follows_the_quorum() -> None:
    assert settings_of(quorum_size="3").ack_quorum == 3
    assert settings_of(quorum_size="3", **{"ack.quorum-size": "2"}).ack_quorum == 2
    assert settings_of(**{"zk.availablebookies": "/bk/l/available"}).ledgers_root == "/bk/l"


@pytest.mark.parametrize(
    ("values", "cause"),
    [
        ({"quorum_size": "4"}, "quorum-size='4'.*at most dfs.*ensemble-size, which is 3"),
        ({"ack.quorum-size": "3"}, "ack.quorum-size='3'.*1 to dfs.*quorum-size, which is 2"),
        ({"ack.quorum-size": "0"}, "1 to"),
        ({"ensemble_size": "0"}, "ensemble-size='0'.*at least 1"),
        ({"zk.availablebookies": "ledgers"}, "such as /ledgers/available"),
    ],
)
def test_quorums_that_do_not_fit(values: dict[str, str], cause: str) -> None:
    with pytest.raises(ConfigError, match=cause):
        settings_of(**values)
