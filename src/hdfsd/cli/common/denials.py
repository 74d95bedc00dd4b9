"""Core. The advice for a user whose administrative call was denied."""

from __future__ import annotations

from hdfsd.config.configuration import Configuration


def denial_advice(conf: Configuration, user: str) -> str:
    superuser = conf.get("hdfsd.service.user") or "USER"
    return (
        f"Access was denied to {user}. The superuser of HDFS is the user of the daemons: put"
        f" `runuser -u {superuser} --` before the command."
    )
