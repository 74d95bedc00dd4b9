"""The assertions that hold for every cause of an outage."""

from __future__ import annotations

from collections.abc import Sequence

from tests.interop.outages.causes import Cause, trial
from tests.interop.outages.init_site import InitSite


def assert_no_call_fails(site: InitSite, cause: Cause, clients: Sequence[str]) -> int:
    """Returns the number of failovers during the fault."""
    result = trial(site, cause, clients, pace=2)
    logs = "".join(site.processes[client].end_of_log() for client in clients)
    assert result.problems == []
    for seen in filter(None, (result.fault, result.repair)):
        failed = {client: seen.rows[client] for client in clients if seen.failed_calls(client)}
        assert not failed, f"{failed}{logs}"
    if cause.disks:
        rows = result.fault.rows
        is_over = all(row.is_over for own in rows.values() for row in own.values())
        assert is_over, f"a call has waited for the repair: {rows}{logs}"
    return len(result.fault.takeovers_s)
