"""Adapter. The clusters that this process uses, for the plugin's report of a failed test."""

from __future__ import annotations

from pathlib import Path
from weakref import WeakKeyDictionary

RUNNING: WeakKeyDictionary[object, Path] = WeakKeyDictionary()
"""The directory of each cluster between its start and its stop."""
