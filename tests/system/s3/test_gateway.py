"""The S3 gateway through boto3, beside HDFS's own clients."""

from __future__ import annotations

import hashlib
import itertools
import os
import socket
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
from botocore.exceptions import ClientError

from hdfsd.testing import Cluster
from tests.support.real.commands import HDFSD
from tests.support.real.mini_cluster import StartCluster
from tests.support.real.s3 import MIB, content_of, further_gateway, keys_of, refused, s3_client
from tests.support.waiting import wait_for

pytestmark = pytest.mark.system

LARGE = os.urandom(11 * MIB + 17)
UPLOAD = f".{'0' * 32}._COPYING_"
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster) -> Cluster:
    return start_cluster("--journalnodes=1", "--s3", "--kms", "-Ddfs.ls.limit=5").api


@pytest.fixture(scope="module")
def s3(cluster: Cluster) -> Iterator[Any]:
    with closing(s3_client(cluster.user("alice").env)) as client:
        yield client


@pytest.fixture
def bucket(cluster: Cluster) -> str:
    """A directory of alice."""
    cluster.fs.mkdir(path := f"/bucket-{next(NUMBERS)}")
    cluster.fs.chown(path, "alice")
    return path[1:]


def run(cluster: Cluster, *words: str, user: str | None = None, code: int = 0) -> str:
    env = cluster.user(user).env if user else cluster.env
    done = subprocess.run([*HDFSD, *words], env=env, capture_output=True, text=True, check=False)
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout


def upload_parts(s3: Any, bucket: str, key: str, **options: Any) -> dict[str, Any]:
    """Uploads LARGE, and returns the arguments of its completion."""
    upload_id = s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]
    named, parts = {"Bucket": bucket, "Key": key, "UploadId": upload_id}, []
    for number, at in enumerate(range(0, len(LARGE), 5 * MIB + 1), 1):
        algorithm = {name: options[name] for name in options.keys() & {"ChecksumAlgorithm"}}
        data = LARGE[at : at + 5 * MIB + 1]
        reply = s3.upload_part(**named, PartNumber=number, Body=data, **algorithm)
        parts.append({"PartNumber": number, "ETag": reply["ETag"]})
    return named | {"MultipartUpload": {"Parts": parts}}


def test_both_protocols_see_the_same_bytes(cluster: Cluster, s3: Any, bucket: str) -> None:
    fs, named = cluster.user("alice").fs, {"Bucket": bucket, "Key": "a/é +%.csv"}
    put = s3.put_object(**named, Body=LARGE, ContentType="text/csv", Metadata={"k": "v"})
    assert put["ETag"] == f'"{hashlib.md5(LARGE).hexdigest()}"'
    path = f"/{bucket}/{named['Key']}"
    assert fs.cat_file(path) == LARGE
    assert fs.info(path)["owner"] == "alice"
    assert content_of(s3, bucket, named["Key"], Range="bytes=-5") == LARGE[-5:]
    assert content_of(s3, bucket, named["Key"], ChecksumMode="ENABLED") == LARGE
    etags = [put["ETag"]]
    with fs.open(path, "ab") as file:
        file.write(b"more")
        file.flush()
        assert content_of(s3, bucket, named["Key"]) == LARGE + b"more"
        etags.append(s3.head_object(**named)["ETag"])
        file.write(b"!")
    head = s3.head_object(**named, ChecksumMode="ENABLED")
    assert (head["ContentType"], head["Metadata"]) == ("text/csv", {"k": "v"})
    assert "ChecksumCRC32" not in head
    assert len({*etags, head["ETag"]}) == 3
    assert head["ETag"].endswith('-0"')
    assert s3.list_objects(Bucket=bucket)["Contents"][0]["ETag"] == head["ETag"]


