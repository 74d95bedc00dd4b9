"""`hdfsd distcp` with s3fs and moto's server, compared with a dictionary of keys.

Parts have a few bytes here, and an object may have few parts, so small files reach the limit.
"""

from __future__ import annotations

import io
import itertools
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import Any

import fsspec.config
import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from hdfsd.base.errors import IOFault
from hdfsd.tools.copying.handles import LocalHandle
from hdfsd.tools.copying.stores import object_keys
from hdfsd.tools.copying.stores.fsspec_handles import FsspecHandle
from hdfsd.tools.copying.stores.s3_handles import S3Handle
from hdfsd.tools.distcp.command import main
from tests.soak.seeds import soak_after
from tests.support.real.ports import free_ports
from tests.support.real.processes import Process

pytestmark = pytest.mark.system

Tree = dict[str, bytes]
"""Contents by key. The key of a directory ends with a slash."""
PART_BYTES, PARTS_MAX = 8, 4
NAMES = ["a", "a?versionId=1", "*", "[a]", "ü %2F+#", "a::b"]
CONTENTS = st.sampled_from([b"1", b"", b"22", b"one part", bytes(range(40))])


def keys_of(names: list[str]) -> st.SearchStrategy[Tree]:
    paths = st.lists(st.sampled_from(names), min_size=1, max_size=2).map("/".join)
    return st.dictionaries(
        st.builds(str.__add__, paths, st.sampled_from(["", "", "/"])),
        CONTENTS,
        min_size=1,
        max_size=4,
    )


def with_directories(keys: Tree) -> Tree:
    return {key[: at + 1]: b"" for key in keys for at in range(len(key)) if key[at] == "/"} | keys


def as_tree(keys: Tree) -> Tree:
    """Leaves out what a file system can't hold."""
    whole = with_directories(keys)
    return {
        key: b"" if key.endswith("/") else data
        for key, data in keys.items()
        if f"{key}/" not in whole and not {"", ".", ".."} & set(key.removesuffix("/").split("/"))
    }


TREES = keys_of(NAMES).map(as_tree)


