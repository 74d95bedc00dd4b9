"""Adapter. Every client that replaces whole files, and the promises that all of them share."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from urllib.parse import urlsplit

from hdfsd.fsspec import HdfsdFileSystem
from tests.interop.our_shell import OurShell
from tests.support.real.gateway import ask

Write = Callable[[str, str, bytes], bool]
"""A function that writes data to a path as a user, and returns whether that has succeeded."""
TEAM = {"hadoop.user.group.static.mapping.overrides": "ann=team"}
ACL = "user::rw-,user:bob:r--,group::---,mask::r--,other::---"


def through_fsspec(conf: Path, local: Path, call: str) -> Write:
    """`call` is put, pipe, cp, write_text, open or transaction."""

    def write(user: str, path: str, data: bytes) -> bool:
        (local / "source").write_bytes(data)
        with HdfsdFileSystem(conf_dir=conf, user=user, skip_instance_cache=True) as fs:
            try:
                match call:
                    case "put":
                        fs.put([str(local / "source")], [path], batch_size=2)
                    case "pipe":
                        fs.pipe(path, data)
                    case "cp":
                        fs.pipe(source := f"/sources/{user}", data)
                        fs.cp_file(source, path)
                    case "write_text":
                        fs.write_text(path, data.decode())
                    case "open":
                        with fs.open(path, "wb") as file:
                            file.write(data)
                    case _:
                        with fs.transaction:
                            fs.pipe(path, data)
            except OSError:
                return False
        return True

    return write


def through_shell(conf: Path, local: Path, root: str) -> Write:
    def write(user: str, path: str, data: bytes) -> bool:
        words = "dfs", "-put", "-f", "-", root + path
        return OurShell(conf, local).ask(*words, user=user, stdin=data)[0] == 0

    return write


def through_http(port: int, parameters: str = "&overwrite=true") -> Write:
    def write(user: str, path: str, data: bytes) -> bool:
        _, headers, _ = ask(port, "PUT", f"{path}?op=CREATE{parameters}&user.name={user}")
        url = urlsplit(headers["Location"])
        assert url.port is not None
        target = f"{url.path.removeprefix('/webhdfs/v1')}?{url.query}"
        return ask(url.port, "PUT", target, data, Content_Type="application/octet-stream")[0] == 201

    return write


class Site:
    """A cluster with the keys of TEAM. `fs` acts as its superuser."""

    def __init__(self, conf: Path, local: Path, fs: HdfsdFileSystem) -> None:
        self.fs, self._shell = fs, OurShell(conf, local)
        fs.makedirs("/sources", exist_ok=True)
        fs.chmod("/sources", 0o777)

    def must(self, *words: str) -> str:
        code, out, err = self._shell.ask(*words, user=self.fs.user)
        assert code == 0, err
        return out.decode()

    def old_file(self, top: str, name: str = "f") -> str:
        """Creates ann's file with an ACL, in a directory whose default ACL would admit eve."""
        self.fs.pipe(path := f"{top}/{name}", b"old")
        self.fs.chmod(top, 0o1777)
        self.fs.chown(path, "ann", "team")
        self.must("dfs", "-setfacl", "--set", ACL, path)
        self.must("dfs", "-setfacl", "-m", "default:user:eve:rwx", top)
        return path

    def check_access_stays(self, write: Write, top: str) -> None:
        path = self.old_file(top)
        before = self.must("dfs", "-getfacl", path)
        for user in ("ann", self.fs.user):
            assert write(user, path, user.encode())
            assert self.must("dfs", "-getfacl", path) == before
            assert self.contents(top) == {path: user.encode()}
        assert not write("bob", path, b"refused")
        self.must("dfs", "-setfacl", "-b", path)
        assert write("ann", path, b"private")
        assert "eve" not in self.must("dfs", "-getfacl", path)
        assert (self.fs.info(path)["mode"], self.contents(top)) == (0o100600, {path: b"private"})

    def check_refusals_change_nothing(self, write: Write, top: str) -> None:
        path = self.old_file(top)
        self.must("dfsadmin", "-setSpaceQuota", "1k", top)
        assert not write("ann", path, b"new")
        assert not write("ann", f"{top}/other", b"new")
        self.must("dfsadmin", "-clrSpaceQuota", top)
        self.must("dfsadmin", "-setQuota", "2", top)
        assert not write("ann", path, b"new")
        assert self.contents(top) == {path: b"old"}

    def contents(self, top: str) -> dict[str, bytes]:
        return dict(self.fs.cat(self.fs.find(top)))
