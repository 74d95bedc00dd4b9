"""Mount tables of viewfs, and the shell on a table of local directories."""

from __future__ import annotations

from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError, NotBuilt
from hdfsd.client.fs.mount_table import PREFIX, Mount, MountTable
from tests.interop.java_shell import Answer
from tests.interop.our_shell import OurShell


def table_of(entries: dict[str, str]) -> MountTable:
    keys = {f"{PREFIX}default.{entry}": target for entry, target in entries.items()}
    return MountTable.of_authority(Configuration.parse([], keys), "")


def test_the_innermost_link_holds_a_path() -> None:
    table = table_of(
        {
            "link./a": "hdfs://one/x%20y/",
            "link./a/b/c/": "hdfs://two",
            "link./d/e": "hdfs://one/e",
            "linkFallback": "hdfs://one/rest",
            "homedir": "/home/",
        }
    )
    found = {
        path: mount and (mount.filesystem[1], mount.target_path(path))
        for path in ("/", "/d", "/a", "/ab", "/a/b/f", "/a/b/c/f", "/d/f")
        for mount in [table.mount_of(path)]
    }
    assert found == {
        "/": None,
        "/d": None,
        "/a": ("one", "/x y"),
        "/ab": ("one", "/rest/ab"),
        "/a/b/f": ("one", "/x y/b/f"),
        "/a/b/c/f": ("two", "/f"),
        "/d/f": ("one", "/rest/d/f"),
    }
    assert (table.entries_of("/"), table.home_prefix) == ({"/a", "/d"}, "/home")


@pytest.mark.parametrize(
    ("point", "target", "target_trash", "found"),
    [
        ("/d", "/data", "/user/bob/.Trash", "/d/.Trash/bob"),
        ("/d", "/data", "/data/zone/.Trash/bob", "/d/zone/.Trash/bob"),
        ("/home", "/user", "/user/bob/.Trash", "/home/bob/.Trash"),
        ("/all", "/", "/user/bob/.Trash", "/all/.Trash/bob"),
        ("/all", "/", "/zone/.Trash/bob", "/all/zone/.Trash/bob"),
        ("/", "/", "/user/bob/.Trash", "/user/bob/.Trash"),
    ],
)
def test_the_trash_within_a_mount(point: str, target: str, target_trash: str, found: str) -> None:
    assert Mount(point, f"hdfs://n{target}").trash_root(target_trash, "/user/bob", "bob") == found


REFUSED = [
    ({}, ConfigError, "Empty Mount table in config for viewfs://default/"),
    ({"linkMerge./a": "hdfs://n/a"}, NotBuilt, "linkMerge is not implemented"),
    ({"linkNfly../a": "hdfs://n/a"}, NotBuilt, "linkNfly is not implemented"),
    ({"linkRegex.^/(a)": "hdfs://n/$1"}, NotBuilt, "linkRegex is not implemented"),
    ({"link./a": "viewfs:///a"}, NotBuilt, "links into a mount table"),
    ({"lnk./a": "hdfs://n/a"}, ConfigError, "Invalid entry in Mount table in config: lnk./a"),
    ({"link.a": "hdfs://n/a"}, ConfigError, "Non absolute mount name"),
    ({"link./": "hdfs://n/a"}, ConfigError, "Use linkMergeSlash"),
    ({"link./a": "data"}, ConfigError, "a URI such as"),
    ({"link./a": "hdfs://n/", "link./a/": "hdfs://m/"}, ConfigError, "another link for /a"),
    ({"link./a": "hdfs://n/", "linkMergeSlash": "hdfs://n/"}, ConfigError, "no other link"),
]


@pytest.mark.parametrize(("entries", "error", "message"), REFUSED)
def test_refusals(entries: dict[str, str], error: type[Exception], message: str) -> None:
    with pytest.raises(error, match=message):
        table_of(entries)


def test_where_the_shell_differs_from_hadoops(tmp_path: Path) -> None:
    (tmp_path / "data/sub").mkdir(parents=True)

    def dfs(*words: str) -> Answer:
        link = f"-D{PREFIX}v.link./a/data=file://{tmp_path}/data"
        return OurShell(tmp_path, tmp_path).run("dfs", "-fs", "viewfs://v/", link, *words)

    assert "operation delete not permitted on path viewfs://v/a/data" in dfs("-rm", "/a/*").err
    assert "operation create not permitted on path viewfs://v/a/f" in dfs("-touchz", "/a/f").err
    assert "operation setPermission not permitted" in dfs("-chmod", "700", "/a").err
    assert "subdirectory of itself" in dfs("-cp", "/a/data", f"file://{tmp_path}/data/sub").err
    assert dfs("-find", "-L", "/").out.split() == ["/", "/a", "/a/data", "/a/data/sub"]
    overloaded = "-Dfs.hdfs.impl=org.apache.hadoop.fs.viewfs.ViewFileSystemOverloadScheme"
    assert "ViewFileSystemOverloadScheme is not implemented" in dfs(overloaded, "-ls", "/").err
    assert (tmp_path / "data/sub").exists()
