"""Adapter. Proves that a backup is intact, that its namespaces load, and that it has their keys."""

from __future__ import annotations

import os
from dataclasses import dataclass

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.errors import CorruptData, IllegalArgument, IOFault
from hdfsd.base.ports.key_provider import EncryptedKey
from hdfsd.base.texts import plain_text
from hdfsd.daemons.gateways.kms_configuration import PASSWORD_VARIABLE
from hdfsd.io.security.credentials import NO_PASSWORD
from hdfsd.io.site import KMS_FILE
from hdfsd.protocol.kms.keyring import Keyring
from hdfsd.protocol.kms.settings import PASSWORD_FILE_KEY
from hdfsd.protocol.security.encryption import check_file_key, crypt_key
from hdfsd.protocol.security.keystores.jceks import BadStore
from hdfsd.tools.backup import history
from hdfsd.tools.backup.folder import Backup
from hdfsd.tools.backup.manifest import KMS_SITE, Manifest, SavedNamespace


@dataclass(frozen=True, slots=True)
class Verdict:
    """The result of a verification that has succeeded."""

    manifest: Manifest
    is_encrypted: bool
    proofs: list[tuple[SavedNamespace, history.Proof]]
    warnings: list[str]
    lacks_keys: bool
    """Whether the backup is not known to have the keys of all encrypted files."""


def verify(backup: Backup, store_password: str | None = None, sizes: Sizes = ORDINARY) -> Verdict:
    """Checks a backup. Without `store_password`, the key store's password comes from the
    environment or from the backup. Raises HdfsdError or OSError."""
    manifest = backup.manifest
    for name in manifest.digests:
        if not name.startswith("namespaces/"):  # The proofs read those files.
            backup.read(name)
    proofs = [
        (one, history.prove(one, backup.read, one.last_txid, sizes)) for one in manifest.namespaces
    ]
    warnings = list(manifest.notes)
    warnings += [
        f"{saved.label} is in a rolling upgrade, which can't be rolled back after a restore"
        for saved, proof in proofs
        if proof.in_rolling_upgrade
    ]
    warnings += [repair for _, proof in proofs for repair in proof.repairs]
    about_keys = _key_warnings(backup, [proof for _, proof in proofs], store_password)
    return Verdict(manifest, backup.is_encrypted, proofs, warnings + about_keys, bool(about_keys))


def _key_warnings(
    backup: Backup, proofs: list[history.Proof], given_password: str | None
) -> list[str]:
    name, needed = backup.manifest.key_store, {key for proof in proofs for key in proof.keys}
    if not name:
        lack = "there are encryption zones, but no key store: back it up on the machine of the KMS"
        return [lack] if needed else []
    password = _store_password(backup) if given_password is None else given_password
    try:
        keyring = Keyring(name, password).loaded(backup.read(name))
    except BadStore as error:
        if given_password is not None:
            raise CorruptData(name, None, str(error)) from error
        return [f"the keys were not checked ({error}): set {PASSWORD_VARIABLE}"]
    lacking = {key for key in needed if not (keyring.version(key) or keyring.metadata(key))}
    samples = (key for proof in proofs for key in proof.file_keys)
    replaced = {key.version_name for key in samples if _is_replaced(keyring, key)}
    return [
        f"the key store {problem} {', '.join(sorted(keys))}, so some files can't be read: keep the"
        " older backups, whose key store may fit"
        for problem, keys in (("lacks", lacking), ("has a different key named", replaced))
        if keys
    ]


def _is_replaced(keyring: Keyring, key: EncryptedKey) -> bool:
    """Returns whether the store's key of this version is not the one that the file needs."""
    version = keyring.version(key.version_name)
    if version is None:
        return False
    try:
        file_key = crypt_key(version.material or b"", key.iv, key.material)
        check_file_key(file_key, key.iv, key.version_name)
    except IOFault, IllegalArgument:
        return True
    return False


def _store_password(backup: Backup) -> str:
    if (password := os.environ.get(PASSWORD_VARIABLE)) is not None:
        return password
    site, saved = f"{KMS_SITE}/{KMS_FILE}", backup.manifest.digests
    if site in saved:
        named = Configuration.parse([(site, backup.read(site))]).get_raw(PASSWORD_FILE_KEY)
        if (name := f"{KMS_SITE}/{os.path.basename((named or '').strip())}") in saved:
            return plain_text(backup.read(name)).strip()
    return NO_PASSWORD
