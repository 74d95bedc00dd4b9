"""Adapter. Generates docs/reference/coverage.md, which lists the state of each of Hadoop's features
(make docs).

An RPC method is built if it has a handler, and partly built if the handler is marked `partial`. It
is missing without a handler, or with one that only raises NotBuilt. Each command is checked for all
of Hadoop's options (hadoop-commands.txt). So the page can't claim more than the code does.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from importlib.util import find_spec
from pathlib import Path

import probes

from hdfsd.base.config import fields as setting_values
from hdfsd.base.config import keys as config_keys
from hdfsd.base.config.settings import namenode as namenode_settings
from hdfsd.base.config.settings import secondary as secondary_settings
from hdfsd.base.missing_features import is_missing
from hdfsd.cli.admin.haadmin import COMMANDS as HAADMIN_COMMANDS
from hdfsd.cli.dfs.shell import COMMANDS as DFS_COMMANDS
from hdfsd.cli.main import COMMANDS as MAIN_COMMANDS
from hdfsd.daemons.web.webhdfs.operations import NAMES as WEBHDFS_NAMES
from hdfsd.daemons.web.webhdfs.operations import OPERATIONS as WEBHDFS_OPERATIONS
from hdfsd.journal.editlog.codec import FIELDS
from hdfsd.journal.editlog.ops import (
    OP_CLASSES,
    OPCODES_OBSOLETE,
    EditOp,
    RollingUpgradeFinalizeOp,
    RollingUpgradeStartOp,
)
from hdfsd.namenode.image import save as image_save
from hdfsd.namenode.image.sections import SUB_SECTIONS, WRITTEN_ORDER
from hdfsd.namenode.namespace import apply
from hdfsd.protocol.rpc.coverage import missing_of
from hdfsd.protocol.rpc.server import handlers_of
from hdfsd.protocol.wire import services as wire
from hdfsd.protocol.wire.packets import Op

Row = tuple[str, ...]

BUILT, PARTLY, MISSING = "built", "partly", "missing"
OF_HADOOP = ("credential", "daemonlog", "distcp", "fs", "kerbname", "key", "kms")
"""The commands that belong to Hadoop's program `hadoop` instead of `hdfs`."""
HELP_WORDS = ("help", "usage")
"""The words that the tools answer themselves, before they look up a command."""
ROLES = {
    "namenode.backupnode": "BackupNode",
    "namenode": "NameNode",
    "datanode": "DataNode",
    "journal": "JournalNode",
    "failover": "failover controller",
}


def method_rows() -> Iterator[tuple[str, str, str, str]]:
    """Yields the protocol, method, state and note of every RPC."""
    served = probes.served()
    for name, table in wire.PROTOCOLS.items():
        handlers = handlers_of(name, served[name][1]) if name in served else {}
        for method in table.methods:
            handler = handlers.get(method)
            if handler is None or probes.only_raises_not_built(handler):
                yield name, method, MISSING, ""
            else:
                note = missing_of(handler)
                yield name, method, PARTLY if note else BUILT, note or ""


def op_rows() -> Iterator[Row]:
    """Yields for every edit operation whether it is read and written, applied, and issued by
    requests."""
    for op in sorted(OP_CLASSES, key=lambda op: op.OPCODE):
        coded = "yes" if op in FIELDS else "no"
        yield str(op.OPCODE), op.NAME, coded, _applied(op), "yes" if probes.is_issued(op) else "no"
    for opcode, name in OPCODES_OBSOLETE.items():
        yield str(opcode), name, "no: obsolete, never written", "no", "no"


def _applied(op: type[EditOp]) -> str:
    applier = apply._APPLIERS[op]
    if probes.only_raises_not_built(applier):
        return "no: a log with it is refused, with its name"
    if op in (RollingUpgradeStartOp, RollingUpgradeFinalizeOp):
        return "yes: DataNodes keep deleted blocks until the upgrade is finalized"
    if applier is apply._retain and not probes.is_issued(op):
        return "kept in memory and image, without effect"
    return "yes"


