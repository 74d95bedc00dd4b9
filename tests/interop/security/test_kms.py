"""Our client and Hadoop's, each against our KMS and Hadoop's."""

from __future__ import annotations

import asyncio
import re
import secrets
import subprocess
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.protection.key_provider import KeyProviderSettings
from hdfsd.base.errors import AuthorizationFailed, IllegalArgument, IOFault, RemoteFault
from hdfsd.base.ports.key_provider import KeyOptions, KeyProvider, KeyVersion
from hdfsd.io.http.server_and_client import RealHttpClient
from hdfsd.io.security.held_tokens import read_token_file
from hdfsd.protocol.kms.client import key_provider
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.security.encryption import crypt_key
from hdfsd.testing import Cluster
from hdfsd.testing.minicluster.layout import NAMESERVICE
from hdfsd.testing.minicluster.realm import Realm
from tests.interop.hadoop import FS_SHELL, HADOOP, HDFSD, Hadoop
from tests.interop.hadoop_kms import HadoopKms
from tests.interop.java_shell import JavaShell
from tests.support.real.commands import output_of, run_hdfsd
from tests.support.real.kms import OPEN_KEYS, Kms, kerberos_site
from tests.support.real.mini_cluster import PATIENT
from tests.support.real.token_holders import fetched, holder_of
from tests.support.waiting import PATIENCE_S

pytestmark = pytest.mark.interop

PROXIES = {
    **{f"hadoop.kms.proxyuser.{user}.users": "bob" for user in ("root", "alice")},
    **{f"hadoop.kms.proxyuser.{user}.hosts": "127.0.0.1" for user in ("root", "alice")},
}
ACLS = OPEN_KEYS | {
    "hadoop.kms.blacklist.GET": "bob",
    "hadoop.kms.blacklist.DELETE": "bob",
    "key.acl.private.ALL": "root",
}
MATERIAL = bytes(range(16))
SEEDED = "seeded \N{KEY}"
JAVA_SAYS = """\
rolled java@1
reencrypted java@1 true
reencrypted java@1 true
versions 2 2 java@1 32
for bob decrypted
for carol refused
kms-dt true
with the token decrypted
with the cancelled token refused
left false
"""


@pytest.fixture(scope="module")
def ours(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kms]:
    with Kms(tmp_path_factory.mktemp("kms"), PROXIES, ACLS) as running:
        yield running


@pytest.fixture(scope="module")
def theirs(module_hadoop: Hadoop) -> Iterator[Kms]:
    """Hadoop's KMS, started on a store that hdfsd has written."""
    kms, options = HadoopKms(module_hadoop, PROXIES, ACLS), KeyOptions(description="é" * 999)
    keys = Keyring("", "none").created(SEEDED, options, MATERIAL, secrets.token_bytes, 0)
    kms.store.write_bytes(keys.content)
    with kms:
        yield kms


@pytest.fixture(scope="module")
def java(module_hadoop: Hadoop, ours: Kms) -> JavaShell:
    return JavaShell(module_hadoop, ours.conf, module_hadoop.root)


def with_client(kms: Kms, work: Callable[[KeyProvider], Awaitable[None]]) -> None:
    async def run() -> None:
        settings = KeyProviderSettings.from_configuration(Configuration.defaults())
        http = RealHttpClient()
        try:
            await work(key_provider(settings, http, "root", kms.uri))
        finally:
            await http.close()

    asyncio.run(run())


