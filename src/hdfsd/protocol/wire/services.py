"""Data. The method tables of every RPC protocol.

The messages of a method come from the descriptors of the generated modules, and everything else
from its row in wire.methods. An RPC is matched by (protocol name, method name).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from types import MappingProxyType
from typing import NamedTuple

from google.protobuf.descriptor import ServiceDescriptor
from google.protobuf.message_factory import GetMessageClass

from hdfsd.protocol.wire import messages, methods
from hdfsd.protocol.wire.framing import delimited
from hdfsd.protocol.wire.messages import Message
from hdfsd.protocol.wire.methods import Facts
from hdfsd.protocol.wire.methods import RetryClass as RetryClass

PROTOCOL_VERSION = 1
"""Every HDFS protocol has version 1 on the wire, regardless of its versionID in Java."""

HA_SERVICE_PROTOCOL = "org.apache.hadoop.ha.HAServiceProtocol"
ZKFC_PROTOCOL = "org.apache.hadoop.ha.ZKFCProtocol"
PROTOCOL_META_INFO = "org.apache.hadoop.ipc.ProtocolMetaInfoPB"
GENERIC_REFRESH_PROTOCOL = "org.apache.hadoop.ipc.GenericRefreshProtocol"
REFRESH_CALL_QUEUE_PROTOCOL = "org.apache.hadoop.ipc.RefreshCallQueueProtocol"
REFRESH_AUTHORIZATION_POLICY_PROTOCOL = (
    "org.apache.hadoop.security.authorize.RefreshAuthorizationPolicyProtocol"
)
REFRESH_USER_MAPPINGS_PROTOCOL = "org.apache.hadoop.security.RefreshUserMappingsProtocol"
GET_USER_MAPPINGS_PROTOCOL = "org.apache.hadoop.tools.GetUserMappingsProtocol"
CLIENT_DATANODE_PROTOCOL = "org.apache.hadoop.hdfs.protocol.ClientDatanodeProtocol"
CLIENT_PROTOCOL = "org.apache.hadoop.hdfs.protocol.ClientProtocol"
RECONFIGURATION_PROTOCOL = "org.apache.hadoop.hdfs.protocol.ReconfigurationProtocol"
ALIAS_MAP_PROTOCOL = "org.apache.hadoop.hdfs.server.aliasmap.AliasMapProtocol"
DATANODE_LIFELINE_PROTOCOL = "org.apache.hadoop.hdfs.server.protocol.DatanodeLifelineProtocol"
DATANODE_PROTOCOL = "org.apache.hadoop.hdfs.server.protocol.DatanodeProtocol"
INTER_DATANODE_PROTOCOL = "org.apache.hadoop.hdfs.server.protocol.InterDatanodeProtocol"
JOURNAL_PROTOCOL = "org.apache.hadoop.hdfs.server.protocol.JournalProtocol"
NAMENODE_PROTOCOL = "org.apache.hadoop.hdfs.server.protocol.NamenodeProtocol"
INTER_QJOURNAL_PROTOCOL = "org.apache.hadoop.hdfs.qjournal.protocol.InterQJournalProtocol"
QJOURNAL_PROTOCOL = "org.apache.hadoop.hdfs.qjournal.protocol.QJournalProtocol"

FATAL_ERROR = 1
"""The code of an error report whose sender is shutting down (NamenodeProtocol.FATAL)."""
ACT_SHUTDOWN, ACT_CHECKPOINT = 50, 51
"""The replies of NamenodeProtocol to `startCheckpoint`."""

_IDEMPOTENT, _NONE = Facts(), Facts(retry=RetryClass.NONE)


@dataclass(frozen=True, slots=True, eq=False)
class Method:
    """One method of an RPC protocol."""

    protocol: str
    name: str
    """The name on the wire, such as getFileInfo."""
    handler: str
    """The name in snake case, which is that of the Python method that serves the call."""
    request: type[Message]
    response: type[Message]
    retry: RetryClass
    read_only: bool
    """Whether an observer may serve the call."""
    coordinated: bool
    """Whether the call waits until the server has reached the caller's state id."""
    active_only: bool
    """Whether the call is read-only but served only by the active NameNode."""
    request_header: bytes
    """The delimited RequestHeaderProto that goes in front of the parameter."""
    facts: Facts = _IDEMPOTENT
    """The method's row in wire.methods."""

    @property
    def operation(self) -> str:
        """Hadoop's name for the call in the audit log and in refusals of access."""
        return (self.facts.audit and self.facts.audit.command) or self.name

    def __str__(self) -> str:
        return f"{self.protocol}.{self.name}"


