"""Data. The cases of the sweep, which cover each method of `wire.methods` that users may call.

A case is named by its methods, joined with `+`, and a variant after a colon. bench/java/Sweep.java
has their operations, and fails the case of a new method until it has one too.
"""

from __future__ import annotations

from hdfsd.protocol.wire.methods import CLIENT, Access

ADMINISTRATIVE = (
    *("addCachePool", "getSlowDatanodeReport", "restoreFailedStorage", "setBalancerBandwidth"),
    *("upgradeStatus", "rollingUpgrade"),
)
"""The methods that only `dfsadmin` and `cacheadmin` call, although their handlers decide access."""
TOGETHER = (
    "create+complete",
    "append+complete",
    "mkdirs+delete",
    "addBlock+abandonBlock",
    "updateBlockForPipeline+updatePipeline",
    "setStoragePolicy+unsetStoragePolicy",
    "setErasureCodingPolicy+unsetErasureCodingPolicy",
    "modifyAclEntries+removeAclEntries",
    "modifyAclEntries+removeDefaultAcl",
    "setAcl+removeAcl",
    "setXAttr+removeXAttr",
    "createSnapshot+renameSnapshot+deleteSnapshot",
    "addCacheDirective+modifyCacheDirective+removeCacheDirective",
    "getDelegationToken+renewDelegationToken+cancelDelegationToken",
)
"""The methods that can be repeated only in turn."""
VARIANTS = {
    "root": "getFileInfo",
    "file": "getListing getContentSummary",
    "directory": "checkAccess+getAclStatus+getEZForPath",
    "overwrite": "create+complete+rename2",
    "missing": "getFileInfo getListing getBlockLocations getAclStatus getXAttrs rename delete",
    "denied": "getFileInfo checkAccess create setPermission",
    "exists": "create mkdirs",
    "nonempty": "delete",
}

_NOT_ALONE = {*ADMINISTRATIVE, *"+".join(TOGETHER).split("+")}
CASES = (
    *(n for n, facts in CLIENT.items() if facts.access is Access.HANDLER and n not in _NOT_ALONE),
    *TOGETHER,
    *(f"{name}:{variant}" for variant, names in VARIANTS.items() for name in names.split()),
)


def title(case: str) -> str:
    methods, _, variant = case.partition(":")
    return f"`{methods.replace('+', '`, `')}`" + (f" ({variant})" if variant else "")
