"""Key stores in the usual formats: loading them, and TLS handshakes with a peer."""

from __future__ import annotations

import socket
import ssl
import threading
from pathlib import Path

import pytest
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption
from cryptography.hazmat.primitives.serialization.pkcs12 import (
    PKCS12Certificate,
    serialize_java_truststore,
)

from hdfsd.base.config.protection.tls import TLS_VERSIONS, KeyFile, ServerTlsSettings
from hdfsd.base.errors import ConfigError
from hdfsd.io.security.tls_stores import server_context, trusting_context
from tests.support.certificates import Identity, authority, issue
from tests.support.waiting import wait_for

PASSWORD = "changeit"
JAVA = Path(__file__).parents[3] / "golden/data/keystores"


@pytest.fixture(scope="module")
def stores(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Trust stores and key stores in several formats; another authority issued `stranger`."""
    root = tmp_path_factory.mktemp("stores")
    ours, others = authority("ours"), authority("others")
    client, stranger = issue("client", ours), issue("stranger", others)
    (root / "trust.pem").write_bytes(ours.certificate_pem())
    (root / "java-trust.p12").write_bytes(_java_truststore(ours))
    (root / "client.pem").write_bytes(client.pem())
    (root / "client.p12").write_bytes(client.pkcs12(PASSWORD))
    (root / "stranger.pem").write_bytes(stranger.pem())
    (root / "server.pem").write_bytes(issue("server", ours).pem())
    (root / "elsewhere.pem").write_bytes(issue("server", ours, host="192.0.2.7").pem())
    (root / "garbage").write_bytes(b"what is this")
    (root / "torn.p12").write_bytes(client.pkcs12(PASSWORD)[:100])
    (root / "torn.pem").write_bytes(client.pem()[:100])
    for path in JAVA.iterdir():
        (root / path.name).write_bytes(path.read_bytes())
    return root


def _java_truststore(identity: Identity) -> bytes:
    entries = [PKCS12Certificate(identity.certificate, b"ca")]
    return serialize_java_truststore(entries, BestAvailableEncryption(PASSWORD.encode()))


def context(stores: Path, trust: str, own: str = "", password: str = PASSWORD) -> ssl.SSLContext:
    return trusting_context(
        KeyFile("my.truststore", str(stores / trust), password),
        KeyFile("my.keystore", str(stores / own), password) if own else None,
    )


def shake_hands(stores: Path, client: ssl.SSLContext, server: str = "server.pem") -> str:
    """The data that a client reads from a server that requires a certificate of our authority."""
    accepting = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    accepting.load_cert_chain(stores / server)
    accepting.load_verify_locations(stores / "trust.pem")
    accepting.verify_mode = ssl.CERT_REQUIRED
    return welcomed(accepting, client)


def welcomed(accepting: ssl.SSLContext, client: ssl.SSLContext) -> str:
    """What the client reads from the server."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=_serve, args=(listener, accepting))
        thread.start()
        try:
            with socket.create_connection(listener.getsockname()) as plain:
                with client.wrap_socket(plain, server_hostname="127.0.0.1") as link:
                    return link.recv(100).decode()
        finally:
            thread.join()


def _serve(listener: socket.socket, context: ssl.SSLContext) -> None:
    plain, _ = listener.accept()
    with plain:
        try:
            with context.wrap_socket(plain, server_side=True) as link:
                link.sendall(b"welcome")
        except OSError:
            pass


@pytest.mark.parametrize("trust", ["trust.pem", "java-trust.p12"])
@pytest.mark.parametrize("own", ["client.pem", "client.p12"])
def test_every_form_lets_us_in(stores: Path, trust: str, own: str) -> None:
    assert shake_hands(stores, context(stores, trust, own)) == "welcome"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_pem_files_may_have_comments_and_any_encoding(stores: Path, encoding: str) -> None:
    for name in "trust.pem", "client.pem":
        text = f"{(stores / name).read_text()}# Főtanúsítvány\n"
        (stores / f"edited-{name}").write_text(text, encoding, newline="\r\n")
    client = context(stores, "edited-trust.pem", "edited-client.pem")
    assert shake_hands(stores, client) == "welcome"


def test_without_a_certificate_the_server_hangs_up(stores: Path) -> None:
    with pytest.raises(ssl.SSLError):
        shake_hands(stores, context(stores, "trust.pem"))


def test_whom_we_do_not_trust(stores: Path) -> None:
    client = context(stores, "trust.pem", "client.pem")
    with pytest.raises(ssl.SSLCertVerificationError, match="unable to get local issuer"):
        shake_hands(stores, client, "stranger.pem")
    with pytest.raises(ssl.SSLCertVerificationError, match="IP address mismatch"):
        shake_hands(stores, client, "elsewhere.pem")


@pytest.mark.parametrize(
    ("trust", "own", "said"),
    [
        ("no-such-file", "", "^my.truststore.location=.*/no-such-file: can't be read: No such"),
        ("garbage", "", "neither PEM, PKCS12 nor JKS"),
        ("server.jks", "", "the password is wrong: check my.truststore.password"),
        ("trust.pem", "trust.jks", "^my.keystore.location=.*/trust.jks: it has no private key"),
        ("trust.pem", "torn.p12", "can't be opened as PKCS12"),
        ("trust.pem", "torn.pem", "no certificate with its private key"),
        ("trust.pem", "java-trust.p12", "no private key with its certificate"),
        ("trust.pem", "trust.pem", "no certificate with its private key"),
        ("torn.pem", "", "its certificates can't be read"),
    ],
)
def test_what_can_not_be_used(stores: Path, trust: str, own: str, said: str) -> None:
    with pytest.raises(ConfigError, match=said):
        context(stores, trust, own)


def test_a_wrong_password(stores: Path) -> None:
    for trust, own in (("java-trust.p12", ""), ("trust.pem", "client.p12")):
        with pytest.raises(ConfigError, match=r"can't be opened as PKCS12: .*[Pp]assword"):
            context(stores, trust, own, "wrong")


# --- servers ---


def serving(
    name: str,
    key_password: str = "",
    *,
    truststore: str = "",
    versions: tuple[str, ...] = TLS_VERSIONS,
    excluded: tuple[str, ...] = (),
    included: tuple[str, ...] = (),
) -> ssl.SSLContext:
    return server_context(
        ServerTlsSettings(
            keystore=KeyFile("ssl.server.keystore", str(JAVA / name), "storepass", key_password),
            truststore=KeyFile("ssl.server.truststore", truststore, PASSWORD)
            if truststore
            else None,
            versions=versions,
            excluded_ciphers=excluded,
            included_ciphers=included,
            reload_ms=0,
        )
    )


@pytest.mark.parametrize(
    ("name", "password"),
    [("server.jks", "keypass1"), ("server.jceks", "keypass1"), ("server.p12", "")],
)
def test_a_server_with_a_store_of_keytool(stores: Path, name: str, password: str) -> None:
    """Its certificate signs itself, and clients trust a copy of it."""
    for trust in ("trust.jks", "trust.p12"):
        assert welcomed(serving(name, password), context(stores, trust)) == "welcome"


def test_a_server_can_demand_certificates(stores: Path) -> None:
    accepting = serving("server.p12", truststore=str(stores / "trust.pem"))
    assert welcomed(accepting, context(stores, "trust.jks", "client.p12")) == "welcome"
    with pytest.raises(ssl.SSLError):
        welcomed(accepting, context(stores, "trust.jks"))


@pytest.mark.parametrize(
    ("name", "password", "said"),
    [
        ("server.jks", "", "can't be opened with this password: check ssl.server.keystore.keypass"),
        ("expired.jks", "", r"expired.jks: its certificate expired on 2001-01-3\d: renew it"),
        ("trust.jks", "", "the password is wrong: check ssl.server.keystore.password"),
        ("missing.jks", "", "^ssl.server.keystore.location=.*missing.jks: can't be read"),
    ],
)
def test_certificates_that_a_server_refuses(name: str, password: str, said: str) -> None:
    with pytest.raises(ConfigError, match=said):
        serving(name, password)


def test_a_certificate_of_a_kind_that_only_openssl_reads(stores: Path) -> None:
    odd = (stores / "server.pem").read_bytes().replace(b" CERTIFICATE", b" TRUSTED CERTIFICATE")
    (stores / "odd.pem").write_bytes(odd)
    with pytest.raises(ConfigError, match=r"odd.pem: its certificate can't be read: "):
        serving(str(stores / "odd.pem"))


def test_cipher_suites_and_versions(stores: Path) -> None:
    def used(**choice: tuple[str, ...]) -> tuple[str | None, str]:
        accepting = serving("server.p12", **choice)
        client = context(stores, "trust.jks")
        with socket.create_server(("127.0.0.1", 0)) as listener:
            thread = threading.Thread(target=_serve, args=(listener, accepting))
            thread.start()
            try:
                with socket.create_connection(listener.getsockname()) as plain:
                    with client.wrap_socket(plain, server_hostname="127.0.0.1") as link:
                        cipher = link.cipher()
                        assert cipher is not None
                        return link.version(), cipher[0]
            finally:
                thread.join()

    assert used()[0] == "TLSv1.3"
    assert used(versions=("TLSv1.2",))[0] == "TLSv1.2"
    weak = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
    assert used(included=(weak,)) == ("TLSv1.2", "ECDHE-ECDSA-AES128-GCM-SHA256")
    assert used(excluded=("TLS_AES_256_GCM_SHA384",))[0] == "TLSv1.2"
    assert used(excluded=(".*_WITH_.*",))[0] == "TLSv1.3"
    for choice in ({"excluded": (".*",)}, {"versions": ("TLSv1.3",), "included": (weak,)}):
        with pytest.raises(ConfigError, match="leave no cipher suite"):
            serving("server.p12", **choice)


def test_a_client_in_an_event_loop_follows_its_key_store(stores: Path, tmp_path: Path) -> None:
    """The clients of etcd and Kubernetes begin their connections with `wrap_bio`."""
    own = tmp_path / "own.pem"
    own.write_bytes((stores / "stranger.pem").read_bytes())
    client = context(stores, "trust.pem", str(own))
    first = client.wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_hostname="a").context
    own.write_bytes((stores / "client.pem").read_bytes())

    def renewed() -> ssl.SSLContext | None:
        found = client.wrap_bio(ssl.MemoryBIO(), ssl.MemoryBIO(), server_hostname="a").context
        return None if found is first else found

    expected = shake_hands(stores, context(stores, "trust.pem", "client.pem"))
    assert shake_hands(stores, wait_for("the new store", renewed)) == expected
