"""Adapter. Reads the topology table, and runs the topology script."""

from __future__ import annotations

import errno
import logging
import os
import selectors
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import lru_cache, partial

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import is_accepted
from hdfsd.base.errors import ConfigError
from hdfsd.base.texts import plain_text
from hdfsd.io.daemon_threads import in_daemon_thread
from hdfsd.io.small_files import read_small
from hdfsd.namenode.blocks.topology.sources import (
    RackSource,
    ScriptFailed,
    doubt_about,
    is_host,
    parse_output,
    parse_table,
)

log = logging.getLogger(__name__)

MAPPING_KEY = "net.topology.node.switch.mapping.impl"
SCRIPT_KEY = "net.topology.script.file.name"
TABLE_KEY = "net.topology.table.file.name"
TIMEOUT_KEY = "hdfsd.topology.script.timeout"
COUNT_KEY = "net.topology.script.number.args"
TABLE_MAPPING = "org.apache.hadoop.net.TableMapping"
SCRIPT_MAPPING = "org.apache.hadoop.net.ScriptBasedMapping"
DOUBTS_SHOWN = 10
OUTPUT_BYTES_MAX = 1 << 20
HOSTS_MAX = 1_000
"""The most arguments of one run, so that they fit into a command line and their racks into the
output."""
ERRORS_SHOWN = 300
"""The number of bytes at the end of the script's standard error that a message quotes."""


def read_rack_source(conf: Configuration) -> RackSource:
    """Returns the configured table or script. Raises ConfigError."""
    mapping = None if is_accepted(conf, MAPPING_KEY) else conf.get(MAPPING_KEY) or SCRIPT_MAPPING
    script, table = (
        None if is_accepted(conf, key) else conf.get_path(key) for key in (SCRIPT_KEY, TABLE_KEY)
    )
    if mapping == TABLE_MAPPING:
        if script:
            log.warning("%s has no effect, because %s=%s", SCRIPT_KEY, MAPPING_KEY, mapping)
        if not table and not is_accepted(conf, TABLE_KEY):
            log.warning("all DataNodes are in one rack, because %s is not set", TABLE_KEY)
        return _table_source(table) if table else RackSource()
    if mapping not in (None, SCRIPT_MAPPING):
        raise conf.bad_value(MAPPING_KEY, f"{SCRIPT_MAPPING} or {TABLE_MAPPING}")
    if mapping and table:
        log.warning("%s has no effect without %s=%s", TABLE_KEY, MAPPING_KEY, TABLE_MAPPING)
    if not mapping or not script:
        return RackSource()
    return RackSource(
        script=RackScript(script, conf.value(TIMEOUT_KEY)).racks_of,
        hosts_max=min(conf.value(COUNT_KEY), HOSTS_MAX),
        rejects_unresolved=conf.value("dfs.namenode.reject-unresolved-dn-topology-mapping"),
    )


def _table_source(path: str) -> RackSource:
    found: list[str] = []
    table = read_table(path, found.append)
    doubts = [f"{TABLE_KEY}={path}: {doubt}" for doubt in found[:DOUBTS_SHOWN]]
    for doubt in doubts:
        log.warning("%s", doubt)
    return RackSource(table, doubts=doubts)


@lru_cache(maxsize=1024)
def _check_printed(script: str, rack: str) -> None:
    """Warns once of a doubtful rack in the output of a script."""
    if doubt := doubt_about(rack):
        log.warning("%s=%s: %s", SCRIPT_KEY, script, doubt)


def read_table(path: str, doubt: Callable[[str], None] = lambda _: None) -> dict[str, str]:
    """Returns the rack of each host in a table. Raises ConfigError."""
    try:
        return parse_table(plain_text(read_small(path), "replace"), doubt)
    except OSError as error:
        raise ConfigError(f"{TABLE_KEY}={path}: {error.strerror}") from error
    except ValueError as error:
        raise ConfigError(f"{TABLE_KEY}={path}: {error}") from error


@dataclass(frozen=True, slots=True)
class RackScript:
    """The operator's program that prints one rack for each of its arguments."""

    path: str
    timeout_ms: int

    async def racks_of(self, hosts: Sequence[str]) -> list[str]:
        """Runs the script from a thread, because starting a process can block. Raises
        ScriptFailed."""
        try:
            for host in hosts:
                if not is_host(host):
                    raise ScriptFailed(f"was not run, because {host!r} is not a host")
            racks = parse_output(await in_daemon_thread(partial(self._run, hosts)), len(hosts))
        except OSError as error:
            raise ScriptFailed(f"{SCRIPT_KEY}={self.path} can't be run: {error.strerror}") from None
        except ScriptFailed as error:
            raise type(error)(f"{SCRIPT_KEY}={self.path} {error}") from None
        for rack in racks:
            _check_printed(self.path, rack)
        return racks

    def _run(self, hosts: Sequence[str]) -> bytes:
        deadline_s = time.monotonic() + self.timeout_ms / 1000
        with self._start(hosts) as process:
            try:
                output, errors = _read(process, deadline_s)
                process.wait(max(0, deadline_s - time.monotonic()))
            except TimeoutError, subprocess.TimeoutExpired:
                raise ScriptFailed(
                    f"was killed after {self.timeout_ms} ms ({TIMEOUT_KEY})"
                ) from None
            finally:
                if process.returncode is None:
                    with suppress(ProcessLookupError):
                        os.killpg(process.pid, signal.SIGKILL)
        if process.returncode:
            reason = f": {errors.decode(errors='replace').strip()!r}" if errors.strip() else ""
            raise ScriptFailed(f"ended with code {process.returncode}{reason}")
        return output

    def _start(self, hosts: Sequence[str]) -> subprocess.Popen[bytes]:
        def start(words: list[str]) -> subprocess.Popen[bytes]:
            return subprocess.Popen(
                words,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.PIPE,
                start_new_session=True,
            )

        try:
            return start([self.path, *hosts])
        except OSError as error:
            if error.errno != errno.ENOEXEC:
                raise
        # Java also runs a script without a `#!` line. The hosts remain separate arguments.
        return start(["/bin/sh", "--", self.path, *hosts])


def _read(process: subprocess.Popen[bytes], deadline_s: float) -> tuple[bytes, bytes]:
    """Returns the output and the end of the errors. Raises TimeoutError or ScriptFailed."""
    assert process.stdout is not None
    assert process.stderr is not None
    output, errors = bytearray(), bytearray()
    with selectors.DefaultSelector() as selector:
        selector.register(process.stdout, selectors.EVENT_READ, output)
        selector.register(process.stderr, selectors.EVENT_READ, errors)
        while selector.get_map():
            if (left_s := deadline_s - time.monotonic()) <= 0:
                raise TimeoutError
            for ready, _ in selector.select(left_s):
                if chunk := os.read(ready.fd, 1 << 16):
                    ready.data.extend(chunk)
                else:
                    selector.unregister(ready.fileobj)
            del errors[:-ERRORS_SHOWN]
            if len(output) > OUTPUT_BYTES_MAX:
                raise ScriptFailed(f"printed more than {OUTPUT_BYTES_MAX >> 20} MiB")
    return bytes(output), bytes(errors)
