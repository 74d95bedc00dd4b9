"""Adapter. The generic options, and the end of Hadoop's help texts, which lists them."""

from __future__ import annotations

from collections.abc import Mapping

from hdfsd.base.command_syntax import Argument, Option, Source, Syntax

GENERIC: Mapping[str, Option] = Syntax(
    Option(
        "-conf",
        Argument("<configuration file>", Source.LOCAL_FILES),
        description="specify an application configuration file",
    ),
    Option(
        "-D",
        Argument("<property=value>", Source.SETTINGS),
        description="define a value for a given property",
    ),
    Option(
        "-fs",
        Argument("<file:///|hdfs://namenode:port>"),
        description="specify default filesystem URL to use, overrides 'fs.defaultFS' property from"
        " configurations.",
    ),
    Option(
        "--config",
        Argument("<directory>", Source.LOCAL_FILES),
        description="read core-site.xml and hdfs-site.xml there",
    ),
).options
"""The options that `io.site.generic_options` takes out of every command line, by name."""
_LIST = "\n".join(f"{option.label:<33} {option.description}" for option in GENERIC.values())
GENERIC_USAGE = f"""
Generic options supported are:
{_LIST}

The general command line syntax is:
command [genericOptions] [commandOptions]
"""
