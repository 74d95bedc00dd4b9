"""Core. Builds the edit ops that change erasure coding policies, and chooses the policy of a new
file (FSDirErasureCodingOp, ErasureCodingPolicyManager)."""

from __future__ import annotations

from collections.abc import Iterator

from hdfsd.base.errors import (
    FileNotFound,
    HadoopIllegalArgument,
    IllegalArgument,
    IOFault,
    NoErasureCodingPolicySet,
)
from hdfsd.base.twins import restated_in
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import EditOp, ErasureCodingPolicy
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import WRITE
from hdfsd.namenode.namespace.checks.resolve import Resolved, resolve
from hdfsd.namenode.namespace.mutate.requests import SHOULD_REPLICATE, NewFile, RequestInfo
from hdfsd.namenode.namespace.state import attributes
from hdfsd.namenode.namespace.state.tables.inode import DIRECTORY
from hdfsd.namenode.namespace.state.tables.retained import (
    EC_ENABLED,
    LAST_EC_POLICY_ID,
    EcPolicyRecord,
    ec_policy_name,
)
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.protocol.erasure.layout import UNITS_MAX
from hdfsd.protocol.erasure.policies import CODERS, REPLICATION, policy_text

_OPTIONS_BYTES_MAX = 16 << 10
"""The limit for the options of a schema, which every status of its files carries."""


def policies(ns: Namespace) -> Iterator[EcPolicyRecord]:
    """Returns all policies, sorted by name."""
    known = ns.retained.ec_policies
    return (known[name] for name in sorted(known))


def check_schema(schema: ErasureCodingPolicy) -> None:
    """Raises IllegalArgument for a schema that Hadoop's classes can't even represent."""
    if not (schema.codec and schema.data_units and schema.parity_units):
        raise IllegalArgument("A schema needs a codec, data units and parity units")
    if not schema.cell_size:
        raise IllegalArgument("cellSize must be positive")
    if schema.cell_size % 1024:
        raise IllegalArgument("cellSize must be 1024 aligned")


def add(ns: Namespace, request: RequestInfo, schema: ErasureCodingPolicy) -> list[EditOp]:
    """Returns the op that adds a disabled policy, or no op if its name is known. Raises
    HadoopIllegalArgument."""
    if problem := _problem_of(ns, schema):
        raise HadoopIllegalArgument(problem)
    known = ns.retained.ec_policies
    if ec_policy_name(schema) in known:
        return []
    if any(policy.policy_id == LAST_EC_POLICY_ID for policy in known.values()):
        raise HadoopIllegalArgument(
            "Adding erasure coding policy failed because the number of policies stored in the"
            f" system already reached the threshold, which is {LAST_EC_POLICY_ID}"
        )
    return [ops.AddErasureCodingPolicyOp(schema, request.client_id, request.call_id)]


def _problem_of(ns: Namespace, schema: ErasureCodingPolicy) -> str:
    units, cell_max = schema.data_units + schema.parity_units, ns.limits.ec_cell_bytes_max
    if not ns.limits.user_ec_policies_allowed:
        return "Addition of user defined erasure coding policy is disabled."
    if schema.codec not in CODERS:
        return f"Codec name {schema.codec} is not supported"
    if units > UNITS_MAX:
        return (
            f"Number of data and parity blocks in an EC group {units} should not exceed maximum"
            f" {UNITS_MAX}"
        )
    if schema.cell_size > cell_max:
        return f"Cell size {schema.cell_size} should not exceed maximum {cell_max} bytes"
    if sum(len(f"{key}={value}".encode()) for key, value in schema.options) > _OPTIONS_BYTES_MAX:
        return f"The options of a schema should not exceed {_OPTIONS_BYTES_MAX} bytes"
    return ""


def remove(ns: Namespace, request: RequestInfo, name: str) -> list[EditOp]:
    """Returns the op that marks a policy as removed. Its files and directories keep it."""
    if _policy(ns, name).schema is None:
        raise HadoopIllegalArgument(f"System erasure coding policy {name} cannot be removed")
    return [ops.RemoveErasureCodingPolicyOp(name, request.client_id, request.call_id)]


