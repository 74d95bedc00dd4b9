"""Adapter. The errors of the test API."""

from __future__ import annotations

from hdfsd.base.errors import HdfsdError


class ClusterError(HdfsdError):
    """The cluster can't do what the test has asked for."""


class ClusterTimeout(ClusterError, TimeoutError):
    """The cluster has not reached a state in time."""
