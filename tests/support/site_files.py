"""Typical and unusual site files, with the values that Hadoop reads from them.

tests/unit reads them with hdfsd, tests/interop with Hadoop's own Configuration.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from xml.sax.saxutils import escape

XINCLUDE = 'xmlns:xi="http://www.w3.org/2001/XInclude"'


def row(key: str, value: str, more: str = "") -> str:
    return f"<property><name>{key}</name><value>{escape(value)}</value>{more}</property>"


def site(*rows: str, encoding: str = "", attributes: str = "") -> str:
    declaration = f'<?xml version="1.0" encoding="{encoding}"?>\n' if encoding else ""
    return f"{declaration}<configuration {attributes}>\n{''.join(rows)}\n</configuration>\n"


def including(href: str, fallback: str = "") -> str:
    return f'<xi:include href="{href}">{fallback}</xi:include>'


BESIDE = {
    "part.xml": site(row("k", "part"), row("part", "1")),
    "bare.xml": row("bare", "1"),
    "sub/other.xml": site(row("other", "1"), including("part.xml"), attributes=XINCLUDE),
}
"""Other files in the configuration directory."""


def saved(text: str, encoding: str) -> bytes:
    return text.encode(encoding)


Values = Mapping[str, str | None]
SITE_FILES: Mapping[str, tuple[str | bytes, Values]] = {
    "UTF-16": (saved(site(row("k", "é"), encoding="UTF-16"), "utf-16"), {"k": "é"}),
    "UTF-16 without a mark": (
        saved(site(row("k", "é"), encoding="UTF-16"), "utf-16-be"),
        {"k": "é"},
    ),
    "UTF-32": (saved(site(row("k", "é"), encoding="UTF-32"), "utf-32"), {"k": "é"}),
    "UTF-8 with a mark": (saved(site(row("k", "é")), "utf-8-sig"), {"k": "é"}),
    "windows-1252": (
        saved(site(row("k", "/données/€"), encoding="windows-1252"), "cp1252"),
        {"k": "/données/€"},
    ),
    "GBK": (saved(site(row("k", "/数据"), encoding="GBK"), "gbk"), {"k": "/数据"}),
    "GB2312": (saved(site(row("k", "/数据"), encoding="GB2312"), "gb2312"), {"k": "/数据"}),
    "Shift_JIS": (
        saved(site(row("k", "/データ"), encoding="Shift_JIS"), "shift_jis"),
        {"k": "/データ"},
    ),
    "includes": (
        site(row("k", "1"), including("part.xml"), including("bare.xml"), attributes=XINCLUDE),
        {"k": "part", "part": "1", "bare": "1"},
    ),
    "an include of an include": (
        site(including("sub/other.xml"), attributes=XINCLUDE),
        {"other": "1", "part": "1"},
    ),
    "fallbacks": (
        site(
            including("none.xml", f"<xi:fallback>{row('a', '1')}</xi:fallback>"),
            including("part.xml", f"<xi:fallback>{row('b', '1')}</xi:fallback>"),
            including("none.xml", "<xi:fallback/>"),
            row("c", "1"),
            attributes=XINCLUDE,
        ),
        {"a": "1", "b": None, "part": "1", "c": "1"},
    ),
    "empty elements": (
        site(
            "<property/><property></property><property><name>a</name></property>",
            "<property><name/><value/></property>",
            row("dfs.replication", ""),
            row("b", " "),
        ),
        {"a": None, "dfs.replication": "3", "b": ""},
    ),
    "final without a value": (
        site(
            row("dfs.replication", "", "<final>true</final>"),
            row("dfs.replication", "2"),
            row("a", "1"),
            "<property><name>a</name><final>true</final></property>",
            row("a", "2"),
        ),
        {"dfs.replication": "3", "a": "1"},
    ),
    "a default namespace": (
        site(row("k", "1"), attributes='xmlns="http://example.org/hadoop"'),
        {"k": "1"},
    ),
    "a prefix": (
        '<c:configuration xmlns:c="x"><c:property><c:name>k</c:name><c:value>1</c:value>'
        "</c:property></c:configuration>",
        {"k": "1"},
    ),
    "another top element": (f"<conf>{row('k', '1')}</conf>", {"k": "1"}),
    "attributes": (
        '<configuration><property name="a" value="1" final="true"/><property name="a" value="2"/>'
        "</configuration>",
        {"a": "1"},
    ),
    "entities, comments and CDATA": (
        '<!DOCTYPE configuration [<!ENTITY root "/data">]><configuration><property><name>k</name>'
        "<value>&root;<!-- no --><![CDATA[/a&b]]></value></property></configuration>",
        {"k": "/data/a&b"},
    ),
    "blanks and line breaks": (site(row(" \n k \n", " \r\n v \n")), {"k": "v"}),
    "former names": (
        site(row("dfs.namenode.name.dir", "/a"), row("dfs.name.dir", "/b"), row("io.x", "${k}")),
        {"dfs.namenode.name.dir": "/b", "dfs.name.dir": "/b", "dfs.namenode.edits.dir": "/b"},
    ),
    "properties of Java": (
        site(
            row("a", "${user.home}${file.separator}x${path.separator}${java.io.tmpdir}"),
            row("b", "${user.dir}"),
            row("c", "${os.name} ${os.arch} ${os.version}"),
            row("d", "hadoop-${user.name}"),
            row("e", "a${line.separator}b"),
            row("hadoop.tmp.dir", "${user.home}/hdfs"),
        ),
        {},
    ),
    "the environment": (
        site(
            row("a", "${env.HOME}"),
            row("b", "${env.HDFSD_NONE:-${user.name}}"),
            row("c", "${env.HDFSD_NONE-x}"),
            row("d", "${env.HDFSD_NONE} ${env.} ${env.HDFSD_NONE:-a b} ${none}"),
            row("e", "${env.key}"),
            row("env.key", "v"),
        ),
        {"c": "x", "d": "${env.HDFSD_NONE} ${env.} ${env.HDFSD_NONE:-a b} ${none}", "e": "v"},
    ),
}
"""Description of the special case → content of hdfs-site.xml, and some of its values."""

TOLERATED: Mapping[str, tuple[bytes, Values]] = {
    "UTF-16 that is declared as UTF-8": (
        saved(site(row("k", "é"), encoding="UTF-8"), "utf-16"),
        {"k": "é"},
    ),
    "UTF-8 with a mark that is declared as windows-1252": (
        saved(site(row("k", "é"), encoding="windows-1252"), "utf-8-sig"),
        {"k": "é"},
    ),
    "an include beside the file that has it": (
        saved(site(including("sub/near.xml"), attributes=XINCLUDE), "utf-8"),
        {"nearest": "1"},
    ),
}
"""Files that Hadoop refuses or misreads, although their meaning is clear."""
BESIDE_TOLERATED = {
    "sub/near.xml": site(including("nearest.xml"), attributes=XINCLUDE),
    "sub/nearest.xml": site(row("nearest", "1")),
}

LISTS = ("a, b ,,c", "a\nb", "\n a,\n b,\n", "a b", ",a,", " ", "a,a,b", "a\r\n, b")
ADDRESSES = (
    *("hdfs://h:8020", "hdfs://h:8020/", "hdfs://h:8020/x?y", "http://h:1", "HDFS://H:1", "h:1"),
    *("h", "hdfs://h/", "1.2.3.4:5", "hdfs://u@h:1", "h:", "h:1/", "h : 1", "h:x", ":1"),
    *("h:1,i:2", "h:70000", "//h:1", "h:01", "https://h.:9871", "${h}:1"),
)


def write_site(directory: Path, content: str | bytes) -> Path:
    """Creates a configuration directory with this hdfs-site.xml."""
    for name, text in (BESIDE | BESIDE_TOLERATED).items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(text)
    data = content if isinstance(content, bytes) else content.encode()
    (directory / "hdfs-site.xml").write_bytes(data)
    return directory
