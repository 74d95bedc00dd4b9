"""Adapter. Encrypts and decrypts the files of encryption zones, above their writers and readers.

The NameNode gives the client a file's encrypted key, and the KMS decrypts that key for users who
may use it. DataNodes see only ciphertext. Source: Hadoop's HdfsKMSUtil and CryptoOutputStream.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import HdfsdError, IOFault, Unsupported
from hdfsd.base.ports.http import HttpClient
from hdfsd.base.ports.key_provider import EncryptedKey, KeyProvider
from hdfsd.base.ports.network import Network
from hdfsd.client.block_writer import WritableFile
from hdfsd.client.datanodes import DataNodes
from hdfsd.client.encryption_keys import NameNode
from hdfsd.client.file_reader import FileRanges
from hdfsd.client.file_writer import FileWriter
from hdfsd.client.new_file import RPC_FLAGS, NewFile
from hdfsd.client.striped.write_rules import check_chunks
from hdfsd.protocol.rpc.caller import Caller
from hdfsd.protocol.security.encryption import check_file_key, keystream
from hdfsd.protocol.wire.messages import Message, acl, client_namenode, hdfs

VERSIONS = (hdfs.ENCRYPTION_ZONES,)
"""The versions that a create request names. Without them, no file is created in a zone."""
CREATE_ATTEMPTS = 11
"""The attempts to create a file whose zone keeps changing (DFSOutputStream.CREATE_RETRY_COUNT)."""
Opened = client_namenode.CreateResponseProto | client_namenode.AppendResponseProto
MakeProvider = Callable[[str], KeyProvider]
"""A function that returns the client of the KMS at a URI."""


@dataclass(frozen=True, slots=True)
class FileCipher:
    key: bytes = field(repr=False)
    iv: bytes = field(repr=False)

    def decrypted(self, chunks: Iterator[bytes], offset: int) -> Iterator[bytes]:
        """Decrypts the stored bytes that begin at an offset of the file, and closes `chunks`."""
        try:
            yield from map(keystream(self.key, self.iv, offset), chunks)
        finally:
            if (close := getattr(chunks, "close", None)) is not None:
                close()


CipherOf = Callable[[hdfs.FileEncryptionInfoProto], FileCipher]
"""A function that has the key of a file decrypted. It raises HdfsdError."""


class Ciphers:
    """One user's access to the KMS of one nameservice."""

    def __init__(
        self,
        namenode: Callable[[str, Message], Awaitable[Any]],
        settings: ClientSettings,
        make_provider: MakeProvider | None,
    ) -> None:
        self._namenode = namenode
        self._settings = settings
        self._make_provider = make_provider
        self._provider: KeyProvider | None = None

    async def provider_uri(self) -> str | None:
        """Returns the KMS that the NameNode names, or else the configured one."""
        if self._settings.ignores_namenode_kms:
            return self._settings.key_provider.uri
        request = client_namenode.GetServerDefaultsRequestProto()
        defaults = (await self._namenode("getServerDefaults", request)).serverDefaults
        return str(defaults.keyProviderUri) or self._settings.key_provider.uri

    async def provider(self) -> KeyProvider:
        """Returns the client of the KMS. Raises IOFault if there is no KMS."""
        if self._provider is None:
            uri = await self.provider_uri()
            if uri is None or self._make_provider is None:
                raise IOFault("No KeyProvider is configured, cannot access an encrypted file")
            self._provider = self._make_provider(uri)
        return self._provider

    async def of(self, info: hdfs.FileEncryptionInfoProto) -> FileCipher:
        """Has the key of a file decrypted. Raises HdfsdError."""
        if (info.suite, info.cryptoProtocolVersion) != (hdfs.AES_CTR_NOPADDING, *VERSIONS):
            raise Unsupported(
                f"the key {info.keyName} has the cipher {hdfs.CipherSuiteProto.Name(info.suite)},"
                " and hdfsd's client implements only AES_CTR_NOPADDING"
            )
        file_key = await (await self.provider()).decrypt(key_in(info))
        check_file_key(file_key, info.iv, info.ezKeyVersionName)  # Hadoop's KMS does not check.
        return FileCipher(file_key, info.iv)


def key_in(info: hdfs.FileEncryptionInfoProto) -> EncryptedKey:
    return EncryptedKey(info.keyName, info.ezKeyVersionName, info.iv, info.key)


