"""Walks every RPC method of every daemon of a secure cluster, as a stranger and as a plain user.

test_op_rights.py does the same for the data port, and test_http_access.py for the web servers.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Iterator
from itertools import groupby
from operator import attrgetter
from typing import Any

import pytest
from google.protobuf.descriptor import FieldDescriptor

from hdfsd.base.config.protection.security import Protection, Role
from hdfsd.base.errors import (
    AccessControl,
    AuthorizationFailed,
    InvalidToken,
    NoSuchProtocol,
    RemoteFault,
    Unsupported,
)
from hdfsd.protocol.rpc.calling.client import RpcClient
from hdfsd.protocol.wire import services
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.services import PROTOCOLS, Method
from tests.support.real.kdc import login_as
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster
from tests.support.real.rpc_calls import CALL_MS, rpc_client

pytestmark = pytest.mark.system

ANY_SERVER = {
    "rpc_protection": (Protection.PRIVACY,),
    "patterns": tuple((role, "*") for role in Role),
}
"""The settings with which a client calls any protocol of any daemon."""
FOR_USERS = {
    services.PROTOCOL_META_INFO: "getProtocolVersions getProtocolSignature",
    services.GET_USER_MAPPINGS_PROTOCOL: "getGroupsForUser",
    services.CLIENT_DATANODE_PROTOCOL: "getDatanodeInfo getBalancerBandwidth",
    services.CLIENT_PROTOCOL: """
        getBlockLocations getServerDefaults create append setReplication setStoragePolicy
        unsetStoragePolicy getStoragePolicy getStoragePolicies setPermission setOwner abandonBlock
        addBlock getAdditionalDatanode complete reportBadBlocks concat truncate rename rename2
        delete mkdirs getListing getBatchedListing renewLease recoverLease getFsStats
        getFsReplicatedBlockStats getFsECBlockGroupStats getPreferredBlockSize upgradeStatus
        getFileInfo getLocatedFileInfo addCacheDirective modifyCacheDirective removeCacheDirective
        listCacheDirectives listCachePools getFileLinkInfo getContentSummary fsync setTimes
        createSymlink getLinkTarget updateBlockForPipeline updatePipeline getDelegationToken
        renewDelegationToken cancelDelegationToken getDataEncryptionKey createSnapshot
        renameSnapshot getSnapshottableDirListing getSnapshotListing deleteSnapshot
        getSnapshotDiffReport getSnapshotDiffReportListing isFileClosed modifyAclEntries
        removeAclEntries removeDefaultAcl removeAcl setAcl getAclStatus setXAttr getXAttrs
        listXAttrs removeXAttr checkAccess getEZForPath setErasureCodingPolicy
        unsetErasureCodingPolicy getErasureCodingPolicies getErasureCodingPolicy
        getErasureCodingCodecs getQuotaUsage msync satisfyStoragePolicy getHAServiceState
        getEnclosingRoot getSlowDatanodeReport""",
}
"""The methods that any authenticated user may call, within the permissions of files."""
RESTRICTED = {
    services.HA_SERVICE_PROTOCOL: """
        monitorHealth transitionToActive transitionToStandby transitionToObserver
        getServiceStatus""",
    services.ZKFC_PROTOCOL: "cedeActive gracefulFailover",
    services.GENERIC_REFRESH_PROTOCOL: "refresh",
    services.REFRESH_CALL_QUEUE_PROTOCOL: "refreshCallQueue",
    services.REFRESH_AUTHORIZATION_POLICY_PROTOCOL: "refreshServiceAcl",
    services.REFRESH_USER_MAPPINGS_PROTOCOL: """
        refreshUserToGroupsMappings refreshSuperUserGroupsConfiguration""",
    services.RECONFIGURATION_PROTOCOL: """
        getReconfigurationStatus startReconfiguration listReconfigurableProperties""",
    services.CLIENT_DATANODE_PROTOCOL: """
        getReplicaVisibleLength refreshNamenodes deleteBlockPool getBlockLocalPathInfo
        shutdownDatanode evictWriters getVolumeReport getReconfigurationStatus startReconfiguration
        listReconfigurableProperties triggerBlockReport submitDiskBalancerPlan
        cancelDiskBalancerPlan queryDiskBalancerPlan getDiskBalancerSetting""",
    services.CLIENT_PROTOCOL: """
        getDatanodeReport getDatanodeStorageReport setSafeMode saveNamespace
        rollEdits restoreFailedStorage refreshNodes finalizeUpgrade rollingUpgrade
        listCorruptFileBlocks metaSave addCachePool modifyCachePool removeCachePool setQuota
        setBalancerBandwidth allowSnapshot disallowSnapshot createEncryptionZone listEncryptionZones
        reencryptEncryptionZone listReencryptionStatus getCurrentEditLogTxid getEditsFromTxid
        addErasureCodingPolicies removeErasureCodingPolicy enableErasureCodingPolicy
        disableErasureCodingPolicy getECTopologyResultForPolicies listOpenFiles""",
    services.NAMENODE_PROTOCOL: """
        getBlocks getBlockKeys getTransactionId getMostRecentCheckpointTxId
        getMostRecentNameNodeFileTxId rollEditLog versionRequest errorReport
        registerSubordinateNamenode startCheckpoint endCheckpoint getEditLogManifest
        isUpgradeFinalized isRollingUpgrade getNextSPSPath""",
    services.ALIAS_MAP_PROTOCOL: "write read list getBlockPoolId",
}
"""The methods that need an administrator, or the token of a block."""
FOR_DAEMONS = {
    services.DATANODE_LIFELINE_PROTOCOL: "sendLifeline",
    services.DATANODE_PROTOCOL: """
        registerDatanode sendHeartbeat blockReport cacheReport blockReceivedAndDeleted errorReport
        versionRequest reportBadBlocks commitBlockSynchronization""",
    services.INTER_DATANODE_PROTOCOL: "initReplicaRecovery updateReplicaUnderRecovery",
    services.JOURNAL_PROTOCOL: "journal startLogSegment fence",
    services.INTER_QJOURNAL_PROTOCOL: "getEditLogManifestFromJournal getStorageInfo",
    services.QJOURNAL_PROTOCOL: """
        isFormatted getJournalCTime doPreUpgrade doUpgrade doFinalize canRollBack doRollback
        discardSegments getJournalState newEpoch format journal heartbeat startLogSegment
        finalizeLogSegment purgeLogs getEditLogManifest getJournaledEdits prepareRecovery
        acceptRecovery surveyJournal storeMembership joinJournal fetchSegment""",
}
"""The methods that need the principal of a daemon, which even the superuser does not have."""


def methods_of(*tables: dict[str, str]) -> Iterator[Method]:
    for table in tables:
        for protocol, names in table.items():
            yield from (PROTOCOLS[protocol].methods[name] for name in names.split())


def filled(message: Any) -> Message:
    """Gives each required field a value. Texts become a path that exists."""
    for field in message.DESCRIPTOR.fields:
        if not field.is_required:
            continue
        if field.type == FieldDescriptor.TYPE_MESSAGE:
            getattr(message, field.name).SetInParent()
            filled(getattr(message, field.name))
        else:
            is_text = field.type == FieldDescriptor.TYPE_STRING
            setattr(message, field.name, "/user/alice" if is_text else field.default_value)
    return message


@pytest.fixture(scope="module")
def cluster(kerberos: None, start_cluster: StartCluster) -> MiniCluster:
    """A cluster whose hadoop-policy.xml is not in force."""
    return start_cluster("--secure", *SMALL, keys={"hadoop.security.authorization": "false"})


def not_refused(cluster: MiniCluster, user: str | None, methods: Iterable[Method]) -> list[str]:
    """Calls each method on each kind of daemon, and returns the calls that were let in."""
    login = None if user is None else login_as(cluster.realm, user, **ANY_SERVER)
    daemons = cluster.wait_for_active()["id"], "zkfc1", "jn1", "dn1"
    addresses = {one: cluster.address(one) for one in daemons}
    refusals: tuple[type[RemoteFault], ...] = (AccessControl,)
    if user is not None:
        refusals += AuthorizationFailed, InvalidToken, NoSuchProtocol, Unsupported

    async def walk() -> list[str]:
        let_in = []
        for protocol, group in groupby(methods, attrgetter("protocol")):
            of_protocol = list(group)
            for daemon, address in addresses.items():
                client = rpc_client(address, protocol, "" if login else "hdfs", login)
                for method in of_protocol:
                    if not isinstance(outcome := await attempt(client, method), refusals):
                        let_in.append(f"{daemon} {method}: {outcome!r}")
                await client.close()
        return let_in

    return asyncio.run(walk())


async def attempt(client: RpcClient, method: Method) -> object:
    try:
        return await client.call(method.name, filled(method.request()), deadline_ms=CALL_MS)
    except RemoteFault as fault:
        return fault


def test_every_method_has_one_entry() -> None:
    listed = sorted(map(str, methods_of(FOR_USERS, RESTRICTED, FOR_DAEMONS)))
    known = (method for table in PROTOCOLS.values() for method in table.methods.values())
    assert listed == sorted(map(str, known))


def test_a_caller_without_credentials_can_call_nothing(cluster: MiniCluster) -> None:
    assert not_refused(cluster, None, methods_of(FOR_USERS, RESTRICTED, FOR_DAEMONS)) == []


def test_a_user_can_make_no_call_of_an_administrator_or_daemon(cluster: MiniCluster) -> None:
    assert not_refused(cluster, "alice", methods_of(RESTRICTED, FOR_DAEMONS)) == []


def test_the_superuser_can_make_no_call_of_a_daemon(cluster: MiniCluster) -> None:
    assert not_refused(cluster, "hdfs", methods_of(FOR_DAEMONS)) == []


def test_the_same_calls_are_let_in_with_the_right_principal(cluster: MiniCluster) -> None:
    asked = {
        "alice": {services.CLIENT_PROTOCOL: "getFileInfo"},
        "hdfs": {services.REFRESH_CALL_QUEUE_PROTOCOL: "refreshCallQueue"},
        "dn": {services.DATANODE_PROTOCOL: "versionRequest"},
        "nn": {services.QJOURNAL_PROTOCOL: "getJournalState"},
    }
    for user, table in asked.items():
        assert len(not_refused(cluster, user, methods_of(table))) == 1, user
