"""The errors that a cluster rarely raises; tests/system/fsspec has the ordinary ones."""

from __future__ import annotations

import errno

import pytest

from hdfsd.base import errors
from hdfsd.client.fs.os_errors import os_error


@pytest.mark.parametrize(
    ("error", "kind", "number"),
    [
        (errors.SafeModeFault("why"), OSError, errno.EROFS),
        (errors.LeaseExpired("why"), OSError, errno.ESTALE),
        (errors.NotBuilt("why"), OSError, errno.ENOTSUP),
        (errors.HostUnknown("why"), OSError, errno.EHOSTUNREACH),
        (errors.DeadlineExceeded("why"), TimeoutError, errno.ETIMEDOUT),
        (errors.OutcomeUnknown("why"), ConnectionResetError, errno.ECONNRESET),
        (errors.RemoteFault.of("org.example.Odd", "why\n\tat a.B(B.java:1)"), OSError, errno.EIO),
    ],
)
def test_an_error_keeps_its_message(error: errors.HdfsdError, kind: type, number: int) -> None:
    made = os_error(error, "/f")
    assert (type(made), made.errno, made.strerror, made.filename) == (kind, number, "why", "/f")


def test_the_words_of_a_path_do_not_decide() -> None:
    path = "/x already exists as a directory"
    made = os_error(errors.FileAlreadyExists(f"{path} for client 127.0.0.1 already exists"), path)
    assert type(made) is FileExistsError
