"""Core. Draws zero and negative values for numeric keys, as sites write them."""

from __future__ import annotations

from collections.abc import Collection

from hdfsd.base.config.keys import KEYS, OWN_KEYS
from hdfsd.base.config.numbers import Meaning
from simulator.ports.randomness import SimDice

FIRST_SEED = 100_000
"""Lower seeds draw no such values, so that those which find planted bugs keep doing so."""
SEED_CHANCE = 0.3
KEY_CHANCE = 0.3
_LIFTED = (Meaning.UNLIMITED, Meaning.OFF, Meaning.NEVER)
_NEEDED = (
    "timeout",
    "dfs.datanode.directoryscan.interval",
    "dfs.namenode.retrycache.expirytime.millis",
    "dfs.ha.log-roll.period",
    "dfs.datanode.scan.period.hours",
    "dfs.block.scanner.volume.bytes.per.second",
)
"""Parts of the names of keys that must stay on, because the checks expect a recovery through them.
The same holds for hdfsd's own keys."""


def harmless_values(name: str) -> list[str]:
    """Returns the values that are not positive, and with which a cluster keeps all its promises."""
    key = KEYS[name]
    is_needed = name in OWN_KEYS or any(part in name for part in _NEEDED)
    harmless = (Meaning.DEFAULT,) if is_needed else (Meaning.DEFAULT, *_LIFTED)
    meanings = {"0": key.zero, "-1": key.negative, "-1000": key.negative}
    return [text for text, meaning in meanings.items() if meaning in harmless]


def unusual_numbers(taken: Collection[str], seed: int, dice: SimDice) -> dict[str, str]:
    """Draws such values in some seeds, for keys that the seed has not set already."""
    if seed < FIRST_SEED or not dice.chance(SEED_CHANCE):
        return {}
    drawn = {}
    for name in KEYS:
        if name not in taken and (values := harmless_values(name)):
            # Each key has its own dice, so a new key does not change the values of the others.
            own = dice.fork(name)
            if own.chance(KEY_CHANCE):
                drawn[name] = own.pick(values)
    return drawn
