"""The settings of Sphinx for `make site`, which builds the Markdown pages of this checkout."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from sphinx.application import Sphinx

from hdfsd import __version__

project, release = "hdfsd", __version__
extensions = ["myst_parser", "sphinxcontrib.mermaid"]
root_doc = "README"
include_patterns = ["*.md", "docs/**.md"]
exclude_patterns = [".*", "build", "native", "simulator", "src", "tests"]
highlight_language = "none"
smartquotes = False  # It would turn the two hyphens of an option into a dash.
myst_fence_as_directive = ["mermaid"]
myst_heading_anchors = 4
mermaid_height, mermaid_fullscreen = "600px", False
html_theme = "furo"
html_title = f"hdfsd {release}"
html_show_copyright = html_copy_source = html_use_index = False

CONTENTS = "docs/README.md"


def add_navigation(app: Sphinx, name: str, source: list[str]) -> None:
    """Gives the first page one part of the navigation for each section of the table of contents."""
    if name != root_doc:
        return
    parts = [("", [Path(CONTENTS).name])]
    for section in (app.srcdir / CONTENTS).read_text().split("\n## ")[1:]:
        parts.append((section.partition("\n")[0], re.findall(r"^- \[.+?]\((.+?)\)", section, re.M)))
    for caption, pages in parts:
        options = ":hidden:\n" + (f":caption: {caption}\n" if caption else "")
        entries = "".join(f"docs/{page.removesuffix('.md')}\n" for page in pages)
        source[0] += f"\n```{{toctree}}\n{options}\n{entries}```\n"


def add_index(app: Sphinx, error: Exception | None) -> None:
    if error is None:
        shutil.copyfile(app.outdir / f"{root_doc}.html", app.outdir / "index.html")


def setup(app: Sphinx) -> None:
    app.connect("source-read", add_navigation)
    app.connect("build-finished", add_index)
