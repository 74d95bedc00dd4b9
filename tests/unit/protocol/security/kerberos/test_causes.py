"""The causes that the libraries' messages stand for."""

from __future__ import annotations

import pytest

from hdfsd.protocol.security.kerberos.causes import Cause, cause_of, explained

MESSAGES = {
    "Ticket expired": Cause.EXPIRED_TICKET,
    "No Kerberos credentials available (default cache: FILE:/tmp/krb5cc_0)": Cause.NO_TICKET,
    "Clock skew too great in KDC reply": Cause.CLOCK_SKEW,
    "Server HTTP/a@R not found in Kerberos database": Cause.UNKNOWN_PRINCIPAL,
    "Request ticket server nn/a@R kvno 3 not found in keytab": Cause.OUTDATED_KEY,
    "Request ticket server nn/a@R not found in keytab (ticket kvno 3)": Cause.NOT_IN_KEYTAB,
    "Cannot find key for dn/a@R kvno 2 in keytab": Cause.OUTDATED_KEY,
    "Cannot contact any KDC for realm 'R'": Cause.NO_KDC,
    "Configuration file does not specify default realm": Cause.NO_REALM,
    "certificate verify failed: unable to get local issuer": Cause.UNTRUSTED_CERTIFICATE,
    "certificate verify failed: certificate has expired": Cause.EXPIRED_CERTIFICATE,
    "certificate verify failed: IP address mismatch": Cause.CERTIFICATE_OF_OTHER_HOST,
    "Request is a replay": Cause.OTHER,
}


@pytest.mark.parametrize("message", MESSAGES)
def test_a_message_keeps_its_cause_when_it_is_explained(message: str) -> None:
    cause, text = MESSAGES[message], explained("can't log in", message)
    assert cause_of(message) is cause_of(text) is cause
    assert text.startswith(f"can't log in: {cause.description}")
    assert text.endswith(f"({message})")
