"""The choice of the KMS, and the calls around a file's key."""

from __future__ import annotations

import asyncio
from contextlib import closing
from typing import Any

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import IOFault, RetryStartFile, Unsupported
from hdfsd.client.encrypted_files import Ciphers
from hdfsd.client.fs.filesystems import HdfsFileSystem
from hdfsd.client.new_file import NewFile
from hdfsd.protocol.wire.messages import Message, client_namenode, hdfs

OWN = {"hadoop.security.key.provider.path": "kms://http@own/kms"}
IGNORING = {"dfs.client.ignore.namenode.default.kms.uri": "true"}


def ciphers(named: str, keys: dict[str, str]) -> Ciphers:
    async def namenode(method: str, request: Message) -> Any:
        defaults = hdfs.FsServerDefaultsProto(keyProviderUri=named)
        return client_namenode.GetServerDefaultsResponseProto(serverDefaults=defaults)

    return Ciphers(namenode, ClientSettings.from_configuration(Configuration.parse([], keys)), None)


@pytest.mark.parametrize(
    ("named", "keys", "chosen"),
    [
        ("kms://http@named/kms", OWN, "kms://http@named/kms"),
        ("", OWN, "kms://http@own/kms"),
        ("kms://http@named/kms", OWN | IGNORING, "kms://http@own/kms"),
        ("kms://http@named/kms", IGNORING, None),
    ],
)
def test_the_kms_of_a_client(named: str, keys: dict[str, str], chosen: str | None) -> None:
    assert asyncio.run(ciphers(named, keys).provider_uri()) == chosen


def test_keys_that_the_client_cannot_use() -> None:
    info = hdfs.FileEncryptionInfoProto(
        suite=hdfs.AES_CTR_NOPADDING, cryptoProtocolVersion=hdfs.ENCRYPTION_ZONES
    )
    with pytest.raises(IOFault, match="No KeyProvider is configured"):
        asyncio.run(ciphers("", {}).of(info))
    info.suite = hdfs.SM4_CTR_NOPADDING
    with pytest.raises(Unsupported, match="SM4_CTR_NOPADDING"):
        asyncio.run(ciphers("", OWN).of(info))


def test_a_create_is_repeated_ten_times_if_its_zone_changes(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    conf = Configuration.parse([], {})
    faults = [RetryStartFile("changed")] * 21

    def namenode(method: str, request: Message) -> Any:
        if faults:
            raise faults.pop()
        return client_namenode.CreateResponseProto()

    with closing(HdfsFileSystem(conf, ClientSettings.from_configuration(conf), "localhost")) as fs:
        monkeypatch.setattr(fs, "_call", namenode)
        with pytest.raises(IOFault, match="Too many retries"):
            fs.create("/z/f", NewFile(1, 0o644, 0o644))
        assert len(faults) == 10
        fs.create("/z/f", NewFile(1, 0o644, 0o644)).disconnect()
