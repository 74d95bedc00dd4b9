"""The mounts that a daemon waits for, and the names of their units."""

from __future__ import annotations

from hdfsd.tools.deploy.mounts import Directories, awaited, mount_units


def test_only_more_missing_disks_than_spare_ones_are_awaited() -> None:
    group = Directories(["/a/x", "/b/x", "/c/x"], spare=1)
    one, two = {"/a/x": "/a", "/b/x": ""}, {"/a/x": "/a", "/b/x": "/b"}
    assert awaited([group], one) == {}
    assert awaited([group], two) == two
    assert awaited([group, Directories(["/a/x"])], one) == {"/a/x": "/a"}


def test_units_are_named_as_by_systemd_escape() -> None:
    assert mount_units(["/", "/.a-b/ä c.d/", "/" + "x" * 250]) == [
        r"\x2ea\x2db-\xc3\xa4\x20c.d.mount",
        r"\x2ea\x2db.mount",
    ]
