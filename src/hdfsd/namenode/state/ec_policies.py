"""Driver. The erasure coding policies of a NameNode, for its calls and metrics."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.erasure.layout import Layout
from hdfsd.protocol.erasure.policies import verify_topology
from hdfsd.protocol.wire.messages import hdfs


def enabled(state: NameNodeState) -> dict[str, Layout]:
    return {policy.name: policy.layout for policy in state.namespace.retained.enabled_ec_policies()}


def used(state: NameNodeState) -> dict[str, Layout]:
    """Returns the policies that a directory or a block group has, even if they are disabled."""
    names = {layout.name for layout in +state.blocks.blocks.group_counts}
    names.update(state.namespace.directory_ec_policies.values())
    policies = state.namespace.retained.ec_policies
    return {name: policies[name].layout for name in sorted(names & policies.keys())}


def verdict(
    state: NameNodeState, layouts: Mapping[str, Layout]
) -> hdfs.ECTopologyVerifierResultProto:
    """Returns whether the cluster has enough DataNodes and racks for these policies."""
    datanodes = state.blocks.datanodes
    racks = len({node.location for node in datanodes.live()})
    return verify_topology(layouts, len(datanodes.nodes()), racks)
