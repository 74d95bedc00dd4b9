"""Our own clients in encryption zones: fsspec, the shell, WebHDFS, HttpFS and fsck.

tests/interop/security/test_zones.py compares the commands with Hadoop's.
"""

from __future__ import annotations

import base64
import json
import random
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit
from urllib.request import urlopen

import pytest

from hdfsd.protocol.security.encryption import keystream
from hdfsd.protocol.wire.messages import hdfs
from hdfsd.testing.errors import ClusterError
from tests.support.real.gateway import CLUSTER_KEYS, Gateway, ask
from tests.support.real.kms import OPEN_KEYS, Kms
from tests.support.real.mini_cluster import SMALL, MiniCluster, StartCluster

pytestmark = pytest.mark.system

BLOCK_BYTES = 1 << 20
DATA = random.Random(7).randbytes(2 * BLOCK_BYTES + 1001)
PROXY = {"hadoop.kms.proxyuser.root.users": "*", "hadoop.kms.proxyuser.root.hosts": "*"}


@pytest.fixture(scope="module")
def kms(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kms]:
    acls = OPEN_KEYS | {"hadoop.kms.blacklist.DECRYPT_EEK": "eve"}
    with Kms(tmp_path_factory.mktemp("kms"), PROXY, acls) as running:
        assert running.ask("POST", "keys?user.name=root", {"name": "k"})[0] == 201
        yield running


@pytest.fixture(scope="module")
def cluster(start_cluster: StartCluster, kms: Kms) -> MiniCluster:
    keys = {"hadoop.security.key.provider.path": kms.uri, "dfs.blocksize": BLOCK_BYTES}
    started = start_cluster(*SMALL, keys=keys | CLUSTER_KEYS)
    started.must("dfs", "-mkdir", "/z")
    started.must("crypto", "-createZone", "-keyName", "k", "-path", "/z")
    started.must("dfs", "-chmod", "777", "/z")
    return started


@pytest.fixture(scope="module")
def fs(cluster: MiniCluster) -> Iterator[Any]:
    filesystem = cluster.api.fs
    yield filesystem
    filesystem.close()


def web(
    cluster: MiniCluster, verb: str, target: str, body: bytes | None = None, **headers: str
) -> tuple[int, Any, bytes]:
    """Asks the active NameNode and follows a redirect. The headers are those of the NameNode."""
    port = cluster.address(cluster.wait_for_active()["id"], "http").port
    status, first, content = ask(port, verb, target, **headers)
    if status == 307:
        url = urlsplit(first["Location"])
        target = f"{url.path.removeprefix('/webhdfs/v1')}?{url.query}"
        status, _, content = ask(url.port or 0, verb, target, body)
    return status, first, content


def test_fsspec_writes_appends_and_seeks(fs: Any) -> None:
    with fs.open("/z/f", "wb") as file:
        file.write(DATA[:7])
        file.flush()
        assert fs.cat_file("/z/f") == DATA[:7]
        file.write(DATA[7 : BLOCK_BYTES + 13])
    with fs.open("/z/f", "ab") as file:
        file.write(DATA[BLOCK_BYTES + 13 :])
    assert fs.cat_file("/z/f") == DATA
    with fs.open("/z/f", "rb", cache_type="none") as file:
        for offset in (BLOCK_BYTES - 3, 1, 16, len(DATA) - 5):
            file.seek(offset)
            assert file.read(40) == DATA[offset : offset + 40]
    stored = fs.cat_file("/.reserved/raw/z/f")
    assert len(stored) == len(DATA)
    assert not any(DATA[at : at + 7] in stored for at in (0, 100, BLOCK_BYTES + 13))


def test_a_replacement_has_a_key_or_keeps_the_old_file(cluster: MiniCluster, fs: Any) -> None:
    fs.pipe(path := "/z/replaced", b"old")
    fs.chmod(path, 0o666)
    target = f"{path}?op=CREATE&overwrite=true&user.name="
    assert web(cluster, "PUT", f"{target}eve", b"without a key")[0] == 403
    assert fs.cat_file(path) == b"old"
    assert web(cluster, "PUT", f"{target}bob", b"new")[0] == 201
    assert fs.cat_file(path) == b"new" != fs.cat_file(f"/.reserved/raw{path}")
    assert not fs.glob("/z/*._COPYING_")


