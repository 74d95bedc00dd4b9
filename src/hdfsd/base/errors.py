"""Data. The hierarchy of errors, and the Java class of each on the wire.

    HdfsdError
    ├── RemoteFault            has a Java class: raised by our handlers, rebuilt by our clients
    │   ├── StandbyError … one subclass per Java class that callers handle
    ├── PeerError              the peer violated the protocol: the connection ends
    ├── LinkError              the call got no reply
    │   ├── ConnectFailed      nothing was sent: safe to try elsewhere
    │   └── OutcomeUnknown     sent, no reply: the server may have carried it out
    │       └── DeadlineExceeded
    ├── QuorumLost             a majority of journals can't do what the writer needs (P2)
    ├── CorruptData            invalid bytes on disk: file, offset, cause
    ├── NotBuilt               a feature of Hadoop that hdfsd does not have yet
    ├── ConfigError            the configuration can't be used as it is
    │   └── UsageError         the command line is wrong
    ├── StorageError           a directory can't be used as it is: missing, locked, foreign, full
    └── InvariantBroken        never caught: the process stops

A caller may handle any of these errors except InvariantBroken, which must stop the process. Clients
decide what to do by the Java class in `exceptionClassName`, and need no stack trace.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import ClassVar


class HdfsdError(Exception):
    """Root of all errors that hdfsd raises on purpose."""


class RemoteFault(HdfsdError):
    """An error with a Java class name, as in an RPC response header."""

    java_class: ClassVar[str] = "java.io.IOException"
    registry: ClassVar[dict[str, type[RemoteFault]]] = {}
    awaits_removal: bool = False
    """Whether something that is deleted but not freed yet counts towards the exceeded limit. If so,
    the NameNode frees it and repeats the call instead of replying with this error."""

    def __init__(self, message: str, wire_class: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        self.wire_class = wire_class or self.java_class
        """The Java class as received. It differs from `java_class` if no subclass is registered for
        it."""

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        if "java_class" not in vars(cls):
            return  # Callers receive this error as its base class.
        if cls.java_class in cls.registry:
            raise TypeError(f"{cls.java_class} is registered twice")
        cls.registry[cls.java_class] = cls

    @classmethod
    def of(cls, java_class: str, message: str) -> RemoteFault:
        """Returns the registered subclass for a Java class, or a plain RemoteFault that names
        it."""
        kind = cls.registry.get(java_class, RemoteFault)
        return kind(message, java_class)

    def __str__(self) -> str:
        return f"{self.wire_class}: {self.message}"


class IOFault(RemoteFault):
    """A plain java.io.IOException."""

    java_class = "java.io.IOException"


class StandbyError(RemoteFault):
    """This NameNode can't serve the call in its state; another one can (clients fail over)."""

    java_class = "org.apache.hadoop.ipc.StandbyException"


class RetriableError(RemoteFault):
    """The client should ask the same server again after a delay."""

    java_class = "org.apache.hadoop.ipc.RetriableException"


class ObserverRetryOnActive(RemoteFault):
    java_class = "org.apache.hadoop.ipc.ObserverRetryOnActiveException"


class NoSuchMethod(RemoteFault):
    java_class = "org.apache.hadoop.ipc.RpcNoSuchMethodException"


class NoSuchProtocol(RemoteFault):
    java_class = "org.apache.hadoop.ipc.RpcNoSuchProtocolException"


class RpcServerError(RemoteFault):
    java_class = "org.apache.hadoop.ipc.RpcServerException"


class RpcVersionMismatch(RemoteFault):
    java_class = "org.apache.hadoop.ipc.RPC$VersionMismatch"


class InvalidProtocolBuffer(RemoteFault):
    java_class = "org.apache.hadoop.thirdparty.protobuf.InvalidProtocolBufferException"


class Unsupported(RemoteFault):
    java_class = "java.lang.UnsupportedOperationException"


class IllegalArgument(RemoteFault):
    java_class = "java.lang.IllegalArgumentException"


class HadoopIllegalArgument(RemoteFault):
    java_class = "org.apache.hadoop.HadoopIllegalArgumentException"


class IllegalState(RemoteFault):
    java_class = "java.lang.IllegalStateException"


class InvalidRequest(RemoteFault):
    java_class = "org.apache.hadoop.fs.InvalidRequestException"


class FileNotFound(RemoteFault):
    java_class = "java.io.FileNotFoundException"


class AccessControl(RemoteFault):
    java_class = "org.apache.hadoop.security.AccessControlException"


class AuthorizationFailed(RemoteFault):
    java_class = "org.apache.hadoop.security.authorize.AuthorizationException"


DENIALS = (AccessControl, AuthorizationFailed)
"""The errors with which a daemon refuses the caller, so that repeating the call does not help."""


