"""Driver. Gives block tokens to clients, and the keys that check them to DataNodes.

A NameNode does this in every HA state. Its keys roll when they are used, so no task is needed.

The rules are stricter than Hadoop's. `getLocatedFileInfo` with a token needs the permission to
read. WRITE and COPY need the file's owner or the permission to write, besides the lease, and COPY
is given only for the file's last block.
"""

from __future__ import annotations

import logging
from collections.abc import Iterable

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import AccessControl, FileNotFound
from hdfsd.base.ids import BlockId, InodeId
from hdfsd.base.ports.clock import Clock
from hdfsd.base.ports.randomness import Dice
from hdfsd.base.twins import restated_in
from hdfsd.namenode.namespace.checks import permission
from hdfsd.namenode.namespace.checks.permission import WRITE, Principal
from hdfsd.namenode.namespace.mutate.requests import OpenFile
from hdfsd.namenode.namespace.state.tables.inode import NO_ROW
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.protocol.security.tokens.block_keys import NameNodeKeys, Signer, Template, key_ids
from hdfsd.protocol.security.tokens.block_tokens import KIND, AccessMode
from hdfsd.protocol.wire.integers import int64
from hdfsd.protocol.wire.messages import datanode, hdfs, hdfs_server

log = logging.getLogger(__name__)

UPDATES_PER_INTERVAL = 4
"""How often a DataNode gets the same keys. The reply to a heartbeat may be lost."""
TEMPLATE_MS = 50
"""The time for which the tokens of a reader have the same expiry."""
WRITERS_MAX = 100_000
"""The number of recent writers that keep their right when a file's permissions change."""


class BlockAccess:
    """The block tokens of a NameNode that has them turned on."""

    def __init__(
        self, settings: NameNodeSettings, state: NameNodeState, clock: Clock, dice: Dice
    ) -> None:
        self._state = state
        self._clock = clock
        self._dice = dice
        ids = key_ids(settings.position, len(settings.peers) + 1)
        self._keys = NameNodeKeys(settings.block_tokens, ids, dice.token, now_ms=clock.wall_ms())
        self._update_due_ms: dict[str, int] = {}
        """When each DataNode gets the keys again, by its uuid. One that is missing is due."""
        self._templates_ms = 0
        self._templates: dict[str, Template] = {}
        self._writers: dict[tuple[InodeId, str, str], None] = {}

    # --- DataNodes and the balancer ---

    def exported(self) -> hdfs_server.ExportedBlockKeysProto:
        return self._rolled_keys().exported()

    def keys_for(self, uuid: str) -> hdfs_server.ExportedBlockKeysProto:
        """Returns the keys for a registered DataNode."""
        keys = self._rolled_keys()
        pause_ms = keys.settings.key_update_interval_ms // UPDATES_PER_INTERVAL
        self._update_due_ms[uuid] = self._clock.now_ms() + pause_ms
        return keys.exported()

    def commands(
        self, registration: datanode.DatanodeRegistrationProto
    ) -> list[datanode.DatanodeCommandProto]:
        """Returns the key update for a heartbeat's reply, if one is due."""
        self._rolled_keys()
        uuid, now_ms = registration.datanodeID.datanodeUuid, self._clock.now_ms()
        is_due = now_ms >= self._update_due_ms.get(uuid, now_ms)
        if not is_due or self._state.blocks.datanodes.find_registered(registration) is None:
            return []
        update = datanode.KeyUpdateCommandProto(keys=self.keys_for(uuid))
        kind = datanode.DatanodeCommandProto.KeyUpdateCommand
        return [datanode.DatanodeCommandProto(cmdType=kind, keyUpdateCmd=update)]

    # --- readers ---

    def read_template(self, user: str) -> Template:
        """Returns the template of a user's tokens. It is reused for a moment, because making it
        takes longer than the extension needs for several calls."""
        now_ms = self._clock.wall_ms()
        moment_ms = now_ms - now_ms % TEMPLATE_MS
        if moment_ms != self._templates_ms:
            self._templates_ms, self._templates = moment_ms, {}
        if (template := self._templates.get(user)) is None:
            template = self._signer().template(user, AccessMode.READ, now_ms=moment_ms)
            self._templates[user] = template
        return template

    @restated_in("block_tokens::write")
    def allow_reading(self, blocks: Iterable[hdfs.LocatedBlockProto], user: str) -> None:
        """Adds tokens to the blocks of a file that the user may read."""
        template, previous = self.read_template(user), None
        for block in blocks:
            # Most replies name the file's last block twice. A group has further tokens to sign.
            if previous and previous.b.blockId == block.b.blockId and not block.blockIndices:
                block.blockToken.CopyFrom(previous.blockToken)
            else:
                _sign(block, template)
            previous = block

    def encryption_key(self) -> hdfs.DataEncryptionKeyProto | None:
        if not self._keys.settings.encrypts_transfers:
            return None
        return self._signer().encryption_key(self._dice.token, now_ms=self._clock.wall_ms())

    # --- writers ---

    def require_writer(self, who: Principal, inode_id: InodeId, client_name: str) -> None:
        """Raises AccessControl unless the caller owns the file or may write it, or did so earlier
        under this lease. Hadoop asks only for the name of the lease's holder, which is no secret.
        """
        writer = (inode_id, client_name, who.user)
        if who.is_unrestricted or writer in self._writers:
            return
        ns = self._state.namespace
        row = ns.row_of(inode_id)
        if row == NO_ROW:
            raise FileNotFound(f"File does not exist: inode {inode_id}")
        if who.user != ns.permissions[ns.perms[row]].user:
            permission.check(ns, who, row, WRITE)
        if len(self._writers) >= WRITERS_MAX:
            self._writers = dict.fromkeys(list(self._writers)[WRITERS_MAX // 2 :])
        self._writers[writer] = None

    def require_last_block(self, file: OpenFile, block_id: BlockId) -> None:
        """Raises AccessControl unless the file is being written at this block. Hadoop signs a token
        for any block that the holder of a lease names."""
        if not file.blocks or file.blocks[-1].block_id != block_id:
            raise AccessControl(f"blk_{block_id} is not the last block of {file.path}")

    def allow(
        self,
        block: hdfs.LocatedBlockProto,
        user: str,
        mode: AccessMode,
        *,
        any_storage: bool = False,
    ) -> None:
        """Adds a writer's token to a block. It is valid only for the block's storages, unless
        `any_storage` is set."""
        template = self._signer().template(
            user,
            mode,
            now_ms=self._clock.wall_ms(),
            storage_types=() if any_storage else block.storageTypes,
            storage_ids=() if any_storage else block.storageIDs,
        )
        _sign(block, template)

    def _signer(self) -> Signer:
        return self._rolled_keys().signer(self._state.info.block_pool_id)

    def _rolled_keys(self) -> NameNodeKeys:
        if self._keys.roll_if_due(self._clock.wall_ms()):
            log.info("Updating block keys: the current key is %d", self._keys.current.key_id)
            self._update_due_ms.clear()
            self._templates.clear()
        return self._keys


@restated_in("block_tokens::write")
def _sign(block: hdfs.LocatedBlockProto, template: Template) -> None:
    token, block_id = block.blockToken, int64(block.b.blockId)
    token.identifier, token.password = template.signed(block_id)
    token.kind = KIND
    if block_id < 0:
        # DataNodes check the id of the unit, so a group has a token for each location.
        for index, token in zip(block.blockIndices, block.blockTokens):
            token.identifier, token.password = template.signed(block_id + index)
            token.kind = KIND
