"""Progress with any healthy majority (Q7), and planted bugs that wait for the third JournalNode."""

from __future__ import annotations

import pytest

from hdfsd.base.deadlines import TICK_MS
from hdfsd.journal.node.journal import HostedJournal
from hdfsd.journal.quorum import channel, reader, takeover_machine
from hdfsd.journal.quorum.channel_parts.requests import Repeatable
from hdfsd.journal.quorum.writer import QuorumWriter
from hdfsd.protocol.rpc.calling.client import ClientLimits
from simulator.worlds.majority_seeds import run_seed
from tests.sim import planted
from tests.sim.bug_search import FindBug

pytestmark = pytest.mark.sim


def take_a_refusal_as_final(patch: pytest.MonkeyPatch) -> None:
    """A journal that has failed is not asked again while another one is silent."""
    patch.setattr(Repeatable, "repeat", lambda *_: ((), TICK_MS))


def write_on_without_the_returned_journal(patch: pytest.MonkeyPatch) -> None:
    """A write waits for a silent journal, although one that has missed it is back."""
    patch.setattr(QuorumWriter, "_usable_in_new_epoch", lambda *_: set())


def keep_a_stalled_epoch(patch: pytest.MonkeyPatch) -> None:
    """A takeover waits for a silent journal, although a new epoch would not need it."""
    patch.setattr(takeover_machine, "STALL_MS", 600_000)


def fetch_from_a_silent_source(patch: pytest.MonkeyPatch) -> None:
    """A journal lets the next epoch wait while it fetches a segment from a silent one."""
    patch.setattr(HostedJournal, "_has_later_writer", lambda *_: False)


def wait_on_a_dead_connection(patch: pytest.MonkeyPatch) -> None:
    """A request that a restarted machine has lost is noticed only by its time-out."""
    patch.setattr(channel, "LIMITS", ClientLimits())


def read_from_a_silent_journal(patch: pytest.MonkeyPatch) -> None:
    """A reader waits for the whole time-out on one copy of a segment, although there are others."""
    patch.setattr(reader, "FIRST_TIMEOUT_MS", 600_000)


@pytest.mark.parametrize(
    "plant",
    [
        take_a_refusal_as_final,
        write_on_without_the_returned_journal,
        keep_a_stalled_epoch,
        fetch_from_a_silent_source,
        wait_on_a_dead_connection,
        read_from_a_silent_journal,
    ],
    ids=lambda plant: plant.__name__,
)
def test_a_planted_bug_is_found(find_bug: FindBug, plant: planted.Plant) -> None:
    find_bug(plant, run_seed, range(5000), "liveness: Q7")
