"""The errors of Hadoop's JournalNodes and of ours get their kinds."""

import pytest

from hdfsd.base.errors import IOFault
from hdfsd.journal.rules.failures import Refusal, failure_of, refusers


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("Proposed epoch 2 <= last promise 3 ; journal id: ns", Refusal.EPOCH_SPENT),
        ("the writer knows an outdated set of JournalNodes, or", Refusal.OUTDATED_MEMBERS),
        ("Image transfer servlet at http://jn:8480/getJournal?jid=ns failed", Refusal.FETCH_FAILED),
        ("No space left on device", Refusal.OTHER),
    ],
)
def test_only_a_reply_is_a_refusal(text: str, kind: Refusal) -> None:
    errors = {"refusing": IOFault(text), "unreachable": OSError(text), "cancelled": None}
    reasons = {name: failure_of(error) for name, error in errors.items()}
    assert list(reasons.values()) == [str(IOFault(text)), text, "cancelled"]
    assert refusers(reasons, kind) == ["refusing"]
    assert refusers(reasons, *set(Refusal) - {kind}) == []
