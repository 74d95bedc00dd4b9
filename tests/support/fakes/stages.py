"""Driver. Replaces single stages of an RPC dispatcher during a test."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hdfsd.protocol.rpc.policy import CallPolicy


def set_stages(policy: CallPolicy, **stages: Any) -> None:
    policy.stages = replace(policy.stages, **stages)
