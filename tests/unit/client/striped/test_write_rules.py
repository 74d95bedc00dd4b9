"""The size of a written group, and the losses that its writer accepts."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import IllegalArgument
from hdfsd.client.striped import write_rules
from hdfsd.protocol.erasure.layout import Layout

LAYOUT = Layout("rs", 3, 2, 4096)


def test_a_full_group_has_whole_stripes_and_no_unit_longer_than_a_block() -> None:
    sizes = [write_rules.group_bytes_max(LAYOUT, size) for size in (4096, 8191, 8192)]
    assert sizes == [12288, 12288, 24576]


def test_a_checksum_must_not_span_cells() -> None:
    write_rules.check_chunks(LAYOUT, 4096)
    with pytest.raises(IllegalArgument, match=r"\(8192\) must divide the cell size of RS-3-2-4k"):
        write_rules.check_chunks(LAYOUT, 8192)


def test_only_whole_stripes_count_as_acknowledged() -> None:
    assert write_rules.acknowledged_bytes(LAYOUT, 30000, [12288, 8192, 8191]) == 12288
    assert write_rules.acknowledged_bytes(LAYOUT, 4096, [4096, 4096]) == 0


@pytest.mark.parametrize(("tolerated", "most"), [(-1, 2), (0, 0), (1, 1), (2, 2), (9, 2)])
def test_no_more_than_the_parity_count_is_ever_tolerated(tolerated: int, most: int) -> None:
    assert write_rules.refusal(LAYOUT, tolerated, dict.fromkeys(range(most), "gone")) is None
    error = write_rules.refusal(LAYOUT, tolerated, dict.fromkeys(range(most + 1), "gone"))
    assert f"failed blocks = {most + 1} > " in str(error)
    assert f" = {most} (unit 0: gone" in str(error)


def test_the_warning_names_the_risk_when_no_parity_is_spare() -> None:
    assert write_rules.warning(LAYOUT, {4: "gone"}) == "failed to write 1 blocks (unit 4: gone)."
    assert "high risk of losing data" in write_rules.warning(LAYOUT, {0: "a", 4: "b"})
