"""Adapter. `hdfsd usage`: shows who fills a cluster. Hadoop has no such command."""

from __future__ import annotations

import asyncio
import json
import os
import re
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path

from rich.console import Console
from rich.progress import Progress as Bars

from hdfsd.base import uris
from hdfsd.base.command_parser import CommandLine, Messages, Types, not_empty, parse_line
from hdfsd.base.command_syntax import HELP
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.web_addresses import url_of
from hdfsd.base.errors import FileNotFound, UsageError
from hdfsd.base.units import parse_duration_ms
from hdfsd.cli.usage.images import SMALL_BYTES, Image, fetch
from hdfsd.cli.usage.text import report_text
from hdfsd.client.fs.filesystems import FileSystems
from hdfsd.io.site import configuration_of
from hdfsd.namenode.image.sections import MAGIC
from hdfsd.namenode.image.usage.growth import EarlierUsage
from hdfsd.namenode.image.usage.inode_table import Progress
from hdfsd.namenode.image.usage.report import Row, report
from hdfsd.tools.console.command_lines import USAGE_REPORT
from hdfsd.tools.console.daemon_calls import http_address, must_be_hdfs
from hdfsd.tools.console.local_files import images_in
from hdfsd.tools.console.paths_and_commands import absolute
from hdfsd.tools.console.valued_options import size_of_option

TOP = 10
USAGE = f"""\
Usage: hdfsd usage {USAGE_REPORT}
Shows who uses the space below a directory (default: /), where the small files are, what nobody has
used for a year, what snapshots and the trash hold, and which quotas are nearly full.
It reads the newest checkpoint of the cluster, which may be Hadoop's.
{USAGE_REPORT.help_table()}"""


def main(arguments: Sequence[str]) -> int:
    conf, words = configuration_of(arguments, anywhere=True)
    if HELP.intersection(words):
        print(USAGE)
        return 0
    types: Types = {
        "--image": not_empty,
        "--since": not_empty,
        "--top": _rows,
        "--small": partial(size_of_option, "--small"),
    }
    messages = Messages(
        lambda one: f"{one.word!r} is not an option\n{USAGE}",
        lambda one: f"{one.word} needs a value",
        lambda one: f"{one.word!r} is a second path; name only one",
    )
    split = [part for word in words for part in word.split("=", word.startswith("--"))]
    line = parse_line(USAGE_REPORT, split, messages, types)
    console = Console(stderr=True)
    with Bars(console=console, transient=True, disable=not sys.stderr.isatty()) as bars:
        found = _report(conf, line, bars)
    now_ms = int(time.time() * 1000)
    print(json.dumps(found, indent=2) if "--json" in line else report_text(found, now_ms))
    return 0


def _rows(text: str) -> int:
    if not re.fullmatch(r"0*[1-9][0-9]{0,5}", text):
        raise UsageError(f"--top {text!r}: write a number from 1 to 999999")
    return int(text)


def _report(conf: Configuration, line: CommandLine, bars: Bars) -> Row:
    def bar(title: str) -> Progress:
        task = bars.add_task(title, total=None)
        return lambda done, total: bars.update(task, completed=done, total=total or None)

    small_bytes, limit = line.get("--small", SMALL_BYTES), line.get("--top", TOP)
    url, path = _place(conf, line)
    earlier, before = None, {}
    if "--since" in line:
        image = Image.in_file(earlier_image(line.get("--since", ""), line.get("--image", "")))
        with image.usage(small_bytes, bar("Reading the earlier image")) as usage:
            earlier, before = EarlierUsage(usage, path), image.described(usage)
        del usage  # The figures of two images would need twice the memory.
    with ExitStack() as stack:
        if url is None:
            image = Image.in_file(newest_image(line.get("--image", "")))
        else:
            directory = stack.enter_context(tempfile.TemporaryDirectory(prefix="hdfsd-usage-"))
            image = asyncio.run(fetch(conf, url, directory, bar("Downloading the checkpoint")))
        usage = stack.enter_context(image.usage(small_bytes, bar("Reading the image")))
        try:
            found = {"image": image.described(usage), **report(usage, usage.find(path), limit)}
        except FileNotFound as error:
            later = image.later_transactions or 0
            lag = f"; it lacks the last {later:,} transactions" if later > 1 else ""
            raise UsageError(f"{error.message}{lag}") from None
        if earlier is not None:
            _check_order(before, found["image"])
            found["growth"] = {"image": before, **earlier.growth(usage, limit)}
    return found


def _place(conf: Configuration, line: CommandLine) -> tuple[str | None, str]:
    """Returns the address of the NameNode's pages, or None with --image, and the absolute path."""
    typed = line.arguments[0] if line.arguments else "/"
    if typed.startswith("//"):
        raise UsageError(f"{typed!r} would name a host: begin the path with a single /")
    if is_image(typed):
        option = "--since" if "--image" in line else "--image"
        raise UsageError(
            f"{typed!r} is an image, but the path names a directory in HDFS: put {option} before it"
        )
    if "--image" in line:
        if not (path := uris.parse(typed).path or "/").startswith("/"):
            raise UsageError(f"{typed!r}: with --image, the path must begin with /")
        return None, uris.normalized(path)
    with closing(FileSystems(conf)) as filesystems:
        filesystem = must_be_hdfs(filesystems.of(typed))
        return url_of(http_address(filesystems, filesystem)), absolute(filesystem, typed)


def _check_order(earlier: Row, later: Row) -> None:
    if earlier["namespace_id"] != later["namespace_id"]:
        print("hdfsd usage: the two images belong to different namespaces", file=sys.stderr)
    elif earlier["txid"] > later["txid"]:
        raise UsageError(
            f"--since needs the older image, but it ends at transaction {earlier['txid']}, and the"
            f" other one at {later['txid']}"
        )


# --- the local image that an option means ---


def is_image(path: str) -> bool:
    if os.path.isfile(path):
        with suppress(OSError), open(path, "rb") as file:
            return file.read(len(MAGIC)) == MAGIC
    return False


def newest_image(typed: str) -> str:
    """Returns a file's own path, or the newest image of a directory. Raises UsageError."""
    if not os.path.isdir(typed):
        return typed
    if not (images := _images_in(Path(typed))):
        raise UsageError(f"{typed} has no file fsimage_TXID: name an image or a name directory")
    return str(images[0])


def earlier_image(typed: str, later: str) -> str:
    """Returns the image for `--since`. For an age such as 7d, that is the newest image in the
    directory of `later` that is at least that much older than `later`. Raises UsageError."""
    if os.path.exists(typed) or not re.fullmatch(r"(\d+\.)?\d[\w :+-]*|yesterday", typed):
        return newest_image(typed)
    try:
        age_s = parse_duration_ms(typed, "d") / 1000
    except OverflowError, ValueError:
        raise UsageError(
            f"--since {typed}: write an age in whole days or hours, such as 7d or 36h, or name an"
            " image from `hdfsd dfsadmin -fetchImage`"
        ) from None
    if later:
        newest = Path(newest_image(later))
        limit_s = newest.stat().st_mtime - age_s
        for image in _images_in(newest.parent):
            if image.stat().st_mtime <= limit_s:
                return str(image)
    raise UsageError(
        f"--since {typed}: found no image of that name or age. NameNodes keep only recent ones, so"
        " run `hdfsd dfsadmin -fetchImage DIR` regularly. Then use `--since DIR/FILE`, or"
        " `--image DIR --since 7d`"
    )


def _images_in(directory: Path) -> list[Path]:
    current = directory / "current"
    return images_in([current if current.is_dir() else directory])
