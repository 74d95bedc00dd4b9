"""Adapter. `hdfsd haadmin`: shows and changes which NameNode is active (Hadoop's DFSHAAdmin).

Options, texts and exit codes are Hadoop's; the process exits with 255 for -1.
"""

from __future__ import annotations

import asyncio
import json
import re
import socket
import sys
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass

import uvloop

from hdfsd.base.command_parser import parse_line
from hdfsd.base.command_syntax import (
    MANY,
    Argument,
    Option,
    Source,
    Syntax,
)
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import (
    fencing_methods,
    graceful_fence_connect_ms,
    rpc_timeout_ms,
    uses_kerberos,
)
from hdfsd.base.config.nameservices import (
    NameNodeAddresses,
    namenode,
    namenode_ids,
    shared_directory_of,
)
from hdfsd.base.config.settings.failover import environment_of
from hdfsd.base.errors import (
    DENIALS,
    REFUSED_LOGINS,
    ConfigError,
    ConnectFailed,
    HdfsdError,
    HealthCheckFailed,
    LinkError,
    PeerError,
    RemoteFault,
    ServiceFailed,
    Unsupported,
    UsageError,
)
from hdfsd.base.ids import Address
from hdfsd.failover.calls import Clients, HaClient, RequestSource, RpcClients, ServiceStatus
from hdfsd.failover.fence.fence_methods import check_for_directory, parse_methods
from hdfsd.failover.fence.fencing import Fencer, FencingPlan, FencingPorts
from hdfsd.failover.manual import FailoverFailed, ManualFailover
from hdfsd.failover.policy import ServiceState
from hdfsd.io.clock import RealClock
from hdfsd.io.java_addresses import host_name, java_address, resolved_address
from hdfsd.io.network import TcpNetwork
from hdfsd.io.prompt import confirm
from hdfsd.io.randomness import RealDice
from hdfsd.io.security.login import client_login
from hdfsd.io.shell import RealShell
from hdfsd.io.site import configuration_of
from hdfsd.io.ssh import RealSsh
from hdfsd.tools.console.denials import denial_advice
from hdfsd.tools.console.generic_usage import GENERIC, GENERIC_USAGE

CALL_ERRORS = (RemoteFault, LinkError, PeerError)
FAILED = 255
"""Hadoop's exit code -1, as the shell sees it."""
OTHER_STATUS_TIMEOUT_MS = 5000
"""The time limit for asking another NameNode for its state (HAAdmin.isOtherTargetNodeActive)."""
CONNECTION_REFUSED = "Connection refused"
FORCE_MANUAL_WARNING = """\
You have specified the --forcemanual flag. This flag is dangerous, as it can induce a split-brain \
scenario that WILL CORRUPT your HDFS namespace, possibly irrecoverably.

It is recommended not to use this flag, but instead to shut down the cluster and disable \
automatic failover if you prefer to manually manage your HA state.

You may abort safely by answering 'n' or hitting ^C now.

Are you sure you want to continue?"""


@dataclass(frozen=True, slots=True)
class Target:
    """A NameNode as this tool addresses it (NNHAServiceTarget)."""

    node_id: str
    addresses: NameNodeAddresses
    conf: Configuration

    @property
    def automatic(self) -> bool:
        return self.conf.get_bool("dfs.ha.automatic-failover.enabled")

    @property
    def address(self) -> Address:
        return self.addresses.for_servers

    def as_configured(self) -> str:
        """Returns the name before Java has resolved the host: `/127.0.0.1:8020`."""
        return f"NameNode at {java_address(_displayed_address(self.addresses), named=False)}"

    def as_resolved(self) -> str:
        """Returns the name after Java has resolved the host: `localhost/127.0.0.1:8020`."""
        return _resolved_name(self.addresses)


def _resolved_name(addresses: NameNodeAddresses) -> str:
    return f"NameNode at {java_address(_displayed_address(addresses), named=True)}"


def _displayed_address(addresses: NameNodeAddresses) -> Address:
    """Returns the address that NNHAServiceTarget uses in its own name."""
    return addresses.lifeline_rpc or addresses.for_servers


@dataclass(frozen=True, slots=True)
class CommandArguments:
    """The arguments of one command: flags (without their dashes) and positional ones."""

    flags: frozenset[str]
    positional: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class HaAdminCommand:
    run: Callable[[HaAdmin, CommandArguments], Awaitable[int]]
    syntax: Syntax
    help: str
    wrong_count: str = "incorrect number of arguments"


