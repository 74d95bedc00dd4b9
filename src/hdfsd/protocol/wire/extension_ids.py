"""Data. Requests that hdfsd's daemons send each other through GenericRefreshProtocol.

It is the only Hadoop protocol that takes an identifier and returns a text. Hadoop's daemons reject
these identifiers as unknown, and receive no further requests.
"""

from __future__ import annotations

EXPLAIN = "hdfsd.failover.explain"
"""Asks a failover controller for its state and its recent failovers, as JSON."""
HAND_OVER = "hdfsd.failover.hand-over"
"""Asks a failover controller to step down if its machine loses many packets. The reply is JSON, in
which `out_ms` says how long it stays out of the election."""
CATCH_UP = "hdfsd.namenode.catch-up"
"""Asks a NameNode to read the journal to its end now. The reply is the last transaction applied."""
FITNESS = "hdfsd.namenode.fitness"
"""Asks a standby why it could not serve at once. The reply is empty if it could."""
JOURNAL_MEMBERS = "hdfsd.journal.members"
"""Asks a NameNode for its HA state, or to change the JournalNodes. The arguments are `state`, or a
command of `hdfsd journal` with its addresses. The reply to a command is the membership as JSON."""
COPY_ON_TRUNCATE = "hdfsd.namenode.copy-on-truncate"
"""Asks a NameNode whether truncations copy their block; with the argument `begin`, they do from now
on. If so, the active NameNode replies with the `appends_end` of a backup. Other replies are 0."""
COVERAGE = (
    f"only hdfsd's own identifiers: {EXPLAIN} and {HAND_OVER} to a controller, {CATCH_UP},"
    f" {FITNESS}, {COPY_ON_TRUNCATE} and {JOURNAL_MEMBERS} to a NameNode"
)
"""The note about this protocol in docs/reference/coverage.md."""
UNKNOWN_EXTENSION = 255
"""The exit status for an identifier that the daemon does not know."""
