"""Adapter. The directory from which the NameNodes get the groups of users."""

from __future__ import annotations

from itertools import count

import pytest

from hdfsd.base.errors import HdfsdError, RetriableError
from hdfsd.protocol.wire.messages import client_namenode, get_user_mappings
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL, GET_USER_MAPPINGS_PROTOCOL
from tests.support.real.directory import running_directory
from tests.support.real.mini_cluster import SMALL
from tests.support.real.rpc_calls import call
from tests.support.real.unreliable_port import UnreliablePort
from tests.system.spare_parts.outside import Service
from tests.system.spare_parts.table import Moment, Outage

SLOW_S = 0.3


class Ldap(Service):
    NAME = "LDAP"

    def set_up(self) -> None:
        slapd = self.request.getfixturevalue("need_program")("slapd", "slapd")
        directory = self.stack.enter_context(running_directory(slapd, self.root / "ldap"))
        self.port = self.stack.enter_context(UnreliablePort(directory.port))
        changes = {".ldap.url": f"ldap://{self.port}", ".ldap.read.timeout.ms": "3000"}
        # Renewals are due during each cell, and no answer expires during one.
        keys = directory.group_keys(changes) | {"hadoop.security.groups.cache.secs": "60"}
        self.start_cluster(*SMALL, keys=keys)
        self.cluster.must("dfs", "-mkdir", "/ops")
        self.cluster.must("dfs", "-chgrp", "ops", "/ops")
        self.cluster.must("dfs", "-chmod", "770", "/ops")
        self._strangers = count()

    def spoil(self, state: Outage, moment: Moment) -> None:
        self._list_as("alice")
        super().spoil(state, moment)
        stranger = f"stranger{next(self._strangers)}"
        if state is Outage.SLOW:
            self._list_as(stranger, "/")
        else:
            with pytest.raises(RetriableError, match=f"groups of {stranger} .*{self.port}"):
                self._list_as(stranger, "/")

    def disturb(self, outage: Outage) -> None:
        self.port.set(
            refuses=outage is Outage.REFUSING, is_silent=outage is Outage.SILENT, delay_s=SLOW_S
        )

    def restore(self) -> None:
        self.port.set()

    def check_serves(self) -> None:
        """Also uses alice's groups, if the NameNode that has cached them is active."""
        super().check_serves()
        if self.cluster.wait_for_active()["id"] == "nn1":
            self._list_as("alice")

    def is_whole(self) -> bool:
        request = get_user_mappings.GetGroupsForUserRequestProto(user="bob")
        try:
            found = [
                call(
                    self.cluster.address(one),
                    GET_USER_MAPPINGS_PROTOCOL,
                    "getGroupsForUser",
                    request,
                )
                for one in ("nn1", "nn2")
            ]
        except HdfsdError:
            return False
        return all(list(one.groups) == ["ops"] for one in found)

    def _list_as(self, user: str, path: str = "/ops") -> None:
        request = client_namenode.GetListingRequestProto(
            src=path, startAfter=b"", needLocation=False
        )
        call(self.cluster.address("nn1"), CLIENT_PROTOCOL, "getListing", request, user=user)


PART = Ldap
