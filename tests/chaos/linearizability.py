"""Adapter. Runs Porcupine on a history. porcupine/model.go defines what is legal."""

from __future__ import annotations

import json
import os
import subprocess
from collections.abc import Iterable
from dataclasses import asdict
from pathlib import Path

from tests.chaos.java_clients import REGISTER_CALLS, Call
from tests.conftest import missing
from tests.interop.hadoop import ROOT

PORCUPINE = Path(os.environ.get("HDFSD_PORCUPINE") or ROOT / ".hadoop/porcupine")


def need_porcupine() -> None:
    if not PORCUPINE.exists():
        missing("no Porcupine: make interop-setup builds it")


def violations(calls: Iterable[Call], pages: Path, timeout_s: float = 120) -> list[str]:
    """Returns a line for each register that is illegal, or undecided after the time-out."""
    history = "\n".join(json.dumps(asdict(call)) for call in calls if call.kind in REGISTER_CALLS)
    command = [PORCUPINE, f"-timeout={timeout_s}s", f"-pages={pages}"]
    done = subprocess.run(command, input=history, capture_output=True, text=True, check=False)
    if done.returncode == 0:
        return []
    return (done.stdout + done.stderr).splitlines() or [f"Porcupine ended with {done.returncode}"]
