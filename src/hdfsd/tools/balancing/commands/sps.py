"""Adapter. `hdfsd sps`: runs the external storage policy satisfier."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing

from hdfsd.base.command_syntax import CONFIG, HELP, SETTING, Syntax
from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos
from hdfsd.base.config.replicas.storage_policies import MODE_KEY, has_satisfier
from hdfsd.base.config.settings.client import ClientSettings
from hdfsd.base.errors import ConfigError
from hdfsd.daemons.ignored_words import ignore_words
from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.security.login import service_login
from hdfsd.io.site import configuration_of
from hdfsd.tools.balancing.commands.moving_tools import run_tool
from hdfsd.tools.balancing.engine import Engine
from hdfsd.tools.balancing.exit_status import ExitStatus
from hdfsd.tools.balancing.nameservice import MOVER_LOCK, Nameservice, authorities
from hdfsd.tools.balancing.satisfier import Satisfier
from hdfsd.tools.balancing.satisfier_requests import SatisfierSettings
from hdfsd.tools.balancing.settings import MoveSettings, keytab_client

SYNTAX = Syntax(CONFIG, SETTING)
USAGE = f"""\
Usage: hdfsd sps {SYNTAX}
Runs until it is stopped, and moves the blocks of the paths that users name with
`storagepolicies -satisfyStoragePolicy`. It needs {MODE_KEY}=external."""


def main(arguments: Sequence[str]) -> int:
    """Returns the code of an ExitStatus. Raises ConfigError."""
    conf, words = configuration_of(arguments, anywhere=True)
    if HELP.intersection(words):
        print(USAGE)
        return 0
    ignore_words("sps", words)
    if not has_satisfier(conf):
        raise ConfigError(
            f"the satisfier is off: set {MODE_KEY}=external here and on the NameNodes"
        )
    settings, moves = SatisfierSettings.from_configuration(conf), MoveSettings.of_mover(conf)
    client = _client(conf)
    authority, *others = authorities(conf, client)
    if others:
        raise ConfigError(f"a satisfier serves one nameservice: write -fs hdfs://{authority}")

    def work() -> ExitStatus:
        if client.security.keytab is not None:
            service_login(client.security)
        with (
            closing(Nameservice(conf, client, authority)) as nameservice,
            nameservice.locked(MOVER_LOCK, "ExternalStoragePolicySatisfier"),
        ):
            Satisfier(Engine(nameservice, moves), settings).run()

    run_from_copy()
    return run_tool(work).code


def _client(conf: Configuration) -> ClientSettings:
    """Returns the settings as a client, which uses the user's ticket unless a keytab is set."""
    keytab_key = "dfs.storage.policy.satisfier.keytab.file"
    if not (uses_kerberos(conf) and conf.get(keytab_key)):
        return ClientSettings.from_configuration(conf)
    principal_key = "dfs.storage.policy.satisfier.kerberos.principal"
    return keytab_client(conf, principal_key, keytab_key, "dfs.storage.policy.satisfier.address")
