"""Data. The calls and options that Hadoop 2.7 lacks, with the release series that added each.

For example, "2.8" means that the last 2.8.x has the call, while earlier ones may lack it. The
versions only explain refusals. Clients learn from a daemon's replies what it can do.
"""

from collections.abc import Mapping

from hdfsd.base.errors import NoSuchMethod, NoSuchProtocol, RemoteFault, Unsupported
from hdfsd.protocol.wire.services import RECONFIGURATION_PROTOCOL, Method

_ADDED = {
    "2.8": """evictWriters getBalancerBandwidth getQuotaUsage getStoragePolicy listOpenFiles
        listReconfigurableProperties unsetStoragePolicy GETSERVERDEFAULTS
        SafeModeActionProto.SAFEMODE_FORCE_EXIT ContentSummaryProto.snapshotLength
        fsck-replicaDetails fsck-upgradedomains""",
    "2.9": """getVolumeReport isRollingUpgrade ReconfigurationProtocolService
        DatanodeReportTypeProto.IN_MAINTENANCE CachePoolInfoProto.defaultReplication
        GETFILEBLOCKLOCATIONS GETTRASHROOT fsck-maintenance""",
    "2.10": "getHAServiceState getJournaledEdits msync transitionToObserver GETQUOTAUSAGE",
    "3.0": """addErasureCodingPolicies disableErasureCodingPolicy enableErasureCodingPolicy
        getErasureCodingCodecs getErasureCodingPolicies getErasureCodingPolicy
        removeErasureCodingPolicy setErasureCodingPolicy unsetErasureCodingPolicy
        getFsECBlockGroupStats getFsReplicatedBlockStats
        listReencryptionStatus reencryptEncryptionZone
        cancelDiskBalancerPlan getDiskBalancerSetting queryDiskBalancerPlan submitDiskBalancerPlan
        ListOpenFilesRequestProto.types SaveNamespaceRequestProto.timeWindow""",
    "3.1": """getLocatedFileInfo getSnapshotDiffReportListing upgradeStatus
        BlockChecksumTypeProto.COMPOSITE_CRC
        StorageTypeProto.PROVIDED TriggerBlockReportRequestProto.nnAddress""",
    "3.2": "getECTopologyResultForPolicies getNextSPSPath satisfyStoragePolicy",
    "3.3": """getBatchedListing getSlowDatanodeReport GETCONTENTSUMMARY.snapshotLength
        fsck-replicate""",
    "3.4": "getEnclosingRoot getSnapshotListing StorageTypeProto.NVDIMM GETSTATUS",
}
SINCE: Mapping[str, str] = {
    name: series for series, names in _ADDED.items() for name in names.split()
}
"""The series by the name of a method, service, field or enum value in the .proto files, or of an
operation of WebHDFS or an option of fsck."""

_REQUIRED_VALUES = {
    "setSafeMode": ("forceExit", "SafeModeActionProto.SAFEMODE_FORCE_EXIT"),
    "getDatanodeReport": ("maintenance", "DatanodeReportTypeProto.IN_MAINTENANCE"),
}
"""The newer values of required fields. An older daemon reports such a field as missing."""


def too_old(subject: str, name: str) -> Unsupported:
    """Returns the error for a daemon that lacks `name` of SINCE. `subject` names the feature."""
    # Hadoop 3.0 is older than 2.10, and lacks its additions.
    series = "2.10, 3.1" if SINCE[name] == "2.10" else SINCE[name]
    return Unsupported(f"{subject} needs Hadoop {series} or later, and the server is older")


def explained_operation(operation: str, fault: RemoteFault) -> RemoteFault:
    """Works like `explained` for an operation of WebHDFS."""
    is_unknown = 'Invalid value for webhdfs parameter "op"' in fault.message
    if is_unknown and operation in SINCE:
        return too_old(f"the operation {operation} of WebHDFS", operation)
    return fault


def explained(method: Method, fault: RemoteFault) -> RemoteFault:
    """Returns the fault of a call, with the version that it needs if the daemon is too old."""
    if isinstance(fault, NoSuchMethod) and method.name in SINCE:
        return NoSuchMethod(too_old(f"the call {method.name}", method.name).message)
    if isinstance(fault, NoSuchProtocol) and method.protocol == RECONFIGURATION_PROTOCOL:
        line, series = fault.message.partition("\n")[0], SINCE["ReconfigurationProtocolService"]
        return NoSuchProtocol(f"{line} (it needs a NameNode of Hadoop {series} or later)")
    if method.name in _REQUIRED_VALUES and fault.message.startswith("Message missing required"):
        return too_old(*_REQUIRED_VALUES[method.name])
    return fault
