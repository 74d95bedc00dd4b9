"""Adapter. The cluster that a gateway serves, with the calls that it makes for its users."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from hdfsd.base import uris
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConfigError
from hdfsd.client.fs.namenode_calls import namenode_proxy
from hdfsd.client.gateway.user_files import UserFiles
from hdfsd.client.gateway.user_sessions import PACKETS_IN_FLIGHT_MAX, UserSessions
from hdfsd.client.namenodes.proxy import NameNodeProxy, namenodes_behind, proxy_of
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import get_user_mappings
from hdfsd.protocol.wire.services import GET_USER_MAPPINGS_PROTOCOL


class Cluster:
    """The NameNodes behind fs.defaultFS, as this gateway calls them for its users."""

    def __init__(
        self,
        conf: Configuration,
        ports: RealPorts,
        user: str,
        packets_in_flight_max: int = PACKETS_IN_FLIGHT_MAX,
    ) -> None:
        """Finds the NameNodes. `user` is the gateway's own. Raises ConfigError."""
        self.settings = ClientSettings.from_configuration(conf)
        found = uris.default_filesystem(self.settings.default_fs)
        if found.scheme != "hdfs":
            raise ConfigError(
                f"fs.defaultFS={self.settings.default_fs} ({conf.place('fs.defaultFS')}): write the"
                " hdfs:// URI of the cluster that the gateway serves"
            )
        self._addresses, provider = namenodes_behind(found.authority, conf, self.settings)
        # Clients of HTTP can't call msync, so the gateway does unless the site has set a period.
        self._provider = replace(provider, auto_msync_ms=max(provider.auto_msync_ms, 0))
        self._ports = ports
        self._user = user
        self._sessions = UserSessions(
            self.settings,
            network=ports.network,
            dice=ports.dice,
            http=ports.http_client,
            packets_in_flight_max=packets_in_flight_max,
        )

    def connect(self, user: str) -> NameNodeProxy:
        """Returns a proxy that makes a user's calls to the NameNodes."""
        return proxy_of(
            self.settings,
            self._addresses,
            network=self._ports.network,
            dice=self._ports.dice,
            user=user,
            real_user=self._real_user(user),
            provider=self._provider,
        )

    def files(self, user: str) -> UserFiles:
        """Opens a session that reads and writes files for a user."""
        return self._sessions.open(Caller(user, self._real_user(user), ""), self._addresses)

    async def groups_of(self, user: str) -> Sequence[str]:
        """Returns a user's groups as the NameNode knows them. Raises HdfsdError."""
        proxy = namenode_proxy(self._addresses, self.settings, protocol=GET_USER_MAPPINGS_PROTOCOL)
        try:
            request = get_user_mappings.GetGroupsForUserRequestProto(user=user)
            return list((await proxy.call("getGroupsForUser", request)).groups)
        finally:
            await proxy.close()

    def _real_user(self, user: str) -> str | None:
        return None if user == self._user else self._user