@dataclass(frozen=True, slots=True, eq=False)
class ProtocolTable:
    name: str
    version: int
    service: str
    """Full name of the protobuf service."""
    methods: Mapping[str, Method]
    """The methods by their names on the wire, in the order of the service's descriptor."""


class _Declared(NamedTuple):
    """A protocol's protobuf service and the rows of its methods."""

    service: str
    rows: Mapping[str, Facts] = {}
    default: Facts = _IDEMPOTENT
    """The declaration of the methods without a row."""


_DECLARED: Mapping[str, _Declared] = {
    HA_SERVICE_PROTOCOL: _Declared("hadoop.common.HAServiceProtocolService", methods.HA_SERVICE),
    ZKFC_PROTOCOL: _Declared("hadoop.common.ZKFCProtocolService"),
    PROTOCOL_META_INFO: _Declared("hadoop.common.ProtocolInfoService", default=_NONE),
    GENERIC_REFRESH_PROTOCOL: _Declared(
        "hadoop.common.GenericRefreshProtocolService", methods.GENERIC_REFRESH
    ),
    REFRESH_CALL_QUEUE_PROTOCOL: _Declared(
        "hadoop.common.RefreshCallQueueProtocolService", methods.REFRESH_CALL_QUEUE
    ),
    REFRESH_AUTHORIZATION_POLICY_PROTOCOL: _Declared(
        "hadoop.common.RefreshAuthorizationPolicyProtocolService",
        methods.REFRESH_AUTHORIZATION_POLICY,
    ),
    REFRESH_USER_MAPPINGS_PROTOCOL: _Declared(
        "hadoop.common.RefreshUserMappingsProtocolService", methods.REFRESH_USER_MAPPINGS
    ),
    GET_USER_MAPPINGS_PROTOCOL: _Declared("hadoop.common.GetUserMappingsProtocolService"),
    CLIENT_DATANODE_PROTOCOL: _Declared("hadoop.hdfs.ClientDatanodeProtocolService", default=_NONE),
    CLIENT_PROTOCOL: _Declared("hadoop.hdfs.ClientNamenodeProtocol", methods.CLIENT),
    RECONFIGURATION_PROTOCOL: _Declared(
        "hadoop.hdfs.ReconfigurationProtocolService", methods.RECONFIGURATION
    ),
    ALIAS_MAP_PROTOCOL: _Declared("hadoop.hdfs.AliasMapProtocolService"),
    DATANODE_LIFELINE_PROTOCOL: _Declared(
        "hadoop.hdfs.datanodelifeline.DatanodeLifelineProtocolService"
    ),
    DATANODE_PROTOCOL: _Declared("hadoop.hdfs.datanode.DatanodeProtocolService", methods.DATANODE),
    INTER_DATANODE_PROTOCOL: _Declared("hadoop.hdfs.InterDatanodeProtocolService", default=_NONE),
    JOURNAL_PROTOCOL: _Declared("hadoop.hdfs.JournalProtocolService", default=_NONE),
    NAMENODE_PROTOCOL: _Declared("hadoop.hdfs.namenode.NamenodeProtocolService", methods.NAMENODE),
    INTER_QJOURNAL_PROTOCOL: _Declared(
        "hadoop.hdfs.qjournal.InterQJournalProtocolService", default=_NONE
    ),
    QJOURNAL_PROTOCOL: _Declared(
        "hadoop.hdfs.qjournal.QJournalProtocolService", methods.QJOURNAL, default=_NONE
    ),
}

OWN_METHODS = frozenset(("surveyJournal", "storeMembership", "joinJournal", "fetchSegment"))
"""The methods of QJournalProtocol that no release of Hadoop has."""

