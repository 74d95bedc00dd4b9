"""Core. Records that belong to the namespace, but not to an inode.

These are delegation tokens and their keys, cache pools and directives, rolling upgrades, and
erasure coding policies.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

from hdfsd.base.errors import InvariantBroken
from hdfsd.journal.editlog import ops
from hdfsd.journal.editlog.ops import (
    CacheDirective,
    CachePool,
    EditOp,
    ErasureCodingPolicy,
)
from hdfsd.protocol.erasure.layout import BUILT_IN, UNITS_MAX, Layout
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.security.tokens.delegation import DelegationState
from hdfsd.protocol.wire.messages import hdfs

EC_DISABLED, EC_ENABLED, EC_REMOVED = 1, 2, 3
"""The values of HdfsProtos.ErasureCodingPolicyState."""
FIRST_USER_EC_POLICY_ID, LAST_EC_POLICY_ID = 64, 127
"""The range of the ids of user-defined policies (ErasureCodeConstants)."""
DEFAULT_EC_POLICY = BUILT_IN[1].name


@dataclass(frozen=True, slots=True)
class EcPolicyRecord:
    """An erasure coding policy. `schema` is None for the built-in policies (ids 1..5), which the
    image saves as id and state."""

    policy_id: int
    name: str
    state: int
    schema: ErasureCodingPolicy | None

    @property
    def layout(self) -> Layout:
        return BUILT_IN[self.policy_id] if self.schema is None else layout_of_schema(self.schema)

    @property
    def has_groups(self) -> bool:
        """Whether all units fit into the ids of a block group."""
        schema = self.schema
        return schema is None or schema.data_units + schema.parity_units <= UNITS_MAX

    def message(self, *, whole: bool = False) -> hdfs.ErasureCodingPolicyProto:
        """Returns the policy without its state. A built-in one has only its id, unless `whole` is
        set."""
        if self.schema is None and not whole:
            return hdfs.ErasureCodingPolicyProto(id=self.policy_id)
        return described(self.policy_id, self.layout, self.schema.options if self.schema else ())


BUILT_IN_EC_POLICIES = tuple(
    EcPolicyRecord(policy_id, layout.name, EC_DISABLED, None)
    for policy_id, layout in BUILT_IN.items()
)
BUILT_IN_EC_NAMES = {policy.policy_id: policy.name for policy in BUILT_IN_EC_POLICIES}


def schema_in(message: hdfs.ErasureCodingPolicyProto) -> ErasureCodingPolicy:
    """Returns the schema in the message of a user-defined policy."""
    schema = message.schema
    options = tuple((option.key, option.value) for option in schema.options)
    return ErasureCodingPolicy(
        schema.codecName, schema.dataUnits, schema.parityUnits, message.cellSize, options
    )


def layout_of_schema(schema: ErasureCodingPolicy) -> Layout:
    return Layout(schema.codec, schema.data_units, schema.parity_units, schema.cell_size)


class Retained(DelegationState):
    """All retained records of a namespace. The dictionaries keep the order in which records were
    added."""

    def __init__(self, default_ec_policy: str = DEFAULT_EC_POLICY) -> None:
        super().__init__()
        self.version = 0
        """Counts the changes of these records since the start, except those of tokens."""
        self.ec_policies: dict[str, EcPolicyRecord] = {p.name: p for p in BUILT_IN_EC_POLICIES}
        """The policies by name, in the states that edits gave them and that images store."""
        self.ec_enabled_at_start = (
            default_ec_policy if default_ec_policy in self.ec_policies else ""
        )
        """The default policy if it is built in, which each start enables without an edit; empty
        once an edit has disabled it."""
        self.next_directive_id = 1
        self.cache_pools: dict[str, CachePool] = {}
        self.cache_directives: dict[int, CacheDirective] = {}
        self.rolling_upgrade_start_ms: int | None = None
        """Start of the upgrade in progress."""
        self.rolling_upgrade_finalize_ms: int | None = None
        """The end of the last upgrade, if it is later than the image. DataNodes are still notified
        of it."""

    def ec_state(self, policy: EcPolicyRecord) -> int:
        """Returns the state of a policy as clients see it."""
        return EC_ENABLED if policy.name == self.ec_enabled_at_start else policy.state

    def enabled_ec_policies(self) -> list[EcPolicyRecord]:
        """Returns the enabled policies, sorted by name."""
        policies = (self.ec_policies[name] for name in sorted(self.ec_policies))
        return [policy for policy in policies if self.ec_state(policy) == EC_ENABLED]

    def ec_policy(self, policy_id: int) -> EcPolicyRecord:
        """Returns the policy of a striped file. Raises KeyError for an unknown id, and for a policy
        with more units than a group has ids, which earlier versions of Hadoop let users add."""
        for policy in self.ec_policies.values():
            if policy.policy_id == policy_id and policy.has_groups:
                return policy
        raise KeyError(f"erasure coding policy {policy_id}")

    def apply(self, op: EditOp) -> None:
        """Applies an op to these records. Raises InvariantBroken when a record is unknown."""
        match op:
            case ops.GetDelegationTokenOp():
                self.add_token(op.token, op.expiry_time)
            case ops.RenewDelegationTokenOp():
                self.extend_token(op.token, op.expiry_time)
            case ops.CancelDelegationTokenOp():
                self.remove_token(op.token)
            case ops.UpdateMasterKeyOp():
                self.add_key(op.key)
            case _:
                self.version += 1
                try:
                    self._apply(op)
                except KeyError as missing:
                    raise InvariantBroken(
                        f"P4: {op.NAME} refers to unknown {missing}: {op}"
                    ) from missing

    def _apply(self, op: EditOp) -> None:
        match op:
            case ops.RollingUpgradeStartOp():
                self.rolling_upgrade_start_ms = op.time
                self.rolling_upgrade_finalize_ms = None
            case ops.RollingUpgradeFinalizeOp():
                self.rolling_upgrade_start_ms = None
                self.rolling_upgrade_finalize_ms = op.time
            case _:
                self._apply_cache(op)

    def _apply_cache(self, op: EditOp) -> None:
        match op:
            case ops.AddCachePoolOp():
                self.cache_pools[op.info.name] = op.info
            case ops.ModifyCachePoolOp():
                self.cache_pools[op.info.name] = _changed(self.cache_pools[op.info.name], op.info)
            case ops.RemoveCachePoolOp():
                del self.cache_pools[op.pool_name]
                for number, directive in list(self.cache_directives.items()):
                    if directive.pool == op.pool_name:
                        del self.cache_directives[number]
            case ops.AddCacheDirectiveInfoOp():
                number = op.directive.directive_id
                self.cache_directives[number] = op.directive
                self.next_directive_id = max(self.next_directive_id, number + 1)
            case ops.ModifyCacheDirectiveInfoOp():
                number = op.directive.directive_id
                self.cache_directives[number] = _changed(
                    self.cache_directives[number], op.directive
                )
            case ops.RemoveCacheDirectiveInfoOp():
                del self.cache_directives[op.directive_id]
            case _:
                self._apply_ec(op)

    def _apply_ec(self, op: EditOp) -> None:
        match op:
            case ops.AddErasureCodingPolicyOp():
                self._add_ec_policy(op.policy)
            case ops.EnableErasureCodingPolicyOp():
                self._set_ec_state(op.ec_policy_name, EC_ENABLED)
            case ops.DisableErasureCodingPolicyOp():
                self._set_ec_state(op.ec_policy_name, EC_DISABLED)
            case ops.RemoveErasureCodingPolicyOp():
                self._set_ec_state(op.ec_policy_name, EC_REMOVED)
            case _:
                raise InvariantBroken(f"P4: {op.NAME} does not change a retained record")

    def _add_ec_policy(self, schema: ErasureCodingPolicy) -> None:
        name = ec_policy_name(schema)
        if name not in self.ec_policies:
            ids = [record.policy_id for record in self.ec_policies.values()]
            number = max(FIRST_USER_EC_POLICY_ID, max(ids) + 1)
            self.ec_policies[name] = EcPolicyRecord(number, name, EC_DISABLED, schema)

    def _set_ec_state(self, name: str, state: int) -> None:
        self.ec_policies[name] = replace(self.ec_policies[name], state=state)
        if name == self.ec_enabled_at_start and state != EC_ENABLED:
            self.ec_enabled_at_start = ""


def ec_policy_name(schema: ErasureCodingPolicy) -> str:
    """Returns a policy's name, such as `RS-6-3-1024k` (ErasureCodingPolicy.composePolicyName)."""
    return layout_of_schema(schema).name


def _changed[Record: (CachePool, CacheDirective)](old: Record, new: Record) -> Record:
    """Returns `old` with the attributes that are set in `new`."""
    given = {f.name: value for f in fields(new) if (value := getattr(new, f.name)) is not None}
    return replace(old, **given)
