"""Adapter. The calls of MIT's libgssapi_krb5 that hdfsd needs, loaded at run time through cffi.

The library finds krb5.conf only through the environment, so a caller that wants another file wraps
its calls in `configured`.
"""

from __future__ import annotations

import math
import os
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager, suppress
from functools import cache
from typing import Any

from hdfsd.base import native
from hdfsd.base.errors import ConfigError, ConnectFailed, HdfsdError, KerberosFailed
from hdfsd.base.twins import restated_in
from hdfsd.protocol.security.kerberos.causes import Cause, cause_of, explained

LIBRARY = "libgssapi_krb5.so.2"
DECLARATIONS = """
typedef uint32_t u32;
typedef struct { size_t length; void *value; } buffer;
typedef struct { u32 length; void *elements; } oid;
typedef struct { size_t count; oid *elements; } oids;
typedef struct { const char *key; const char *value; } pair;
typedef struct { u32 count; pair *elements; } pairs;
typedef struct { size_t count; buffer *elements; } buffers;
extern oid *GSS_C_INQ_SSPI_SESSION_KEY;
extern oid *GSS_KRB5_NT_PRINCIPAL_NAME;
extern oid *GSS_C_NT_HOSTBASED_SERVICE;
u32 gss_import_name(u32 *, buffer *, oid *, void **);
u32 gss_display_name(u32 *, void *, buffer *, oid **);
u32 gss_acquire_cred_from(u32 *, void *, u32, void *, int, pairs *, void **, void *, u32 *);
u32 gss_inquire_cred(u32 *, void *, void **, u32 *, int *, void *);
u32 gss_init_sec_context(u32 *, void *, void **, void *, oid *, u32, u32, void *, buffer *, oid **,
                         buffer *, u32 *, u32 *);
u32 gss_accept_sec_context(u32 *, void **, void *, buffer *, void *, void **, oid **, buffer *,
                           u32 *, u32 *, void **);
u32 gss_wrap(u32 *, void *, int, u32, buffer *, int *, buffer *);
u32 gss_unwrap(u32 *, void *, buffer *, buffer *, int *, u32 *);
u32 gss_inquire_sec_context_by_oid(u32 *, void *, oid *, buffers **);
u32 gss_release_buffer_set(u32 *, buffers **);
u32 gss_display_status(u32 *, u32, int, oid *, u32 *, buffer *);
u32 gss_release_buffer(u32 *, buffer *);
u32 gss_release_name(u32 *, void **);
u32 gss_release_cred(u32 *, void **);
u32 gss_delete_sec_context(u32 *, void **, buffer *);
int krb5_init_context(void **);
int krb5_get_default_realm(void *, char **);
void krb5_free_default_realm(void *, char *);
void krb5_free_context(void *);
typedef struct { int magic; void *client; void *server; char rest[256]; } ticket;
int krb5_get_host_realm(void *, const char *, char ***);
int krb5_free_host_realm(void *, char **);
int krb5_parse_name(void *, const char *, void **);
void krb5_free_principal(void *, void *);
int krb5_cc_default(void *, void **);
int krb5_cc_resolve(void *, const char *, void **);
int krb5_cc_get_principal(void *, void *, void **);
int krb5_cc_remove_cred(void *, void *, int, ticket *);
int krb5_cc_close(void *, void *);
int krb5_cc_destroy(void *, void *);
int krb5_cc_initialize(void *, void *, void *);
int krb5_cc_copy_creds(void *, void *, void *);
typedef struct { int magic; unsigned int length; char *data; } text;
int krb5_cc_get_config(void *, void *, void *, const char *, text *);
void krb5_free_data_contents(void *, text *);
int krb5_unparse_name(void *, void *, char **);
void krb5_free_unparsed_name(void *, char *);
"""
KERBEROS_OID = bytes.fromhex("2a864886f712010202")
SPNEGO_OID = bytes.fromhex("2b0601050502")
NATIVE_KEY_TYPES = (KERBEROS_OID + b"\x04\x11", KERBEROS_OID + b"\x04\x12")
"""The identifiers of aes128-cts-hmac-sha1-96 and aes256-cts-hmac-sha1-96."""
INITIATE, ACCEPT = 1, 2
COMPLETE, CONTINUE_NEEDED = 0, 1
GSS_CODE, MECHANISM_CODE = 1, 2
REQUESTED_FLAGS = 2 | 4 | 8 | 16 | 32
"""Mutual authentication, detection of replays and of wrong order, privacy and integrity."""
IN_ANY_REALM = 0x40
"""KRB5_TC_MATCH_SRV_NAMEONLY"""
CONFIG_VARIABLE = "KRB5_CONFIG"
_FUNCTIONS_OF_FINALIZERS = (
    "gss_delete_sec_context",
    "krb5_init_context",
    "krb5_free_context",
    "krb5_cc_resolve",
    "krb5_cc_destroy",
)

