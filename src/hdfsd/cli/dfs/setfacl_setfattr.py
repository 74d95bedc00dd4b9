"""Adapter. Shell commands that change ACLs and extended attributes (fs.shell.AclCommands,
XAttrCommands)."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import MANY, PATH, Argument, Option, Syntax
from hdfsd.base.errors import UsageError
from hdfsd.cli.dfs.file_attributes import attributes_of, typed_xattr_name
from hdfsd.client.acl_texts import AclEntry, parse_acl_spec
from hdfsd.client.fs.acl_spec import access_entries
from hdfsd.client.xattr_texts import decode_xattr_value
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.console.paths_and_commands import Command, Item, Options, as_typed

REMOVING, SETTING = {"b", "k"}, "-set"
ACL_OPERATIONS = {
    "b": "removeAcl",
    "k": "removeDefaultAcl",
    "m": "modifyAclEntries",
    "x": "removeAclEntries",
    SETTING: "setAcl",
}
NAME, REMOVE = Option("-n", Argument("name")), Option("-x", Argument("name"))
VALUE = Option("-v", Argument("value"))


class Setfacl(Command):
    SYNTAX = Syntax(
        "-R",
        "-b",
        "-k",
        *(Option(name, Argument("<acl_spec>")) for name in ("-m", "-x", "--set")),
        PATH,
        spelling="[-R] [{-b|-k} {-m|-x <acl_spec>} <path>]|[--set <acl_spec> <path>]",
    )
    IS_SILENT = True

    def options(self, words: Sequence[str]) -> list[str]:
        # Hadoop parses all options as flags, and takes the first argument for <acl_spec>.
        chosen = Options.parse(Syntax(*self.SYNTAX.options, most=MANY), words)
        self.recursive = "R" in chosen
        actions = chosen.flags - {"R"}
        if len(actions) > 1:
            raise UsageError("Specified flags contains both remove and modify flags")
        arguments = chosen.arguments
        self.entries: list[AclEntry] = []
        if actions - REMOVING:
            self.entries = _entries(arguments, with_permissions="x" not in chosen)
        _one_path(arguments, "<path> is missing", "Too many arguments")
        if not actions:
            raise UsageError("Expected one of -b, -k, -m, -x or --set options")
        (self.action,) = actions
        return arguments

    def request(self, item: Item) -> None:
        attributes, path = attributes_of(item, ACL_OPERATIONS[self.action])
        if self.action == "b":
            attributes.remove_acl(path)
            return
        if self.action == "k":
            attributes.remove_default_acl(path)
            return
        entries = self.entries
        if self.recursive and not item.is_directory:
            entries = access_entries(entries)
        change = {
            "m": attributes.modify_acl,
            "x": attributes.remove_acl_entries,
            SETTING: attributes.set_acl,
        }[self.action]
        if entries:
            change(path, entries)


def _entries(arguments: list[str], *, with_permissions: bool) -> list[AclEntry]:
    """Takes the entries from the front of the arguments."""
    if not arguments:
        raise UsageError("Missing arguments: <acl_spec> <path>")
    if len(arguments) == 1:
        raise UsageError("Missing either <acl_spec> or <path>")
    typed = arguments.pop(0)
    entries = as_typed(lambda: parse_acl_spec(typed, with_permissions=with_permissions))
    if not entries:
        raise UsageError("Missing <acl_spec> entry")
    return entries


class Setfattr(Command):
    SYNTAX = Syntax(NAME, VALUE, REMOVE, PATH, spelling="{-n name [-v value] | -x name} <path>")

    def options(self, words: Sequence[str]) -> list[str]:
        line = parse_by_name(self.SYNTAX, words)
        arguments = line.arguments
        name = line.get(NAME.name)
        typed = line.get(VALUE.name)
        value = None if typed is None else decode_xattr_value(typed)
        removed = line.get(REMOVE.name)
        if name is not None and removed is not None:
            raise UsageError("Can not specify both '-n name' and '-x name' option.")
        if name is None and removed is None:
            raise UsageError("Must specify '-n name' or '-x name' option.")
        _one_path(arguments, "<path> is missing.", "Too many arguments.")
        self.removes = name is None
        self.attribute_name, self.value = name or removed or "", value
        return arguments

    def request(self, item: Item) -> None:
        attributes, path = attributes_of(item, "removeXAttr" if self.removes else "setXAttr")
        namespace, name = typed_xattr_name(attributes, self.attribute_name)
        attribute = xattr.XAttrProto(
            namespace=namespace,  # type: ignore[arg-type]
            name=name,
            value=self.value,
        )
        if self.removes:
            attributes.remove_xattr(path, attribute)
        else:
            attributes.set_xattr(path, attribute)


def _one_path(arguments: Sequence[str], missing: str, too_many: str) -> None:
    if not arguments:
        raise UsageError(missing)
    if len(arguments) > 1:
        raise UsageError(too_many)
