"""Names of cipher suites, compared with those that OpenSSL knows."""

from __future__ import annotations

import shutil
import ssl
import subprocess

import pytest

from hdfsd.base.errors import ConfigError
from hdfsd.protocol.security.keystores.cipher_suites import allowed, java_name

STRONG, WEAK = "ECDHE-RSA-AES256-GCM-SHA384", "DHE-RSA-AES128-SHA256"


@pytest.mark.skipif(shutil.which("openssl") is None, reason="needs the openssl command")
def test_the_names_of_all_suites_in_use() -> None:
    shown = subprocess.run(
        ["openssl", "ciphers", "-stdname", "ALL"], capture_output=True, text=True, check=True
    )
    known = {line.split()[2]: line.split()[0] for line in shown.stdout.splitlines()}
    of_openssl = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    of_openssl.set_ciphers("DEFAULT")  # Debian's Python uses these instead of Python's own list.
    suites = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).get_ciphers() + of_openssl.get_ciphers()
    # The command may belong to another OpenSSL than Python's.
    names = {suite["name"] for suite in suites} & known.keys()
    assert len(names) > 20
    assert {name: java_name(name) for name in names} == {name: known[name] for name in names}
    assert java_name("ECDHE-ECDSA-AES128-CCM8") == "TLS_ECDHE_ECDSA_WITH_AES_128_CCM_8"


def test_lists_have_names_or_patterns() -> None:
    both = [STRONG, WEAK]
    assert allowed(both, [], []) == both
    assert allowed(both, [], ["SSL_DHE_RSA_WITH_AES_128_CBC_SHA256", "TLS_OTHER"]) == [STRONG]
    assert allowed(both, [".*_GCM_.*"], []) == [STRONG]
    assert allowed(both, [".*_RSA_.*"], [".*_GCM_.*"]) == [WEAK]
    with pytest.raises(ConfigError, match=r"'\(' is not a regular expression"):
        allowed(both, [], ["("])
