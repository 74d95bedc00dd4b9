"""Core. The texts with which the balancer and the mover show plans, progress and times."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.java.formats import bytes_text
from hdfsd.base.java.numbers import java_double
from hdfsd.base.units import rough_duration
from hdfsd.tools.balancing.usage_plan import Forecast

HEADER = (
    "Time Stamp               Iteration#  Bytes Already Moved  Bytes Left To Move"
    "  Bytes Being Moved  NameNode"
)


def iteration_row(
    date: str, number: int, sizes: tuple[int, int, int], blocks: int, uri: str
) -> str:
    """Formats a row below HEADER. As in Hadoop 3.4, the number of moved blocks has no title."""
    moved, left, moving = map(bytes_text, sizes)
    return f"{date:<24} {number:>10}  {moved:>19}  {left:>18}  {moving:>17}  {blocks:>17}  {uri}"


def took_text(time_ms: int) -> str:
    """Formats a duration as the last line of Hadoop's balancer does."""
    units = ((3_600_000, "hours"), (60_000, "minutes"), (1_000, "seconds"))
    unit_ms, name = next((unit for unit in units if time_ms >= unit[0]), (1, "milliseconds"))
    return f"{java_double(time_ms / unit_ms)} {name}"


def mover_took_text(time_ms: int) -> str:
    """Formats a duration like `1hrs, 2mins, 3sec` (StringUtils.formatTime)."""
    hours, minutes, seconds = time_ms // 3_600_000, time_ms // 60_000 % 60, time_ms // 1000 % 60
    return (
        (f"{hours}hrs, " if hours else "")
        + (f"{minutes}mins, " if minutes else "")
        + f"{seconds}sec"
    )


def progress_line(moved_bytes: int, left_bytes: int, elapsed_ms: int) -> str:
    total = moved_bytes + left_bytes
    done = f"Moved {bytes_text(moved_bytes)} of {bytes_text(total)}"
    if not moved_bytes or not elapsed_ms:
        return f"{done}; the time left is not known yet"
    rate, left_ms = moved_bytes * 1000 // elapsed_ms, left_bytes * elapsed_ms // moved_bytes
    return (
        f"{done} ({100 * moved_bytes // total}%) at {bytes_text(rate)}/s;"
        f" about {rough_duration(left_ms)} left"
    )


def plan_caveat(block_bytes_min: int) -> str:
    """Names the blocks that a plan counts although they stay, as it knows only the usage."""
    small = f"blocks below {bytes_text(block_bytes_min)}, " if block_bytes_min > 1 else ""
    return (
        f"Less may move: the plan also counts {small}open blocks and pinned replicas, which stay."
    )


def plan_lines(forecast: Forecast, bytes_per_s: int) -> Iterator[str]:
    for one in forecast.transfers:
        source, target = (
            f"{group} ({group.percent:.1f}% to {forecast.percent_after[group]:.1f}%)"
            for group in (one.source, one.target)
        )
        yield f"{bytes_text(one.size_bytes):>12} from {source} to {target}"
    total = f"Would move {bytes_text(forecast.size_bytes)}"
    if bytes_per_s > 0:
        time_text = rough_duration(forecast.serial_bytes * 1000 // bytes_per_s)
        total += f" in about {time_text}, at {bytes_text(bytes_per_s)}/s for each DataNode"
    yield f"{total}. Nothing was moved."
