"""Core. The usual reasons why an authentication fails, each with its cure.

A cause is recognised by the words of MIT's Kerberos library, of OpenSSL, of Hadoop or of hdfsd.
"""

from __future__ import annotations

import re
from enum import Enum


class Cause(Enum):
    """A cause with the words that show it, its description and its cure. The first match counts."""

    EXPIRED_TICKET = (
        "Ticket expired|credential has expired|context has expired",
        "the Kerberos ticket has expired",
        "run kinit again",
    )
    NO_TICKET = (
        "No Kerberos credentials available|No credentials cache found",
        "there is no Kerberos ticket",
        "run kinit, or set KRB5CCNAME to the cache that has one",
    )
    CLOCK_SKEW = (
        "Clock skew too great|Ticket not yet valid",
        "the clocks of the client, the server and the KDC differ too much",
        "synchronise them with NTP",
    )
    UNKNOWN_PRINCIPAL = (
        "not found in Kerberos database",
        "the KDC does not know the principal",
        "check its spelling, host name and realm, or create it with kadmin",
    )
    OUTDATED_KEY = (
        r"kvno \d+ (not found|in keytab)|Preauthentication failed|Password incorrect"
        "|cannot decrypt ticket|Decrypt integrity check failed|version of key is not available",
        "the key version in the keytab differs from the KDC's or the ticket's",
        "export the keytab again, and let clients run kinit again",
    )
    UNREADABLE_KEYTAB = (
        "keytab can't be read",
        "the keytab can't be read",
        "check its path, owner and mode",
    )
    OTHER_HOST = (
        "host name differs from the principal's",
        "the host name differs from the principal's",
        "correct DNS or the address, or use a principal for this host name",
    )
    NOT_IN_KEYTAB = (
        "no suitable keys|No key table entry|not found in keytab|keytab has no key",
        "the keytab has no key for the principal",
        "correct the principal, or export its keys with kadmin's ktadd",
    )
    NO_KDC = (
        "Cannot contact any KDC|Cannot find KDC|Cannot resolve network address",
        "the KDC can't be reached",
        "check krb5.conf and the network",
    )
    NO_REALM = (
        "does not specify default realm",
        "krb5.conf is missing or has no default realm",
        "set KRB5_CONFIG or hdfsd.kerberos.krb5.conf to the right file",
    )
    NO_COMMON_PROTECTION = (
        "No common protection layer",
        "the client and the server have no common protection level",
        "give hadoop.rpc.protection a common value",
    )
    ONLY_KERBEROS = (
        "SIMPLE authentication is not enabled",
        "the cluster needs Kerberos",
        "set hadoop.security.authentication=kerberos as in the cluster's site files, and run kinit",
    )
    CERTIFICATE_OF_OTHER_HOST = (
        "(Hostname|IP address) mismatch",
        "the server's certificate is for another host name",
        "use a name of the certificate in the address, or issue one for this name",
    )
    EXPIRED_CERTIFICATE = (
        "certificate has expired|certificate is not yet valid",
        "the server's certificate is not valid at this time",
        "renew it, or correct the clock",
    )
    UNTRUSTED_CERTIFICATE = (
        "certificate verify failed",
        "the server's certificate is not trusted",
        "add its authority to the store of ssl.client.truststore.location in ssl-client.xml",
    )
    OTHER = (
        "",
        "Kerberos failed",
        "see the daemon's log, and repeat the command with KRB5_TRACE=/dev/stderr",
    )

    def __init__(self, words: str, description: str, cure: str) -> None:
        self.words = re.compile(words)
        self.description = description
        self.cure = cure

    def told(self, action: str, detail: str) -> str:
        """Returns the text for the user. `action` says what failed, such as "can't log in"."""
        advice = "" if self is Cause.OTHER else f": {self.cure}"
        return f"{action}: {self.description}{advice} ({detail})"


def cause_of(message: str) -> Cause:
    """Returns the first cause whose words the message contains."""
    return next(cause for cause in Cause if cause.words.search(message))


def explained(action: str, message: str) -> str:
    """Returns the text for the user, which ends with a library's message."""
    return cause_of(message).told(action, message)