def section_rows() -> Iterator[Row]:
    """Yields each section of the image with its state and the parts that are refused."""
    written = probes.section_uses(Path(image_save.__file__))
    refusals = probes.refusals()
    for name in WRITTEN_ORDER:
        if name not in refusals:
            yield name, MISSING, "not read"
        elif refusals[name]:
            note = "" if name in written else "never written; "
            yield name, PARTLY, f"{note}an image is refused when: {'; '.join(refusals[name])}"
        else:
            yield name, BUILT if name in written else PARTLY, ""
    for name in sorted(SUB_SECTIONS):
        yield name, PARTLY, "neither written nor needed: the whole section says the same"


def operation_rows() -> Iterator[Row]:
    """Yields the number, name and state of each operation of the data port."""
    for operation in Op:
        built = probes.data_operation_is_built(operation)
        yield str(operation.value), operation.name, BUILT if built else MISSING


def webhdfs_rows() -> Iterator[Row]:
    """Yields the HTTP method, name and state of each operation of WebHDFS."""
    for verb, names in WEBHDFS_NAMES.items():
        for name in sorted(names):
            built = (verb, name) in WEBHDFS_OPERATIONS and not is_missing(name)
            yield verb, name, BUILT if built else MISSING


IMAGE_KEYS = ("dfs.image.", "dfs.namenode.checkpoint.", "dfs.namenode.num.", "dfs.ha.standby.")
"""Prefixes of the settings for images and checkpoints."""
UNREAD_IMAGE_KEYS = {
    "dfs.image.parallel.": "an image is read by one thread, and written without sub-sections",
    "dfs.namenode.legacy-oiv-image.dir": "the image of Hadoop 2.3 and before is not written",
}
PARTLY_READ_IMAGE_KEYS = {
    "dfs.image.compression.codec": "those of zlib",
}


def setting_rows() -> Iterator[Row]:
    """Yields each setting for images and checkpoints with its state and its missing parts."""
    source = "".join(
        Path(module.__file__).read_text()
        for module in (namenode_settings, secondary_settings, setting_values)
    )
    known = {key for key in config_keys.DEFAULTS if key.startswith(IMAGE_KEYS)}
    for key in sorted(known | {"dfs.namenode.legacy-oiv-image.dir"}):
        if f'"{key}"' in source:
            note = PARTLY_READ_IMAGE_KEYS.get(key, "")
            yield f"`{key}`", PARTLY if note else BUILT, note
        else:
            (note,) = (why for start, why in UNREAD_IMAGE_KEYS.items() if key.startswith(start))
            yield f"`{key}`", MISSING, note


def built_commands() -> dict[str, str]:
    """Returns the commands of `hdfsd` whose modules exist."""
    return {name: module for name, (module, _) in MAIN_COMMANDS.items() if find_spec(module)}


def command_rows(
    known: Mapping[str, Sequence[str]],
    ours: Mapping[str, object],
    takes: Callable[[str, str], bool],
    heeds: Callable[[str, str], bool] = lambda name, option: True,
) -> Iterator[Row]:
    """Yields each command with its state and missing parts: first Hadoop's, then those only in
    hdfsd."""
    for name, options in known.items():
        if name in HELP_WORDS:
            continue
        if name not in ours:
            yield name, MISSING, ""
            continue
        refused = [option for option in options if not takes(name, option)]
        idle = [o for o in options if o not in refused and not heeds(name, o)]
        notes = [f"no {' '.join(refused)}"] if refused else []
        notes += [f"accepted without effect: {' '.join(idle)}"] if idle else []
        yield name, PARTLY if notes else BUILT, "; ".join(notes)
    for name in ours:
        if name not in known:
            yield (
                name,
                BUILT,
                f"`hadoop {name}` in Hadoop" if name in OF_HADOOP else "only in hdfsd",
            )


