"""Hadoop's offline viewers read our images (oiv) and edits (oev) and produce the same XML."""

from __future__ import annotations

import gzip
from pathlib import Path

import pytest

from hdfsd.base.config.settings.namespace import Limits
from hdfsd.journal.editlog import codec, segment
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import DEFAULT_CODEC, NO_CODEC
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from tests.interop.hadoop import GOLDEN
from tests.interop.java_shell import JavaShell

pytestmark = pytest.mark.interop

IMAGES = ("fsimage_new", "fsimage_plain", "fsimage_compressed")


def golden_xml(name: str) -> str:
    return gzip.decompress((GOLDEN / f"{name}.xml.gz").read_bytes()).decode()


@pytest.mark.parametrize("codec_class", [NO_CODEC, DEFAULT_CODEC])
@pytest.mark.parametrize("name", IMAGES)
def test_an_image_loaded_and_saved_is_the_same_to_hadoop(
    offline_shell: JavaShell, tmp_path: Path, name: str, codec_class: str
) -> None:
    namespace = Namespace(Limits(), Permission("nobody", "nogroup", 0), 0)
    header = load((GOLDEN / name).read_bytes(), namespace, name)
    ours = tmp_path / "fsimage"
    ours.write_bytes(b"".join(save(namespace, header, codec_class)))
    assert offline_shell.xml_of("oiv", ours) == golden_xml(name)


def test_hadoop_reads_every_op_that_we_encode(offline_shell: JavaShell, tmp_path: Path) -> None:
    golden = (GOLDEN / "all-opcodes.edits").read_bytes()
    ours = tmp_path / "edits"
    ours.write_bytes(
        segment.header()
        + b"".join(
            codec.encode(op, txid)
            for op, txid in codec.iter_ops(golden, offset=segment.HEADER_BYTES)
        )
    )
    assert offline_shell.xml_of("oev", ours) == golden_xml("all-opcodes")
