"""`make site` builds the manual, and fails on a broken link."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]

pytestmark = pytest.mark.slow


def make_site(checkout: Path, site: Path) -> subprocess.CompletedProcess[str]:
    command = ["make", "-s", "-f", str(ROOT / "Makefile"), f"VENV={sys.prefix}", f"SITE={site}"]
    command += [f"--old-file={sys.prefix}/.ready", "site"]
    return subprocess.run(command, cwd=checkout, capture_output=True, text=True, check=False)


@pytest.mark.soak
def test_the_site_has_navigation_and_an_index_for_search(tmp_path: Path) -> None:
    made = make_site(ROOT, tmp_path)
    assert made.returncode == 0, made.stderr
    first = (tmp_path / "index.html").read_text()
    for page in (ROOT / "docs").rglob("*.md"):
        assert f'href="{page.relative_to(ROOT).with_suffix(".html")}"' in first
    assert "docs/operators/failover" in (tmp_path / "searchindex.js").read_text()
    assert (tmp_path / "docs/users/how-it-works.html").read_text().count('class="mermaid"') == 3


@pytest.mark.parametrize("target", ["nowhere.md", "docs/README.md#nowhere"])
def test_a_broken_link_fails(tmp_path: Path, target: str) -> None:
    (tmp_path / "docs").mkdir()
    shutil.copy(ROOT / "docs/conf.py", tmp_path / "docs")
    (tmp_path / "docs/README.md").write_text("# The manual\n")
    (tmp_path / "README.md").write_text(f"# hdfsd\n\n[A link]({target})\n")
    made = make_site(tmp_path, tmp_path / "build")
    assert (made.returncode, "nowhere" in made.stderr) == (2, True)