_loading = threading.Lock()
_configuring = threading.Condition()
_blocks: list[tuple[int, str]] = []
"""The thread and the file of each running `configured` block. The last file is in effect."""
_for_good: list[str] = []
"""The file of a daemon, if `configure_for_good` was called."""


@cache
def _loaded() -> tuple[Any, Any]:
    """Returns the one copy of the library. `cache` alone would give each of several first callers a
    copy of its own, whose objects don't fit the others."""
    with _loading:
        return _load()


@cache
def _load() -> tuple[Any, Any]:
    import cffi  # Only secure mode needs it, and it takes long to load.

    ffi = cffi.FFI()
    ffi.cdef(DECLARATIONS)
    try:
        lib = ffi.dlopen(LIBRARY)
    except OSError:
        raise ConfigError(
            f"Kerberos needs MIT's {LIBRARY}: install the package libgssapi-krb5-2 (krb5-libs on"
            " Red Hat)"
        ) from None
    # The first use of a function or type takes a lock of cffi. A finalizer must not need that lock,
    # because the garbage collector may run it in the thread that holds the lock.
    for name in _FUNCTIONS_OF_FINALIZERS:
        getattr(lib, name)
    for name in ("void **", "u32 *"):
        ffi.typeof(name)
    return ffi, lib


def configure_for_good(krb5_conf: str) -> None:
    """Lets a daemon use one krb5.conf without changing the environment for each call."""
    os.environ[CONFIG_VARIABLE] = krb5_conf
    _for_good[:] = [krb5_conf]


@contextmanager
def configured(krb5_conf: str | None) -> Iterator[None]:
    """Lets the library read this krb5.conf. None keeps the choice of the environment. A block waits
    only for those of other threads that have another file."""
    if krb5_conf is None or _for_good == [krb5_conf] == [os.environ.get(CONFIG_VARIABLE)]:
        yield
        return
    block = threading.get_ident(), krb5_conf
    with _configuring:
        _configuring.wait_for(
            lambda: all(thread == block[0] or file == krb5_conf for thread, file in _blocks)
        )
        if not _blocks or _blocks[-1][1] != krb5_conf:
            os.putenv(CONFIG_VARIABLE, krb5_conf)
        _blocks.append(block)
    try:
        yield
    finally:
        with _configuring:
            del _blocks[~_blocks[::-1].index(block)]
            former = _blocks[-1][1] if _blocks else os.environ.get(CONFIG_VARIABLE)
            if former is None:
                os.unsetenv(CONFIG_VARIABLE)
            elif former != krb5_conf:
                os.putenv(CONFIG_VARIABLE, former)
            _configuring.notify_all()


@contextmanager
def _library_context() -> Iterator[Any]:
    """Yields a context of the library, or None if krb5.conf can't be read."""
    ffi, lib = _loaded()
    context = ffi.new("void **")
    if lib.krb5_init_context(context):
        yield None
        return
    try:
        yield context[0]
    finally:
        lib.krb5_free_context(context[0])


def default_realm() -> str:
    """Returns the default realm of krb5.conf, or "" if it has none."""
    ffi, lib = _loaded()
    realm = ffi.new("char **")
    with _library_context() as context:
        if context is None or lib.krb5_get_default_realm(context, realm):
            return ""
        text = str(ffi.string(realm[0]).decode())
        lib.krb5_free_default_realm(context, realm[0])
        return text


def realm_of(host: str) -> str:
    """Returns the realm that `[domain_realm]` of krb5.conf gives a host, or "" if it gives none."""
    ffi, lib = _loaded()
    realms = ffi.new("char ***")
    with _library_context() as context:
        if context is None or lib.krb5_get_host_realm(context, host.encode(), realms):
            return ""
        text = str(ffi.string(realms[0][0]).decode())
        lib.krb5_free_host_realm(context, realms[0])
        return text