def table(header: Row, rows: Iterator[Row]) -> list[str]:
    """Returns the lines of a Markdown table."""
    lines = [f"| {' | '.join(header)} |", f"|{'---|' * len(header)}"]
    return [*lines, *(f"| {' | '.join(row)} |" for row in rows)]


def protocol_sections() -> Iterator[str]:
    """Yields a section for every protocol, with its methods."""
    rows = list(method_rows())
    served = probes.served()
    for name in wire.PROTOCOLS:
        own = [(method, state, note) for owner, method, state, note in rows if owner == name]
        built = sum(state != MISSING for _, state, _ in own)
        packages = served[name][0] if name in served else ["no daemon"]
        servers = ", ".join(ROLES.get(package, package) for package in packages)
        yield f"\n### {name}\n\nServed by: {servers}; {built} of {len(own)} methods.\n"
        yield from table(("method", "state", "what is missing"), iter(own))


def counted(name: str, states: Sequence[str]) -> str:
    """Counts the states in one line, such as `RPC methods: 3 built, 1 missing`."""
    count = Counter(states)
    return f"- {name}: {', '.join(f'{count[state]} {state}' for state in (BUILT, PARTLY, MISSING))}"


def page() -> str:
    """Returns the whole page."""
    listed = probes.listed_commands(
        Path(__file__).with_name("hadoop-commands.txt").read_text().splitlines()
    )
    ha_commands = {name.removeprefix("-"): command for name, command in HAADMIN_COMMANDS.items()}
    hdfs = list(command_rows(listed["hdfs"], built_commands(), probes.hdfs_takes))
    dfs = list(command_rows(listed["dfs"], DFS_COMMANDS, probes.dfs_takes, probes.dfs_heeds))
    haadmin = list(command_rows(listed["haadmin"], ha_commands, probes.haadmin_takes))
    operations, sections = list(operation_rows()), list(section_rows())
    command_header = ("state", "what is missing")
    lines = [
        "# Coverage",
        "",
        "Which parts of Apache Hadoop 3.4.1 hdfsd has. `make docs` generates this page from the",
        "code. A call of a missing method gets a `java.lang.UnsupportedOperationException`. A file",
        "that needs a missing feature is refused, and the message names the feature.",
        "",
        counted("RPC methods", [state for _, _, state, _ in method_rows()]),
        counted("data transfer operations", [row[2] for row in operations]),
        counted("WebHDFS operations", [row[2] for row in webhdfs_rows()]),
        counted("image sections", [row[1] for row in sections]),
        counted("commands of `hdfs`", [row[1] for row in hdfs]),
        counted("commands of `hdfs dfs`", [row[1] for row in dfs]),
        "",
        "## Commands",
        "",
        *table(("hdfs", *command_header), iter(hdfs)),
        "",
        *table(("hdfs dfs", *command_header), iter(dfs)),
        "",
        *table(("hdfs haadmin", *command_header), iter(haadmin)),
        "",
        "## Edit operations",
        "",
        "Issued: whether a request to an hdfsd NameNode ever writes the operation.",
        "",
        *table(("opcode", "name", "read and written", "applied", "issued"), op_rows()),
        "",
        "## Image sections",
        "",
        *table(("section", "state", "what is missing"), iter(sections)),
        "",
        "## Settings of images and checkpoints",
        "",
        *table(("key", "state", "what is missing"), setting_rows()),
        "",
        "## Data transfer operations",
        "",
        *table(("number", "name", "state"), iter(operations)),
        "",
        "## WebHDFS",
        "",
        *table(("HTTP", "operation", "state"), webhdfs_rows()),
        "",
        "## RPC",
        *protocol_sections(),
    ]
    return "\n".join(lines) + "\n"


if __name__ == "__main__":
    sys.stdout.write(page())
