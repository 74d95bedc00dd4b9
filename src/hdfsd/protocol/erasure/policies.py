"""Core. Erasure coding policies in messages, and the cluster that they need.

Source: Hadoop's PBHelperClient.convertErasureCodingPolicy and ECTopologyVerifier.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from types import MappingProxyType

from hdfsd.protocol.erasure.layout import BUILT_IN, Layout
from hdfsd.protocol.wire.integers import int32
from hdfsd.protocol.wire.messages import hdfs

REPLICATION = "replication"
"""The name of the policy that makes the new files of a directory replicated again."""
CODERS: Mapping[str, str] = MappingProxyType(
    {"rs": "rs_native, rs_java", "rs-legacy": "rs-legacy_java", "xor": "xor_native, xor_java"}
)
"""The codecs, each with the coders that Hadoop's clients can be configured to use for it."""


def described(
    policy_id: int, layout: Layout, options: Iterable[tuple[str, str]] = ()
) -> hdfs.ErasureCodingPolicyProto:
    """Returns the message of a policy, with its name and schema."""
    schema = hdfs.ECSchemaProto(
        codecName=layout.codec,
        dataUnits=layout.data_units,
        parityUnits=layout.parity_units,
        options=[hdfs.ECSchemaOptionEntryProto(key=key, value=value) for key, value in options],
    )
    return hdfs.ErasureCodingPolicyProto(
        id=policy_id, name=layout.name, schema=schema, cellSize=layout.cell_bytes
    )


def completed(policy: hdfs.ErasureCodingPolicyProto) -> hdfs.ErasureCodingPolicyProto:
    """Adds the name and schema to a built-in policy, of which NameNodes send only the id."""
    if policy.id not in BUILT_IN or policy.name:
        return policy
    whole = described(policy.id, BUILT_IN[policy.id])
    whole.MergeFrom(policy)
    return whole


def policy_text(policy: hdfs.ErasureCodingPolicyProto) -> str:
    """Formats a complete policy like ErasureCodingPolicy.toString."""
    schema = policy.schema
    options = "".join(f", {option.key}={option.value}" for option in schema.options)
    return (
        f"ErasureCodingPolicy=[Name={policy.name}, Schema=[ECSchema=[Codec={schema.codecName},"
        f" numDataUnits={schema.dataUnits}, numParityUnits={schema.parityUnits}{options}]],"
        f" CellSize={policy.cellSize}, Id={int32(policy.id)}]"
    )


def verify_topology(
    policies: Mapping[str, Layout], datanodes: int, racks: int
) -> hdfs.ECTopologyVerifierResultProto:
    """Tells whether each unit of these policies can have its own DataNode, and whether their groups
    can survive the loss of a rack."""
    result = hdfs.ECTopologyVerifierResultProto
    if not policies:
        return result(isSupported=True, resultMessage="No erasure coding policy is given.")
    names, layouts = ", ".join(policies), policies.values()
    for what, present, needed in (
        ("DataNodes", datanodes, max(layout.units for layout in layouts)),
        ("racks", racks, max(-(-layout.units // layout.parity_units) for layout in layouts)),
    ):
        if present < needed:
            return result(
                isSupported=False,
                resultMessage=f"{needed} {what} are required for the erasure coding policies:"
                f" {names}. The number of {what} is only {present}.",
            )
    return result(
        isSupported=True, resultMessage=f"The cluster setup can support EC policies: {names}"
    )