_WORD_START = re.compile(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])")


def snake_case(name: str) -> str:
    """Converts a name like getECTopologyResultForPolicies to
    get_ec_topology_result_for_policies."""
    return _WORD_START.sub("_", name).lower()


def _services() -> Iterator[ServiceDescriptor]:
    for module in messages.ALL:
        yield from module.DESCRIPTOR.services_by_name.values()


def _request_header(protocol: str, name: str) -> bytes:
    header = messages.rpc_engine.RequestHeaderProto(
        methodName=name,
        declaringClassProtocolName=protocol,
        clientProtocolVersion=PROTOCOL_VERSION,
    )
    return delimited(header.SerializeToString())


_LATER: Mapping[str, Sequence[tuple[str, type[Message], type[Message]]]] = {
    # Hadoop 3.5 added this method (HDFS-16690). Its request has the same fields as that of
    # isFormatted.
    INTER_QJOURNAL_PROTOCOL: (
        (
            "getStorageInfo",
            messages.qjournal.IsFormattedRequestProto,
            messages.hdfs_server.StorageInfoProto,
        ),
    ),
    # Only hdfsd has these methods (docs/contributors/journal-membership.md#protocol).
    QJOURNAL_PROTOCOL: (
        (
            "surveyJournal",
            messages.qjournal.IsFormattedRequestProto,
            messages.qjournal.GetEditLogManifestResponseProto,
        ),
        (
            "storeMembership",
            messages.qjournal.HeartbeatRequestProto,
            messages.qjournal.HeartbeatResponseProto,
        ),
        (
            "joinJournal",
            messages.qjournal.NewEpochRequestProto,
            messages.qjournal.NewEpochResponseProto,
        ),
        (
            "fetchSegment",
            messages.qjournal.AcceptRecoveryRequestProto,
            messages.qjournal.AcceptRecoveryResponseProto,
        ),
    ),
}
"""Methods that the descriptors of Hadoop 3.4.1 lack: name, request, response."""


def _methods(protocol: str, service: ServiceDescriptor) -> Iterator[Method]:
    declared = _DECLARED[protocol]
    described = [
        (method.name, GetMessageClass(method.input_type), GetMessageClass(method.output_type))
        for method in service.methods
    ]
    for name, request, response in (*described, *_LATER.get(protocol, ())):
        facts = declared.rows.get(name, declared.default)
        yield Method(
            protocol=protocol,
            name=name,
            handler=snake_case(name),
            request=request,
            response=response,
            retry=facts.retry,
            read_only=facts.read_only,
            coordinated=facts.coordinated,
            active_only=facts.active_only,
            request_header=_request_header(protocol, name),
            facts=facts,
        )


class _Tables(Mapping[str, ProtocolTable]):
    """A mapping that builds each table on first use, because a command needs only one of them."""

    def __init__(self, services: Iterable[ServiceDescriptor]) -> None:
        self._services = {service.full_name: service for service in services}
        self._made: dict[str, ProtocolTable] = {}

    def __getitem__(self, protocol: str) -> ProtocolTable:
        if protocol not in self._made:
            service, rows, _ = _DECLARED[protocol]
            found = {m.name: m for m in _methods(protocol, self._services[service])}
            assert rows.keys() <= found.keys(), f"{protocol} has no {rows.keys() - found.keys()}"
            self._made[protocol] = ProtocolTable(
                protocol, PROTOCOL_VERSION, service, MappingProxyType(found)
            )
        return self._made[protocol]

    def __iter__(self) -> Iterator[str]:
        return iter(_DECLARED)

    def __len__(self) -> int:
        return len(_DECLARED)


PROTOCOLS: Mapping[str, ProtocolTable] = _Tables(_services())
"""The method tables by protocol name, as it appears in RequestHeaderProto."""


def declared_methods() -> Iterator[Method]:
    """Yields the methods that have a row in wire.methods."""
    for protocol, declared in _DECLARED.items():
        yield from (PROTOCOLS[protocol].methods[name] for name in declared.rows)
