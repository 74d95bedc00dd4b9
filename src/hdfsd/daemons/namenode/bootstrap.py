"""Adapter. `hdfsd namenode -bootstrapStandby`: a copy of another NameNode (BootstrapStandby)."""

from __future__ import annotations

import sys

from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.errors import ConfigError
from hdfsd.base.storage.expected_mounts import refuse_unmounted
from hdfsd.daemons.namenode.kept_copies import keep_only_copies
from hdfsd.daemons.namenode.name_directories import FormatOptions, may_destroy, name_storage
from hdfsd.daemons.real_ports import RealPorts
from hdfsd.namenode.secondary.bootstrap import NotBootstrapped, Operator, bootstrap


async def bootstrap_standby(
    settings: NameNodeSettings, options: FormatOptions, ports: RealPorts, user: str
) -> int:
    """Copies the namespace's newest image from another NameNode into the name directories."""
    if not settings.peers:
        raise ConfigError(
            "-bootstrapStandby needs an HA nameservice: set dfs.ha.namenodes.NAMESERVICE"
        )
    storage = name_storage(settings, ports)
    for directory in storage.all_dirs:
        refuse_unmounted(directory)
    operator = Operator(
        tell=lambda text: print(text, file=sys.stderr),
        may_destroy=lambda what: may_destroy(what, options),
        keep_copies=lambda info, txid: keep_only_copies(
            ports.disk, storage, "before-bootstrap", (info, txid)
        ),
        checks_journal=not options.skip_shared_edits_check,
    )
    try:
        await bootstrap(settings, ports, user, storage, operator)
    except NotBootstrapped as failure:
        operator.tell(str(failure))
        return failure.code
    return 0
