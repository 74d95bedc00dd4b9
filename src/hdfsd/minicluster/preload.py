"""Adapter. Imports the daemons' code so that forked children share most of its memory (D13)."""

from __future__ import annotations

import gc
import os
from collections.abc import Iterable
from importlib import import_module

CODECS = ("encodings.idna", "encodings.latin_1", "encodings.utf_16_be")
"""The modules that each daemon would otherwise import on its own."""
CERTIFICATES = "SSL_CERT_FILE"


def preload(modules: Iterable[str]) -> None:
    """Imports the modules and exempts their objects from garbage collection, in a process that only
    forks daemons."""
    gc.disable()  # Imports leave little garbage, and looking for it takes a tenth of their time.
    _import_aiohttp()
    for module in (*CODECS, *modules):
        import_module(module)
    gc.freeze()
    gc.enable()


def _import_aiohttp() -> None:
    """Imports aiohttp without the system's certificates. It would parse them twice for default TLS
    contexts, which the daemons never use."""
    before = os.environ.get(CERTIFICATES)
    os.environ[CERTIFICATES] = os.devnull
    try:
        import_module("aiohttp")
    finally:
        del os.environ[CERTIFICATES]
        os.environ.update({} if before is None else {CERTIFICATES: before})