class HaAdmin:
    """One run of the tool."""

    def __init__(self, conf: Configuration, clients: Clients) -> None:
        self._conf = conf
        self._clients = clients
        self._nameservice: str | None = None
        self._source = RequestSource.USER
        self._was_denied = False

    async def run(self, args: Sequence[str]) -> int:
        """Returns the exit code."""
        try:
            code = await self._run(list(args))
        except UsageError as error:
            code = _print_error(f"Illegal argument: {error}")
        except CALL_ERRORS as error:
            self._was_denied |= isinstance(error, DENIALS)
            code = _print_error(f"Operation failed: {_first_line(error)}")
        if self._was_denied and (self._conf.get("hdfsd.service.user") or uses_kerberos(self._conf)):
            _print_error(denial_advice(self._conf, client_login(self._conf).user))
        return code

    async def _run(self, args: list[str]) -> int:
        if args[:1] == [NAMESERVICE.name]:
            if len(args) < 3:
                missing = "nameservice ID" if len(args) == 1 else "command"
                return _usage_after(f"Missing {missing}")
            self._nameservice = args[1]
            args = args[2:]
        if not args:
            return _usage_after()
        name = args.pop(0)
        if not name.startswith("-"):
            return _usage_after(f"Bad command '{name}': expected command starting with '-'")
        if name == "-help":
            return _help(args)
        command = COMMANDS.get(name)
        if command is None:
            return _usage_after(f"{name[1:]}: Unknown command")
        parsed = _parse(args, command.syntax)
        if parsed is None:
            return _usage_of(name, "incorrect arguments")
        if "forcemanual" in parsed.flags:
            if not confirm(FORCE_MANUAL_WARNING):
                return _print_error("Aborted")
            self._source = RequestSource.USER_FORCED
        if not command.syntax.least <= len(parsed.positional) <= command.syntax.most:
            return _usage_of(name, command.wrong_count)
        return await command.run(self, parsed)

    # Commands.

    async def get_service_state(self, arguments: CommandArguments) -> int:
        status = await self._status(self._target(arguments.positional[0]), self._check_timeout_ms)
        print(status.state.name.lower())
        return 0

    async def get_all_service_state(self, arguments: CommandArguments) -> int:
        targets = [self._target(node_id) for node_id in self._node_ids()]
        if not targets:
            return _print_error("Failed to get service IDs")
        for target in targets:
            name = f"{host_name(target.address.host)}:{target.address.port}"
            try:
                status = await self._status(target, self._check_timeout_ms)
                print(f"{name:<50} {status.state.name.lower():<10}")
            except CALL_ERRORS as error:
                print(f"{name:<50} {'Failed to connect: ' + _first_line(error):<10}")
        return 0

    async def check_health(self, arguments: CommandArguments) -> int:
        try:
            await self._call_namenode(
                self._target(arguments.positional[0]),
                lambda service: service.monitor_health(deadline_ms=self._check_timeout_ms),
            )
        except HealthCheckFailed as error:
            return _print_error(f"Health check failed: {_first_line(error)}")
        return 0

    async def explain(self, arguments: CommandArguments) -> int:
        """Prints the state of the failover and its history. Hadoop has no such command."""
        # These modules need an HTTP client, whose import would slow down the other commands.
        from hdfsd.cli.admin.haadmin_explain import format_lines
        from hdfsd.daemons.web.namenode.failover_explainer import TIMEOUT_MS, Explainer
        from hdfsd.failover.reports.explanation import explanation, timing_of
        from hdfsd.io.http.server_and_client import http_client_of

        targets = [self._target(node_id) for node_id in self._node_ids()]
        if not targets:
            return _print_error("Failed to get service IDs")
        clock = RealClock()
        http = http_client_of(self._conf)
        try:
            explainer = Explainer(self._clients, http)
            reports, denials = await asyncio.gather(
                explainer.collect([target.addresses for target in targets]),
                asyncio.gather(*(self._denial(target, TIMEOUT_MS) for target in targets)),
            )
        finally:
            await http.close()
        for denial in filter(None, denials):
            raise denial  # Without the states, the explanation would say that none is active.
        report = explanation(
            self._nameservice_id(), reports, timing_of(targets[0].conf), clock.wall_ms()
        )
        print(
            json.dumps(report, indent=2)
            if "json" in arguments.flags
            else "\n".join(format_lines(report))
        )
        return 0

    async def _denial(self, target: Target, timeout_ms: int) -> HdfsdError | None:
        try:
            await self._status(target, timeout_ms)
        except HdfsdError as error:
            return error if isinstance(error, (*DENIALS, *REFUSED_LOGINS)) else None
        return None

    async def transition_to_active(self, arguments: CommandArguments) -> int:
        target = self._target(arguments.positional[0])
        if "forceactive" not in arguments.flags:
            obstacle = await self._other_active(target.node_id)
            if obstacle is not None:
                return obstacle
        return await self._transition(target, ServiceState.ACTIVE)

    async def _other_active(self, node_id: str) -> int | None:
        """Returns an exit code if another NameNode is or may be active, and otherwise None."""
        for other in self._node_ids():
            if other == node_id:
                continue
            target = self._target(other)
            if not self._manual_is_allowed(target):
                return FAILED
            try:
                status = await self._status(target, OTHER_STATUS_TIMEOUT_MS)
            except CALL_ERRORS as error:
                return _usage_of(
                    "-transitionToActive", f"Unexpected error occurred  {_first_line(error)}"
                )
            if status.state is ServiceState.ACTIVE:
                text = f"transitionToActive: Node {other} is already active"
                return _usage_of("-transitionToActive", text)
        return None

    async def transition_to_standby(self, arguments: CommandArguments) -> int:
        return await self._transition(self._target(arguments.positional[0]), ServiceState.STANDBY)

    async def transition_to_observer(self, arguments: CommandArguments) -> int:
        try:
            return await self._transition(
                self._target(arguments.positional[0]), ServiceState.OBSERVER
            )
        except ServiceFailed as error:
            return _print_error(f"transitionToObserver failed! {_first_line(error)}")

    async def _transition(self, target: Target, state: ServiceState) -> int:
        if not self._manual_is_allowed(target):
            return FAILED
        timeout_ms = rpc_timeout_ms(self._conf)
        await self._call_namenode(
            target,
            lambda service: service.transition(state, self._source, deadline_ms=timeout_ms),
        )
        return 0

    async def failover(self, arguments: CommandArguments) -> int:
        old, new = map(self._target, arguments.positional)
        if old.automatic != new.automatic:
            raise ConfigError(
                f"Inconsistent auto-failover configs between {old.as_configured()} and"
                f" {new.as_configured()}!"
            )
        forced = arguments.flags & {"forcefence", "forceactive"}
        if old.automatic:
            if forced:
                return _print_error(
                    "forcefence and forceactive flags not supported with auto-failover enabled."
                )
            return await self._failover_by_controllers(new)
        return await self._failover_by_hand(old, new, forced)

    async def _failover_by_controllers(self, new: Target) -> int:
        controller = self._clients.zkfc(new.addresses.zkfc)
        try:
            await controller.graceful_failover(deadline_ms=self._new_active_timeout_ms)
        except ConnectFailed as error:
            raise ConnectFailed(_connection_text(new.addresses.zkfc, error)) from error
        except ServiceFailed as error:
            return _print_error(f"Failover failed: {_first_line(error)}")
        except Unsupported as error:
            return _print_error(
                "Failover command is not supported with auto-failover enabled:"
                f" {_first_line(error)}"
            )
        finally:
            await controller.close()
        print(f"Failover to {new.as_resolved()} successful")
        return 0

    async def _failover_by_hand(self, old: Target, new: Target, forced: frozenset[str]) -> int:
        methods = parse_methods(fencing_methods(old.conf))
        if not methods:
            raise UsageError("failover requires a fencer")
        directory = shared_directory_of(self._conf, old.addresses.nameservice, old.node_id)
        if directory is not None:
            check_for_directory(methods, directory.path)
        plan = FencingPlan(
            methods=methods,
            environments={t.node_id: environment_of(t.conf, t.addresses) for t in (old, new)},
            graceful_fence_timeout_ms=self._conf.get_duration_ms(
                "ha.failover-controller.graceful-fence.rpc-timeout.ms"
            ),
            connect_ms=graceful_fence_connect_ms(old.conf),
            timeout_ms=old.conf.get_duration_ms("hdfsd.ha.fencing.timeout"),
            ssh_connect_timeout_ms=old.conf.get_duration_ms("dfs.ha.fencing.ssh.connect-timeout"),
            ssh_key_files=old.conf.get_paths("dfs.ha.fencing.ssh.private-key-files"),
        )
        ports = FencingPorts(self._clients, RealShell(), RealClock(), RealSsh(), resolved_address)
        fencer = Fencer(plan, ports, self._source)
        manual = ManualFailover(
            self._clients,
            fencer,
            self._source,
            new_active_timeout_ms=self._new_active_timeout_ms,
            name=_resolved_name,
        )
        try:
            await manual.failover(
                old.addresses,
                new.addresses,
                force_fence="forcefence" in forced,
                force_active="forceactive" in forced,
            )
        except FailoverFailed as error:
            return _print_error(f"Failover failed: {error}")
        print(f"Failover from {old.node_id} to {new.node_id} successful")
        return 0

    # Methods that several commands use.

    @property
    def _check_timeout_ms(self) -> int:
        return self._conf.get_duration_ms("ha.failover-controller.cli-check.rpc-timeout.ms")

    @property
    def _new_active_timeout_ms(self) -> int:
        return self._conf.get_duration_ms("ha.failover-controller.new-active.rpc-timeout.ms")

    def _manual_is_allowed(self, target: Target) -> bool:
        if not target.automatic:
            return True
        if self._source is RequestSource.USER_FORCED:
            _print_error(
                "Proceeding with manual HA state management even though\n"
                f"automatic failover is enabled for {target.as_configured()}"
            )
            return True
        _print_error(
            f"Automatic failover is enabled for {target.as_configured()}\n"
            "Refusing to manually manage HA state, since it may cause\n"
            "a split-brain scenario or other incorrect state.\n"
            "If you are very sure you know what you are doing, please \n"
            "specify the --forcemanual flag."
        )
        return False

    def _nameservice_id(self) -> str:
        if self._nameservice is not None:
            return self._nameservice
        names = self._conf.get_list("dfs.nameservices")
        if len(names) == 1:
            return names[0]
        message = "Unable to determine the name service ID."
        if names:
            message += (
                " This is an HA configuration with multiple name services configured."
                f" dfs.nameservices is set to [{', '.join(names)}]."
                " Please re-run with the -ns option."
            )
        raise UsageError(message)

    def _node_ids(self) -> tuple[str, ...]:
        if self._nameservice is None and not self._conf.get_list("dfs.nameservices"):
            return ()
        return tuple(filter(None, namenode_ids(self._conf, self._nameservice_id())))

    def _target(self, node_id: str) -> Target:
        nameservice = self._nameservice_id()
        try:
            addresses = namenode(self._conf, nameservice, node_id)
        except ConfigError:
            raise UsageError(
                f"Unable to determine service address for namenode '{node_id}'"
            ) from None
        return Target(node_id, addresses, self._conf.scoped(nameservice, node_id))

    async def _status(self, target: Target, timeout_ms: int) -> ServiceStatus:
        return await self._call_namenode(
            target, lambda service: service.status(deadline_ms=timeout_ms)
        )

    async def _call_namenode[T](
        self, target: Target, call: Callable[[HaClient], Awaitable[T]]
    ) -> T:
        service = self._clients.ha_service(target.address)
        try:
            return await call(service)
        except DENIALS:
            self._was_denied = True
            raise
        except ConnectFailed as error:
            raise ConnectFailed(_connection_text(target.address, error)) from error
        finally:
            await service.close()


