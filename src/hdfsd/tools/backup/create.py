"""Adapter. Creates a backup: the namespaces, then the site files and the key store."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import HdfsdError
from hdfsd.base.ids import TxId
from hdfsd.daemons.gateways.kms_configuration import kms_configuration, store_password
from hdfsd.io.site import KMS_FILE
from hdfsd.protocol.kms.settings import KmsSettings
from hdfsd.tools.backup.collect import collect
from hdfsd.tools.backup.folder import Backup, BackupWriter, new_directory
from hdfsd.tools.backup.manifest import KEYS, KMS_SITE, SITE, Manifest
from hdfsd.tools.backup.site_secrets import holds_secret, looks_secret, named_secrets
from hdfsd.tools.backup.verify import Verdict, verify

SITE_FILE_BYTES_MAX = 64 << 20
KEYTAB_STARTS = (b"\x05\x01", b"\x05\x02")


@dataclass(frozen=True, slots=True)
class Request:
    path: Path
    nameservices: Sequence[str]
    passphrase: bytes | None = None
    kms_directory: str | None = None
    with_keys: bool = True
    image_txid: TxId | None = None


def create(conf: Configuration, request: Request, sizes: Sizes = ORDINARY) -> Verdict:
    """Creates the backup. It gets its name only after it has been read back and has loaded. Raises
    HdfsdError or OSError."""
    if os.path.lexists(request.path):
        raise HdfsdError(f"{request.path} exists: name a new directory")
    notes: list[str] = []
    kms = _kms(conf, request) if request.with_keys else None
    site = _site_files(SITE, conf.directory, request.passphrase, notes)
    if kms is not None:
        site |= _site_files(KMS_SITE, kms.directory, request.passphrase, notes)
    if request.passphrase is None:
        secrets = [name for name, data in site.items() if holds_secret(name, data)]
        secrets += ["the key store"] if kms else []
        secrets += ["the keys of delegation tokens"] if uses_kerberos(conf) else []
        if secrets:
            raise HdfsdError(
                f"the backup would contain secrets ({', '.join(secrets)}): name a passphrase for"
                " its encryption with --passphrase-file"
            )
        site = _without_secret_files(conf, site, notes)
    with new_directory(request.path) as partial:
        writer, namespaces = BackupWriter(partial, request.passphrase), []
        for nameservice in request.nameservices:
            saved, more = asyncio.run(collect(conf, nameservice, writer, request.image_txid))
            namespaces.append(saved)
            notes += more
        for name, data in site.items():
            writer.add(name, data)
        key_store = ""
        if kms is not None:
            # The store is read last, so that it has every key version that the edits name.
            store = Path(KmsSettings.from_configuration(kms).store_path)
            writer.add(key_store := f"{KEYS}/{store.name}", store.read_bytes())
        writer.finish(Manifest(tuple(namespaces), writer.digests, key_store, tuple(notes)))
        password = None if kms is None else store_password(kms)
        return verify(Backup(partial, request.passphrase), password, sizes)


def _without_secret_files(
    conf: Configuration, site: dict[str, bytes], notes: list[str]
) -> dict[str, bytes]:
    """Leaves out the files with passwords and tokens, also if they are links of another name."""
    named, kept = named_secrets(conf, site), {}
    for name, data in site.items():
        path = Path(conf.directory or "", os.path.basename(name))
        if named & {path.name, path.resolve().name} or looks_secret(path.name, data):
            notes.append(f"{path} is left out: it is a secret, and there is no --passphrase-file")
        else:
            kept[name] = data
    return kept


def _kms(conf: Configuration, request: Request) -> Configuration | None:
    """Returns the configuration of the KMS, if its key store is on this machine."""
    directory = request.kms_directory or os.environ.get("KMS_CONFIG") or conf.directory
    is_named = request.kms_directory is not None
    if directory is None or not (is_named or Path(directory, KMS_FILE).exists()):
        return None
    kms = kms_configuration(["--config", directory])
    path = KmsSettings.from_configuration(kms).store_path
    try:
        open(path, "rb").close()
    except OSError as error:
        if isinstance(error, FileNotFoundError) and not is_named:
            return None
        raise HdfsdError(
            f"the key store {path} can't be read ({error.strerror}): run this as the user of the"
            " KMS on its machine, or add --without-keys"
        ) from error
    return kms


def _site_files(
    folder: str, directory: str | None, passphrase: bytes | None, notes: list[str]
) -> dict[str, bytes]:
    """Reads the files of a configuration directory, without keytabs and the passphrase."""
    if directory is None:
        notes.append("there are no site files, because HADOOP_CONF_DIR is not set")
        return {}
    found = {}
    for path in sorted(filter(Path.is_file, Path(directory).iterdir())):
        try:
            with open(path, "rb") as file:
                data = file.read(SITE_FILE_BYTES_MAX + 1)
        except OSError as error:
            notes.append(f"{path} is left out: {error.strerror}")
            continue
        if len(data) > SITE_FILE_BYTES_MAX:
            notes.append(f"{path} is left out: it is too large for a site file")
        elif not data.startswith(KEYTAB_STARTS) and data.rstrip(b"\r\n") != passphrase:
            found[f"{folder}/{path.name}"] = data
    return found
