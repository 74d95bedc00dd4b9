"""The table of the keys of HttpFS."""

from __future__ import annotations

from hdfsd.base.config.keys import HADOOP_KEYS, HTTPFS_KEYS, Effect


def test_rows_have_defaults_and_notes() -> None:
    assert HTTPFS_KEYS["httpfs.http.port"].default == "14000"
    noted = {name for name, key in HTTPFS_KEYS.items() if key.note}
    effects = {Effect.OBEYED, Effect.GUARD}
    assert noted == {name for name, key in HTTPFS_KEYS.items() if key.effect in effects}


def test_no_key_is_in_two_tables() -> None:
    assert not HTTPFS_KEYS.keys() & HADOOP_KEYS.keys()
