"""Adapter. SSH with asyncssh (ports.ssh), which is imported only when fencing needs it.

Of the user's ssh files, only known_hosts is read, and no agent is asked.
"""

from __future__ import annotations

import asyncio
import logging
import os
import socket
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from typing import Any

from hdfsd.base.errors import ConfigError, ConnectFailed, OutcomeUnknown
from hdfsd.base.ports.shell import OUTPUT_BYTES_MAX, ShellResult
from hdfsd.base.ports.ssh import SshTarget
from hdfsd.io import resolver
from hdfsd.io.site import current_user
from hdfsd.protocol.transfer.hosts import family_of, place_of

log = logging.getLogger(__name__)

KEY_FILES_KEY = "dfs.ha.fencing.ssh.private-key-files"
KNOWN_HOSTS = ("~/.ssh/known_hosts", "/etc/ssh/ssh_known_hosts")
SSH_PORT = 22
EXIT_CODE_NONE = -1
CLOSE_S = 1.0
_CHUNK_BYTES = 1 << 13


class RealSsh:
    async def connect(
        self, target: SshTarget, *, key_files: Sequence[str], deadline_ms: int
    ) -> RealSshSession:
        import asyncssh

        keys = _load_keys(asyncssh, key_files)
        user = target.user or current_user()
        where = f"{user}@{target.host}:{target.port}"
        log.info("connecting to %s through ssh", where)
        try:
            async with asyncio.timeout(deadline_ms / 1000):
                connection = await asyncssh.connect(
                    target.host,
                    target.port,
                    sock=await _connected(target),
                    username=user,
                    client_keys=keys,
                    known_hosts=_known_keys(asyncssh, target) if target.checks_host_key else None,
                    agent_path=None,
                    config=None,
                    gss_host=None,
                    preferred_auth="publickey",
                )
        except TimeoutError:
            raise ConnectFailed(f"{where}: no ssh session in {deadline_ms} ms") from None
        except asyncssh.PermissionDenied as error:
            raise ConnectFailed(
                f"{where}: the server accepts none of the keys in {KEY_FILES_KEY}: {error}"
            ) from error
        except (OSError, asyncssh.Error) as error:
            raise ConnectFailed(f"{where}: no ssh session: {error}") from error
        return RealSshSession(connection, where)


async def _connected(target: SshTarget) -> socket.socket:
    """Connects to the first address of the host that accepts. Raises OSError."""
    errors: list[OSError] = []
    for ip in (await resolver.locate(target.host)).ips:
        with ExitStack() as unless_connected:
            try:
                sock = unless_connected.enter_context(socket.socket(family_of(ip)))
                sock.setblocking(False)
                await asyncio.get_running_loop().sock_connect(sock, place_of(ip, target.port))
            except OSError as error:
                errors.append(error)
            else:
                unless_connected.pop_all()
                return sock
    raise errors[0]


def _known_keys(asyncssh: Any, target: SshTarget) -> Any:
    """Returns the keys that known_hosts has for the machine, or None to accept any key."""
    port = None if target.port == SSH_PORT else target.port
    for path in map(os.path.expanduser, KNOWN_HOSTS):
        with suppress(OSError, ValueError):
            found = asyncssh.match_known_hosts(path, target.host, "", port)
            if any(found[:2]):  # These are the host's own keys and those of its authorities.
                return found
    return None


def _load_keys(asyncssh: Any, paths: Sequence[str]) -> list[Any]:
    """Loads the usable keys. If there is none, raises ConfigError with the reason for each file."""
    if not paths:
        raise ConfigError(f"{KEY_FILES_KEY} is not set: name a private key without a passphrase")
    keys, complaints = [], []
    for path in paths:
        try:
            keys.append(asyncssh.read_private_key(path))
        except OSError as error:
            complaints.append(f"{path} can't be read: {error.strerror}")
        except (asyncssh.KeyImportError, asyncssh.KeyEncryptionError) as error:
            # asyncssh has no exception class for a missing passphrase.
            locked = "passphrase" in str(error).lower()
            why = "has a passphrase, which can't be asked for here: name a key without one"
            complaints.append(
                f"{path} {why}" if locked else f"{path} is not a private key: {error}"
            )
    if not keys:
        raise ConfigError(f"{KEY_FILES_KEY}: {'; '.join(complaints)}")
    for complaint in complaints:
        log.warning("%s: %s", KEY_FILES_KEY, complaint)
    return keys


class RealSshSession:
    """One asyncssh connection."""

    def __init__(self, connection: Any, where: str) -> None:
        self._connection = connection
        self._where = where

    async def run(self, command: str, *, deadline_ms: int) -> ShellResult:
        import asyncssh

        output = bytearray()
        try:
            async with asyncio.timeout(deadline_ms / 1000):
                process = await self._connection.create_process(
                    command, stdin=asyncssh.DEVNULL, stderr=asyncssh.STDOUT, encoding=None
                )
                try:
                    # Excess output is read and dropped, so that no writer blocks.
                    while chunk := await process.stdout.read(_CHUNK_BYTES):
                        output += chunk[: OUTPUT_BYTES_MAX - len(output)]
                    await process.wait_closed()
                    exit_code = process.exit_status
                finally:
                    if process.exit_status is None:
                        process.kill()  # This is only a request, which some servers ignore.
                    process.close()
        except TimeoutError:
            exit_code = EXIT_CODE_NONE
        except (OSError, asyncssh.Error) as error:
            raise OutcomeUnknown(f"{self._where}: {error}") from error
        return ShellResult(
            EXIT_CODE_NONE if exit_code is None else exit_code, output.decode(errors="replace")
        )

    async def close(self) -> None:
        self._connection.close()
        try:
            async with asyncio.timeout(CLOSE_S):
                await self._connection.wait_closed()
        except TimeoutError:
            self._connection.abort()