def remove_ticket(cache_name: str | None, service: str) -> None:
    """Removes the ticket for one service from a cache, or from the default cache, if that is
    possible. The ticket with which others are requested stays."""
    ffi, lib = _loaded()
    cache, client, server = (ffi.new("void **") for _ in range(3))
    with _library_context() as context, ExitStack() as stack:
        if context is None or _open_cache(context, cache_name, cache):
            return
        stack.callback(lib.krb5_cc_close, context, cache[0])
        lib.krb5_cc_get_principal(context, cache[0], client)
        lib.krb5_parse_name(context, service.encode(), server)
        for name in (client, server):
            stack.callback(lib.krb5_free_principal, context, name[0])
        if client[0] and server[0]:
            wanted = ffi.new("ticket *", {"client": client[0], "server": server[0]})
            lib.krb5_cc_remove_cred(context, cache[0], IN_ANY_REALM, wanted)


def owner_and_renewal(cache_name: str | None) -> tuple[str | None, float]:
    """Returns the principal of a cache, or None if it is empty, and the wall-clock time from which
    the library renews its ticket with the client keytab."""
    ffi, lib = _loaded()
    cache, client = ffi.new("void **"), ffi.new("void **")
    name, time_s = ffi.new("char **"), ffi.new("text *")
    with _library_context() as context, ExitStack() as stack:
        if context is None or _open_cache(context, cache_name, cache):
            return None, 0
        stack.callback(lib.krb5_cc_close, context, cache[0])
        if lib.krb5_cc_get_principal(context, cache[0], client):
            return None, 0
        stack.callback(lib.krb5_free_principal, context, client[0])
        if lib.krb5_unparse_name(context, client[0], name):
            return None, 0
        stack.callback(lib.krb5_free_unparsed_name, context, name[0])
        owner = ffi.string(name[0]).decode(errors="replace")
        if lib.krb5_cc_get_config(context, cache[0], ffi.NULL, b"refresh_time", time_s):
            return owner, math.inf
        stack.callback(lib.krb5_free_data_contents, context, time_s)
        digits = ffi.buffer(time_s.data, time_s.length)[:]
        return owner, int(digits) if digits.isdigit() else math.inf


def _open_cache(context: Any, name: str | None, cache: Any) -> int:
    """Opens a cache, or the default one. Returns the library's error code."""
    lib = _loaded()[1]
    if name is None:
        return int(lib.krb5_cc_default(context, cache))
    return int(lib.krb5_cc_resolve(context, os.fsencode(name), cache))


def copy_cache(source: str, target: str) -> None:
    """Fills a new cache with the tickets of another. If that fails, its first use raises."""
    ffi, lib = _loaded()
    old, new, client = (ffi.new("void **") for _ in range(3))
    with _library_context() as context, ExitStack() as stack:
        for name, opened in ((source, old), (target, new)):
            if context is None or lib.krb5_cc_resolve(context, name.encode(), opened):
                return
            stack.callback(lib.krb5_cc_close, context, opened[0])
        if not lib.krb5_cc_get_principal(context, old[0], client):
            stack.callback(lib.krb5_free_principal, context, client[0])
            lib.krb5_cc_initialize(context, new[0], client[0])
            lib.krb5_cc_copy_creds(context, old[0], new[0])


def destroy_cache(name: str) -> None:
    ffi, lib = _loaded()
    cache = ffi.new("void **")
    with _library_context() as context:
        if context is not None and not lib.krb5_cc_resolve(context, name.encode(), cache):
            lib.krb5_cc_destroy(context, cache[0])