async def keys_work(root: KeyProvider) -> None:
    name, options = "a+b é", KeyOptions(description="d", attributes={"x": "y"})
    assert await root.create(name, options, MATERIAL) == KeyVersion(name, f"{name}@0", MATERIAL)
    old = await root.generate(name, 3)
    plain = [await root.decrypt(key) for key in old]
    assert plain == [crypt_key(MATERIAL, key.iv, key.material) for key in old]
    assert len(set(plain)) == len({key.iv for key in old}) == 3

    rolled = await root.roll(name)
    assert await root.current_version(name) == rolled == (await root.versions(name))[1]
    new = await root.reencrypt(old)
    assert [(key.version_name, key.iv) for key in new] == [(f"{name}@1", key.iv) for key in old]
    assert [await root.decrypt(key) for key in new] == plain
    metadata = await root.metadata(name)
    assert metadata is not None
    assert (metadata.cipher, metadata.bits, metadata.versions) == ("AES/CTR/NoPadding", 128, 2)
    assert (metadata.description, metadata.attributes) == ("d", {"x": "y", "key.acl.name": name})

    assert name in await root.names()
    with pytest.raises(IOFault, match="already exists in jceks://file@"):
        await root.create(name, options)
    with pytest.raises(IOFault, match="Required 128, but got 8"):
        await root.roll(name, b"x")
    await root.delete(name)
    assert await root.metadata(name) is await root.current_version(name) is None
    assert await root.versions(name) == []
    with pytest.raises(IOFault, match="No KeyVersion exists for key 'none'"):
        await root.generate("none")
    with pytest.raises(IllegalArgument, match="@0' not found"):
        await root.decrypt(old[0])
    with pytest.raises(IllegalArgument, match="Uppercase key names are unsupported: K"):
        await root.create("K", options)


async def callers_work(root: KeyProvider) -> None:
    bob = root.acting_for("bob")
    await root.create("private", KeyOptions())
    (key,) = await root.generate("private")
    with pytest.raises(AuthorizationFailed, match=r"User \[bob\] .* \[DECRYPT_EEK\] .*\[private\]"):
        await bob.decrypt(key)
    with pytest.raises(AuthorizationFailed, match="User:bob not allowed to do 'DELETE_KEY' on 'x'"):
        await bob.delete("x")
    with pytest.raises(AuthorizationFailed, match="root is not allowed to impersonate carol"):
        await root.acting_for("carol").names()
    assert (await bob.create("bobs", KeyOptions())).material is None

    own, bobs = await root.get_token("root"), await bob.get_token("root")
    assert await root.with_token(own).decrypt(key) == await root.decrypt(key)
    with pytest.raises(AuthorizationFailed, match=r"User \[bob\]"):
        await root.with_token(bobs).decrypt(key)
    assert await root.renew_token(own) > 1_700_000_000_000
    await root.cancel_token(own)
    with pytest.raises(RemoteFault, match="can't be found in cache"):
        await root.with_token(own).decrypt(key)


@pytest.mark.parametrize("kind", [HDFSD, HADOOP])
@pytest.mark.parametrize("work", [keys_work, callers_work])
def test_the_contract_of_a_key_provider(
    kind: str, work: Callable[[KeyProvider], Awaitable[None]], request: pytest.FixtureRequest
) -> None:
    with_client(request.getfixturevalue("ours" if kind == HDFSD else "theirs"), work)


def test_either_kms_continues_the_others_store(
    theirs: Kms, java: JavaShell, tmp_path: Path
) -> None:
    async def roll(root: KeyProvider) -> None:
        versions.append(await root.roll(SEEDED))
        assert await root.versions(SEEDED) == versions

    versions = [KeyVersion(SEEDED, f"{SEEDED}@0", MATERIAL)]
    with_client(theirs, roll)
    ours = Kms(tmp_path)
    for name in (theirs.store.name, f".{theirs.store.name}.crc"):
        (tmp_path / name).write_bytes((theirs.root / name).read_bytes())
    with ours:
        with_client(ours, roll)
    listed = java.must("key", "list", "-metadata", "-provider", f"jceks://file{ours.store}")
    assert re.search(f"{SEEDED} : .* description: é{{999}}, .* version: 3", listed)


COMMANDS = (
    "create s1 -size 256 -description text -attr b=1 -attr aa=2",
    "create s1",
    "create s2 -strict",
    "roll s1",
    "roll none",
    "invalidateCache s1",
    "list",
    "list -metadata",
    "delete s1",
    "delete s1 -f",
    "delete s1 -f",
    "delete s2 -force",
)


