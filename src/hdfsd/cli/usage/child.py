"""Adapter. Computes a NameNode's page about usage, as its child (daemons.namenode.daemon).

The arguments are the image, the number of rows in each list, and `on` or `off` for access times.
The process prints two lines of JSON, the report and the tree, or one line that says why it failed.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from dataclasses import replace
from pathlib import Path

from hdfsd.cli.usage.images import SMALL_BYTES, Image
from hdfsd.namenode.image.usage.report import report, tree_of

TREE_DIRECTORIES = 2000


def main(path: str, limit: str, access_times: str) -> None:
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # A terminal sends it to the NameNode's group.
    os.nice(19)
    try:
        image = Image.in_file(path)
        image = replace(image, source=Path(path).name, has_access_times=access_times == "on")
        with image.usage(SMALL_BYTES, lambda done, total: None) as usage:
            found = {"image": image.described(usage), **report(usage, usage.tree.root, int(limit))}
            lines = [found, tree_of(usage, TREE_DIRECTORIES)]
    except Exception as error:  # noqa: BLE001 - the page shows why there is no report
        lines = [{"error": str(error) or type(error).__name__}]
    print(*(json.dumps(line, separators=(",", ":")) for line in lines), sep="\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
