"""Topology tables and real scripts."""

from __future__ import annotations

import asyncio
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.namenode.rack_files import (
    COUNT_KEY,
    MAPPING_KEY,
    SCRIPT_KEY,
    TABLE_KEY,
    TABLE_MAPPING,
    RackScript,
    read_rack_source,
)
from hdfsd.namenode.blocks.topology.sources import RackSource, ScriptFailed

TABLE = "# Köln\nnode1 /räck\n"


def source(keys: dict[str, str]) -> RackSource:
    return read_rack_source(Configuration.parse([], keys))


def script(directory: Path, text: str, timeout_ms: int = 60_000) -> RackScript:
    path = directory / "my racks;.sh"
    path.write_text(text)
    path.chmod(0o755)
    return RackScript(str(path), timeout_ms)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_table_in_an_encoding_of_unicode(tmp_path: Path, encoding: str) -> None:
    (tmp_path / "t").write_text(TABLE, encoding)
    found = source({MAPPING_KEY: TABLE_MAPPING, TABLE_KEY: f"{tmp_path}/t"})
    assert found.table == {"node1": "/räck"}


def test_a_table_that_is_missing_or_in_another_encoding(tmp_path: Path) -> None:
    keys = {MAPPING_KEY: TABLE_MAPPING, TABLE_KEY: f"{tmp_path}/t"}
    with pytest.raises(ConfigError, match=f"{TABLE_KEY}=.*: No such file"):
        source(keys)
    (tmp_path / "t").write_text(TABLE, "latin-1")
    with pytest.raises(ConfigError, match="line 2: the text is not UTF-8"):
        source(keys)


def test_the_class_decides_between_table_and_script(caplog: pytest.LogCaptureFixture) -> None:
    found = source({TABLE_KEY: "/missing", SCRIPT_KEY: "/racks", COUNT_KEY: "7"})
    assert (found.table, found.hosts_max, found.script is None) == ({}, 7, False)
    assert f"{TABLE_KEY} has no effect without" in caplog.text
    with pytest.raises(ConfigError, match=COUNT_KEY):
        source({SCRIPT_KEY: "/racks", COUNT_KEY: "0"})


@pytest.mark.parametrize("key", [SCRIPT_KEY, MAPPING_KEY])
def test_a_key_that_is_accepted_as_unprotected_stays_off(key: str) -> None:
    assert source({SCRIPT_KEY: "/racks", "hdfsd.unprotected.accepted": key}) == RackSource()


@pytest.mark.parametrize("first_line", ["#!/bin/sh\n", ""])
def test_hosts_are_arguments_and_errors_are_no_racks(tmp_path: Path, first_line: str) -> None:
    racks = script(tmp_path, first_line + 'echo warning >&2; for h; do echo "/of-$h"; done')
    assert asyncio.run(racks.racks_of(["10.0.0.1", "::1"])) == ["/of-10.0.0.1", "/of-::1"]


@pytest.mark.parametrize("host", ["-rf", "--help", "a b", "$(id)", ""])
def test_a_name_that_is_no_host_never_reaches_the_script(tmp_path: Path, host: str) -> None:
    racks = script(tmp_path, f"touch {tmp_path}/ran; echo /r1")
    with pytest.raises(ScriptFailed, match="is not a host"):
        asyncio.run(racks.racks_of([host]))
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize(
    ("text", "timeout_ms", "error"),
    [
        ("echo no data >&2; exit 3", 60_000, "ended with code 3: 'no data'"),
        ("true", 60_000, "printed 0 rack.s. for 1 host"),
        ("yes /r1", 60_000, "printed more than 1 MiB"),
        ("sleep 600", 50, "was killed after 50 ms"),
        ("exec >&- 2>&-; sleep 600", 50, "was killed after 50 ms"),
        ("#!/missing/python\n", 60_000, "can't be run: No such file"),
    ],
)
def test_a_failing_script(tmp_path: Path, text: str, timeout_ms: int, error: str) -> None:
    with pytest.raises(ScriptFailed, match=f"^{SCRIPT_KEY}=.* {error}"):
        asyncio.run(script(tmp_path, text, timeout_ms).racks_of(["10.0.0.1"]))
