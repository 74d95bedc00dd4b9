"""Every line that systemd's journal sees has the priority of its event."""

from __future__ import annotations

import pytest

from hdfsd.io.process.logs import with_priority


@pytest.mark.parametrize(("level", "mark"), [(5, 7), (10, 7), (20, 6), (30, 4), (40, 3), (50, 2)])
def test_each_line_is_marked(level: int, mark: int) -> None:
    assert with_priority("a\0\n\n<0>", level) == f"<{mark}>a\\x00\n<{mark}>\n<{mark}><0>"


@pytest.mark.parametrize("code", [0x41, 0x1F600, 0xDC80])
def test_the_journal_never_has_to_split_a_line(code: int) -> None:
    text = chr(code) * 100_000
    lines = with_priority(text, 20).split("\n")
    assert all(len(line.encode(errors="backslashreplace")) < 48 << 10 for line in lines)
    assert "".join(line[3:] for line in lines) == text
