"""Core. Which calls a NameNode accepts in which HA state. Enforces P2, P4.

The category of each method is the one that Hadoop's FSNamesystem and NameNodeRpcServer check
(`checkOperation`). Client methods that are not listed are READ if they only read, otherwise WRITE.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from enum import Enum
from functools import partial

from hdfsd.base.errors import StandbyError
from hdfsd.wire.services import (
    CLIENT_PROTOCOL,
    NAMENODE_PROTOCOL,
    Method,
)


class HAState(Enum):
    """The HA state of a NameNode. The names are Hadoop's, and the values are used in messages."""

    INITIALIZING = "initializing"
    ACTIVE = "active"
    STANDBY = "standby"
    OBSERVER = "observer"


class Category(Enum):
    UNCHECKED = "UNCHECKED"
    READ = "READ"
    WRITE = "WRITE"
    CHECKPOINT = "CHECKPOINT"
    JOURNAL = "JOURNAL"


UNCHECKED_CLIENT_METHODS = frozenset(
    {
        "finalizeUpgrade",
        "getDatanodeReport",
        "getDatanodeStorageReport",
        "getECTopologyResultForPolicies",
        "getFsECBlockGroupStats",
        "getFsReplicatedBlockStats",
        "getFsStats",
        "getHAServiceState",
        "getSlowDatanodeReport",
        "metaSave",
        "refreshNodes",
        "restoreFailedStorage",
        "saveNamespace",
        "setBalancerBandwidth",
        "setSafeMode",
        "upgradeStatus",
    }
)

NAMENODE_METHODS: Mapping[str, Category] = {
    "endCheckpoint": Category.CHECKPOINT,
    "errorReport": Category.UNCHECKED,
    "getBlockKeys": Category.READ,
    "getBlocks": Category.READ,
    "getEditLogManifest": Category.READ,
    "getMostRecentCheckpointTxId": Category.UNCHECKED,
    "getMostRecentNameNodeFileTxId": Category.UNCHECKED,
    "getTransactionId": Category.UNCHECKED,
    "isRollingUpgrade": Category.UNCHECKED,
    "isUpgradeFinalized": Category.UNCHECKED,
    "registerSubordinateNamenode": Category.CHECKPOINT,
    "rollEditLog": Category.JOURNAL,
    "startCheckpoint": Category.CHECKPOINT,
    "versionRequest": Category.UNCHECKED,
}


def category(method: Method) -> Category:
    """Returns the operation category of one method; administrative protocols are never checked."""
    if method.protocol == CLIENT_PROTOCOL:
        if method.name in UNCHECKED_CLIENT_METHODS:
            return Category.UNCHECKED
        if method.name == "rollEdits":
            return Category.JOURNAL
        if method.name == "msync":
            # This is a read, but only the active NameNode knows how far writes have got.
            return Category.WRITE
        return Category.READ if method.read_only else Category.WRITE
    if method.protocol == NAMENODE_PROTOCOL:
        return NAMENODE_METHODS.get(method.name, Category.WRITE)
    return Category.UNCHECKED


RULES: Mapping[HAState, frozenset[Category]] = {
    HAState.INITIALIZING: frozenset({Category.UNCHECKED}),
    HAState.ACTIVE: frozenset(Category),
    HAState.STANDBY: frozenset({Category.UNCHECKED}),
    HAState.OBSERVER: frozenset({Category.UNCHECKED, Category.READ}),
}
"""The categories that each state accepts; a standby that allows stale reads accepts READ as
well."""

FAQ = "Visit https://s.apache.org/sbnn-error"


def check_method(method: Method, state: HAState, *, allow_stale_reads: bool) -> None:
    """Raises StandbyError with Hadoop's text if the state does not accept the method
    (StandbyState.checkOperation)."""
    kind = category(method)
    if kind not in RULES[state]:
        if not (allow_stale_reads and state is HAState.STANDBY and kind is Category.READ):
            raise refusal(state, kind)


def gate_for(state: HAState, *, allow_stale_reads: bool) -> Callable[[Method], None] | None:
    """Returns `check_method` for a state that never changes, or None if it accepts everything."""
    if state is HAState.ACTIVE:
        return None
    return partial(check_method, state=state, allow_stale_reads=allow_stale_reads)


def refusal(state: HAState, kind: Category) -> StandbyError:
    """Returns the error for a call of this category in a state that does not accept it."""
    return StandbyError(
        f"Operation category {kind.value} is not supported in state {state.value}. {FAQ}"
    )
