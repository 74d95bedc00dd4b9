"""Driver. Damages a file on a simulated disk in one of the ways that real disks do."""

from __future__ import annotations

from hdfsd.journal.editlog.frames import FrameScanner
from hdfsd.journal.editlog.segment import PADDING
from simulator.ports.disk import Platter
from simulator.ports.file_pages import SECTOR_BYTES
from simulator.ports.randomness import SimDice


def damage_file(platter: Platter, path: str, dice: SimDice) -> None:
    """Flips a bit, fills a sector with zeros, or makes a sector unreadable."""
    file = platter.file(path)
    if not (content := file.data.rstrip(PADDING)):
        return
    offset = dice.below(len(content))
    sector, kind = offset // SECTOR_BYTES, dice.pick(("flip", "flip", "zeros", "EIO"))
    platter.loop.note(f"damage on {platter.name}: {kind} in {path} at {offset}")
    if kind == "flip":
        file.overwrite(offset, bytes([content[offset] ^ 1 << dice.below(8)]))
    elif kind == "zeros":
        file.overwrite(sector * SECTOR_BYTES, bytes(SECTOR_BYTES))
    else:
        file.bad_sectors.add(sector)


def lose_synced_bytes(platter: Platter, path: str, dice: SimDice) -> None:
    """Shortens or removes a file of a machine without power, as a file system's repair may."""
    content = platter.file(path).data.rstrip(PADDING)
    if not content or dice.chance(0.4):
        platter.loop.note(f"damage on {platter.name}: {path} is missing")
        platter.lose(path)
        return
    size_bytes = dice.below(len(content))
    if dice.chance(0.3):
        size_bytes -= size_bytes % SECTOR_BYTES
    elif dice.chance(0.3):
        scanner = FrameScanner(path)
        scanner.feed(bytes(content[:size_bytes]))
        size_bytes = scanner.end_offset  # A segment then ends with a whole op.
    platter.loop.note(f"damage on {platter.name}: {path} is shortened to {size_bytes} bytes")
    platter.shorten(path, size_bytes)
