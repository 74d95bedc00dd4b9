"""Adapter. The calls to NameNodes and controllers that change or disturb a whole cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from hdfsd.base.errors import HdfsdError
from hdfsd.protocol.wire.messages import client_namenode, ha_service, zkfc
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, HA_SERVICE_PROTOCOL, ZKFC_PROTOCOL
from hdfsd.protocol.wire.status_texts import BY_COMMAND
from hdfsd.testing.control import Control, run
from hdfsd.testing.errors import ClusterError, ClusterTimeout
from hdfsd.testing.minicluster.hardware import layout_named
from hdfsd.testing.minicluster.readiness import set_erasure_coding

LEASE_HOLDER = "hdfsd-testing"

CEDE_MS = 60_000


def fail_over(control: Control, namenode_id: str) -> None:
    """Makes a NameNode active. Its controller refuses that until it takes part in the election."""
    controller, refusal = namenode_id.replace("nn", "zkfc"), ""
    nameservice = control.plan.find(namenode_id).nameservice
    control.was_disturbed = True

    def is_active() -> bool:
        nonlocal refusal
        try:
            request = zkfc.GracefulFailoverRequestProto()
            control.call(controller, ZKFC_PROTOCOL, "gracefulFailover", request)
        except HdfsdError as error:
            refusal = str(error)
            if BY_COMMAND not in refusal:
                return False
            with _others_ceded(control, controller):
                return control.wait_for_active(nameservice=nameservice) == namenode_id
        return control.wait_for_active(nameservice=nameservice) == namenode_id

    try:
        control.wait_for(f"a failover to {namenode_id}", is_active)
    except ClusterTimeout as error:
        error.add_note(f"The last answer of {controller} was: {refusal}")
        raise


@contextmanager
def _others_ceded(control: Control, controller: str) -> Iterator[None]:
    """Leaves the lock to one controller. That moves the active role during `enter_safe_mode`,
    when controllers refuse a failover."""
    nameservice = control.plan.find(controller).nameservice
    others = [
        other.id
        for other in control.plan.of_role("zkfc")
        if other.nameservice == nameservice and other.id != controller
    ]

    def cede(millis: int) -> None:
        request = zkfc.CedeActiveRequestProto(millisToCede=millis)
        for other in others:
            control.answers(other, ZKFC_PROTOCOL, "cedeActive", request)

    cede(CEDE_MS)
    try:
        yield
    finally:
        cede(0)


def set_policy(control: Control, path: str, policy: str | None) -> None:
    try:
        layout = None if policy is None else layout_named(policy)
        control.wait_for_active()
        run(set_erasure_coding(control.plan, path, layout))
    except ClusterError:
        raise
    except HdfsdError as error:
        raise ClusterError(str(error)) from error


def enter_safe_mode(control: Control) -> None:
    """Puts every NameNode that answers into safe mode, as `dfsadmin -safemode enter` does."""
    request = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_ENTER", checked=False)
    for nameservice in control.plan.options.nameservice_ids:
        control.call_active("setSafeMode", request, nameservice)
    for name in control.ha_states():
        control.answers(name, CLIENT_PROTOCOL, "setSafeMode", request)


def leave_safe_mode(control: Control) -> None:
    request = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_LEAVE", checked=False)
    for name in control.ha_states():
        control.answers(name, CLIENT_PROTOCOL, "setSafeMode", request)


def expire_lease(control: Control, path: str) -> None:
    """Starts the recovery that the NameNode starts by itself after a lease's hard limit."""
    nameservice, inner = control.plan.resolve(path)
    request = client_namenode.IsFileClosedRequestProto(src=inner)
    if control.call_active("isFileClosed", request, nameservice).result:
        raise ClusterError(f"{path} is not open for writing, so it has no lease")
    recovery = client_namenode.RecoverLeaseRequestProto(src=inner, clientName=LEASE_HOLDER)
    control.call_active("recoverLease", recovery, nameservice)


def wait_until_closed(control: Control, path: str) -> None:
    """Waits for the end of a recovery. Another writer may have opened the file since then."""
    nameservice, inner = control.plan.resolve(path)
    request = client_namenode.ListOpenFilesRequestProto(id=0, path=inner, types=["ALL_OPEN_FILES"])

    def is_recovered() -> bool:
        entries = control.call_active("listOpenFiles", request, nameservice).entries
        return not any(e.path == inner and _is_recovering(e.clientName) for e in entries)

    control.wait_for(f"the recovery of {path}", is_recovered)


def _is_recovering(holder: str) -> bool:
    return holder == LEASE_HOLDER or holder.startswith("HDFS_NameNode")


def obstacle_to_health(control: Control) -> str:
    """Returns why the cluster could not take a write and a failover now, or "" if it could."""
    for daemon in control.plan.daemons:
        if not control.is_awake(daemon.id):
            return f"{daemon.id} is not running"
    status = ha_service.GetServiceStatusRequestProto()
    safe_mode = client_namenode.SetSafeModeRequestProto(action="SAFEMODE_GET", checked=False)
    states = control.ha_states()
    led = [control.plan.find(name).nameservice or "" for name in states if states[name] == "active"]
    if tuple(led) != control.plan.options.nameservice_ids:
        return f"the states of the NameNodes are {states}"
    for name in (namenode.id for namenode in control.plan.of_role("namenode")):
        if name not in states:
            return f"{name} has just ended"
        reply = control.answers(name, CLIENT_PROTOCOL, "setSafeMode", safe_mode)
        if reply is None or reply.result:
            return f"{name} is in safe mode or does not answer"
        reply = control.answers(name, HA_SERVICE_PROTOCOL, "getServiceStatus", status)
        if states[name] == "standby" and (reply is None or not reply.readyToBecomeActive):
            return f"{name} is not ready to become active"
        if obstacle := _obstacle_of_datanodes(control, name):
            return obstacle
    return ""


def _obstacle_of_datanodes(control: Control, namenode_id: str) -> str:
    request = client_namenode.GetDatanodeReportRequestProto(type="LIVE")
    report = control.answers(namenode_id, CLIENT_PROTOCOL, "getDatanodeReport", request)
    usable = {node.id.ipcPort for node in (report.di if report else ()) if node.remaining > 0}
    for daemon in control.plan.of_role("datanode"):
        if daemon.ports["rpc"] not in usable:
            return f"{namenode_id} does not know {daemon.id} as a live DataNode with free space"
    return ""
