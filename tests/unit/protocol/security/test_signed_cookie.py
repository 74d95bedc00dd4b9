"""Cookies that stand for a user name; Hadoop's HttpFS accepts them too."""

from __future__ import annotations

import pytest

from hdfsd.protocol.security.signed_cookie import CookieSigner

HOUR_MS = 3_600_000
OF_HADOOP = (
    'hadoop.auth="u=root&p=root&t=simple-dt&e=1797853211144'
    '&s=cycyeXO3a39e7V8Hqhrfpo8ngUMabOcmcXvg4BIJD84="'
)
"""Made by Hadoop 3.4.1 with the secret `secret`."""
EXPIRES_MS = 1797853211144


def signer(secret: bytes = b"secret", domain: str | None = None) -> CookieSigner:
    return CookieSigner(secret, validity_ms=HOUR_MS, domain=domain)


def test_the_cookie_is_that_of_hadoop() -> None:
    cookie = signer().cookie("root", EXPIRES_MS - HOUR_MS)
    assert cookie == f"{OF_HADOOP}; Path=/; HttpOnly"
    assert signer().user_of(f"a=b; {OF_HADOOP}", EXPIRES_MS - 1) == "root"


def test_a_cookie_for_a_domain() -> None:
    assert signer(domain="example.org").no_cookie == (
        "hadoop.auth=; Path=/; Domain=example.org; HttpOnly"
    )


@pytest.mark.parametrize(
    "header",
    [
        "",
        "hadoop.auth=",
        'hadoop.auth="u=root"',
        OF_HADOOP.replace("u=root", "u=hdfs"),
        OF_HADOOP.replace("e=1", "e=2"),
        OF_HADOOP.replace("&s=c", "&s=d"),
        OF_HADOOP.replace("&s=c", "&s=ö"),
        'hadoop.auth="u=root&p=root&t=simple&e=253402300799000&s="',
        "\x00=\x01",
    ],
)
def test_what_is_no_valid_cookie(header: str) -> None:
    assert signer().user_of(header, 0) is None


def test_a_cookie_expires_and_needs_the_same_secret() -> None:
    assert signer().user_of(OF_HADOOP, EXPIRES_MS) is None
    assert signer(b"other").user_of(OF_HADOOP, 0) is None


def test_the_cookie_of_a_ticket_has_the_principal_and_its_own_type() -> None:
    kerberos = CookieSigner(b"secret", validity_ms=HOUR_MS, kind="kerberos")
    cookie = kerberos.cookie("hdfs", 0, "nn/a@R", secure=True)
    assert cookie.startswith('hadoop.auth="u=hdfs&p=nn/a@R&t=kerberos&e=3600000&s=')
    assert cookie.endswith('"; Path=/; Secure; HttpOnly')
    sent = cookie.partition(";")[0]
    for header in (sent, sent.replace('"', ""), f'broken="a b; {sent};$Path="/"'):
        assert kerberos.names_of(header, 0) == ("hdfs", "nn/a@R")
    # A gateway without Kerberos signs any name, perhaps with the same secret.
    assert kerberos.names_of(OF_HADOOP, 0) is None
    assert kerberos.names_of(f"x{sent}", 0) is None