NAMESERVICE = Option("-ns", Argument("<nameserviceId>", Source.NAMESERVICES))
SERVICE = Argument("<serviceId>", Source.NAMENODES)
FORCE_MANUAL = Option("--forcemanual", hidden=True)
COMMANDS: Mapping[str, HaAdminCommand] = {
    "-checkHealth": HaAdminCommand(
        HaAdmin.check_health,
        Syntax(SERVICE),
        "Requests that the service perform a health check.\n"
        "The HAAdmin tool will exit with a non-zero exit code\nif the check fails.",
    ),
    "-explain": HaAdminCommand(
        HaAdmin.explain,
        Syntax("--json"),
        "Shows which NameNode is active since when and why, what each failover controller sees,\n"
        "what would happen now if a component failed, and the last failovers.",
    ),
    "-failover": HaAdminCommand(
        HaAdmin.failover,
        Syntax("--forcefence", "--forceactive", FORCE_MANUAL, SERVICE, SERVICE),
        "Failover from the first service to the second.\n"
        "Unconditionally fence services if the --forcefence option is used.\n"
        "Try to failover to the target service even if it is not ready if the --forceactive"
        " option is used.",
        wrong_count="incorrect arguments",
    ),
    "-getAllServiceState": HaAdminCommand(
        HaAdmin.get_all_service_state, Syntax(most=MANY), "Returns the state of all the services"
    ),
    "-getServiceState": HaAdminCommand(
        HaAdmin.get_service_state, Syntax(SERVICE), "Returns the state of the service"
    ),
    "-transitionToActive": HaAdminCommand(
        HaAdmin.transition_to_active,
        Syntax("--forceactive", FORCE_MANUAL, SERVICE),
        "Transitions the service into Active state",
    ),
    "-transitionToObserver": HaAdminCommand(
        HaAdmin.transition_to_observer,
        Syntax(FORCE_MANUAL, SERVICE),
        "Transitions the service into Observer state",
    ),
    "-transitionToStandby": HaAdminCommand(
        HaAdmin.transition_to_standby,
        Syntax(FORCE_MANUAL, SERVICE),
        "Transitions the service into Standby state",
    ),
}
HELP = Syntax(
    Argument("<command>", Source.COMMANDS), description="Displays help on the specified command"
)
SYNTAX = Syntax(
    NAMESERVICE,
    commands={name: command.syntax for name, command in COMMANDS.items()} | {"-help": HELP},
    generic=GENERIC.values(),
)
USAGE = f"Usage: haadmin {SYNTAX}"


