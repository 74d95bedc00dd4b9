"""Adapter. Writes the edits of a history into BookKeeper, with one ledger for each segment."""

from __future__ import annotations

from pathlib import Path

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.storage.name_version import read_version
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.io.site import configuration_of, is_local_host
from hdfsd.namenode.edits.shared_journal import open_journal
from tests.support.aged.history import History


async def write_ledgers(history: History, cluster: Path) -> None:
    """Replaces the journal of a stopped local cluster."""
    conf, _ = configuration_of(["--config", f"{cluster}/conf/nn1"])
    settings, ports = NameNodeSettings.from_configuration(conf, is_local_host), RealPorts()
    info = read_version(ports.disk, f"{cluster}/data/nn1/current")
    journal = open_journal(settings, info, ports, ports.user)
    try:
        await journal.format(info, force=True)
        await journal.recover()
        for first, last, edits in history.segments():
            await journal.start_segment(first)
            await journal.write(first, last - first + 1, edits)
            await journal.finalize_segment(first, last)
    finally:
        await journal.close()
