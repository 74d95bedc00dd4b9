"""Core. The advice for a user whose administrative call was denied."""

from __future__ import annotations

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.fields import uses_kerberos


def denial_advice(conf: Configuration, user: str) -> str:
    if uses_kerberos(conf):
        return (
            f"Access was denied to {user}. Get the ticket of a superuser with kinit. JournalNodes"
            " answer only daemons: for them, run the command where it can read the keytab of"
            " dfs.namenode.keytab.file."
        )
    superuser = conf.get("hdfsd.service.user") or "USER"
    return (
        f"Access was denied to {user}. The superuser of HDFS is the user of the daemons: put"
        f" `runuser -u {superuser} --` before the command."
    )
