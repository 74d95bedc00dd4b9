"""Adapter. Runs a KMS for a test. tests/interop/hadoop_kms.py runs Hadoop's in the same way."""

from __future__ import annotations

import http.client
import json
from collections.abc import Mapping
from contextlib import closing
from pathlib import Path
from typing import Any, Self

from hdfsd.testing.minicluster.realm import Realm
from hdfsd.testing.minicluster.site_files import site_xml
from tests.support.real.ports import HOST, free_ports
from tests.support.real.processes import Process

OPEN_KEYS = {
    f"default.key.acl.{kind}": "*" for kind in ("MANAGEMENT", "GENERATE_EEK", "DECRYPT_EEK", "READ")
}
"""The ACLs that Hadoop ships, which let everybody use every key."""


def kerberos_site(realm: Realm) -> dict[str, str]:
    """Returns the keys that make a KMS and its clients use Kerberos."""
    return {
        "hadoop.security.authentication": "kerberos",
        "hdfsd.kerberos.krb5.conf": str(realm.krb5_conf),
        "hadoop.kms.authentication.type": "kerberos",
        "hadoop.kms.authentication.kerberos.keytab": str(realm.keytab("HTTP")),
    }


class Kms:
    """`hdfsd kms` with its configuration and keys in one directory. As a context manager, it is
    started and finally killed."""

    process: Process

    def __init__(
        self,
        root: Path,
        site: Mapping[str, str] | None = None,
        acls: Mapping[str, str] = OPEN_KEYS,
        host: str = "localhost",
    ) -> None:
        """Writes the keys of the KMS in `site` to kms-site.xml, the others to core-site.xml, and
        `acls` to kms-acls.xml."""
        self.root, self.conf, self.store = root, root / "conf", root / "kms.keystore"
        self.port = free_ports(1)[0]
        scheme = "https" if "hadoop.kms.ssl.enabled" in (site or {}) else "http"
        self.uri = f"kms://{scheme}@{host}:{self.port}/kms"
        keys = {
            "hadoop.kms.http.host": HOST,
            "hadoop.kms.http.port": str(self.port),
            "hadoop.kms.key.provider.uri": f"jceks://file@{self.store}",
            "hadoop.security.key.provider.path": self.uri,
            **(site or {}),
        }
        self.conf.mkdir(parents=True, exist_ok=True)
        for name, is_own in (("kms-site.xml", True), ("core-site.xml", False)):
            chosen = {k: v for k, v in keys.items() if k.startswith("hadoop.kms.") == is_own}
            (self.conf / name).write_text(site_xml(chosen))
        self.set_acls(acls)

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.close()

    def set_acls(self, acls: Mapping[str, str]) -> None:
        (self.conf / "new.xml").write_text(site_xml(acls))
        (self.conf / "new.xml").replace(self.conf / "kms-acls.xml")

    def start(self) -> None:
        self.process = Process(("--config", self.conf, "kms"), self.root / "kms.log", fork=True)
        self.process.wait_for_port(self.port)

    def ask(self, verb: str, target: str, body: object = None, **headers: str) -> tuple[int, Any]:
        """Returns the status and the JSON or text of a reply. `target` follows /kms/v1/ unless it
        begins with a slash, and headers are named as in `Content_Type`."""
        named = {name.replace("_", "-"): value for name, value in headers.items()}
        if body is not None:
            named["Content-Type"] = "application/json"
            body = body if isinstance(body, bytes) else json.dumps(body).encode()
        with closing(http.client.HTTPConnection(HOST, self.port, timeout=120)) as connection:
            path = target if target.startswith("/") else f"/kms/v1/{target}"
            connection.request(verb, path, body, named)
            reply = connection.getresponse()
            text = reply.read().decode()
        is_json = text and "json" in reply.getheader("Content-Type", "")
        return reply.status, json.loads(text) if is_json else text
