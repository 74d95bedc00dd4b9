"""Errors in replies of HttpFS; statuses recorded from Hadoop 3.4.1."""

from __future__ import annotations

import pytest

from hdfsd.base.errors import (
    AccessControl,
    AuthorizationFailed,
    ConnectFailed,
    FileAlreadyExists,
    FileNotFound,
    HadoopIllegalArgument,
    HdfsdError,
    IllegalArgument,
    RemoteFault,
    Unsupported,
)
from hdfsd.daemons.web.httpfs.errors import fault


@pytest.mark.parametrize(
    ("error", "status"),
    [
        (FileNotFound("x"), 404),
        (FileAlreadyExists("x"), 500),
        (AccessControl("x"), 500),
        (AuthorizationFailed("x"), 403),
        (IllegalArgument("x"), 400),
        (HadoopIllegalArgument("x"), 400),
        (Unsupported("x"), 400),
        (RemoteFault("x", "java.lang.NullPointerException"), 500),
    ],
)
def test_statuses(error: RemoteFault, status: int) -> None:
    found, shown = fault(error)
    assert found == status
    assert shown["RemoteException"]["javaClassName"] == error.wire_class
    assert shown["RemoteException"]["message"] == "x"


@pytest.mark.parametrize(
    ("error", "name"),
    [(ConnectFailed("nn1:8020"), "ConnectException"), (HdfsdError("full"), "IOException")],
)
def test_errors_of_the_gateway_itself(error: HdfsdError, name: str) -> None:
    status, shown = fault(error)
    assert (status, shown["RemoteException"]["exception"]) == (500, name)
    assert str(error) in shown["RemoteException"]["message"]
