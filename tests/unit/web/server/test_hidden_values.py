from __future__ import annotations

import re

import pytest

from hdfsd.config.configuration import Configuration
from hdfsd.config.keys import KEYS
from hdfsd.web.server.hidden_values import hidden_values


def test_only_sensitive_values_that_were_set_are_hidden() -> None:
    keys = {
        "word": "fish",
        "a.password": "sword${word}",
        "b.digestPw": "x",
        "c.secret": "${c.secret}!",
    }
    hidden = hidden_values(Configuration.parse([], {**keys, "dfs.replication": "2"}))
    assert hidden == {**keys, "a.password": "swordfish"}


@pytest.mark.parametrize("key", [name for name, key in KEYS.items() if key.is_secret])
def test_a_marked_secret_is_hidden_whatever_the_patterns_are(key: str) -> None:
    values = {key: "s3cret", f"{key}.ns1.nn1": "s3cret"}
    conf = Configuration.parse([], {**values, "hadoop.security.sensitive-config-keys": "^x$"})
    assert hidden_values(conf) == values
    assert "s3cret" not in str(conf.bad_value(key, "something else"))


def test_every_key_that_is_named_like_a_password_is_marked() -> None:
    named = [name for name in KEYS if re.search(r"(?i)(password|passwd|pw|\.secret)$", name)]
    assert [name for name in named if not KEYS[name].is_secret] == []


def test_the_hash_of_zookeepers_password_is_hidden() -> None:
    values = {"ha.zookeeper.acl": "digest:hdfs:aGFzaA==:rwcda"}
    assert hidden_values(Configuration.parse([], values)) == values


def test_a_secret_does_not_show_through_variables() -> None:
    values = {"ha.zookeeper.auth": "digest:u:${site.word}", "site.word": "w", "other": "o"}
    conf = Configuration.parse([], {**values, "copy": "${ha.zookeeper.auth}"})
    assert hidden_values(conf).keys() == {"ha.zookeeper.auth", "site.word", "copy"}