def main(arguments: Sequence[str]) -> int:
    """Runs `hdfsd haadmin` and returns its exit code."""
    conf, args = configuration_of(arguments)
    login = client_login(conf)
    clients = RpcClients(TcpNetwork(login), RealDice(), login.user)
    return uvloop.run(HaAdmin(conf, clients).run(args))


def _parse(args: Sequence[str], syntax: Syntax) -> CommandArguments | None:
    """Separates flags from arguments. Returns None if the command lacks one of the options."""
    line = parse_line(syntax, args, key=lambda word: re.sub("^-+", "-", word))
    if any(word.startswith("-") and word != "-" for word in line.arguments):
        return None
    return CommandArguments(frozenset(name.lstrip("-") for name in line), tuple(line.arguments))


def usage() -> str:
    """Lists all commands with their options."""
    lines = [f"    [{SYNTAX.commands[name].after(name)}]" for name in sorted(SYNTAX.commands)]
    return "\n".join([USAGE, *lines, GENERIC_USAGE])


def _usage_after(message: str | None = None) -> int:
    return _print_error(f"{message}\n{usage()}" if message else usage())


def _usage_of(name: str, message: str) -> int:
    """Prints what is wrong with the arguments, then the usage of the command."""
    text = f"{name[1:]}: {message}" if message.startswith("incorrect") else message
    return _print_error(f"{text}\n{USAGE} [{COMMANDS[name].syntax.after(name)}]")


