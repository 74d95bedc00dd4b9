"""Adapter. Keeps a daemon's directories usable for the user that its service runs as.

That user is `hdfsd.service.user`. Without the key, it is the user of the administrator's own
systemd unit, if that unit reads the same configuration directory.
"""

from __future__ import annotations

import os
import pwd
import re
import shlex
from collections.abc import Iterable
from pathlib import Path

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.errors import ConfigError

KEY = "hdfsd.service.user"
UNIT = Path("/etc/systemd/system/hdfsd@.service")


def service_user(conf: Configuration) -> pwd.struct_passwd | None:
    """Returns the service user, or None if any user may run daemons. Raises ConfigError."""
    name = conf.get(KEY) or _user_of_unit(conf.directory)
    if not name:
        return None
    try:
        return pwd.getpwuid(int(name)) if name.isdecimal() else pwd.getpwnam(name)
    except KeyError:
        if conf.get(KEY) is None:
            return None
        raise conf.bad_value(KEY, "a user of this machine, or create it with useradd") from None


def _user_of_unit(directory: str | None) -> str | None:
    try:
        files = [UNIT, *sorted(UNIT.parent.glob(f"{UNIT.name}.d/*.conf"))]
        text = "\n".join(file.read_text(errors="replace") for file in files)
    except OSError:
        return None
    users = re.findall(r"^User=(\S*)", text, re.MULTILINE)
    places = re.findall(r'^Environment=.*HADOOP_CONF_DIR=([^\s"]+)', text, re.MULTILINE)
    if users and places and directory and Path(places[-1]).resolve() == Path(directory).resolve():
        return str(users[-1])
    return None


def require_service_user(conf: Configuration, directories: Iterable[str]) -> None:
    """Raises ConfigError if this process would create files in `directories` that the service user
    can't use. A user may continue with directories that it already owns."""
    user = service_user(conf)
    if user is None or user.pw_uid == os.geteuid():
        return
    own = user_name(os.geteuid())
    for directory in directories:
        if not _is_own(directory):
            raise ConfigError(
                f"refusing to write to {directory} as {own}, because the service runs as"
                f" {user.pw_name} and could not use the files. Put `runuser -u {user.pw_name} --`"
                f" before the command, or set {KEY} to {own}"
            )


def adopt_properties(conf: Configuration) -> None:
    """Makes `${user.name}` and `${user.home}` mean the service user in configurations that are read
    from now on, as they do for the service."""
    user = service_user(conf)
    if user is not None:
        words = shlex.join([f"-Duser.name={user.pw_name}", f"-Duser.home={user.pw_dir}"])
        os.environ["HADOOP_OPTS"] = f"{words} {os.environ.get('HADOOP_OPTS', '')}"


def become_service_user(conf: Configuration, directories: Iterable[str]) -> None:
    """Lets a process of root continue as the service user, after giving that user those
    `directories` that are missing or unused. Raises ConfigError or OSError."""
    user = service_user(conf)
    if user is None or user.pw_uid == os.geteuid():
        return
    if os.geteuid() != 0:
        require_service_user(conf, directories)
        return
    for directory in map(Path, directories):
        _hand_over(directory, user)
    os.initgroups(user.pw_name, user.pw_gid)
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    os.environ.update(HOME=user.pw_dir, USER=user.pw_name, LOGNAME=user.pw_name)


def _hand_over(directory: Path, user: pwd.struct_passwd) -> None:
    for path in reversed([directory, *directory.parents]):
        if not path.exists():
            path.mkdir()
            path.chmod(0o700 if path == directory else 0o755)  # Root's umask may be stricter.
    if directory.stat().st_uid == user.pw_uid:
        return
    # The service user could have made a link, to get a directory of root.
    if directory.is_symlink() or set(os.listdir(directory)) - {"lost+found"}:
        raise ConfigError(
            f"{directory} does not belong to the service user, and is in use or a link. If it is"
            f" meant for hdfsd, run: chown -RH {user.pw_name}: {directory}"
        )
    os.chown(directory, user.pw_uid, user.pw_gid, follow_symlinks=False)


def _is_own(directory: str) -> bool:
    try:
        return os.stat(directory).st_uid == os.geteuid() and bool(
            set(os.listdir(directory)) - {"lost+found"}
        )
    except OSError:
        return False


def user_name(uid: int) -> str:
    try:
        return pwd.getpwuid(uid).pw_name
    except KeyError:
        return str(uid)
