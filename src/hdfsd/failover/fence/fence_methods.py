"""Core. Parses `dfs.ha.fencing.methods` (Hadoop's NodeFencer and ShellCommandFencer).

Each line has one method, `shell(command)` or `sshfence[(user:port)]`; they are tried in order until
one succeeds. The environment of a command contains every configuration value, with underscores
instead of dots, and the node to fence.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import Enum

from hdfsd.base.config.nameservices import NameNodeAddresses
from hdfsd.base.config.protection.hidden_values import without_arguments
from hdfsd.base.errors import ConfigError
from hdfsd.failover.fence.ssh_fence import parse_argument

METHODS_KEY = "dfs.ha.fencing.methods"
NOTHING = frozenset({"/bin/true", "/usr/bin/true"})
SUCCEEDS_ALWAYS = NOTHING | {"true", ":", "exit 0"}
"""The commands that report success and stop nothing."""
_METHOD = re.compile(r"([a-zA-Z0-9.$]+)(?:\((.+?)\))?")
_COMMENT = re.compile(r"#.*$")


class MethodKind(Enum):
    SHELL = "shell"
    SSH = "sshfence"


class Subject(Enum):
    """The role of a node in fencing; the value is the prefix of its environment variables.

    A controller fences the old active as `target_`. `haadmin -failover` fences both nodes, and
    passes the future standby as `source_` (the form with two commands, HDFS-11865).
    """

    TARGET = "target_"
    SOURCE = "source_"


@dataclass(frozen=True, slots=True)
class FenceMethod:
    kind: MethodKind
    argument: str
    """One command or two separated by a comma for shell, or `user:port` for sshfence."""

    def __str__(self) -> str:
        """Returns the method for logs and pages."""
        shown = without_arguments(self.argument) if self.kind is MethodKind.SHELL else self.argument
        return f"{self.kind.value}({shown})" if shown else self.kind.value


def parse_methods(lines: Iterable[str]) -> tuple[FenceMethod, ...]:
    """Parses the methods in order. Raises ConfigError with the line that is invalid."""
    stripped = (_COMMENT.sub("", line).strip() for line in lines)
    return tuple(_parse_method(line) for line in stripped if line)


def _parse_method(line: str) -> FenceMethod:
    match = _METHOD.fullmatch(line)
    if match is None:
        raise ConfigError(f"{METHODS_KEY}: can't parse {line!r}: write shell(command) or sshfence")
    name, argument = match[1], match[2] or ""
    if name == "powershell":
        raise ConfigError(f"{METHODS_KEY}: {line!r} runs on Windows only: write shell(command)")
    try:
        kind = MethodKind(name)
    except ValueError:
        raise ConfigError(
            f"{METHODS_KEY}: there is no method {name!r} (Java classes can't be loaded here):"
            " write shell(command) or sshfence"
        ) from None
    if kind is MethodKind.SHELL and not argument:
        raise ConfigError(f"{METHODS_KEY}: {line!r} has no command: write shell(command)")
    if kind is MethodKind.SSH:
        parse_argument(argument)
    return FenceMethod(kind, argument)


def command_for(argument: str, subject: Subject | None) -> str:
    """Returns the command for a node. Raises ConfigError if the form with two commands can't be
    used.

    With a comma, the first command is for the future active node and the second for the future
    standby. A controller (`subject` None) can't choose between them (ShellCommandFencer.parseArgs).
    """
    commands = argument.rstrip(",").split(",")  # Java's split drops empty strings at the end.
    if len(commands) == 1:
        return commands[0]
    if len(commands) > 2:
        raise ConfigError(
            f"{METHODS_KEY}: shell({without_arguments(argument)}): at most two commands"
        )
    if subject is None:
        raise ConfigError(
            f"{METHODS_KEY}: shell({without_arguments(argument)}): two commands are for haadmin"
            " -failover only; put a command with a comma into a script"
        )
    return commands[0] if subject is Subject.TARGET else commands[1]


def does_nothing(command: str) -> bool:
    """Returns whether the command does nothing; starting a shell for it would only prolong the
    outage."""
    return command.strip() in NOTHING


def check_for_directory(methods: Sequence[FenceMethod], directory: str) -> str | None:
    """Checks that the methods suit a shared journal in a directory, which can't stop a NameNode by
    itself. Raises ConfigError if no method can stop a NameNode, and returns a warning if a method
    only seems to."""
    idle = [method for method in methods if _stops_nothing(method)]
    advice = (
        f"the edits are in the shared directory {directory}, which can't stop a NameNode whose host"
        " hangs: write sshfence, or a shell(…) that cuts its power or its access to the directory"
    )
    if len(idle) == len(methods):
        names = " and ".join(map(str, idle)) or "no method"
        raise ConfigError(f"{METHODS_KEY}: {names} stops nothing, but {advice}")
    if idle:
        return (
            f"{METHODS_KEY}: {idle[0]} stops nothing. If the other methods fail, two NameNodes may"
            f" write: {advice}; then remove {idle[0]}"
        )
    return None


def _stops_nothing(method: FenceMethod) -> bool:
    commands = method.argument.split(",")
    return method.kind is MethodKind.SHELL and all(c.strip() in SUCCEEDS_ALWAYS for c in commands)


def environment_for(
    values: Mapping[str, str],
    namenode: NameNodeAddresses,
    subject: Subject | None,
    address_text: str,
) -> dict[str, str]:
    """Builds the environment of a fencing command from the configuration and the node, with
    underscores for dots. `address_text` is the node's resolved address, as Java prints it."""
    address = namenode.for_servers
    prefix = (subject or Subject.TARGET).value
    node = {
        "address": address_text,
        "host": address.host,
        "port": str(address.port),
        "nameserviceid": namenode.nameservice,
        "namenodeid": namenode.node_id,
    }
    # The name of an environment variable can't contain `=`.
    variables = {k.replace(".", "_"): value for k, value in values.items() if k and "=" not in k}
    return variables | {prefix + key: value for key, value in node.items()}
