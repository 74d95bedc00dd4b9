"""Adapter. `hdfsd classpath`: the class path for Java programs that use the cluster."""

from __future__ import annotations

import os
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path

from hdfsd.base.command_syntax import (
    CONFIG,
    Argument,
    Either,
    Option,
    Source,
    Syntax,
)
from hdfsd.cli.java_installation import class_path, with_files
from hdfsd.io.site import generic_options
from hdfsd.tools.console.local_files import replaced

GLOB = Option("--glob", description="with the names of all jars")
JAR = Option(
    "--jar",
    Argument("<new-file>", Source.LOCAL_FILES),
    description="write the class path to the manifest of a new jar instead",
)
SYNTAX = Syntax(CONFIG, Either(GLOB, JAR))
USAGE = f"""\
Usage: hdfsd classpath {SYNTAX}
Prints the class path for Java programs: the configuration directory, and the classes of the Hadoop
installation in $HADOOP_HOME. hdfsd itself has no Java classes.
{SYNTAX.help_table()}"""
NO_CLASSES = (
    "hdfsd has no Java classes: this class path has only the configuration. To add the classes of a"
    " Hadoop installation, set HADOOP_HOME."
)
LINE_BYTES_MAX = 70
"""The longest line of a manifest, which Java limits to 72 bytes including the line break."""


def main(arguments: Sequence[str]) -> int:
    """Returns 0, or 1 for an unknown option (util.Classpath)."""
    options = generic_options(arguments)
    conf_dir = options.directory or os.environ.get("HADOOP_CONF_DIR")
    parts = class_path(os.environ, conf_dir)
    # Like Hadoop, this takes an option with one hyphen or two.
    match [f"--{word.lstrip('-')}" for word in options.rest[:1]] + options.rest[1:]:
        case []:
            found = parts
        case ["--h" | "--help", *_]:
            print(USAGE)
            return 0
        case [GLOB.name, *_]:
            found = list(with_files(parts))
        case [JAR.name, str(path), *_] if path:
            _write_jar(path, list(with_files(parts)))
            return 0
        case [JAR.name, *_]:
            return _fail("-jar option requires path of jar file to write")
        case _:
            return _fail("unrecognized option")
    print(":".join(found))
    if parts == [conf_dir] or not parts:
        print(NO_CLASSES, file=sys.stderr)
    return 0


def _fail(message: str) -> int:
    print(message, file=sys.stderr)
    return 1


def _write_jar(path: str, parts: Sequence[str]) -> None:
    with replaced(path) as file, zipfile.ZipFile(file, "w") as jar:
        jar.writestr("META-INF/MANIFEST.MF", manifest([_uri(part) for part in parts]))


def _uri(part: str) -> str:
    """Returns the URI of a class path entry. Java needs a slash at the end of a directory's URI."""
    found = Path(part).absolute()
    return f"{found.as_uri()}/" if found.is_dir() else found.as_uri()


def manifest(uris: Sequence[str]) -> str:
    """Returns the content of META-INF/MANIFEST.MF, where a long line continues after a space."""
    line = f"Class-Path: {' '.join(uris)}"
    lines = [line[:LINE_BYTES_MAX]]
    rest = line[LINE_BYTES_MAX:]
    while rest:
        lines.append(f" {rest[: LINE_BYTES_MAX - 1]}")
        rest = rest[LINE_BYTES_MAX - 1 :]
    return "\r\n".join(["Manifest-Version: 1.0", *lines, "", ""])
