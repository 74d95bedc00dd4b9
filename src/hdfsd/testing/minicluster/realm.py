"""Adapter. A Kerberos realm in one directory, served by MIT's krb5kdc.

It needs neither root nor any file in /etc.
"""

from __future__ import annotations

import os
import secrets
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from hdfsd.base.errors import ConfigError, HdfsdError
from hdfsd.testing.minicluster.exposure import HOST
from hdfsd.testing.minicluster.secure_site import REALM

NAME = REALM
PACKAGES: Mapping[str, str] = {
    "krb5kdc": "krb5-kdc",
    "kdb5_util": "krb5-kdc",
    "kadmin.local": "krb5-admin-server",
    "kinit": "krb5-user",
}
"""The programs that a realm needs, each with its Debian package."""
SYSTEM_PROGRAMS = "/usr/sbin:/sbin"
"""The directories that an ordinary user's PATH may lack."""
KRB5_CONF = """\
[libdefaults]
 default_realm = {realm}
 dns_lookup_kdc = false
 dns_lookup_realm = false
 dns_canonicalize_hostname = false
 rdns = false
 udp_preference_limit = 1
 qualify_shortname = ""
 ticket_lifetime = 365d
 forwardable = true
[realms]
 {realm} = {{
  kdc = {host}:{port}
 }}
[domain_realm]
 localhost = {realm}
"""
KDC_CONF = """\
[kdcdefaults]
 kdc_listen = {bind}:{port}
 kdc_tcp_listen = {bind}:{port}
[realms]
 {realm} = {{
  database_name = "{directory}/principal"
  key_stash_file = "{directory}/stash"
  acl_file = "{directory}/kadm5.acl"
  max_life = 365d
  max_renewable_life = 365d
  supported_enctypes = aes256-cts-hmac-sha1-96:normal aes128-cts-hmac-sha1-96:normal
 }}
[plugins]
 kdcpreauth = {{
  disable = spake
 }}
[logging]
 kdc = STDERR
"""


def program(name: str) -> str:
    """Returns the path of a program of MIT Kerberos. Raises ConfigError with its package."""
    found = shutil.which(name, path=f"{os.environ.get('PATH', os.defpath)}:{SYSTEM_PROGRAMS}")
    if found is None:
        raise ConfigError(
            f"a secure cluster needs MIT's {name}: install the package {PACKAGES[name]} (Debian)"
            " or krb5-server and krb5-workstation (Red Hat)"
        )
    return found


class Realm:
    """The files of a realm. Its owner runs `kdc_command` with `environment`."""

    def __init__(self, directory: Path, port: int, *, host: str = HOST, bind: str = HOST) -> None:
        """The KDC listens at `bind`, and this machine reaches it at `host`."""
        self.directory = directory
        self.port = port
        self.krb5_conf = directory / "krb5.conf"
        self._host, self._bind = host, bind
        self._listed = directory / "principals.txt"
        """The principals whose keytabs are complete."""

    @property
    def environment(self) -> dict[str, str]:
        """Returns the variables that make MIT's programs use this realm."""
        return {
            "KRB5_CONFIG": str(self.krb5_conf),
            "KRB5_KDC_PROFILE": str(self.directory / "kdc.conf"),
            "KRB5RCACHEDIR": str(self.directory),
        }

    @property
    def kdc_command(self) -> list[str]:
        return [program("krb5kdc"), "-n", "-r", NAME]

    def keytab(self, principal: str) -> Path:
        """Returns the keytab of a principal, which is named after its first component."""
        return self.directory / f"{principal.partition('/')[0]}.keytab"

    def ticket_cache(self, user: str) -> Path:
        return self.directory / f"{user}.tickets"

    def client_configuration(self, host: str) -> str:
        """Returns krb5.conf for a machine that reaches the KDC by this name."""
        return KRB5_CONF.format(realm=NAME, host=host, port=self.port)

    def create(self, principals: Sequence[str]) -> None:
        """Writes the configuration, and creates the database and the principals that are
        missing."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        self.directory.chmod(0o700)
        self.krb5_conf.write_text(self.client_configuration(self._host))
        kdc = KDC_CONF.format(realm=NAME, bind=self._bind, port=self.port, directory=self.directory)
        (self.directory / "kdc.conf").write_text(kdc, "utf-8")
        if not self._listed.exists():
            for path in self.directory.glob("principal*"):  # An interrupted start has left them.
                path.unlink()
            password = f"{secrets.token_hex(16)}\n"
            self._run("kdb5_util", "create", "-s", "-r", NAME, given=2 * password)
            self._listed.touch()
        known = self._listed.read_text().split()
        if missing := [name for name in principals if name not in known]:
            self.add(*missing)

    def add(self, *principals: str) -> None:
        """Creates principals with random keys, and writes their keytabs."""
        output = self.administer(
            *(f"addprinc -randkey {name}" for name in principals),
            *(f'ktadd -norandkey -k "{self.keytab(name)}" {name}' for name in principals),
        )
        if failed := [name for name in principals if f"principal {name} with" not in output]:
            raise HdfsdError(f"kadmin.local has written no keytab for {', '.join(failed)}")
        with self._listed.open("a") as listed:
            listed.writelines(f"{name}\n" for name in principals)

    def administer(self, *requests: str) -> str:
        """Runs requests of kadmin, and returns their output."""
        return self._run("kadmin.local", "-r", NAME, given="\n".join((*requests, "")))

    def kinit(self, user: str, *options: str) -> Path:
        """Gets a ticket from the running KDC, and returns its cache."""
        cache = self.ticket_cache(user.partition("/")[0])
        self._run("kinit", *options, "-k", "-t", str(self.keytab(user)), "-c", str(cache), user)
        return cache

    def _run(self, name: str, *arguments: str, given: str = "") -> str:
        done = subprocess.run(
            [program(name), *arguments],
            env=os.environ | self.environment | {"LC_ALL": "C"},
            input=given,
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            check=False,
        )
        if done.returncode:
            raise HdfsdError(f"{name} failed: {done.stderr.strip()}")
        return done.stdout
