"""Data. Java's options with their effects, which tests/interop/test_java_options.py confirms."""

from __future__ import annotations

FILES = {
    "arguments": (
        '# -Dt.comment=1\n-Dt.a="x y" -Dt.b=\'it"s\'\n-Dt.c="tab\\t\\\\"  # rest\n'
        '-Dt.d="one \\\n   line" -Dt.e=back\\slash -Dt.lost=1#\n-Dt.f="#"\n'
    ),
    "options": "-Dt.a='p q'\n-Dt.b=#",
}
OF_THE_JVM: list[tuple[dict[str, str], dict[str, str]]] = [
    (
        {"JAVA_TOOL_OPTIONS": "-Dt.a='x y' \"-Dt.b=it's\"\t-Dt.c=a\\b -Dt.d -Dt.e=a'b'\"c\""},
        {"t.a": "x y", "t.b": "it's", "t.c": "a\\b", "t.d": "", "t.e": "abc"},
    ),
    (
        {
            "JAVA_TOOL_OPTIONS": "-Dt.a=1 -Dt.b=1 -Dt.c=1 -Dt.d=1",
            "JDK_JAVA_OPTIONS": "-Dt.b='2 2' -Dt.c=2 -Dt.d=2",
            "HADOOP_OPTS": "-Dt.c=3 -Dt.d=3",
            "_JAVA_OPTIONS": "-Dt.d='4 4'",
        },
        {"t.a": "1", "t.b": "2 2", "t.c": "3", "t.d": "4 4"},
    ),
    (
        {"HADOOP_OPTS": "-Dt.a=0 @arguments -Dt.b=last"},
        {
            "t.a": "x y",
            "t.b": "last",
            "t.c": "tab\t\\",
            "t.d": "one line",
            "t.e": "back\\slash",
            "t.f": "#",
        },
    ),
    ({"JAVA_TOOL_OPTIONS": "-XX:VMOptionsFile=options"}, {"t.a": "p q", "t.b": "#"}),
]
"""Variables, and the properties that they set if FILES are in the working directory."""

_MISSING = "-Djavax.net.ssl.trustStore=/no/such/store"
TRUSTED_WITHOUT_STORE = {
    _MISSING: 1,
    f"{_MISSING} -Djavax.net.ssl.trustStorePassword=changeit": 1,
    f"{_MISSING} -Djavax.net.ssl.trustStoreType=jks": 1,
    f"{_MISSING} -Djavax.net.ssl.trustStorePassword=other": None,
    f"{_MISSING} -Djavax.net.ssl.trustStoreType=PKCS11": None,
    f"{_MISSING} -Djavax.net.ssl.trustStoreProvider=other": None,
    "-Djavax.net.ssl.trustStore=/": 1,
    "-Djavax.net.ssl.trustStore=NONE": 0,
}
"""Options with 1 if the default authorities are trusted, 0 if none is, and None if Java fails."""
