"""Adapter. `hdfsd dfsadmin -refresh…`: makes daemons read a part of their configuration again."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from hdfsd.base.command_syntax import (
    Argument,
    Syntax,
)
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import Address
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.protocol.wire.messages import (
    Message,
    client_namenode,
    generic_refresh,
    refresh_authorization_policy,
    refresh_call_queue,
    refresh_user_mappings,
)
from hdfsd.protocol.wire.services import (
    CLIENT_PROTOCOL,
    GENERIC_REFRESH_PROTOCOL,
    REFRESH_AUTHORIZATION_POLICY_PROTOCOL,
    REFRESH_CALL_QUEUE_PROTOCOL,
    REFRESH_USER_MAPPINGS_PROTOCOL,
)
from hdfsd.tools.console.daemon_calls import (
    Command,
    ask_each,
    call_daemon,
    daemon_address,
    default_hdfs,
)

GENERIC_SYNTAX = Syntax(
    Argument("<host:ipc_port>"),
    Argument("<key>"),
    Argument("arg1..argn", optional=True, repeated=True),
)
GENERIC_MISUSE = "[-refresh <hostname:ipc_port> <resource_identifier> [arg1..argn]"
GENERIC_HELP = "Refreshes what the key names on the daemon at host:ipc_port."


@dataclass(frozen=True, slots=True)
class Refresh:
    """A call to every NameNode, and its name in Hadoop's output."""

    protocol: str
    method: str
    request: Message
    name: str
    help: str

    def run(self, filesystems: FileSystems, words: Sequence[str]) -> None:
        def ask(address: Address) -> str:
            call_daemon(filesystems.settings, address, self.protocol, self.method, self.request)
            return f"{self.name} successful"

        ask_each(default_hdfs(filesystems), ask, failed=f"{self.name} failed")
        if self.protocol == REFRESH_AUTHORIZATION_POLICY_PROTOCOL:
            # The reply has no room for the NameNodes' doubts, so this machine's files are checked.
            from hdfsd.daemons.access_review import doubts_about_policy

            for doubt in doubts_about_policy(filesystems.conf):
                print(f"hdfsd: {doubt}", file=sys.stderr)


REFRESHES: Mapping[str, Refresh] = {
    "-refreshNodes": Refresh(
        CLIENT_PROTOCOL,
        "refreshNodes",
        client_namenode.RefreshNodesRequestProto(),
        "Refresh nodes",
        """Reads the lists of DataNodes again. Only those in the file dfs.hosts may join.
\tThose in the file dfs.hosts.exclude are decommissioned: they get no new blocks, and other
\tDataNodes get copies of theirs.""",
    ),
    "-refreshServiceAcl": Refresh(
        REFRESH_AUTHORIZATION_POLICY_PROTOCOL,
        "refreshServiceAcl",
        refresh_authorization_policy.RefreshServiceAclRequestProto(),
        "Refresh service acl",
        "Reads the rules of service-level authorization again (hadoop-policy.xml).",
    ),
    "-refreshUserToGroupsMappings": Refresh(
        REFRESH_USER_MAPPINGS_PROTOCOL,
        "refreshUserToGroupsMappings",
        refresh_user_mappings.RefreshUserToGroupsMappingsRequestProto(),
        "Refresh user to groups mapping",
        "Looks up the groups of all users again.",
    ),
    "-refreshSuperUserGroupsConfiguration": Refresh(
        REFRESH_USER_MAPPINGS_PROTOCOL,
        "refreshSuperUserGroupsConfiguration",
        refresh_user_mappings.RefreshSuperUserGroupsConfigurationRequestProto(),
        "Refresh super user groups configuration",
        "Reads again which users may act for others (hadoop.proxyuser.*).",
    ),
    "-refreshCallQueue": Refresh(
        REFRESH_CALL_QUEUE_PROTOCOL,
        "refreshCallQueue",
        refresh_call_queue.RefreshCallQueueRequestProto(),
        "Refresh call queue",
        "Reads the settings of the queue of calls again; hdfsd's NameNode has none.",
    ),
}


def run_generic(filesystems: FileSystems, words: Sequence[str]) -> int:
    """Returns the exit status of the only failure, or 255 for several (DFSAdmin.genericRefresh)."""
    request = generic_refresh.GenericRefreshRequestProto(identifier=words[1], args=words[2:])
    try:
        answer = call_daemon(
            filesystems.settings,
            daemon_address(words[0]),
            GENERIC_REFRESH_PROTOCOL,
            "refresh",
            request,
        )
    except HdfsdError:
        print("Failed to get response.\n")
        raise
    print("Refresh Responses:\n")
    failures = []
    for response in answer.responses:
        status = response.exitStatus
        sender = f"{response.senderName}: " if response.senderName else ""
        print(f"{sender}{response.userMessage} (exit {status})")
        failures += [status] if status else []
    return (failures[0] if len(failures) == 1 else -bool(failures)) & 255


COMMANDS: Mapping[str, Command] = {
    **{word: Command(Syntax(), refresh.run, refresh.help) for word, refresh in REFRESHES.items()},
    "-refresh": Command(GENERIC_SYNTAX, run_generic, GENERIC_HELP, misuse=GENERIC_MISUSE),
}
