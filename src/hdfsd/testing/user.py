"""Adapter. A user of a test's cluster, with what each kind of client needs to act as that user."""

from __future__ import annotations

import os
from pathlib import Path
from typing import TYPE_CHECKING

from hdfsd.io.site_variables import site_variables
from hdfsd.testing.control import Control
from hdfsd.testing.minicluster.credentials import client_variables
from hdfsd.testing.minicluster.secure_site import REALM

if TYPE_CHECKING:
    from hdfsd.fsspec import HdfsdFileSystem

TICKET_CACHE_KEY = "hadoop.security.kerberos.ticket.cache.path"


class User:
    """A user of a cluster. Only those of a secure cluster have a keytab and tickets."""

    def __init__(self, control: Control, name: str) -> None:
        self._control = control
        self._file_system: HdfsdFileSystem | None = None
        self.name: str = name

    def __repr__(self) -> str:
        return f"<User {self.name}>"

    @property
    def principal(self) -> str:
        return f"{self.name}@{REALM}" if self._control.plan.options.secure else self.name

    @property
    def keytab(self) -> Path:
        return self._control.realm.keytab(self.name)

    @property
    def ticket_cache(self) -> Path:
        return self._control.realm.ticket_cache(self.name)

    @property
    def env(self) -> dict[str, str]:
        """A copy of this process's environment in which clients act as this user."""
        return environment_of(self._control, self.name)

    @property
    def fs(self) -> HdfsdFileSystem:
        """The cluster's files as this user sees them."""
        if self._file_system is None:
            self._file_system = file_system_of(self._control, self.name)
        return self._file_system

    def close(self) -> None:
        """Closes the connections of `fs`, as stopping the cluster does."""
        file_system, self._file_system = self._file_system, None
        if file_system is not None:
            file_system.close(complete=False)  # The test may have left no NameNode.


def environment_of(control: Control, user: str | None) -> dict[str, str]:
    changes = dict.fromkeys(variable.name for variable in site_variables(os.environ))
    changed = {**os.environ, **changes, **client_variables(control.plan, user, os.environ)}
    return {name: value for name, value in changed.items() if value is not None}


def file_system_of(control: Control, user: str) -> HdfsdFileSystem:
    from hdfsd.fsspec import HdfsdFileSystem  # Tests with another client need not import it.

    plan = control.plan
    if not plan.options.secure:
        return HdfsdFileSystem(conf_dir=plan.conf_dir, user=user, skip_instance_cache=True)
    settings = {TICKET_CACHE_KEY: control.realm.ticket_cache(user)}
    return HdfsdFileSystem(conf_dir=plan.conf_dir, settings=settings, skip_instance_cache=True)
