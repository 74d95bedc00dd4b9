"""Adapter. Finds out from the code itself what it supports, for docs/reference/coverage.md.

No list is maintained by hand. Handlers are looked up as the RPC server does it, commands are given
their options, the data port receives every operation, and the source is parsed where nothing else
gives the answer.
"""

from __future__ import annotations

import ast
import gc
import inspect
import textwrap
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import redirect_stdout
from functools import cache
from importlib import import_module
from io import StringIO
from pathlib import Path
from typing import Any

import hdfsd
from hdfsd.base.command_syntax import Option
from hdfsd.base.errors import HdfsdError, PeerError
from hdfsd.cli.admin import haadmin
from hdfsd.cli.completion.command import syntax_of
from hdfsd.cli.dfs.shell import COMMANDS as DFS_COMMANDS
from hdfsd.datanode.data_port.xceiver import Xceiver
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.image import inodes, load_snapshots
from hdfsd.namenode.image import load as image_load
from hdfsd.protocol.rpc.meta import ProtocolMetaInfo
from hdfsd.protocol.rpc.server import handlers_of
from hdfsd.protocol.wire import services as wire
from hdfsd.protocol.wire.packets import Op
from hdfsd.tools.console.paths_and_commands import Command, UsageError

SOURCE = Path(hdfsd.__file__).parent
SEPARATE_PARTS = ("namenode.backupnode", "namenode.secondary", "journal.editlog")
ARGUMENTS_MAX = 4
"""The most arguments that a command needs in order to get past the check of their number."""


@cache
def tree_of(path: Path) -> ast.Module:
    """Returns the syntax tree of a file."""
    tree = ast.parse(path.read_text())
    gc.freeze()  # The tree is cached, so examining it again and again would only take time.
    return tree


def modules(*packages: str) -> Iterator[Path]:
    """Yields the modules of some packages, or of all packages if none is named."""
    for path in sorted(SOURCE.glob("*/**/*.py")):
        if "pb" not in path.parts and (not packages or package_of(path) in packages):
            yield path


def package_of(path: Path) -> str:
    """Returns a module's top package, or the part of it that counts separately."""
    top, below, *_ = path.relative_to(SOURCE).parts
    return f"{top}.{below}" if f"{top}.{below}" in SEPARATE_PARTS else top


def _module_name(path: Path) -> str:
    return ".".join(path.relative_to(SOURCE.parent).with_suffix("").parts).removesuffix(".__init__")


# -- RPC


@cache
def served() -> Mapping[str, tuple[list[str], type[Any]]]:
    """Returns for each protocol the daemons that serve it, and the class with the most handlers for
    it.

    This is read from the tables that the daemons pass to their RPC servers.
    """
    found: dict[str, tuple[list[str], type[Any]]] = {}
    for path in modules():
        if package_of(path) == "protocol":
            continue
        package = package_of(path)
        if package == "daemons":
            package = path.relative_to(SOURCE).parts[1].removesuffix(".py")
        for node in ast.walk(tree_of(path)):
            if isinstance(node, ast.Dict):
                for protocol in _protocols(node):
                    packages, best = found.get(protocol, ([], object))
                    if package not in packages:
                        kinds = (best, _service_class(package, protocol))
                        best = max(kinds, key=lambda kind: len(handlers_of(protocol, kind)))
                        found[protocol] = [*packages, package], best
    found[wire.PROTOCOL_META_INFO] = ["every daemon"], ProtocolMetaInfo
    return found


def _protocols(table: ast.Dict) -> Iterator[str]:
    for key in table.keys:
        if isinstance(key, ast.Name) and key.id.endswith("_PROTOCOL"):
            yield getattr(wire, key.id)


def _service_class(package: str, protocol: str) -> type[Any]:
    """Returns the class in a package that has the most handlers of a protocol."""
    classes = [
        kind
        for path in modules(package)
        for _, kind in inspect.getmembers(import_module(_module_name(path)), _is_class)
        if kind.__module__.startswith(f"hdfsd.{package}.")
    ]
    if protocol == wire.CLIENT_PROTOCOL:  # ClientService forwards to one class for each subject.
        parts = [kind for kind in classes if ".services.client_" in kind.__module__]
        return type("ClientService", tuple(dict.fromkeys(parts)), {})
    found: type[Any] = max(classes, key=lambda kind: len(handlers_of(protocol, kind)))
    return found


def _is_class(found: object) -> bool:
    return inspect.isclass(found) and not issubclass(found, Exception)


def only_raises_not_built(function: Callable[..., Any]) -> bool:
    """Returns whether a function does nothing but raise NotBuilt."""
    try:
        tree = ast.parse(textwrap.dedent(inspect.getsource(function)))
    except OSError, TypeError:
        return False
    body = tree.body[0].body  # type: ignore[attr-defined]
    if isinstance(body[0], ast.Expr) and isinstance(body[0].value, ast.Constant):
        body = body[1:]
    raised = body[0] if len(body) == 1 and isinstance(body[0], ast.Raise) else None
    return raised is not None and "NotBuilt" in ast.unparse(raised)


# -- data transfer


class _Asked(Exception):
    """The operation reads its request, so it is built."""


class _AskedStream:
    """The connection of a client that has sent only the operation's number."""

    peer = "a probe"

    def message(self, kind: type[Any]) -> Any:
        raise _Asked(kind)

    def send(self, data: object) -> None:
        """Drops the data. A reply before the request was read is a refusal."""

    def discard_until_closed(self) -> None:
        """Does nothing. The data port calls this after a refusal."""

    await_message = message


