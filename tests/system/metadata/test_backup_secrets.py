"""A backup without a passphrase has no secret in clear."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.real.deployments import SingleSite

pytestmark = pytest.mark.system

LDAP = "hadoop.security.group.mapping.ldap"


def test_password_files_are_left_out_unless_there_is_a_passphrase(tmp_path: Path) -> None:
    named, linked, passphrase = tmp_path / "conf/bind.txt", tmp_path / "store", tmp_path / "phrase"
    keys = {f"{LDAP}.bind.password.file": named, f"{LDAP}.ssl.keystore.password.file": linked}
    with SingleSite(tmp_path, keys) as site:
        for path in (named, linked):
            path.write_text("open sesame")
        (site.conf_dir / "link").symlink_to(linked)
        passphrase.write_text("a passphrase for this test only")
        site.create()

        def warned(name: str, *options: str) -> list[str]:
            report = site.must("backup", "create", str(tmp_path / name), "--json", *options)
            return [Path(line.split()[0]).name for line in json.loads(report)["warnings"]]

        assert warned("plain") == ["bind.txt", "link"]
        assert warned("sealed", "--passphrase-file", str(passphrase)) == []
    saved = [path for name in ("plain", "sealed") for path in (tmp_path / name).rglob("*")]
    assert [path.name for path in saved].count("bind.txt") == 1
    assert not any(b"sesame" in path.read_bytes() for path in saved if path.is_file())
