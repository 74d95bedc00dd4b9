"""Settings that a JournalNode reads from the configuration."""

from __future__ import annotations

from hdfsd.base.config.settings.journalnode import JournalNodeSettings
from hdfsd.base.ids import Address
from tests.support.ha_settings import nowhere, parse


def test_a_journalnode() -> None:
    settings = JournalNodeSettings.from_configuration(
        parse(
            {
                "dfs.journalnode.rpc-address": "j2:8485",
                "dfs.journalnode.edits.dir": "/jn",
                "dfs.journalnode.edits.dir.other": "/elsewhere",
                "dfs.nameservices": "ns,other",
                "dfs.ha.namenodes.other": "a",
            }
        )
    )
    assert settings.edits_dir_of("ns") == "/jn"
    assert settings.edits_dir_of("other") == "/elsewhere"
    assert settings.http == Address("0.0.0.0", 8480)
    assert settings.edit_cache_bytes is None
    assert settings.directory_mode == 0o700
    assert settings.peers_of("ns", "j2".__eq__) == (Address("j1", 8485), Address("j3", 8485))
    assert settings.peers_of("unknown", nowhere) == ()