def test_a_wrong_digest_and_a_broken_upload_keep_the_old_object(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    named = {"Bucket": bucket, "Key": "old"}
    s3.put_object(**named, Body=b"old")
    for wrong in ({"ContentMD5": "A" * 22 + "=="}, {"ChecksumCRC64NVME": "AAAAAAAAAAA="}):
        with refused("BadDigest"):
            s3.put_object(**named, Body=b"new", **wrong)
    for key in ("old", "new/prefix"):
        url = urlsplit(s3.generate_presigned_url("put_object", {"Bucket": bucket, "Key": key}))
        with socket.create_connection((url.hostname, url.port)) as connection:
            head = f"PUT {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n"
            connection.sendall(f"{head}Content-Length: 9\r\n\r\nhalf".encode())
            wait_for("the hidden file", lambda: len(cluster.fs.ls(f"/{bucket}")) == 2)
            assert keys_of(s3, bucket, Delimiter="/") == ["old"]
        wait_for("its removal", lambda: len(cluster.fs.ls(f"/{bucket}")) == 1)
    assert content_of(s3, bucket, "old") == b"old"


def test_conditional_writers_at_two_gateways_lose_no_update(
    cluster: Cluster, bucket: str, tmp_path: Path
) -> None:
    env, named = cluster.user("alice").env, {"Bucket": bucket, "Key": "counter"}

    def add(url: str) -> int:
        wins = 0
        with closing(s3_client(env | {"AWS_ENDPOINT_URL": url}, attempts=5)) as s3:
            while wins < 6:
                try:
                    if not keys_of(s3, bucket):
                        s3.put_object(**named, Body=b"1", IfNoneMatch="*")
                    else:
                        found = s3.get_object(**named)
                        count = int(found["Body"].read()) + 1
                        s3.put_object(**named, Body=str(count), IfMatch=found["ETag"])
                    wins += 1
                except ClientError as error:
                    if error.response["Error"]["Code"] != "PreconditionFailed":
                        raise
        return wins

    with further_gateway(cluster.conf_dir, tmp_path / "log") as (_, url):
        with ThreadPoolExecutor(4) as pool:
            wins = sum(pool.map(add, [url, env["AWS_ENDPOINT_URL"]] * 2))
    assert int(cluster.fs.cat_file(f"/{bucket}/counter")) == wins
    assert len(cluster.fs.ls(f"/{bucket}")) == 1


@pytest.mark.parametrize("place", ["plain", "zone", "striped", "snapshot"])
def test_parts_become_one_object_also_at_a_second_attempt(
    cluster: Cluster, s3: Any, bucket: str, place: str
) -> None:
    if place == "zone":
        run(cluster, "key", "create", bucket)
        run(cluster, "crypto", "-createZone", "-keyName", bucket, "-path", f"/{bucket}")
    elif place == "striped":
        run(cluster, "ec", "-enablePolicy", "-policy", "XOR-2-1-1024k")
        run(cluster, "ec", "-setPolicy", "-path", f"/{bucket}", "-policy", "XOR-2-1-1024k")
    options = {"ChecksumAlgorithm": "CRC32C", "ChecksumType": "FULL_OBJECT", "ContentType": "a/b"}
    completion = upload_parts(s3, bucket, "x/y", **options)
    if place == "snapshot":
        run(cluster, "dfsadmin", "-allowSnapshot", f"/{bucket}")
        run(cluster, "dfs", "-createSnapshot", f"/{bucket}")
    assert keys_of(s3, bucket, Prefix="x", Delimiter="/") == []
    assert [one["Key"] for one in s3.list_multipart_uploads(Bucket=bucket)["Uploads"]] == ["x/y"]
    with refused("BadDigest"):
        s3.complete_multipart_upload(**completion, ChecksumCRC32C="AAAAAA==")
    etags = {s3.complete_multipart_upload(**completion)["ETag"] for _ in range(2)}
    found = s3.get_object(Bucket=bucket, Key="x/y", ChecksumMode="ENABLED")
    assert found["Body"].read() == cluster.fs.cat_file(f"/{bucket}/x/y") == LARGE
    assert (found["ContentType"], found["ChecksumType"]) == ("a/b", "FULL_OBJECT")
    assert etags == {found["ETag"]}
    middle = content_of(s3, bucket, "x/y", Range=f"bytes={5 * MIB - 9}-{5 * MIB + 9}")
    assert middle == LARGE[5 * MIB - 9 : 5 * MIB + 10]
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)
    assert not [path for path in cluster.fs.ls(f"/{bucket}", detail=False) if "COPYING" in path]


