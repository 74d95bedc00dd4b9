"""Adapter. Checks that the target's KMS can open the encrypted files that a round will copy.

Files that a round does not touch are not checked again.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import suppress

from hdfsd.base.control_characters import one_line
from hdfsd.base.errors import DENIALS, IOFault, RemoteFault
from hdfsd.base.ports.key_provider import EncryptedKey, KmsUnreachable
from hdfsd.client.encrypted_files import key_in
from hdfsd.protocol.security.encryption import check_file_key
from hdfsd.protocol.wire.messages import client_namenode
from hdfsd.tools.copying.changes import Changes
from hdfsd.tools.copying.places import Place
from hdfsd.tools.mirror.audit import touched_entries
from hdfsd.tools.mirror.comparison import NoKey, loses_access

log = logging.getLogger(__name__)


class ZoneKeys:
    """The check for one target. It tries one file of each key version, once in each process."""

    def __init__(self, target: Place) -> None:
        self._target = target
        self._accepted: set[str] = set()

    def require_for(self, plan: Changes, source: Place) -> None:
        """Raises IOFault if the copy of a file of this snapshot would be unreadable, and
        KmsUnreachable if the target's KMS does not answer."""
        if source.hdfs.key_provider_uri() in (None, self._target.hdfs.key_provider_uri()):
            return
        for path, key in _keys(plan, source):
            if key.version_name not in self._accepted:
                self._require(key, path, source)
                self._accepted.add(key.version_name)

    def _require(self, key: EncryptedKey, path: str, source: Place) -> None:
        in_target = _decrypted(self._target, key)
        try:
            in_source = _decrypted(source, key)
        except KmsUnreachable:
            in_source = NoKey.UNTOLD
        is_untold = NoKey.UNTOLD in (in_source, in_target)
        if loses_access(in_source, in_target) or (is_untold and self._has_namesake(key, source)):
            raise IOFault(
                f"the KMS of {self._target.root} lacks the source's key {key.version_name}, so"
                f" {self._target / path} would be unreadable. Give it the source's key store, and"
                " the mirror goes on"
            )
        if is_untold:
            log.warning(
                "the key %s was not compared between the sites, because a KMS does not decrypt for"
                " this user. Let the owner of %s read that file once",
                one_line(key.version_name),
                one_line(str(self._target / path)),
            )

    def _has_namesake(self, key: EncryptedKey, source: Place) -> bool:
        """Returns whether the two sites have each created a key with this name. A copy of the key
        store would have the same time of creation."""
        with suppress(RemoteFault):
            theirs, ours = (
                side.hdfs.ask_kms(lambda kms: kms.metadata(key.name))
                for side in (source, self._target)
            )
            return theirs is not None and ours is not None and theirs.created_ms != ours.created_ms
        return False


def _keys(plan: Changes, source: Place) -> Iterator[tuple[str, EncryptedKey]]:
    for path, status in touched_entries(source, plan):
        if status.is_encrypted and not status.is_directory:
            request = client_namenode.GetFileInfoRequestProto(src=(source / path).path)
            yield (
                path,
                key_in(source.hdfs.call_active("getFileInfo", request).fs.fileEncryptionInfo),
            )


def _decrypted(side: Place, key: EncryptedKey) -> bytes | NoKey:
    """Asks the KMS of a side for the key of a file. Raises KmsUnreachable."""
    try:
        with suppress(*DENIALS):
            found = side.hdfs.ask_kms(lambda kms: kms.decrypt(key))
            check_file_key(found, key.iv, key.version_name)
            return found
        # Most sites let the superuser only re-encrypt. That stores nothing, and needs the version.
        with suppress(*DENIALS):
            side.hdfs.ask_kms(lambda kms: kms.reencrypt([key]))
    except KmsUnreachable:
        raise
    except RemoteFault as error:
        log.info("the KMS of %s answers: %s", side.root, one_line(str(error)))
        return NoKey.LACKING
    return NoKey.UNTOLD