def test_webhdfs(cluster: MiniCluster, fs: Any, kms: Kms) -> None:
    assert web(cluster, "PUT", "/z/web?op=CREATE&user.name=bob", DATA[:-5])[0] == 201
    assert web(cluster, "POST", "/z/web?op=APPEND&user.name=bob", DATA[-5:])[0] == 200
    assert fs.cat_file("/z/web") == DATA
    opening = f"/z/web?op=OPEN&user.name=bob&offset={BLOCK_BYTES - 9}&length=30"
    part = DATA[BLOCK_BYTES - 9 :][:30]
    assert web(cluster, "GET", opening)[2] == part

    _, headers, stored = web(cluster, "GET", opening, X_Hadoop_Accept_EZ="true")
    info = hdfs.FileEncryptionInfoProto.FromString(base64.b64decode(headers["X-Hadoop-feInfo"]))
    body = {"name": "k", "iv": base64.b64encode(info.iv).decode()}
    body["material"] = base64.b64encode(info.key).decode()
    reply = kms.ask("POST", "keyversion/k@0/_eek?eek_op=decrypt&user.name=bob", body)[1]
    key = base64.urlsafe_b64decode(reply["material"] + "==")
    assert keystream(key, info.iv, BLOCK_BYTES - 9)(stored) == part

    def reply_to(target: str) -> Any:
        return json.loads(web(cluster, "GET", f"{target}&user.name=bob")[2])

    assert reply_to("/z/web?op=GETFILESTATUS")["FileStatus"]["encBit"]
    for directory, marked in (("/", {"z"}), ("/z", {".Trash", "web"})):
        rows = reply_to(f"{directory}?op=LISTSTATUS")["FileStatuses"]["FileStatus"]
        assert {row["pathSuffix"] for row in rows if row.get("encBit")} >= marked
    assert reply_to("/z/web?op=GETTRASHROOT") == {"Path": "/z/.Trash/bob"}


def test_httpfs(cluster: MiniCluster, fs: Any, tmp_path: Path) -> None:
    gateway = Gateway(cluster.conf_dir, tmp_path, {})
    try:
        upload = "/z/gateway?op=CREATE&data=true&user.name=bob"
        assert gateway.ask("PUT", upload, DATA, Content_Type="application/octet-stream")[0] == 201
        assert gateway.ask("GET", "/z/gateway?op=OPEN&user.name=bob&offset=3")[2] == DATA[3:]
        assert gateway.ask("GET", "/z/gateway?op=OPEN&user.name=eve")[0] == 403
    finally:
        gateway.stop()
    assert "Unclosed" not in gateway.log()
    assert fs.cat_file("/z/gateway") == DATA


def test_a_user_without_the_key_reads_and_writes_nothing(cluster: MiniCluster, fs: Any) -> None:
    fs.pipe_file("/z/shared", b"secret")
    fs.chmod("/z/shared", 0o666)
    eve = cluster.acting_as("eve")
    for words in (
        ("-cat", "/z/shared"),
        ("-put", "-d", "-", "/z/eve"),
        ("-appendToFile", "-", "/z/shared"),
    ):
        done = eve.hdfsd("dfs", *words, stdin=b"plain text")
        assert (done.returncode, done.stdout) == (1, b"")
        assert b"User:eve not allowed to do 'DECRYPT_EEK' on 'k'" in done.stderr
    for verb, target in (
        ("GET", "shared?op=OPEN"),
        ("PUT", "eve?op=CREATE"),
        ("POST", "shared?op=APPEND"),
    ):
        body = None if verb == "GET" else b"plain text"
        assert web(cluster, verb, f"/z/{target}&user.name=eve", body)[0] == 403
    assert not fs.exists("/z/eve")
    with fs.open("/z/shared", "ab") as file:  # The file was closed, so its lease is free.
        file.write(b"!")
    assert fs.cat_file("/z/shared") == b"secret!"


@pytest.mark.soak
def test_fsck_saves_readable_remains_inside_the_zone(cluster: MiniCluster, fs: Any) -> None:
    fs.pipe_file("/z/damaged", DATA)
    cluster[cluster.ids("datanode")[0]].corrupt_replica("/z/damaged", block=1)
    with pytest.raises(OSError, match="Could not obtain block"):
        fs.cat_file("/z/damaged")
    cluster.run("fsck", "/z/damaged", "-move", "-delete")
    assert fs.cat_file("/z/lost+found/damaged/0") == DATA[:BLOCK_BYTES]
    assert fs.cat_file("/z/lost+found/damaged/1") == DATA[2 * BLOCK_BYTES :]
    assert fs.cat_file("/.reserved/raw/z/lost+found/damaged/0") != DATA[:BLOCK_BYTES]


