"""Controllers recognise the reason that Hadoop's NameNode gives in safe mode."""

from hdfsd.failover.calls import ServiceStatus
from hdfsd.failover.policy import ServiceState
from hdfsd.protocol.wire.status_texts import BY_COMMAND

HADOOPS = (
    "The NameNode is in safemode. It was turned on manually."
    ' Use "hdfs dfsadmin -safemode leave" to turn safe mode off.'
)


def test_hadoops_reason_is_recognised() -> None:
    assert ServiceStatus(ServiceState.STANDBY, False, HADOOPS).in_safe_mode
    assert BY_COMMAND in HADOOPS
    assert not ServiceStatus(ServiceState.OBSERVER, False, "State is observer").in_safe_mode