def test_hadoops_key_shell_and_ours_print_the_same(java: JavaShell, ours: Kms) -> None:
    def comparable(code: int, out: str, err: str) -> tuple[int, str, str]:
        out = re.split(r"(?m)^\w+ <keyname>", out)[0]  # Hadoop adds its help to each failure.
        out = re.sub("created: .*?,", "", out)
        provider = r"org\.apache\S+Provider@\w+"
        return code, re.sub(provider, ours.uri, out), re.sub(provider, ours.uri, err)

    expected = [java.run("key", *line.split(), stdin=b"n\n") for line in COMMANDS]
    assert [answer.code for answer in expected] == [0, 1, 0, 0, 1, 0, 0, 0, 1, 0, 1, 0]
    for line, answer in zip(COMMANDS, expected, strict=True):
        done = run_hdfsd("--config", str(ours.conf), "key", *line.split(), stdin=b"n\n")
        printed = comparable(done.returncode, done.stdout.decode(), done.stderr.decode())
        assert printed == comparable(answer.code, answer.out, answer.err), line


def test_javas_client_works_with_kerberos(
    hadoop: Hadoop, realm: Realm, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("HADOOP_USER_NAME")
    monkeypatch.setenv("KRB5CCNAME", str(realm.kinit("alice")))
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djava.security.krb5.conf={realm.krb5_conf}")
    with Kms(tmp_path, PROXIES | kerberos_site(realm)) as kms:
        said = output_of(hadoop.run(kms.conf, "KmsCalls"))
        assert said.startswith("java has been successfully created")
        assert said.endswith(JAVA_SAYS)
        assert "OK[op=CREATE_KEY, key=java, user=alice," in kms.process.output()


@pytest.mark.soak
@pytest.mark.parametrize("server", ["ours", "theirs"])
def test_javas_client_works_without_kerberos(
    hadoop: Hadoop, server: str, request: pytest.FixtureRequest
) -> None:
    conf = request.getfixturevalue(server).conf
    assert output_of(hadoop.run(conf, "KmsCalls")).endswith(JAVA_SAYS)


@pytest.mark.soak
def test_our_command_works_with_kerberos_at_hadoops_kms(
    hadoop: Hadoop, realm: Realm, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("HADOOP_USER_NAME")
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", f"-Djava.security.krb5.conf={realm.krb5_conf}")
    with HadoopKms(hadoop, kerberos_site(realm)) as kms:
        monkeypatch.setenv("KRB5CCNAME", str(realm.kinit("alice")))
        for line in ("create k", "roll k", "list -metadata"):
            said = output_of(run_hdfsd("--config", str(kms.conf), "key", *line.split()))
    assert "version: 2" in said


@pytest.mark.soak
@pytest.mark.usefixtures("kerberos")
def test_a_job_reads_a_zone_with_the_file_of_fetchdt(
    hadoop: Hadoop, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delenv("HADOOP_USER_NAME")
    with Cluster(
        secure=True,
        kms=True,
        directory=tmp_path / "cluster",
        journalnodes=1,
        datanodes=1,
        settings=PATIENT,
        timeout=PATIENCE_S,
    ) as cluster:
        for line in ("key create k", "crypto -createZone -keyName k -path /user/alice"):
            output_of(run_hdfsd(*line.split(), env=cluster.env))
        holder = holder_of(cluster, fetched(cluster, tmp_path / "token"))
        output_of(run_hdfsd("dfs", "-put", "-", "file", stdin=b"text", env=holder))
        command = hadoop.command(cluster.conf_dir, FS_SHELL, "-cat", "/user/alice/file")
        done = subprocess.run(command, env=holder, capture_output=True, check=False)
        assert output_of(done) == "text"

        web = fetched(cluster, tmp_path / "web", "--webservice", "swebhdfs://" + NAMESERVICE)
        assert [token.kind for token in read_token_file(str(web)).values()][1:] == ["kms-dt"]