def test_the_metric_counts_zones(cluster: MiniCluster) -> None:
    address = cluster.address(cluster.wait_for_active()["id"], "http")
    with urlopen(f"http://{address}/jmx?qry=Hadoop:service=NameNode,name=FSNamesystem") as reply:
        assert json.load(reply)["beans"][0]["NumEncryptionZones"] == 1


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_a_zone_with_kerberos_through_a_failover(start_own_cluster: StartCluster) -> None:
    secure = start_own_cluster("--secure", "--kms", *SMALL)
    alice, path = secure.acting_as("alice"), "/user/alice/z"
    secure.must("key", "create", "k")
    alice.must("dfs", "-mkdir", path)
    secure.must("crypto", "-createZone", "-keyName", "k", "-path", path)
    alice.must("dfs", "-put", "-", f"{path}/f", stdin=b"one ")
    secure.api.failover()
    # The DataNode calls the KMS for alice.
    alice.must("dfs", "-appendToFile", "-", f"swebhdfs://hdfsd{path}/f", stdin=b"two")
    secure.must("key", "roll", "k")
    secure.must("crypto", "-reencryptZone", "-start", "-path", path)
    secure.wait_for(
        "its end", lambda: "Completed" in secure.must("crypto", "-listReencryptionStatus")
    )
    assert "k@1" in alice.must("crypto", "-getFileEncryptionInfo", "-path", f"{path}/f")
    assert alice.must("dfs", "-cat", f"{path}/f", f"swebhdfs://hdfsd{path}/f") == "one two" * 2


def test_a_raw_copy_of_a_zone_is_a_zone_with_readable_files(
    cluster: MiniCluster, fs: Any, kms: Kms
) -> None:
    assert kms.ask("POST", "keys?user.name=root", {"name": "inner"})[0] == 201
    raw = "/.reserved/raw/trees"
    for path, key in (("/trees/z", "k"), ("/trees/z/nested", "inner")):
        fs.makedirs(path)
        cluster.must("crypto", "-createZone", "-keyName", key, "-path", path)
    files = {"f": b"one", "empty": b"", "d/f": b"two", "nested/f": b"three"}
    fs.pipe({f"/trees/z/{name}": content for name, content in files.items()})
    cluster.must("dfs", "-cp", "-t", "1", f"{raw}/z", f"{raw}/copy")
    assert {name: fs.cat_file(f"/trees/copy/{name}") for name in files} == files

    # A refused copy leaves no ciphertext, and takes no other files into a zone.
    fs.pipe_file("/trees/plain/z/old", b"old")
    done = cluster.hdfsd("dfs", "-cp", f"{raw}/z/f", f"{raw}/z/d", f"{raw}/z", f"{raw}/plain")
    assert done.returncode == 1
    assert done.stderr.count(b"in a non-encryption zone") == 2
    assert b"can't become a copy of an encryption zone" in done.stderr
    with pytest.raises(OSError, match="would lose the keys"):
        fs.cp_file(f"{raw}/z/f", f"{raw}/plain/f")
    assert fs.find("/trees/plain") == ["/trees/plain/z/old"]
    fs.rm("/trees", recursive=True)


def test_a_key_that_was_created_again_reads_no_garbage(
    cluster: MiniCluster, fs: Any, kms: Kms
) -> None:
    for zone in ("/before", "/after"):
        kms.ask("DELETE", "key/again?user.name=root")
        assert kms.ask("POST", "keys?user.name=root", {"name": "again"})[0] == 201
        fs.mkdir(zone)
        cluster.must("crypto", "-createZone", "-keyName", "again", "-path", zone)
        fs.pipe_file(f"{zone}/f", b"plain text")
    assert fs.cat_file("/after/f") == b"plain text"
    with pytest.raises(OSError, match="again@0 of the KMS is not the one that encrypted"):
        fs.cat_file("/before/f")
    fs.rm(["/before", "/after"], recursive=True)


@pytest.mark.soak
def test_a_kms_without_its_key_store_does_not_start(start_own_cluster: StartCluster) -> None:
    own = start_own_cluster("--kms", *SMALL)
    own.must("key", "create", "k")
    own["kms"].stop()
    (own["kms"].dirs[0] / "kms.keystore").unlink()
    with pytest.raises(ClusterError, match=r"kms does not start: .* is missing, and it had keys"):
        own["kms"].start()
