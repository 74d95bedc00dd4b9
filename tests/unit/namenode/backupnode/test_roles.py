"""A BackupNode answers reads, a CheckpointNode nothing; both refuse writes with Hadoop's text."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import StandbyError
from hdfsd.namenode.backupnode.roles import Role, gate_of
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, JOURNAL_PROTOCOL, PROTOCOLS


@pytest.mark.parametrize(
    ("role", "protocol", "method", "refusal"),
    [
        (Role.BACKUP, CLIENT_PROTOCOL, "getFileInfo", None),
        (Role.BACKUP, CLIENT_PROTOCOL, "mkdirs", "category WRITE is not supported at Backup Node"),
        (Role.BACKUP, JOURNAL_PROTOCOL, "journal", None),
        (
            Role.CHECKPOINT,
            CLIENT_PROTOCOL,
            "getListing",
            "Operation category READ is not supported at Checkpoint Node",
        ),
        (Role.CHECKPOINT, CLIENT_PROTOCOL, "setSafeMode", None),
    ],
)
def test_the_gate(role: Role, protocol: str, method: str, refusal: str | None) -> None:
    check, wanted = gate_of(role), PROTOCOLS[protocol].methods[method]
    if refusal is None:
        check(wanted)
    else:
        with pytest.raises(StandbyError, match=refusal):
            check(wanted)
