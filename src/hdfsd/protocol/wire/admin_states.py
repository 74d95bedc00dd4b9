"""Data. The administrative states of a DataNode, as Hadoop shows them (AdminStates.toString)."""

from __future__ import annotations

from hdfsd.protocol.wire.messages import hdfs

_States = hdfs.DatanodeInfoProto
ADMIN_STATES = {
    _States.NORMAL: "In Service",
    _States.DECOMMISSION_INPROGRESS: "Decommission In Progress",
    _States.DECOMMISSIONED: "Decommissioned",
    _States.ENTERING_MAINTENANCE: "Entering Maintenance",
    _States.IN_MAINTENANCE: "In Maintenance",
}
