"""Lists the modules of a source tree with their public functions and classes.

`python-names-2.json` to `python-names-7.json` hold this list for the releases b957bb6c, 315cea63,
52888e77, bbabd438, 83779d45 and 8b43bf26:

    python -m tests.interface.python_names CHECKOUT/src > tests/interface/python-names-N.json
"""

from __future__ import annotations

import ast
import json
import sys
from pathlib import Path


def names_in(source: Path) -> dict[str, str]:
    """Maps the name of each module to the names that it defines, separated by spaces."""
    found = {}
    for path in sorted(source.rglob("*.py")):
        parts = path.relative_to(source).with_suffix("").parts
        defined = [
            node.name
            for node in ast.parse(path.read_text()).body
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef)
            and not node.name.startswith("_")
        ]
        found[".".join(parts).removesuffix(".__init__")] = " ".join(defined)
    return found


if __name__ == "__main__":
    json.dump(names_in(Path(sys.argv[1])), sys.stdout, indent=0)
    sys.stdout.write("\n")
