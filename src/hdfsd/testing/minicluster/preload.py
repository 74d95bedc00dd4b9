"""Adapter. Imports the daemons' code so that forked children share most of its memory (D13)."""

from __future__ import annotations

import gc
from collections.abc import Iterable
from importlib import import_module

from hdfsd.io.process.code_copy import run_from_copy
from hdfsd.io.security import gssapi

CODECS = ("encodings.idna", "encodings.latin_1", "encodings.utf_16_be")
"""The modules that each daemon would otherwise import on its own."""
SECURE_MODULES = ("hdfsd.io.security.tls_stores", "cryptography.x509")


def preload(modules: Iterable[str], *, secure: bool = False) -> None:
    """Imports the modules and exempts their objects from garbage collection, in a process that only
    forks daemons."""
    gc.disable()  # Imports leave little garbage, and looking for it takes a tenth of their time.
    for module in (*CODECS, *modules):
        import_module(module)
    if secure:
        for module in SECURE_MODULES:
            import_module(module)
        gssapi.default_realm()  # This loads the library.
    run_from_copy()
    gc.freeze()
    gc.enable()
