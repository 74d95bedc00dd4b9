from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.token_sources import TokenSources
from hdfsd.base.ids import Address


def test_a_nameservice_without_addresses_is_left_out_and_tokens_are_not_shown() -> None:
    keys = {
        "fs.defaultFS": "hdfs://one",
        "dfs.nameservices": "one,broken",
        "dfs.namenode.rpc-address.one": "host:1",
        "dfs.ha.namenodes.broken": "a,b",
        "hadoop.token.files": "/a, /b",
        "hadoop.tokens": "secret",
    }
    sources = TokenSources.from_configuration(Configuration.parse([], keys))
    assert sources == TokenSources(
        files=("/a", "/b"),
        texts=("secret",),
        nameservices=((Address("host", 1), "one"),),
        default_authority="one",
    )
    assert "secret" not in repr(sources)