class _NoPeers:
    settings = None


def data_operation_is_built(operation: Op) -> bool:
    """Returns whether the data port reads the request of an operation instead of refusing its
    number."""
    xceiver = Xceiver(None, _NoPeers(), _AskedStream())  # type: ignore[arg-type]
    try:
        xceiver._dispatch(operation)
    except _Asked:
        return True
    except PeerError:
        pass
    return False


# -- edits and images


@cache
def calls_outside(package: str) -> frozenset[str]:
    """Returns the names of all functions that are called outside of one package."""
    found = set()
    for path in modules():
        if package_of(path) != package:
            for node in ast.walk(tree_of(path)):
                if isinstance(node, ast.Call):
                    found.add(ast.unparse(node.func).rpartition(".")[2])
    return frozenset(found)


def is_issued(op: type[EditOp]) -> bool:
    """Returns whether any module creates such an operation."""
    return op.__name__ in calls_outside("journal.editlog")


def section_uses(module: Path) -> Mapping[str, set[str]]:
    """Returns for each image section the functions and classes of a module that refer to it."""
    found: dict[str, set[str]] = {}
    for top in tree_of(module).body:
        for node in ast.walk(top):
            if isinstance(node, ast.Attribute) and ast.unparse(node.value) == "sections":
                found.setdefault(node.attr, set()).add(getattr(top, "name", ""))
    return found


def refusals() -> Mapping[str, list[str]]:
    """Returns for each image section the parts that the loader refuses, from the texts of its
    errors."""
    files = [Path(module.__file__ or "") for module in (image_load, load_snapshots, inodes)]
    tops = {getattr(top, "name", ""): top for file in files for top in tree_of(file).body}
    own = {name: list(_not_built_texts(top)) for name, top in tops.items()}
    uses: dict[str, set[str]] = {}
    for file in files:
        for section, users in section_uses(file).items():
            uses.setdefault(section, set()).update(users)
    found: dict[str, list[str]] = {}
    for section, users in uses.items():
        direct = users - {"", "load"}
        users_too = {name for name in set(tops) - {"", "load"} if direct & _called_by(tops[name])}
        named = direct | users_too
        named |= {name for user in named for name in _called_by(tops[user]) & set(own)}
        found[section] = sorted({text for name in named for text in own[name]})
    return found


def _called_by(top: ast.AST) -> set[str]:
    return {ast.unparse(node.func) for node in ast.walk(top) if isinstance(node, ast.Call)}


def _not_built_texts(top: ast.AST) -> Iterator[str]:
    for node in ast.walk(top):
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "NotBuilt":
            words = "".join(_literal(part) for part in ast.walk(node.args[0]))
            yield words.strip(" :()").partition(",")[0]


def _literal(node: ast.AST) -> str:
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else ""


# -- commands


class _Reached(Exception):
    """A command got past its options."""


class _NoFileSystems:
    def __getattr__(self, name: str) -> Any:
        raise _Reached(name)


def dfs_takes(name: str, option: str) -> bool:
    """Returns whether a command of `hdfsd dfs` accepts an option, by passing the option to it."""
    for count in range(ARGUMENTS_MAX + 1):
        command = DFS_COMMANDS[name](name, _NoFileSystems())  # type: ignore[arg-type]
        try:
            with redirect_stdout(StringIO()):
                command.options([option, *["1"] * count])
        except UsageError as error:
            if "argument" not in str(error):
                return option not in str(error)
        except _Reached, HdfsdError, ValueError:
            return True
        else:
            return True
    return False


def dfs_heeds(name: str, option: str) -> bool:
    """Returns whether the code of a command uses an option, rather than only declaring it."""
    if option not in DFS_COMMANDS[name].SYNTAX.options:
        return True  # The command parses this option itself.
    for kind in DFS_COMMANDS[name].__mro__:
        if not issubclass(kind, Command) or kind is Command:
            continue
        module = import_module(kind.__module__)
        tree = next(
            top
            for top in tree_of(Path(inspect.getfile(kind))).body
            if isinstance(top, ast.ClassDef) and top.name == kind.__name__
        )
        methods = (part for part in tree.body if isinstance(part, ast.FunctionDef))
        for node in (node for method in methods for node in ast.walk(method)):
            named = getattr(module, node.id, None) if isinstance(node, ast.Name) else None
            if (
                _literal(node) == option[1:]
                or (isinstance(named, Option) and named.name == option)
                or (isinstance(node, ast.Attribute) and node.attr == "flags")
            ):
                return True
    return False


def haadmin_takes(name: str, option: str) -> bool:
    """Returns whether a command of `hdfsd haadmin` takes an option."""
    return haadmin._parse([option], haadmin.COMMANDS[f"-{name}"].syntax) is not None


def hdfs_takes(name: str, option: str) -> bool:
    """Returns whether a command of `hdfsd` declares a subcommand or a supported option."""
    tool = syntax_of(name)
    declared = (syntax.options.get(option) for syntax in (tool, *tool.commands.values()))
    return option in tool.commands or any(one is not None and one.supported for one in declared)


def listed_commands(lines: Iterable[str]) -> Mapping[str, Mapping[str, Sequence[str]]]:
    """Parses scripts/hadoop-commands.txt into the options of each command of each tool."""
    found: dict[str, dict[str, Sequence[str]]] = {}
    for line in lines:
        words = line.split()
        if line.startswith("["):
            found[line.strip("[]\n ")] = tool = {}
        elif words and not line.startswith("#"):
            tool[words[0]] = words[1:]
    return found
