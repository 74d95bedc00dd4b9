"""Core. Directories that can't be deleted or renamed unless they are empty
(DFSUtil.checkProtectedDescendants; fs.protected.directories, dfs.protected.subdirectories.enable).
"""

from __future__ import annotations

from hdfsd.base.errors import AccessControl
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.checks.resolve import Resolved
from hdfsd.namenode.namespace.state.tree import Namespace


@restated_in("writes::removable")
def check(ns: Namespace, at: Resolved) -> None:
    """Raises AccessControl when `at` must not be deleted or renamed. Empty directories are not
    protected."""
    directories = ns.limits.protected_directories
    if not directories or at.row not in ns.children.rows:
        return
    if at.path in directories:
        raise AccessControl(f"Cannot delete/rename non-empty protected directory {at.path}")
    for path in directories:
        if path.startswith(f"{at.path}/") and ns.directory_row(path) in ns.children.rows:
            raise AccessControl(f"Cannot delete/rename non-empty protected subdirectory {path}")
    if ns.limits.protected_subdirectories:
        _check_ancestors(directories, at.path)


def _check_ancestors(directories: tuple[str, ...], path: str) -> None:
    while path:
        path = path.rpartition("/")[0]
        if path in directories:
            raise AccessControl(
                f"Cannot delete/rename subdirectory under protected subdirectory {path}"
            )
