"""The fields of audit lines. tests/interop compares whole lines with Hadoop's."""

from __future__ import annotations

import pytest

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.audit import AuditSettings
from hdfsd.namenode.calls.audit_lines import FIELD_CHARS_MAX, caller_fields, escaped, line_end
from hdfsd.protocol.rpc.connection import Caller
from hdfsd.protocol.wire.messages import rpc_header

CONTEXT = "hadoop.caller.context."
ON = {CONTEXT + "enabled": "true"}
PORT = {"dfs.namenode.audit.log.with.remote.port": "true"}


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("/a b/[c]~\x7f", "/a b/[c]~\x7f"),
        ('"\\\b\t\n\f\r', r"\"\\\b\t\n\f\r"),
        ("/a\n", r"/a\n"),
        ("\0\x1bä\u2028😀", r"\u0000\u001B\u00E4\u2028\uD83D\uDE00"),
    ],
)
def test_paths_are_escaped_as_java_strings(text: str, shown: str) -> None:
    assert escaped(text) == shown


def test_long_texts_are_cut() -> None:
    longest = "a" * FIELD_CHARS_MAX
    assert (escaped(longest), escaped(longest + "b")) == (longest, longest + "...")
    assert caller_fields(Caller(longest * 2, None, "::1")).startswith(
        f"ugi={longest[:1024]}... (auth:"
    )


def test_names_keep_their_letters_but_cant_claim_a_proxy() -> None:
    assert caller_fields(Caller("DOM\\müller\t\ud800", "a (auth:X)", "10.0.0.1")) == (
        "ugi=DOM\\müller\\u0009\\uD800 (auth:PROXY) via a \\u0028auth:X) (auth:SIMPLE)"
        "\tip=/10.0.0.1"
    )


@pytest.mark.parametrize(
    ("keys", "end"),
    [
        ({}, "\tproto=rpc\n"),
        (PORT, "\tproto=rpc\n"),
        ({"dfs.namenode.audit.log.token.tracking.id": "true"}, "\ttrackingId=null\tproto=rpc\n"),
        (ON, "\tproto=rpc\tcallerContext=job:sig\n"),
        (ON | {CONTEXT + "max.size": "2"}, "\tproto=rpc\tcallerContext=jo:sig\n"),
        (ON | {CONTEXT + "signature.max.size": "2"}, "\tproto=rpc\tcallerContext=job\n"),
        (
            ON | PORT | {CONTEXT + "separator": "$"},
            "\tproto=rpc\tcallerContext=job$clientPort:4711:sig\n",
        ),
    ],
)
def test_settings_decide_the_end_of_a_line(keys: dict[str, str], end: str) -> None:
    settings = AuditSettings.from_configuration(Configuration.parse([], keys))
    context = rpc_header.RPCCallerContextProto(context="job", signature=b"sig")
    assert line_end(settings, "rpc", 4711, context.SerializeToString()) == end
