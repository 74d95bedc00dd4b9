"""Does at once what the product does in steps or in pieces."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from hdfsd.base.ids import NamespaceInfo
from hdfsd.journal.editlog import xml
from hdfsd.journal.editlog.ops import EditOp
from hdfsd.namenode.background.loader import load_image_in_steps
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.image.load import result_of
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.startup_progress import StartupProgress
from hdfsd.namenode.state.state import NameNodeState
from hdfsd.namenode.storage.name_directories import NameStorage


def edits_document(edits: Iterable[tuple[EditOp, int]], layout_version: int) -> str:
    """Returns the XML of `oev` for pairs of an edit and its transaction id."""
    records = "".join(xml.document_record(op, txid) for op, txid in edits)
    return xml.document_start(layout_version) + records + xml.document_end()


def load_image(
    storage: NameStorage,
    *,
    info: NamespaceInfo,
    make_namespace: Callable[[], Namespace],
    blocks: BlockManager,
    retry_life_ms: int,
) -> NameNodeState:
    """Runs `load_image_in_steps` without pauses."""
    return result_of(
        load_image_in_steps(
            storage,
            info=info,
            make_namespace=make_namespace,
            blocks=blocks,
            retry_life_ms=retry_life_ms,
            caching=None,
            progress=StartupProgress(),
            now_ms=lambda: 0,
        )
    )
