"""The README's first three commands work on a minimal Debian, which has neither make nor Python."""

from __future__ import annotations

import re
import shutil

import pytest

from tests.system.containers.image import ROOT, Stage, ignored_files, run_step

pytestmark = pytest.mark.soak

DEMO, TEST, INSTALL = re.findall(r"```sh\n(.*?) +#", (ROOT / "README.md").read_text())[:3]
SUDO = "apt-get install -y sudo && echo 'ann ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/ann"


@pytest.fixture
def machine(fresh_debian: Stage) -> Stage:
    root = fresh_debian.root
    shutil.copytree(ROOT, root / "checkout", ignore=ignored_files, symlinks=True)
    for folder in "tests", "bench":  # The container image, whose rules apply above, omits them.
        built = shutil.ignore_patterns("__pycache__", "target")
        shutil.copytree(ROOT / folder, root / "checkout" / folder, ignore=built)
    run_step(stage := Stage(root, directory="/checkout"), "useradd -m ann && chown -R ann .")
    return stage


def lines_of_command(machine: Stage, user: str, command: str = DEMO) -> list[str]:
    run_step(machine, f"runuser -u {user} -- {command} > /said 2>&1; echo exit $? >> /said")
    return (machine.root / "said").read_text().splitlines()


def test_a_user_without_rights_is_told_all_packages_at_once(machine: Stage) -> None:
    advice = "Install them with: apt-get install make python3-venv"
    assert lines_of_command(machine, "ann")[-2:] == [advice, "exit 1"]


@pytest.mark.parametrize("user", ["ann", "root"])
def test_the_demo_sets_up_everything(machine: Stage, user: str) -> None:
    if user != "root":
        run_step(machine, SUDO)
    *_, last, code = lines = lines_of_command(machine, user)
    assert code == "exit 0", "\n".join(lines)
    assert last.startswith("The cluster is removed.")


def test_the_tests_set_up_only_what_they_need(machine: Stage) -> None:
    run_step(machine, SUDO)
    *_, last, code = lines = lines_of_command(machine, "ann", TEST)
    assert code == "exit 0", "\n".join(lines)
    assert re.search(r"\d{4} passed", last)
    assert not list(machine.root.glob("checkout/.venv/lib/*/site-packages/playwright"))


def test_the_installation_has_the_extension_and_outlives_the_checkout(machine: Stage) -> None:
    run_step(machine, SUDO)
    lines = lines_of_command(machine, "ann", INSTALL)
    assert lines[-1] == "exit 0", "\n".join(lines)
    run_step(machine := Stage(machine.root), "rm -r /checkout")
    lines = lines_of_command(machine, "ann", "/home/ann/hdfsd-env/bin/hdfsd version")
    assert "Native extension: present" in lines