def enable(ns: Namespace, request: RequestInfo, name: str) -> list[EditOp]:
    """Returns the op that enables a policy. The default policy gets one too, so that it stays
    enabled when another one becomes the default."""
    if _policy(ns, name).state == EC_ENABLED:
        return []
    return [ops.EnableErasureCodingPolicyOp(name, request.client_id, request.call_id)]


def disable(ns: Namespace, request: RequestInfo, name: str) -> list[EditOp]:
    if ns.retained.ec_state(_policy(ns, name)) != EC_ENABLED:
        return []
    return [ops.DisableErasureCodingPolicyOp(name, request.client_id, request.call_id)]


def set_policy(ns: Namespace, request: RequestInfo, path: str, name: str) -> list[EditOp]:
    """Returns the op that gives a directory an enabled policy, or the one named `replication`."""
    policy = _enabled(ns, name)
    at = _directory(ns, request, path, "Attempt to set an erasure coding policy for a file")
    attribute = attributes.ec_xattr(REPLICATION if policy is None else policy.name)
    return [ops.SetXAttrOp(at.path, (attribute,), request.client_id, request.call_id)]


def unset_policy(ns: Namespace, request: RequestInfo, path: str) -> list[EditOp]:
    at = _directory(ns, request, path, "Cannot unset an erasure coding policy on a file")
    own = tuple(filter(attributes.is_ec_xattr, ns.xattrs.get(at.row, ())))
    if not own:
        raise NoErasureCodingPolicySet(f"No erasure coding policy explicitly set on {at.path}")
    return [ops.RemoveXAttrOp(at.path, own, request.client_id, request.call_id)]


@restated_in("creation::ec_policy_id")
def policy_of_new_file(ns: Namespace, new: NewFile, at: Resolved) -> int:
    """Returns the id of the policy that a new file names or inherits, or 0 if it is replicated. An
    inherited policy need not be enabled."""
    if new.flags & SHOULD_REPLICATE:
        return 0
    if new.ec_policy:
        policy = _enabled(ns, new.ec_policy)
    else:
        policy = ns.retained.ec_policies.get(attributes.ec_policy_name_above(ns, at.ancestor))
    if policy is None:
        return 0
    if not policy.has_groups:
        raise HadoopIllegalArgument(
            f"The erasure coding policy {policy.name} has more than {UNITS_MAX} units"
        )
    if new.block_size < (cell_bytes := policy.layout.cell_bytes):
        raise IOFault(
            f"Specified block size ({new.block_size}) is less than the cell size ({cell_bytes}) of"
            f" the erasure coding policy ({policy_text(policy.message(whole=True))})."
        )
    return policy.policy_id


def _enabled(ns: Namespace, name: str) -> EcPolicyRecord | None:
    """Returns an enabled policy, or None for `replication`. Raises HadoopIllegalArgument."""
    enabled = {policy.name: policy for policy in ns.retained.enabled_ec_policies()}
    if name not in enabled and name.lower() != REPLICATION:
        raise HadoopIllegalArgument(
            f"Policy '{name}' does not match any enabled erasure coding policies:"
            f" [{', '.join(enabled)}]. An erasure coding policy can be enabled by"
            " enableErasureCodingPolicy API."
        )
    return enabled.get(name)


def _directory(ns: Namespace, request: RequestInfo, path: str, refusal_of_files: str) -> Resolved:
    at = resolve(ns, request.who, path)
    if at.row < 0:
        raise FileNotFound(f"Path not found: {at.path}")
    permission.check(ns, request.who, at.row, WRITE)
    if ns.kinds[at.row] != DIRECTORY:
        raise IOFault(f"{refusal_of_files} {at.path}")
    return at


def _policy(ns: Namespace, name: str) -> EcPolicyRecord:
    found = ns.retained.ec_policies.get(name)
    if found is None:
        raise HadoopIllegalArgument(f"The policy name {name} does not exist")
    return found