def provider_for(
    caller: Caller, settings: ClientSettings, network: Network, http: HttpClient
) -> MakeProvider:
    """Returns the KMS clients of a daemon that works for a caller. With Kerberos the daemon can
    prove only its own name, so the KMS must let it impersonate the caller."""

    def make(uri: str) -> KeyProvider:
        from hdfsd.protocol.kms.client import key_provider

        login, user, own = network.login, caller.user, caller.real_user or caller.user
        if login is not None and login.settings.kerberos:
            user, own = login.short_name(user), login.user
        return key_provider(settings.key_provider, http, own, uri).acting_for(user)

    return make


class DecryptedRanges(FileRanges):
    def __init__(self, cipher: FileCipher, *opened: Any) -> None:
        """Opens a file with the arguments of `FileRanges`."""
        super().__init__(*opened)
        self._cipher = cipher

    def read(
        self, namenode: NameNode, datanodes: DataNodes, start: int, end: int
    ) -> Iterator[bytes]:
        return self._cipher.decrypted(super().read(namenode, datanodes, start, end), start)


class _EncryptingWriter(FileWriter):
    def __init__(
        self,
        namenode: NameNode,
        datanodes: DataNodes,
        file: WritableFile,
        cipher: FileCipher,
        offset: int,
    ) -> None:
        super().__init__(namenode, datanodes, file)
        self._encrypt = keystream(cipher.key, cipher.iv, offset)

    def write(self, data: bytes) -> None:
        super().write(self._encrypt(data))

    def write_from(self, receive_into: Callable[[memoryview], int]) -> None:
        def receive_encrypted(buffer: memoryview) -> int:
            count = receive_into(buffer)
            buffer[:count] = self._encrypt(buffer[:count])
            return count

        super().write_from(receive_encrypted)


def create_request(
    path: str, new: NewFile, client_name: str, settings: ClientSettings
) -> client_namenode.CreateRequestProto:
    """Returns the request of a client that can encrypt the file."""
    return client_namenode.CreateRequestProto(
        src=path,
        masked=acl.FsPermissionProto(perm=new.mode),
        clientName=client_name,
        createFlag=new.flags & RPC_FLAGS,
        createParent=new.create_parent,
        replication=new.replication or settings.replication,
        blockSize=new.block_size or settings.block_size,
        unmasked=acl.FsPermissionProto(perm=new.unmasked_mode),
        cryptoProtocolVersion=VERSIONS,
        ecPolicyName=new.erasure_coding,
    )


def create_attempts() -> Iterator[int]:
    """Yields once for each attempt to create a file, and then raises IOFault. Hadoop's NameNode
    asks for another attempt with RetryStartFile."""
    yield from range(CREATE_ATTEMPTS)
    raise IOFault("Too many retries because of encryption zone operations")


def _status_of(opened: Opened) -> hdfs.HdfsFileStatusProto:
    return opened.stat if isinstance(opened, client_namenode.AppendResponseProto) else opened.fs


def is_encrypted(opened: Opened) -> bool:
    return _status_of(opened).HasField("fileEncryptionInfo")


def writer_of(
    namenode: NameNode,
    datanodes: DataNodes,
    file: WritableFile,
    opened: Opened,
    cipher_of: CipherOf,
) -> FileWriter:
    """Returns the writer of a file that was just opened, which encrypts if the file has a key.

    If the key can't be decrypted or the settings don't fit the file's policy, a new file is
    deleted, another file is closed as it was, and HdfsdError is raised.
    """
    status = _status_of(opened)
    try:
        if file.layout is not None:
            check_chunks(file.layout, datanodes.checksum.bytes_per_checksum)
        if not is_encrypted(opened):
            return FileWriter(namenode, datanodes, file)
        cipher = cipher_of(status.fileEncryptionInfo)
        return _EncryptingWriter(namenode, datanodes, file, cipher, status.length)
    except HdfsdError:
        with suppress(HdfsdError):
            if isinstance(opened, client_namenode.CreateResponseProto):
                by_id = f"/.reserved/.inodes/{file.file_id}"
                namenode("delete", client_namenode.DeleteRequestProto(src=by_id, recursive=False))
            else:
                unused = FileWriter(namenode, datanodes, file)
                if opened.HasField("block"):
                    unused.continue_after(opened.block, new_block=True)
                unused.complete()
        raise
