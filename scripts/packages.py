"""Prints docs/contributors/packages.md, with the first paragraph of each package's docstring."""

from __future__ import annotations

import ast
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[1] / "src" / "hdfsd"

HEAD = """\
# Packages

`make docs` writes this table from the docstrings of the packages in `src/hdfsd`.

Some names are easily confused:

- `client` speaks the protocols, `client.fs` is the synchronous interface of the shell, and `fsspec`
  offers HDFS to other Python programs.
- `protocol.transfer` has the connections that DataNodes and clients share, and `datanode.data_port`
  serves their requests.

| package | job |
|---|---|"""


def job_of(init: Path) -> str:
    """Returns the first paragraph of a docstring in one line, without the module's kind."""
    paragraph = (ast.get_docstring(ast.parse(init.read_text())) or "").split("\n\n")[0]
    return " ".join(paragraph.split()[1:])


def main() -> None:
    print(HEAD)
    for init in sorted(SOURCE.glob("*/__init__.py")):
        print(f"| `{init.parent.name}` | {job_of(init)} |")


if __name__ == "__main__":
    main()
