"""Driver. ClientProtocol, calls about encryption zones.

A call that needs the KMS asks it first, and then makes all of its checks again without a pause,
because anything may have changed meanwhile.
"""

from __future__ import annotations

from hdfsd.base.errors import IOFault
from hdfsd.namenode.background.file_keys import FileKeys
from hdfsd.namenode.background.reencrypter import Reencrypter
from hdfsd.namenode.calls.checks import serves
from hdfsd.namenode.calls.handler_context import HandlerContext
from hdfsd.namenode.namespace.mutate import reencryption
from hdfsd.namenode.namespace.mutate.zones import create_zone
from hdfsd.namenode.namespace.query import zones as query
from hdfsd.protocol.rpc.server import Call
from hdfsd.protocol.wire.messages import client_namenode, encryption
from hdfsd.protocol.wire.methods import Category
from hdfsd.protocol.wire.services import CLIENT_PROTOCOL

REPLY_ENTRIES = 100
"""The number of entries in a reply of a node without settings for zones, such as a BackupNode."""
NO_REENCRYPTION = "No key provider configured, re-encryption operation is rejected"


@serves(CLIENT_PROTOCOL)
class ClientZones:
    """The handlers of encryption zones."""

    def __init__(
        self, context: HandlerContext, file_keys: FileKeys | None, reencrypter: Reencrypter | None
    ) -> None:
        self._context = context
        self._file_keys = file_keys
        self._reencrypter = reencrypter

    async def create_encryption_zone(
        self, request: encryption.CreateEncryptionZoneRequestProto, call: Call
    ) -> encryption.CreateEncryptionZoneResponseProto:
        context, path, name = self._context, request.src, request.keyName
        answer = encryption.CreateEncryptionZoneResponseProto()
        keys = self._keys_or_refuse(
            f"Can't create an encryption zone for {path} since no key provider is available."
        )
        if not name:
            raise IOFault("Must specify a key name when creating an encryption zone")
        metadata = await keys.provider().metadata(name)
        if metadata is None:
            raise IOFault(f"Key {name} doesn't exist.")
        context.require_category(Category.WRITE)
        # The file keys in stock may belong to a deleted zone key of the same name.
        keys.discard(name)
        await keys.fill(name)
        context.require_category(Category.WRITE)
        return context.change_once(
            call,
            answer,
            lambda ns, info: create_zone(ns, info, path, name, metadata.cipher),
            in_safe_mode=f"Cannot create encryption zone on {path}",
        )

    async def reencrypt_encryption_zone(
        self, request: encryption.ReencryptEncryptionZoneRequestProto, call: Call
    ) -> encryption.ReencryptEncryptionZoneResponseProto:
        context, path = self._context, request.zone
        answer = encryption.ReencryptEncryptionZoneResponseProto()
        context.require_category(Category.WRITE)
        starts = request.action == encryption.START_REENCRYPT
        refusal = (
            f"NameNode in safemode, cannot {'START' if starts else 'CANCEL'} re-encryption on zone"
            f" {path}"
        )
        context.refuse_in_safe_mode(refusal)
        keys = self._keys_or_refuse(NO_REENCRYPTION)
        version = await self._newest_version(keys, path, call) if starts else None
        context.change_once(
            call,
            answer,
            lambda ns, info: (
                reencryption.cancel(ns, info, path)
                if version is None
                else reencryption.start(ns, info, path, version)
            ),
            in_safe_mode=refusal,
        )
        if self._reencrypter is not None:
            self._reencrypter.wake()
        return answer

    async def _newest_version(self, keys: FileKeys, path: str, call: Call) -> str:
        """Returns the current version of a zone's key, and discards the stock of keys for new
        files, which may be older. A NameNode may not read the zone's key, so the version is taken
        from a newly generated file key."""
        context = self._context

        def key_name() -> str:
            return reencryption.key_name(context.state.namespace, context.request(call), path)

        name = key_name()
        (key,) = await keys.provider().generate(name)
        context.require_category(Category.WRITE)
        if key_name() != name:
            raise IOFault(f"The zone {path} was replaced while its key was looked up: try again")
        keys.discard(name)
        return key.version_name

    def _keys_or_refuse(self, refusal: str) -> FileKeys:
        if self._file_keys is None or not self._file_keys.has_provider:
            raise IOFault(refusal)
        return self._file_keys

    def get_ez_for_path(
        self, request: encryption.GetEZForPathRequestProto, call: Call
    ) -> encryption.GetEZForPathResponseProto:
        context = self._context
        zone = query.zone_of_path(context.state.namespace, context.who(call.caller), request.src)
        return encryption.GetEZForPathResponseProto(zone=zone)

    def get_enclosing_root(
        self, request: client_namenode.GetEnclosingRootRequestProto, call: Call
    ) -> client_namenode.GetEnclosingRootResponseProto:
        context = self._context
        who = context.who(call.caller)
        zone = query.zone_of_path(context.state.namespace, who, request.filename)
        return client_namenode.GetEnclosingRootResponseProto(
            enclosingRootPath="/" if zone is None else zone.path
        )

    def list_encryption_zones(
        self, request: encryption.ListEncryptionZonesRequestProto, call: Call
    ) -> encryption.ListEncryptionZonesResponseProto:
        keys = self._file_keys
        count = REPLY_ENTRIES if keys is None else keys.settings.zones_per_reply
        return query.list_zones(self._context.state.namespace, request.id, count)

    def list_reencryption_status(
        self, request: encryption.ListReencryptionStatusRequestProto, call: Call
    ) -> encryption.ListReencryptionStatusResponseProto:
        keys = self._file_keys
        count = REPLY_ENTRIES if keys is None else keys.settings.statuses_per_reply
        processed = None if self._reencrypter is None else self._reencrypter.zone_id
        return query.list_reencryptions(self._context.state.namespace, request.id, count, processed)