class UnknownCryptoProtocolVersion(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.UnknownCryptoProtocolVersionException"


class RetryStartFile(RemoteFault):
    """The zone of a new file has changed while Hadoop's NameNode fetched its key."""

    java_class = "org.apache.hadoop.hdfs.server.namenode.RetryStartFileException"


class InvalidPath(RemoteFault):
    java_class = "org.apache.hadoop.fs.InvalidPathException"


class FileAlreadyExists(RemoteFault):
    java_class = "org.apache.hadoop.fs.FileAlreadyExistsException"


class ParentNotDirectory(RemoteFault):
    java_class = "org.apache.hadoop.fs.ParentNotDirectoryException"


class PathIsNotDirectory(RemoteFault):
    java_class = "org.apache.hadoop.fs.PathIsNotDirectoryException"


class PathIsNotEmptyDirectory(RemoteFault):
    java_class = "org.apache.hadoop.fs.PathIsNotEmptyDirectoryException"


class UnresolvedPath(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.UnresolvedPathException"


class MaxComponentLength(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.FSLimitException$PathComponentTooLongException"


class MaxDirectoryItems(RemoteFault):
    java_class = (
        "org.apache.hadoop.hdfs.protocol.FSLimitException$MaxDirectoryItemsExceededException"
    )


class NSQuotaExceeded(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.NSQuotaExceededException"


class DSQuotaExceeded(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.DSQuotaExceededException"


class TypeQuotaExceeded(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.QuotaByStorageTypeExceededException"


class AclFault(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.AclException"


class XAttrNotFound(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.XAttrNotFoundException"


class ListingStartAfterNotFound(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.DirectoryListingStartAfterNotFoundException"


class AlreadyBeingCreated(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.AlreadyBeingCreatedException"


class RecoveryInProgress(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.RecoveryInProgressException"


class SnapshotFault(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.SnapshotException"


class SnapshotReadOnly(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.SnapshotAccessControlException"


class UnregisteredNode(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.UnregisteredNodeException"


class LeaseExpired(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.namenode.LeaseExpiredException"


class NotReplicatedYet(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.namenode.NotReplicatedYetException"


class SafeModeFault(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.namenode.SafeModeException"


class NoErasureCodingPolicySet(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.protocol.NoECPolicySetException"


class UnsupportedAction(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.namenode.UnsupportedActionException"


class DisallowedDatanode(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.protocol.DisallowedDatanodeException"


class InvalidTopology(RemoteFault):
    """A DataNode's rack has another depth than the racks of the other DataNodes."""

    java_class = "org.apache.hadoop.net.NetworkTopology$InvalidTopologyException"


class UnresolvedTopology(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.blockmanagement.UnresolvedTopologyException"


class InvalidReportLease(RemoteFault):
    """The lease of a block report is invalid. The DataNode asks for a new lease and sends its full
    report again."""

    java_class = "org.apache.hadoop.hdfs.server.protocol.InvalidBlockReportLeaseException"


class IncorrectVersion(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.common.IncorrectVersionException"


class InconsistentStorage(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.common.InconsistentFSStateException"


class HealthCheckFailed(RemoteFault):
    java_class = "org.apache.hadoop.ha.HealthCheckFailedException"


class ServiceFailed(RemoteFault):
    java_class = "org.apache.hadoop.ha.ServiceFailedException"


class JournalOutOfSync(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.qjournal.protocol.JournalOutOfSyncException"


class JournalNotFormatted(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.qjournal.protocol.JournalNotFormattedException"


class NewerTxnId(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.qjournal.server.NewerTxnIdException"


class EditsCacheMiss(RemoteFault):
    """The transactions are no longer, or not yet, in the JournalNode's memory. The caller must read
    the segment files instead."""

    java_class = "org.apache.hadoop.hdfs.qjournal.server.JournaledEditsCache$CacheMissException"


class CannotObtainBlockLength(IOFault):
    java_class = "org.apache.hadoop.hdfs.CannotObtainBlockLengthException"


class ReplicaNotFound(RemoteFault):
    java_class = "org.apache.hadoop.hdfs.server.datanode.ReplicaNotFoundException"


class DiskOutOfSpace(RemoteFault):
    java_class = "org.apache.hadoop.util.DiskChecker$DiskOutOfSpaceException"


class InvalidToken(RemoteFault):
    java_class = "org.apache.hadoop.security.token.SecretManager$InvalidToken"


class InvalidEncryptionKey(RemoteFault):
    """A DataNode lacks the block key from which a data encryption key was derived."""

    java_class = "org.apache.hadoop.hdfs.protocol.datatransfer.InvalidEncryptionKeyException"


class SaslFailed(RemoteFault):
    """The two ends of a connection could not authenticate or agree on its protection."""

    java_class = "javax.security.sasl.SaslException"

    def __str__(self) -> str:
        return self.message


class KerberosFailed(SaslFailed):
    """Kerberos refused a login, a ticket or a message. The text names the cause and the cure."""

    java_class = "org.ietf.jgss.GSSException"


REFUSED_LOGINS = (SaslFailed, InvalidToken)
"""The errors of a failed authentication. They say nothing about the state of the daemon."""


class PeerError(HdfsdError):
    """The peer violated the protocol; the connection ends with this reason."""


class LinkError(HdfsdError):
    """A call got no reply."""


class ConnectFailed(LinkError):
    """No connection could be made, so the call was never sent."""


class HostUnknown(ConnectFailed):
    """The name of the host has no address."""


class WrongHost(ConnectFailed):
    """The host's name can't be resolved, and the address that it had before now belongs to another
    daemon. The call has had no effect."""


class OtherCluster(WrongHost):
    """The daemon at an address belongs to another cluster. The call has had no effect."""


class WrongPort(ConnectFailed):
    """A web server has answered, so the call has reached no RPC server."""


class OutcomeUnknown(LinkError):
    """The connection was lost after the call was sent, so the server may or may not have carried it
    out."""


class DeadlineExceeded(OutcomeUnknown):
    """No reply arrived in time."""


class DataNodeLost(DeadlineExceeded):
    """The DataNode at `index` of a transfer's path has stopped answering."""

    def __init__(self, message: str, index: int = 0) -> None:
        super().__init__(message)
        self.index = index


class QuorumLost(HdfsdError):
    """A majority of JournalNodes failed an operation; `reasons` says why, per journal."""

    def __init__(self, what: str, reasons: Mapping[str, str]) -> None:
        details = "; ".join(f"{journal}: {reason}" for journal, reason in reasons.items())
        super().__init__(f"{what}: no quorum of journals ({details or 'no journal answered'})")
        self.what = what
        self.reasons = dict(reasons)


class CorruptData(HdfsdError):
    """Stored bytes are invalid."""

    def __init__(self, where: str, offset: int | None, cause: str) -> None:
        place = where if offset is None else f"{where} at offset {offset}"
        super().__init__(f"{place}: {cause}")
        self.where = where
        self.offset = offset
        self.cause = cause


class NotBuilt(HdfsdError):
    """A feature of Hadoop that hdfsd does not have yet; docs/reference/coverage.md lists it as
    missing."""


class ConfigError(HdfsdError):
    """The configuration can't be used as it is. The message names the key and what to write
    instead."""


class RefusedKeytab(ConfigError):
    """The KDC has refused the key with which a process wants to start."""

    def __init__(self, message: str, try_again: Callable[[], object]) -> None:
        super().__init__(message)
        self.try_again = try_again
        """A function that tries the login again as far as `base.refusals` allows, and raises
        HdfsdError if it fails."""


class UsageError(ConfigError):
    """The command line is wrong. Each command has its own exit code for that."""


class StorageError(HdfsdError):
    """A storage directory can't be used as it is. The message names the directory and the
    remedy."""


class InvariantBroken(HdfsdError):
    """An invariant of docs/contributors/invariants.md is violated: the process must stop. Never
    catch this."""


def ensure(invariant: str, holds: bool, *details: object) -> None:
    """Raises InvariantBroken, naming the invariant of docs/contributors/invariants.md, unless it
    holds."""
    if not holds:
        raise InvariantBroken(f"{invariant}: {'; '.join(map(str, details))}")


def bug_in(error: BaseException | None) -> BaseException | None:
    """Returns the error that shows a bug, or None if `error` has an outside cause, such as a lost
    quorum, a wrong setting, a failed disk or a lack of memory."""
    if isinstance(error, BaseExceptionGroup):
        return next(filter(None, map(bug_in, error.exceptions)), None)
    if error is None or isinstance(error.__cause__, MemoryError):
        return None
    is_expected = isinstance(error, HdfsdError | OSError | MemoryError)
    if isinstance(error, InvariantBroken) or (isinstance(error, Exception) and not is_expected):
        return error
    if type(error) in (HdfsdError, ServiceFailed) and error.__cause__ is not None:
        return bug_in(error.__cause__)  # A failed HA transition wraps any error in these classes.
    # An expected error may have been raised during the cleanup after a bug.
    return None if error.__suppress_context__ else bug_in(error.__context__)


def _names_a_file(error: BaseException) -> bool:
    return isinstance(error, OSError) and error.filename is not None


def cause_of(failures: BaseExceptionGroup[BaseException]) -> BaseException:
    """Returns the error to report for a group: a violated invariant, or else the first error.

    Returns the group itself if it contains an error that is neither an HdfsdError nor about a file:
    that is a bug, and all details are needed.
    """
    found: list[BaseException] = []
    groups: list[BaseException] = [failures]
    while groups:
        error = groups.pop(0)
        if isinstance(error, BaseExceptionGroup):
            groups[:0] = error.exceptions
        else:
            found.append(error)
    if not all(isinstance(error, HdfsdError) or _names_a_file(error) for error in found):
        return failures
    return next((error for error in found if isinstance(error, InvariantBroken)), found[0])


@contextmanager
def one_error() -> Iterator[None]:
    """Replaces an exception group by the result of `cause_of`, so that the log has one line and not
    the traceback of the group."""
    try:
        yield
    except BaseExceptionGroup as failures:
        cause = cause_of(failures)
        raise cause from cause.__cause__


_NO_PROCESS = ("connection refused", "connection reset", "closed the connection")
"""The errors that a running machine causes at the port of a process that has ended or is ending."""


def is_from_running_machine(error: str) -> bool:
    """Returns whether the error of a connection is an answer of the other machine's kernel."""
    return any(text in error.lower() for text in _NO_PROCESS)
