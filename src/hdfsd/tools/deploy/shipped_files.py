"""Adapter. Reads the units and monitoring files that every installation contains."""

from __future__ import annotations

from pathlib import Path

SHARE = Path(__file__).with_name("share")
CHECKOUT = Path(__file__).parents[4]
MONITORING = ("alerts.yml", "grafana-dashboard.json")


def shipped_text(name: str) -> str:
    """Returns a file of SHARE. The build of a wheel copies the monitoring files there, so an
    editable installation reads them from its checkout."""
    path = SHARE / name
    if name in MONITORING and not path.exists():
        path = CHECKOUT / "monitoring" / name
    return path.read_text(encoding="utf-8")
