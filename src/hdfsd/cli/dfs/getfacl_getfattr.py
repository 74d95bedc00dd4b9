"""Adapter. Shell commands that print ACLs and extended attributes: getfacl and getfattr."""

from __future__ import annotations

from collections.abc import Sequence

from hdfsd.base.command_parser import parse_by_name
from hdfsd.base.command_syntax import (
    MANY,
    PATH,
    Argument,
    Option,
    Syntax,
)
from hdfsd.base.errors import UsageError
from hdfsd.base.java.hash_map_order import hash_map_order
from hdfsd.cli.dfs.file_attributes import attributes_of, typed_xattr_name
from hdfsd.client.acl_texts import ACCESS, ACTIONS, DEFAULT, AclEntry, acl_entry_text
from hdfsd.client.fs.acl_spec import whole_acl
from hdfsd.client.xattr_texts import encode_xattr_value, xattr_name
from hdfsd.protocol.wire.messages import xattr
from hdfsd.tools.console.paths_and_commands import Command, Item

STICKY, OTHERS_EXECUTE = 0o1000, 0o001
ENCODINGS = ("TEXT", "HEX", "BASE64")
RECURSIVE, DUMP = Option("-R"), Option("-d")
NAME = Option("-n", Argument("name"))
ENCODING = Option("-e", Argument("en", tuple(map(str.lower, ENCODINGS))))


class Getfacl(Command):
    SYNTAX = Syntax("-R", PATH, least=0, most=MANY)
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        chosen = self.parse(words)
        self.recursive = "R" in chosen
        if not chosen.arguments:
            raise UsageError("<path> is missing")
        if len(chosen.arguments) > 1:
            raise UsageError("Too many arguments")
        return chosen.arguments

    def has_request(self, item: Item) -> bool:
        return item.need().has_acl

    def request(self, item: Item) -> list[AclEntry]:
        if not self.has_request(item):
            return whole_acl((), item.need().mode)
        attributes, path = attributes_of(item, "open")
        return attributes.acl(path, item.need().mode)

    def process(self, item: Item) -> None:
        status = item.need()
        print(f"# file: {item.text}\n# owner: {status.owner}\n# group: {status.group}")
        if status.mode & STICKY:
            print(f"# flags: --{'t' if status.mode & OTHERS_EXECUTE else 'T'}")
        entries = self.answer(item)
        for scope in (ACCESS, DEFAULT):
            print_entries([entry for entry in entries if entry.scope == scope])
        print()


def print_entries(entries: Sequence[AclEntry]) -> None:
    """Prints the entries of one scope, with a comment where the mask takes away permissions."""
    is_extended = len(entries) > 3
    for entry in entries:
        line = acl_entry_text(entry)
        if is_extended and (entry.name or entry.type == AclEntry.GROUP):
            effective = entry.permissions & entries[-2].permissions
            if effective != entry.permissions:
                line += f"\t#effective:{ACTIONS[effective]}"
        print(line)


class Getfattr(Command):
    SYNTAX = Syntax(
        NAME, ENCODING, RECURSIVE, DUMP, PATH, spelling="[-R] {-n name | -d} [-e en] <path>"
    )
    ONLY_PRINTS = True

    def options(self, words: Sequence[str]) -> list[str]:
        line = parse_by_name(self.SYNTAX, words)
        arguments = line.arguments
        self.attribute_name = line.get(NAME.name)
        encoding = line.get(ENCODING.name)
        self.encoding = "TEXT" if encoding is None else encoding.upper()
        if self.encoding not in ENCODINGS:
            raise UsageError(f"Invalid/unsupported encoding option specified: {encoding}")
        self.recursive = RECURSIVE.name in line
        self.dumps = DUMP.name in line
        if self.attribute_name is None and not self.dumps:
            raise UsageError("Must specify '-n name' or '-d' option.")
        if not arguments:
            raise UsageError("<path> is missing.")
        if len(arguments) > 1:
            raise UsageError("Too many arguments.")
        return arguments

    def process(self, item: Item) -> None:
        print(f"# file: {item.text}")
        for name, value in self.answer(item):
            print(f"{name}={encode_xattr_value(value, self.encoding)}" if value else name)

    def request(self, item: Item) -> list[tuple[str, bytes]]:
        attributes, path = attributes_of(item, "getXAttrs" if self.dumps else "getXAttr")
        if self.dumps:
            found = {xattr_name(each): each.value for each in attributes.xattrs(path)}
            return [(name, found[name]) for name in hash_map_order(list(found))]
        name = self.attribute_name or ""
        namespace, rest = typed_xattr_name(attributes, name)
        wanted = xattr.XAttrProto(namespace=namespace, name=rest)  # type: ignore[arg-type]
        return [(name, each.value) for each in attributes.xattrs(path, [wanted])]