def test_a_completion_that_failed_after_joining_the_parts_can_be_repeated(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    completion = upload_parts(s3, bucket, "closed/key")
    cluster.fs.mkdir(f"/{bucket}/closed")
    with refused("AccessDenied"):
        s3.complete_multipart_upload(**completion)
    cluster.fs.chown(f"/{bucket}/closed", "alice")
    s3.complete_multipart_upload(**completion)
    assert content_of(s3, bucket, "closed/key") == LARGE


def test_overlapping_completions_all_publish_the_whole_object(s3: Any, bucket: str) -> None:
    for key in "abc":
        completion = upload_parts(s3, bucket, key)
        with ThreadPoolExecutor(6) as pool:
            replies = [pool.submit(s3.complete_multipart_upload, **completion) for _ in range(6)]
        assert len({reply.result()["ETag"] for reply in replies}) == 1
        assert content_of(s3, bucket, key) == LARGE


def test_an_upload_is_as_visible_as_its_object_and_ends_with_its_directory(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    s3.put_object(Bucket=bucket, Key="open/")
    completion = upload_parts(s3, bucket, "open/key")
    assert str(len(LARGE)) in run(cluster, "dfs", "-du", "-s", f"/{bucket}", user="bob")
    s3.create_multipart_upload(Bucket=bucket, Key="key", ACL="private")
    assert "Permission denied" in run(cluster, "dfs", "-du", "-s", f"/{bucket}", user="bob", code=1)
    s3.put_object(Bucket=bucket, Key="open/", ACL="private")
    assert cluster.fs.info(f"/{bucket}/open")["mode"] & 0o777 == 0o700
    cluster.fs.mv(f"/{bucket}/open", f"/{bucket}/moved")
    with refused("NoSuchUpload"):
        s3.complete_multipart_upload(**completion)


def test_a_refused_request_leaves_nothing_and_removes_nothing(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    cluster.user("alice").fs.makedirs(f"/{bucket}/a/b")
    for key in ("a/b", "a/b/c"):
        with refused("BadDigest"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"x", ContentMD5="A" * 22 + "==")
        with refused("NoSuchKey"):
            s3.put_object(Bucket=bucket, Key=key, IfMatch='"other"')
    assert cluster.fs.isdir(f"/{bucket}/a/b")
    with closing(s3_client(cluster.user("bob").env)) as bob:
        for attempt in (bob.put_object, bob.create_multipart_upload):
            with refused("AccessDenied"):
                attempt(Bucket=bucket, Key="key")
    assert not cluster.fs.ls(f"/.s3/uploads/bob/{bucket}")


def test_the_directory_of_another_user_stays(cluster: Cluster, bucket: str) -> None:
    cluster.fs.pipe_file(f"/{bucket}/bob/key", b"x")
    cluster.fs.chown(f"/{bucket}/bob", "bob")
    created = run(cluster, "s3", "keys", "create", cluster.fs.info("/")["owner"], "--superuser")
    with closing(
        s3_client(cluster.env | dict(line.split("=") for line in created.split()))
    ) as root:
        root.delete_object(Bucket=bucket, Key="bob/key")
    assert cluster.fs.ls(f"/{bucket}/bob") == []


def test_unfinished_uploads_count_towards_quotas_and_expire(
    cluster: Cluster, s3: Any, bucket: str, tmp_path: Path
) -> None:
    run(cluster, "dfsadmin", "-setQuota", "5", f"/{bucket}")
    completion = upload_parts(s3, bucket, "left")
    with refused("QuotaExceeded"):
        s3.put_object(Bucket=bucket, Key="more", Body=b"x")
    with further_gateway(cluster.conf_dir, tmp_path / "log", "hdfsd.s3.upload.expiry=200ms"):
        wait_for("the expiry", lambda: not cluster.fs.ls(f"/.s3/uploads/alice/{bucket}"))
    assert not cluster.fs.ls(f"/{bucket}")
    with refused("NoSuchUpload"):
        s3.complete_multipart_upload(**completion)


def test_only_plain_directories_go_with_their_last_object(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    names = ("acl", "closed", "cold", "inherited/x", "marker", "plain/x", "quota")
    cluster.user("alice").fs.mkdir(f"/{bucket}/inherited")
    run(cluster, "dfs", "-setfacl", "-m", "default:user:bob:r-x", f"/{bucket}/inherited")
    s3.put_object(Bucket=bucket, Key="marker/")
    for name in names:
        s3.put_object(Bucket=bucket, Key=f"{name}/key", Body=b"x")
    run(cluster, "dfs", "-setfacl", "-m", "user:bob:r-x", f"/{bucket}/acl")
    run(cluster, "dfsadmin", "-setQuota", "9", f"/{bucket}/quota")
    run(
        cluster,
        "storagepolicies",
        "-setStoragePolicy",
        "-path",
        f"/{bucket}/cold",
        "-policy",
        "COLD",
    )
    cluster.fs.chmod(f"/{bucket}/closed", 0o700)
    objects = [{"Key": f"{name}/key"} for name in names]
    assert "Errors" not in s3.delete_objects(Bucket=bucket, Delete={"Objects": objects})
    assert keys_of(s3, bucket, Delimiter="/") == ["marker/"]
    left = [path.rpartition("/")[2] for path in cluster.fs.find(f"/{bucket}", withdirs=True)]
    assert left == [bucket, "acl", "closed", "cold", "inherited", "marker", "quota"]


def test_deletions_use_the_trash(cluster: Cluster, bucket: str, tmp_path: Path) -> None:
    created = run(cluster, "s3", "keys", "create", "alice", "-Dfs.trash.interval=60")
    env = dict(line.split("=") for line in created.split())
    with further_gateway(cluster.conf_dir, tmp_path / "log", "fs.trash.interval=60") as (_, url):
        with closing(s3_client(env | {"AWS_ENDPOINT_URL": url})) as s3:
            for number, key in enumerate(("a", "a", "a/b")):
                s3.put_object(Bucket=bucket, Key=key, Body=str(number))
                s3.delete_object(Bucket=bucket, Key=key)
            assert keys_of(s3, bucket) == []
    kept = map(cluster.fs.cat_file, cluster.fs.find("/user/alice/.Trash"))
    assert sorted(kept) == [b"0", b"1", b"2"]


def test_the_first_trash_leaves_the_parent_of_all_homes_open(
    cluster: Cluster, bucket: str, tmp_path: Path
) -> None:
    settings = "fs.trash.interval=60", "dfs.user.home.dir.prefix=/homes"
    with further_gateway(cluster.conf_dir, tmp_path / "log", *settings) as (_, url):
        with closing(s3_client({**cluster.env, "AWS_ENDPOINT_URL": url})) as s3:
            s3.put_object(Bucket=bucket, Key="a")
            s3.delete_object(Bucket=bucket, Key="a")
    assert cluster.fs.info("/homes")["mode"] & 0o777 == 0o755


def test_a_trash_in_a_bucket_has_no_objects(cluster: Cluster, s3: Any, bucket: str) -> None:
    cluster.fs.pipe_file(f"/{bucket}/.Trash/bob/Current/key", b"x")
    cluster.fs.chmod(f"/{bucket}/.Trash/bob", 0o700)
    assert keys_of(s3, bucket) == keys_of(s3, bucket, Delimiter="/") == []


def test_a_restore_brings_back_objects_and_shows_no_others(
    cluster: Cluster, s3: Any, bucket: str
) -> None:
    named = {"Bucket": bucket, "Key": "t/.env._COPYING_"}  # Hadoop's shell puts `.env` like this.
    s3.put_object(**named, Body=b"old", ContentEncoding="gzip", Metadata={"k": "v"})
    s3.put_object(Bucket=bucket, Key="t/marker/")
    upload_id = s3.create_multipart_upload(Bucket=bucket, Key="t/big")["UploadId"]
    run(cluster, "snapshots", "keep", f"/{bucket}", "--daily=1")
    s3.abort_multipart_upload(Bucket=bucket, Key="t/big", UploadId=upload_id)
    s3.delete_object(Bucket=bucket, Key="t/marker/")
    s3.put_object(**named, Body=b"new")
    assert "is moved to" in run(cluster, "snapshots", "restore", f"/{bucket}", "--exact")
    head = s3.head_object(**named)
    assert (head["ContentEncoding"], head["Metadata"]) == ("gzip", {"k": "v"})
    assert keys_of(s3, bucket) == [named["Key"], "t/marker/"]
    assert len(cluster.fs.ls(f"/{bucket}/t")) == 2


def test_keys_that_hdfs_cannot_hold_and_unknown_features_are_refused(s3: Any, bucket: str) -> None:
    for key in ("a//b", "/a", "a/./b", "../other/a", "a/.snapshot/b", "a:b", UPLOAD):
        with refused("InvalidArgument", "HDFS can't hold"):
            s3.put_object(Bucket=bucket, Key=key, Body=b"x")
        assert keys_of(s3, bucket, Prefix=f"{key}/") == []
    s3.put_object(Bucket=bucket, Key="a/b", Body=b"x")
    for key in ("a", "a/b/c", "a/b/c/d", "a/b/"):
        with refused("InvalidRequest", "HDFS can't hold"):
            s3.put_object(Bucket=bucket, Key=key)
        with refused("NoSuchKey"):
            s3.get_object(Bucket=bucket, Key=key)
    with refused("KeyTooLongError"):
        s3.put_object(Bucket=bucket, Key="x" * 256)
    for more in ({"ServerSideEncryption": "AES256"}, {"ACL": "public-read"}, {"Tagging": "a=b"}):
        with refused("NotImplemented"):
            s3.put_object(Bucket=bucket, Key="c", **more)
    with refused("NotImplemented"):
        s3.put_object_acl(Bucket=bucket, Key="a/b", ACL="private")
    with refused("NotImplemented"):
        s3.delete_object(Bucket=bucket, Key="a/b", VersionId="1")
    with refused("InvalidBucketName"):
        s3.list_objects(Bucket=".s3")
    assert keys_of(s3, bucket) == ["a/b"]


def test_requests_have_the_rights_of_their_user(cluster: Cluster, s3: Any, bucket: str) -> None:
    named = {"Bucket": bucket, "Key": "secret"}
    s3.put_object(**named, Body=b"first")
    cluster.fs.chmod(f"/{bucket}", 0o777)
    cluster.fs.chmod(f"/{bucket}/secret", 0o640)
    md5 = s3.put_object(**named, Body=b"second")["ETag"]
    assert cluster.fs.info(f"/{bucket}/secret")["mode"] & 0o777 == 0o640
    assert s3.list_objects(Bucket=bucket)["Contents"][0]["ETag"] == md5
    upload_id = s3.create_multipart_upload(Bucket=bucket, Key="new")["UploadId"]
    with closing(s3_client(cluster.user("bob").env)) as bob:
        assert bob.list_objects(Bucket=bucket)["Contents"][0]["ETag"] != md5
        for attempt in (bob.get_object, bob.put_object):
            with refused("AccessDenied"):
                attempt(**named)
        with refused("AccessDenied"):
            bob.copy_object(Bucket=bucket, Key="copy", CopySource=named)
        with refused("NoSuchUpload"):
            bob.abort_multipart_upload(Bucket=bucket, Key="new", UploadId=upload_id)
    url = s3.generate_presigned_url("get_object", named)
    with urllib.request.urlopen(url) as reply:
        assert reply.read() == b"second"
    for wrong in (url.partition("?")[0], url.replace("/secret?", "/other?"), f"{url}&tagging"):
        with pytest.raises(urllib.error.HTTPError, match="403") as raised:
            urllib.request.urlopen(wrong)
        raised.value.close()


def test_a_new_bucket_is_private_unless_the_root_has_a_default_acl(cluster: Cluster) -> None:
    with (
        closing(s3_client(cluster.env)) as owner,
        closing(s3_client(cluster.user("bob").env)) as bob,
    ):
        owner.create_bucket(Bucket="closed")
        run(cluster, "dfs", "-setfacl", "-m", "default:user:bob:r-x,default:other::---", "/")
        owner.create_bucket(Bucket="shared")
        run(cluster, "dfs", "-setfacl", "-k", "/")
        for name in ("closed", "shared"):
            owner.put_object(Bucket=name, Key="key", Body=b"x")
        owner.copy_object(Bucket="shared", Key="copy", CopySource="shared/key")
        assert content_of(bob, "shared", "key") == content_of(bob, "shared", "copy") == b"x"
        with refused("AccessDenied"):
            bob.get_object(Bucket="closed", Key="key")
        owner.delete_object(Bucket="closed", Key="key")
        cluster.fs.chown("/closed", "alice")
        owner.delete_bucket(Bucket="closed")


@pytest.mark.parametrize(
    ("change", "of_copy"),
    [
        ("-chmod 600", 0o600),
        ("-chmod 440", 0o640),
        ("-chmod 777", 0o644),
        ("-setfacl -m user:bob:---", 0o600),
    ],
)
def test_a_copy_is_no_more_open_than_its_source(
    cluster: Cluster, s3: Any, bucket: str, change: str, of_copy: int
) -> None:
    s3.put_object(**(source := {"Bucket": bucket, "Key": "source"}), Body=LARGE)
    run(cluster, "dfs", *change.split(), f"/{bucket}/source")
    s3.copy_object(Bucket=bucket, Key="whole", CopySource=source)
    s3.copy(source, bucket, "in-parts")
    assert s3.head_object(Bucket=bucket, Key="in-parts")["ETag"].endswith('-2"')
    for key in ("whole", "in-parts"):
        assert cluster.fs.info(f"/{bucket}/{key}")["mode"] & 0o777 == of_copy


def test_only_administrators_manage_keys_and_a_deleted_one_ends(
    cluster: Cluster, bucket: str
) -> None:
    def client_of(*words: str) -> tuple[Any, dict[str, str]]:
        created = run(cluster, "s3", "keys", "create", *words)
        own = dict(line.split("=") for line in created.split())
        return s3_client(cluster.env | own), own

    def is_accepted(client: Any) -> bool:
        try:
            return bool(client.list_buckets())
        except ClientError as error:
            return error.response["Error"]["Code"] != "InvalidAccessKeyId"

    (lasting, key), (brief, _) = client_of("carol"), client_of("carol", "--expires=1s")
    assert is_accepted(lasting)
    listed = run(cluster, "s3", "keys", "list")
    assert key["AWS_ACCESS_KEY_ID"] in listed
    assert key["AWS_SECRET_ACCESS_KEY"] not in listed
    for words in (("create", "alice"), ("list",), ("delete", key["AWS_ACCESS_KEY_ID"])):
        assert "Only a superuser" in run(cluster, "s3", "keys", *words, user="alice", code=1)
    assert "--superuser" in run(cluster, "s3", "keys", "create", "s3", code=2)
    # Only the gateway notices that this user is a superuser, because the caller is another one.
    superuser = cluster.fs.info("/")["owner"]
    created = run(cluster, "s3", "keys", "create", superuser, user="s3")
    with closing(s3_client(cluster.env | dict(line.split("=") for line in created.split()))) as s3:
        with refused("AccessDenied", "--superuser"):
            s3.list_buckets()
    run(cluster, "s3", "keys", "delete", key["AWS_ACCESS_KEY_ID"])
    for client in (lasting, brief):
        with closing(client):
            wait_for("the end of the key", lambda one=client: not is_accepted(one))


def test_a_mistyped_command_starts_no_gateway(cluster: Cluster) -> None:
    taken = f"-Dhdfsd.s3.address={urlsplit(cluster.env['AWS_ENDPOINT_URL']).netloc}"
    assert "no command 'key'" in run(cluster, "s3", "key", "create", "alice", taken, code=1)


def test_the_failures_that_the_alert_counts_begin_at_zero(cluster: Cluster) -> None:
    with urllib.request.urlopen(f"{cluster['s3'].http_url}/metrics") as page:
        lines = page.read().decode().splitlines()
    assert 'hdfsd_s3_failures_total{code="InternalError"} 0.0' in lines
