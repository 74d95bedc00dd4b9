from __future__ import annotations

from hdfsd.config.configuration import Configuration
from hdfsd.web.server.hidden_values import hidden_values


def test_only_sensitive_values_that_were_set_are_hidden() -> None:
    keys = {
        "word": "fish",
        "a.password": "sword${word}",
        "b.digestPw": "x",
        "c.secret": "${c.secret}!",
    }
    hidden = hidden_values(Configuration.parse([], {**keys, "dfs.replication": "2"}))
    assert hidden == {"a.password": "swordfish", "b.digestPw": "x", "c.secret": "${c.secret}!"}
