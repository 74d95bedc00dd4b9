"""Core. The two roles, and which calls each of them accepts (BackupNode.BNHAContext)."""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum

from hdfsd.base.errors import StandbyError
from hdfsd.namenode.state.allowed_calls import category
from hdfsd.protocol.wire.messages import hdfs_server
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import Method


class Role(Enum):
    """The role of a node. The values are Hadoop's (HdfsServerConstants.NamenodeRole)."""

    CHECKPOINT = "Checkpoint Node"
    BACKUP = "Backup Node"


ROLE_NUMBERS = {
    Role.CHECKPOINT: hdfs_server.NamenodeRegistrationProto.CHECKPOINT,
    Role.BACKUP: hdfs_server.NamenodeRegistrationProto.BACKUP,
}
ACCEPTED = {
    Role.CHECKPOINT: frozenset({Category.UNCHECKED, Category.CHECKPOINT, Category.JOURNAL}),
    Role.BACKUP: frozenset(
        {Category.UNCHECKED, Category.CHECKPOINT, Category.JOURNAL, Category.READ}
    ),
}


def gate_of(role: Role) -> Callable[[Method], None]:
    """Returns the check to make before every handler. The check raises StandbyError with Hadoop's
    text."""
    accepted = ACCEPTED[role]

    def check(method: Method) -> None:
        kind = category(method)
        if kind not in accepted:
            raise StandbyError(f"Operation category {kind.value} is not supported at {role.value}")

    return check