class Credentials:
    """Tickets or keys. Acquiring them from a client keytab may wait for the KDC."""

    def __init__(
        self,
        usage: int,
        principal: str | None,
        store: Mapping[str, str],
        action: str,
        *,
        with_spnego: bool = True,
    ) -> None:
        """`store` has MIT's keys `ccache`, `client_keytab` or `keytab`. Without a principal, a
        client is the owner of the cache, and a server accepts all keys of its keytab. `action`
        begins the text of an error. `with_spnego` lets the credentials serve HTTP too, but the
        library then sends a refused login twice."""
        ffi, lib = _loaded()
        name = None if principal is None else _name(principal, action)
        texts = [ffi.new("char[]", os.fsencode(text)) for item in store.items() for text in item]
        elements = ffi.new("pair[]", list(zip(texts[::2], texts[1::2])))
        pairs = ffi.new("pairs *", (len(store), elements)) if store else ffi.NULL
        self.handle, null = _handle(lib.gss_release_cred), ffi.NULL
        wanted = null if name is None else name[0]
        oid_bytes = ffi.new("char[]", KERBEROS_OID)
        kerberos = ffi.new("oid *", (len(KERBEROS_OID), oid_bytes))
        _call(
            action,
            lib.gss_acquire_cred_from,
            wanted,
            0,
            null if with_spnego else ffi.new("oids *", (1, kerberos)),
            usage,
            pairs,
            self.handle,
            null,
            null,
        )
        self._action = action

    def principal(self) -> str:
        ffi, lib = _loaded()
        name, null = _handle(lib.gss_release_name), ffi.NULL
        _call(self._action, lib.gss_inquire_cred, self.handle[0], name, null, null, null)
        return _text_of(name, self._action)

    def lifetime_s(self) -> int:
        """Returns the time until the ticket-granting ticket expires."""
        ffi, lib = _loaded()
        left, null = ffi.new("u32 *"), ffi.NULL
        _call(self._action, lib.gss_inquire_cred, self.handle[0], null, left, null, null)
        return int(left[0])


class Context:
    """One end of a security context (ports.login.KerberosContext)."""

    def __init__(
        self,
        credentials: Credentials,
        action: str,
        *,
        service: str | None = None,
        spnego: bool = False,
        krb5_conf: str | None = None,
        of_any_number: Callable[[], AbstractContextManager[Credentials]] | None = None,
    ) -> None:
        """Creates the client's end for a `service`, and otherwise the server's end, which accepts
        SPNEGO and bare Kerberos tokens. The client's first step may wait for the KDC. If a
        server's keytab lacks the key version that a ticket names, the server tries again with the
        credentials from `of_any_number`, which ignore versions."""
        ffi, _ = self._ffi, self._lib = _loaded()
        self.is_complete = False
        self.peer = ""
        self.service = service or ""
        self.made_s = time.monotonic()
        self.lifetime_s = 0
        """The time from a client's first step until its ticket expires."""
        self._credentials = credentials
        self._of_any_number = of_any_number
        self._action = action
        self._krb5_conf = krb5_conf
        self._service = None if service is None else _name(service, action)
        oid = SPNEGO_OID if spnego else KERBEROS_OID
        self._mechanism_bytes = ffi.new("char[]", oid)  # A pointer does not keep its memory alive.
        self._mechanism = ffi.new("oid *", (len(oid), self._mechanism_bytes))
        self._handle = _context_handle()
        # Every message uses these, so they are allocated once.
        self._minor, self._encrypted = ffi.new("u32 *"), ffi.new("int *")
        self._in, self._out = ffi.new("buffer *"), ffi.new("buffer *")

    def step(self, token: bytes) -> bytes:
        try:
            return self._step(token, self._credentials)
        except KerberosFailed as error:
            if self._of_any_number is None or cause_of(error.message) is not Cause.OUTDATED_KEY:
                raise
            self._handle = _context_handle()
            with suppress(KerberosFailed, OSError), self._of_any_number() as keys:
                return self._step(token, keys)
            raise

    def _step(self, token: bytes, own: Credentials) -> bytes:
        lib, null, credentials = self._lib, self._ffi.NULL, own.handle[0]
        minor, handle, given, out = self._minor, self._handle, self._in, self._out
        client, left = _handle(lib.gss_release_name), self._ffi.new("u32 *")
        with configured(self._krb5_conf), self._ffi.from_buffer(token) as view:
            given.length, given.value = len(token), view
            if self._service is None:
                major = lib.gss_accept_sec_context(
                    minor, handle, credentials, given, null, client, null, out, null, null, null
                )
            else:
                request = (self._service[0], self._mechanism, REQUESTED_FLAGS, 0, null)
                major = lib.gss_init_sec_context(
                    minor, credentials, handle, *request, given, null, out, null, left
                )
                self.lifetime_s = self.lifetime_s or int(left[0])
        answer = self._answer(major, COMPLETE if major != CONTINUE_NEEDED else major)
        self.is_complete = major == COMPLETE
        if self.is_complete and self._service is None:
            self.peer = _text_of(client, self._action)
        return answer

    def wrap(self, data: bytes, *, encrypt: bool) -> bytes:
        view = self._ffi.from_buffer(data)
        self._in.length, self._in.value = len(data), view
        return self._answer(
            self._lib.gss_wrap(
                self._minor, self._handle[0], encrypt, 0, self._in, self._encrypted, self._out
            )
        )

    @restated_in("rpc::privacy::peek")
    def unwrap(self, token: bytes) -> tuple[bytes, bool]:
        view = self._ffi.from_buffer(bytearray(token))  # The library rearranges its input.
        self._in.length, self._in.value = len(token), view
        major = self._lib.gss_unwrap(
            self._minor, self._handle[0], self._in, self._out, self._encrypted, self._ffi.NULL
        )
        return self._answer(major), bool(self._encrypted[0])

    def native_privacy(self, sent: bytes, received: bytes) -> native.extension.Privacy | None:
        ffi, lib = self._ffi, self._lib
        found = ffi.new("buffers **")
        if not native.AVAILABLE or lib.gss_inquire_sec_context_by_oid(
            self._minor, self._handle[0], lib.GSS_C_INQ_SSPI_SESSION_KEY, found
        ):
            return None
        parts = found[0].elements[0 : found[0].count]
        values = [ffi.buffer(part.value, part.length)[:] for part in parts]
        lib.gss_release_buffer_set(self._minor, found)
        match values:
            case [key, key_type] if key_type in NATIVE_KEY_TYPES:
                return native.extension.Privacy.after(sent, received, key, os.urandom(len(key)))
        return None

    @restated_in("rpc::privacy::peek")
    def _answer(self, major: int, expected: int = COMPLETE) -> bytes:
        """Returns the output of a call. Every other status is an error, including those that only
        report a repeated or missing message."""
        error = None if major == expected else _error(self._action, major, self._minor[0])
        if error is not None and self.is_complete and cause_of(str(error)) is Cause.OUTDATED_KEY:
            error = KerberosFailed("A message was altered")  # The library uses the same words.
        answer = _take(self._out, self._minor)
        if error is not None:
            raise error
        return answer