class World:
    """A bucket and a local directory. The test's own client shares no code with s3fs."""

    def __init__(self, client: Any, top: Path) -> None:
        self.client, self._top, self._numbers = client, top, itertools.count()

    def renew(self, keys: Tree, files: Tree) -> None:
        self.bucket = f"bucket{next(self._numbers)}"
        self.directory = self._top / self.bucket
        self.remote, self.local = f"s3://{self.bucket}/d", f"file://{self.directory}"
        self.client.create_bucket(Bucket=self.bucket)
        for key, data in keys.items():
            self.client.put_object(Bucket=self.bucket, Key=f"d/{key}", Body=data)
        self.directory.mkdir()
        for key, data in sorted(with_directories(files).items()):
            path = self.directory / key
            path.mkdir() if key.endswith("/") else path.write_bytes(data)

    def objects(self) -> Tree:
        listed = self.client.list_objects_v2(Bucket=self.bucket).get("Contents", ())
        return {
            key.removeprefix("d/"): self.client.get_object(Bucket=self.bucket, Key=key)[
                "Body"
            ].read()
            for key in (one["Key"] for one in listed)
            if key != "d/"
        }

    def files(self) -> Tree:
        found = {str(one.relative_to(self.directory)): one for one in self.directory.rglob("*")}
        return dict(
            (f"{key}/", b"") if one.is_dir() else (key, one.read_bytes())
            for key, one in found.items()
        )


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    from botocore.session import Session

    top, (port,) = tmp_path_factory.mktemp("s3"), free_ports(1)
    url = f"http://127.0.0.1:{port}"
    environment = {
        "AWS_ACCESS_KEY_ID": "dummy",
        "AWS_SECRET_ACCESS_KEY": "dummy",
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_DEFAULT_REGION": "us-east-1",
        "AWS_CONFIG_FILE": os.devnull,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "S3_UPLOAD_PART_MIN_SIZE": str(PART_BYTES),
        "no_proxy": "*",
    }
    with pytest.MonkeyPatch.context() as patch:
        for name, value in environment.items():
            patch.setenv(name, value)
        options = {"endpoint_url": url, "default_block_size": PART_BYTES}
        patch.setitem(fsspec.config.conf, "s3", options)
        patch.setattr(object_keys, "PARTS_MAX", PARTS_MAX)
        command = [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", str(port)]
        with Process(command, top / "moto.log") as server:
            server.wait_for_port(port)
            with closing(Session().create_client("s3", endpoint_url=url)) as client:
                yield World(client, top)


def distcp(*words: str, calls_max: int = sys.maxsize) -> tuple[int, str]:
    """Returns the exit code and the output. S3 fails after `calls_max` calls, which leaves it as a
    kill would. It also enforces the limit of parts, and lists in short pages."""
    from s3fs import S3FileSystem

    call, numbers, output = S3FileSystem.call_s3, itertools.count(), io.StringIO()

    def limited(files: Any, method: str, *more: Any, **fields: Any) -> Any:
        if next(numbers) >= calls_max or fields.get("PartNumber", 0) > PARTS_MAX:
            raise OSError("refused by the test")
        return call(files, method, *more, **{"MaxKeys": 3, **fields})

    with pytest.MonkeyPatch.context() as patch, redirect_stdout(output), redirect_stderr(output):
        patch.setattr(S3FileSystem, "call_s3", limited)
        code = main(["-m", "1", *words])
    return code, output.getvalue()


@contextmanager
def failing_sources(readable_bytes: int) -> Iterator[None]:
    def read(handle: LocalHandle, start: int = 0) -> Iterator[bytes]:
        yield Path(handle.path).read_bytes()[start:readable_bytes]
        raise OSError("the disk has failed")

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(LocalHandle, "read", read)
        yield


def download(world: World, data: st.DataObject) -> None:
    keys = data.draw(TREES | keys_of(["a", "", ".", ".."]) | keys_of(["a", "*"]))
    keys = {key or "/": content for key, content in keys.items()}
    world.renew(keys, {})
    code, output = distcp("-update", world.remote, world.local)
    assert world.objects() == keys, "the source has changed"
    if as_tree(keys) == keys:
        assert (code, world.files()) == (0, with_directories(keys)), f"the copy differs: {output}"
    else:
        assert (code, "the key 'd/" in output) == (25, True), "a key is not reported"
        assert as_tree(keys).items() <= world.files().items(), "a good key is missing"


def upload(world: World, data: st.DataObject) -> None:
    files = with_directories(data.draw(TREES))
    extras = {
        f"{key}extra": b"x" for key in files if key.endswith("/") and data.draw(st.booleans())
    }
    old = {
        key: content
        for key, content in (data.draw(TREES) | extras).items()
        if as_tree(both := files | {key: content}) == both
    }
    world.renew(old, files)
    options = data.draw(st.sampled_from(["-update", "-overwrite", "-update -direct"]))
    words = [*options.split(), "-delete", world.local, world.remote]
    code, output = distcp(*words, calls_max=data.draw(st.integers(0, 60)))
    if code:
        found = world.objects()
        assert all(found.get(key) in (old.get(key), files[key]) for key in files), (
            "the copy differs"
        )
        code, output = distcp(*words)
    assert (code, with_directories(world.objects())) == (0, files), f"the copy differs: {output}"
    assert world.files() == files, "the source has changed"


def unreadable(world: World, data: st.DataObject) -> None:
    files = with_directories(data.draw(TREES))
    world.renew(old := as_tree(dict.fromkeys(files, b"old")), files)
    options = data.draw(st.sampled_from(["-update -direct", "-overwrite -direct", "-update"]))
    with failing_sources(data.draw(st.integers(0, 40))):
        distcp(*options.split(), "-i", world.local, world.remote)
    assert world.objects() == old, "a good copy is lost"
    assert "Uploads" not in world.client.list_multipart_uploads(Bucket=world.bucket)


def mistyped(world: World, data: st.DataObject) -> None:
    world.renew({}, data.draw(TREES))
    bucket, path = f"{world.bucket}x", data.draw(st.sampled_from(["/d", "", "/d/e"]))
    code, output = distcp(world.local, f"s3://{bucket}{path}")
    assert bucket not in str(world.client.list_buckets()), "a bucket was created"
    assert (code, f"The bucket {bucket} does not exist" in output) == (25, True)


Model = Callable[[World, st.DataObject], None]


def search(world: World, model: Model, count: int) -> None:
    @settings(
        max_examples=count,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
        report_multiple_bugs=False,
    )
    @given(st.data())
    def run(data: st.DataObject) -> None:
        model(world, data)

    run()


@pytest.mark.parametrize("count", [4, pytest.param(50, marks=pytest.mark.soak)])
@pytest.mark.parametrize("model", soak_after([download, upload, unreadable, mistyped], 2))
def test_success_means_equal_trees(world: World, model: Model, count: int) -> None:
    search(world, model, count)


def parsing_names(handle: S3Handle, root: str, path: str) -> None:
    FsspecHandle.__init__(handle, root, path)
    handle._bucket, handle._key, _ = handle._files.split_path(handle.path)


def committing(handle: S3Handle, chunks: Iterator[bytes], new: object) -> None:
    with handle._files.open(handle.path, "wb", block_size=5 << 20) as file:
        file.writelines(chunks)


def hiding(reason: str) -> Callable[..., object_keys.Listing]:
    listing_of = object_keys.listing_of

    def listing(*listed: Any) -> object_keys.Listing:
        found = listing_of(*listed)
        strays = {key: why for key, why in found.strays.items() if reason not in why}
        return object_keys.Listing(found.files, found.directories, strays)

    return listing


BUGS: dict[str, tuple[Model, object, dict[str, Any], str]] = {
    "skips doubled slashes": (
        download,
        object_keys,
        {"listing_of": hiding("empty")},
        "not reported",
    ),
    "skips a file at a prefix": (
        download,
        object_keys,
        {"listing_of": hiding("both")},
        "not reported",
    ),
    "skips a marker's data": (
        download,
        object_keys,
        {"listing_of": hiding("data")},
        "not reported",
    ),
    "parses names": (upload, S3Handle, {"__init__": parsing_names}, "differs"),
    "deletes by pattern": (
        upload,
        S3Handle,
        {"discard": lambda one: one._files.rm(one.path)},
        "differs",
    ),
    "has no markers": (upload, S3Handle, {"keep_directory": lambda *_: None}, "differs"),
    "loses an emptied directory": (upload, S3Handle, {"delete": FsspecHandle.delete}, "differs"),
    "has parts of one size": (
        upload,
        object_keys,
        {"part_bytes": lambda _, usual: usual},
        "differs",
    ),
    "commits a failed upload": (unreadable, S3Handle, {"write": committing}, "is lost"),
    "creates buckets": (
        mistyped,
        S3Handle,
        {
            "status": FsspecHandle.status,
            "make_directory": lambda one, *_: one._files.makedirs(one.path, True),
        },
        "was created",
    ),
}


@pytest.mark.soak
@pytest.mark.parametrize("bug", BUGS)
@pytest.mark.planted
def test_the_model_finds_a_planted_bug(
    world: World, monkeypatch: pytest.MonkeyPatch, bug: str
) -> None:
    model, owner, members, complaint = BUGS[bug]
    for name, member in members.items():
        monkeypatch.setattr(owner, name, member)
    with pytest.raises(AssertionError, match=complaint):
        search(world, model, 300)


@pytest.mark.parametrize("uploader", ["-update", "-update -direct", "another program"])
def test_an_update_downloads_only_what_may_differ(
    world: World, monkeypatch: pytest.MonkeyPatch, uploader: str
) -> None:
    files = {"empty": b"", "small": b"old", "one part": b"12345678", "parts": bytes(range(20))}
    world.renew(files if uploader == "another program" else {}, files)
    twin = f"s3://{world.bucket}/d/twin"
    if uploader != "another program":
        assert distcp(*uploader.split(), world.local, world.remote)[0] == 0
    assert distcp(f"{world.remote}/small", twin)[0] == 0
    with monkeypatch.context() as patch:
        patch.setattr(S3Handle, "read", lambda *_: pytest.fail("an object was downloaded"))
        for sides in ((world.local, world.remote), (f"{world.remote}/small", twin)):
            assert distcp("-update", *sides)[1].startswith("0 copied")
        assert "0 copied, 1 skipped" in distcp("-update", twin, f"{world.local}/small")[1]
    world.client.delete_object(Bucket=world.bucket, Key="d/twin")

    changed = {name: data[::-1] for name, data in files.items()}
    for name, data in changed.items():
        (world.directory / name).write_bytes(data)
        os.utime(world.directory / name, (1, 1))
    trusting = "-Ddistcp.update.modification.time=true"
    assert "0 copied, 4 skipped" in distcp(trusting, "-update", world.local, world.remote)[1]
    assert "3 copied, 1 skipped" in distcp("-update", world.local, world.remote)[1]
    assert world.objects() == changed


def test_a_stored_checksum_does_not_outlive_its_bytes(world: World) -> None:
    world.renew({}, {"f": b"ours"})
    assert distcp("-update", world.local, world.remote)[0] == 0
    named = {"Bucket": world.bucket, "Key": "d/f"}
    metadata = world.client.head_object(**named)["Metadata"]
    assert metadata
    world.client.put_object(**named, Body=b"EDIT", Metadata=metadata)
    assert distcp("-update", world.local, world.remote)[0] == 0
    assert world.objects() == {"f": b"ours"}


def test_keys_that_are_no_paths_are_named(world: World) -> None:
    keys = {"x//y": b"1", "../up": b"2", "both": b"3", "both/f": b"4", "data/": b"5"}
    world.renew(keys, {"kept": b""})
    code, output = distcp("-update", "-delete", world.remote, world.local)
    assert (code, "kept" in world.files()) == (25, True)
    assert all(f"'d/{key}'" in output for key in ("x//", "../", "both", "data/"))
    assert "is both a file" in distcp(f"{world.remote}/both", world.local)[1]
    assert distcp(f"{world.local}/kept", world.remote)[0] == 0, "other keys do not block a target"
    assert world.objects() == keys | {"kept": b""}


@pytest.mark.parametrize("target", ["file/f", "file/sub/f"])
def test_nothing_is_copied_below_a_file(world: World, target: str) -> None:
    world.renew({"file": b"1"}, {"f": b"2"})
    assert "not a directory" in distcp(f"{world.local}/f", f"{world.remote}/{target}")[1]
    assert world.objects() == {"file": b"1"}


def test_two_versions_of_an_object_are_not_mixed(world: World) -> None:
    world.renew({"f": b"a" * 20}, {})
    chunks = S3Handle(f"s3://{world.bucket}", "/d/f").read()
    next(chunks)
    world.client.put_object(Bucket=world.bucket, Key="d/f", Body=b"b" * 20)
    with pytest.raises(IOFault, match="was replaced"):
        next(chunks)


def test_other_object_stores_get_no_new_bucket(
    world: World, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    """s3fs serves as any other implementation of fsspec here."""
    monkeypatch.setattr("hdfsd.tools.copying.places.S3_ROOTS", ())
    world.renew({}, {"empty/": b""})
    assert "does not exist" in distcp(world.local, "s3://mistyped/d")[1]
    assert distcp("-update", world.local, world.remote)[0] == 0
    assert f"empty directory '{world.bucket}/d/empty'" in caplog.text


def test_s3a_is_another_address_of_the_same_objects(world: World) -> None:
    world.renew(keys := {"a/f": b"1", "b/f": b"2"}, {})
    source, alias = f"{world.remote}/a", world.remote.replace("s3:", "s3a:")
    for target in (f"{alias}/a", f"{alias}/a/new", alias):
        assert distcp("-overwrite", "-direct", "-delete", source, target)[0] == 255
    assert world.objects() == keys
    assert distcp("-update", source, f"{alias}/b")[0] == 0
    assert world.objects() == keys | {"b/f": b"1"}
