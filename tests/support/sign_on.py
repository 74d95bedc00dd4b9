"""A provider of single sign-on for tests: its certificate, and tokens with the claims of Knox."""

from __future__ import annotations

import base64
import datetime
import functools
import hmac
import json
import time
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import padding, rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

PREFIX = "hadoop.http.authentication."
PROVIDER_URL = "https://knox.invalid/gateway/knoxsso/api/v1/websso"
"""No test follows a redirect to this URL."""
HANDLER = "org.apache.hadoop.security.authentication.server.JWTRedirectAuthenticationHandler"


@functools.cache
def key_of(owner: str) -> rsa.RSAPrivateKey:
    return rsa.generate_private_key(65537, 2048)


def public_pem() -> bytes:
    return key_of("knox").public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)


def sign_on_keys() -> dict[str, str]:
    """Returns the settings that Ambari writes for Knox."""
    name, now = x509.Name.from_rfc4514_string("CN=knox"), datetime.datetime.now(datetime.UTC)
    builder = x509.CertificateBuilder(name, name, key_of("knox").public_key(), 1, now, now)
    certificate = builder.sign(key_of("knox"), hashes.SHA256()).public_bytes(Encoding.DER)
    return {
        f"{PREFIX}type": HANDLER,
        f"{PREFIX}authentication.provider.url": PROVIDER_URL,
        f"{PREFIX}public.key.pem": base64.encodebytes(certificate).decode().strip(),
        f"{PREFIX}expected.jwt.audiences": "hdfs,yarn",
    }


def token(algorithm: str = "RS256", signer: str = "knox", **changes: Any) -> str:
    """Returns a token of alice, made without the library that verifies it. A claim that is changed
    to None is left out."""
    claims = {"sub": "alice", "iss": "KNOXSSO", "aud": "hdfs", "exp": int(time.time()) + 3600}
    claims = {name: value for name, value in (claims | changes).items() if value is not None}
    signed = ".".join(_text(json.dumps(part).encode()) for part in ({"alg": algorithm}, claims))
    if algorithm == "none":
        signature = b""
    elif algorithm == "HS256":
        signature = hmac.digest(public_pem(), signed.encode(), "sha256")
    else:
        digest = {"RS256": hashes.SHA256(), "RS512": hashes.SHA512()}[algorithm]
        signature = key_of(signer).sign(signed.encode(), padding.PKCS1v15(), digest)
    return f"{signed}.{_text(signature)}"


def bad_tokens() -> dict[str, str]:
    """Returns tokens that must never log in, by what is wrong with them."""
    head, claims, signature = token().split(".")
    return {
        "unsigned": token("none"),
        "signature removed": f"{head}.{claims}.",
        "signed with the public key": token("HS256"),
        "signed by another": token(signer="other"),
        "claims replaced": f"{head}.{token(sub='hdfs').split('.')[1]}.{signature}",
        "expired": token(exp=int(time.time()) - 1),
        "for another audience": token(aud="hive"),
        "for no audience": token(aud=None),
        "no token": "nonsense",
    }


def _text(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")