def _handle(release: Any) -> Any:
    """Returns the place for an object of the library, which is released with the place."""
    ffi = _loaded()[0]
    return ffi.gc(ffi.new("void **"), lambda place: release(ffi.new("u32 *"), place))


def _context_handle() -> Any:
    ffi, lib = _loaded()
    return _handle(lambda minor, handle: lib.gss_delete_sec_context(minor, handle, ffi.NULL))


def _name(principal: str, action: str) -> Any:
    """Imports a principal. For a server, `SERVICE/*` stands for that service on every host."""
    ffi, lib = _loaded()
    service = principal.removesuffix("/*")
    kind = lib.GSS_KRB5_NT_PRINCIPAL_NAME
    if service != principal:
        kind = lib.GSS_C_NT_HOSTBASED_SERVICE
    text, name = ffi.from_buffer(service.encode()), _handle(lib.gss_release_name)
    given = ffi.new("buffer *", (len(text), text))
    _call(action, lib.gss_import_name, given, kind, name)
    return name


def _text_of(name: Any, action: str) -> str:
    ffi, lib = _loaded()
    out = ffi.new("buffer *")
    _call(action, lib.gss_display_name, name[0], out, ffi.NULL)
    try:
        return _take(out, ffi.new("u32 *")).decode()
    except UnicodeDecodeError:
        raise KerberosFailed(f"{action}: the principal is not UTF-8") from None


def _take(out: Any, minor: Any) -> bytes:
    """Returns a copy of a buffer that the library has filled, and releases the buffer."""
    ffi, lib = _loaded()
    data: bytes = ffi.buffer(out.value, out.length)[:] if out.length else b""
    lib.gss_release_buffer(minor, out)
    return data


def _call(action: str, function: Any, *arguments: Any) -> None:
    minor = _loaded()[0].new("u32 *")
    if (major := function(minor, *arguments)) != COMPLETE:
        raise _error(action, major, minor[0])


def _error(action: str, major: int, minor: int) -> HdfsdError:
    ffi, lib = _loaded()
    status, out = ffi.new("u32 *"), ffi.new("buffer *")
    message = ""
    for code, kind in ((minor, MECHANISM_CODE), (major, GSS_CODE)):
        if code and message in ("", "Success", "Unknown error"):
            lib.gss_display_status(status, code, kind, ffi.NULL, ffi.new("u32 *"), out)
            message = _take(out, status).decode(errors="replace").rstrip("\0")
    kind_of_error = ConnectFailed if cause_of(message) is Cause.NO_KDC else KerberosFailed
    return kind_of_error(explained(action, message))