def _help(args: Sequence[str]) -> int:
    if not args:
        print(usage())
        return 0
    if len(args) > 1:
        return _print_error(f"{USAGE} [-help {HELP}]")
    name = args[0] if args[0].startswith("-") else f"-{args[0]}"
    if name == "-help":
        arguments, text = str(HELP), HELP.description
    elif name in COMMANDS:
        arguments, text = str(COMMANDS[name].syntax), COMMANDS[name].help
    else:
        return _usage_after(f"{name}: Unknown command")
    print(f"{name} [{arguments}]: {text}" if arguments else f"{name}: {text}")
    return 0


def _print_error(message: str) -> int:
    print(message, file=sys.stderr)
    return FAILED


def _first_line(error: HdfsdError) -> str:
    """Returns the first line of an error's message, because Hadoop's servers append a stack
    trace."""
    text = error.message if isinstance(error, RemoteFault) else str(error)
    return text.partition("\n")[0]


def _connection_text(address: Address, error: ConnectFailed) -> str:
    """Describes a failed connection as Hadoop's NetUtils.wrapException does."""
    cause = str(error).removeprefix(f"{address}: ")
    if CONNECTION_REFUSED in cause:
        cause = (
            f"java.net.ConnectException: {CONNECTION_REFUSED}; For more details see: "
            " http://wiki.apache.org/hadoop/ConnectionRefused"
        )
    return (
        f"Call From {_own_host()} to {host_name(address.host)}:{address.port} failed on"
        f" connection exception: {cause}"
    )


def _own_host() -> str:
    """Returns this host in the format of Java's InetAddress.getLocalHost."""
    own = socket.gethostname()
    try:
        return f"{own}/{socket.gethostbyname(own)}"
    except OSError:
        return own
