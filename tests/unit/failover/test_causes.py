"""The causes of a failover, as the answers during fencing show them."""

from __future__ import annotations

import pytest

from hdfsd.failover.causes import FormerController, cause_of

DEAD = "the process of nn1 was dead (killed, crashed or stopped)"
REFUSED, LATE = "host1:8020: Connection refused", "no answer in 5000 ms"
SILENT = FormerController()
GONE = FormerController(error="host1:8019: Connection refused")


@pytest.mark.parametrize(
    ("refusal", "controller", "cause"),
    [
        (REFUSED, SILENT, DEAD),
        (REFUSED, GONE, DEAD),
        ("host1:8020: [Errno 104] Connection reset by peer", SILENT, DEAD),
        (None, FormerController("SERVICE_NOT_RESPONDING", "it closed the connection"), DEAD),
        (
            LATE,
            FormerController("SERVICE_NOT_RESPONDING", "it is frozen", is_mute=True),
            "nn1 stopped answering (it is frozen)",
        ),
        (None, FormerController("SERVICE_UNHEALTHY", "no space"), "nn1 was unhealthy (no space)"),
        ("no connection in 200 ms", SILENT, "the machine of nn1 was down or unreachable"),
        (
            None,
            GONE,
            "the process of the failover controller of nn1 was dead (killed, crashed or stopped)",
        ),
        (None, FormerController("SERVICE_HEALTHY", "it answers that it is healthy"), ""),
        (LATE, SILENT, ""),
    ],
)
def test_the_cause(refusal: str | None, controller: FormerController, cause: str) -> None:
    assert cause_of("nn1", refusal, controller) == cause
