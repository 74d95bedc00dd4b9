"""Driver. The erasure coding policies of a NameNode, for its metrics."""

from __future__ import annotations

from collections.abc import Iterable

from hdfsd.erasure.policies import verify_topology
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.wire.messages import hdfs


def enabled(state: NameNodeState) -> list[str]:
    return [policy.name for policy in state.namespace.retained.enabled_ec_policies()]


def used(state: NameNodeState) -> list[str]:
    """Returns the policies that a directory or a block group has, even if they are disabled."""
    names = {layout.name for layout in +state.blocks.blocks.group_counts}
    names.update(state.namespace.directory_ec_policies.values())
    return sorted(names & state.namespace.retained.ec_policies.keys())


def verdict(state: NameNodeState, names: Iterable[str]) -> hdfs.ECTopologyVerifierResultProto:
    """Returns whether the cluster has enough DataNodes and racks for these policies."""
    policies, datanodes = state.namespace.retained.ec_policies, state.blocks.datanodes
    racks = len({node.location for node in datanodes.live()})
    layouts = {name: policies[name].layout for name in names}
    return verify_topology(layouts, len(datanodes.nodes()), racks)
