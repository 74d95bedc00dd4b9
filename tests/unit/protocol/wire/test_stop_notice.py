from __future__ import annotations

from hdfsd.protocol.wire.stop_notice import STOP_NOTICE


def test_the_text_stays_the_same_for_daemons_of_other_versions() -> None:
    assert STOP_NOTICE == "DataNode is stopping"
