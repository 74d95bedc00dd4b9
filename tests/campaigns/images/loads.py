"""Saves and loads an image with random sizes of batches, and compares the results with those of the
rules for single records."""

from __future__ import annotations

from dataclasses import replace

from hdfsd.base.config.sizes import ORDINARY, Sizes
from hdfsd.base.ids import TxId
from hdfsd.cli.inspect.oiv_files import plain
from hdfsd.namenode.blocks.manager import BlockManager
from hdfsd.namenode.image import sections
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.repairs import Repaired
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader, ImageReader
from hdfsd.namenode.namespace.apply import free_next
from hdfsd.namenode.namespace.state import removal
from hdfsd.namenode.namespace.state.tables.inode import Permission
from hdfsd.namenode.namespace.state.tree import Namespace
from hdfsd.namenode.state.state import NameNodeState
from simulator.drawn_sizes import draw_sizes
from simulator.ports.randomness import SimDice
from simulator.restart_checks import state_differences
from tests.campaigns.images.namespaces import Sample
from tests.support.fakes.small_namenode import INFO, settings
from tests.support.usage_from_scratch import check_usage

HEADER = ImageHeader(7, TxId(55))
SINGLE_RECORDS = ORDINARY.without_batches()
CODECS = (sections.NO_CODEC, sections.NO_CODEC, *sections.ZLIB_WINDOW)
_SETTINGS = settings()


def batch_sizes(dice: SimDice) -> Sizes:
    """Draws sizes that mostly take the batch paths. Batches of single rows are rare, because they
    are slow and can't mix different rows."""
    sizes = draw_sizes(dice)
    if dice.chance(0.8):
        names = ("batch_rows", "loaded_inodes_step", "decoded_inodes", "viewer_inodes")
        longer = {name: max(getattr(sizes, name), dice.pick((7, 20, 100))) for name in names}
        sizes = replace(sizes, columns_from=1, **longer)
    return sizes


def saved(ns: Namespace, sizes: Sizes, codec: str = sections.NO_CODEC) -> bytes:
    ns.limits = replace(ns.limits, sizes=sizes)
    return b"".join(save(ns, HEADER, codec))


def loaded(image: bytes, sizes: Sizes, repaired: Repaired | None = None) -> Namespace:
    ns = Namespace(replace(_SETTINGS.limits, sizes=sizes), Permission("", "", 0), 0)
    load(image, ns, "image", repaired)
    return ns


def started(ns: Namespace) -> NameNodeState:
    """Returns the state of a NameNode that starts with this namespace."""
    blocks = BlockManager(_SETTINGS.with_sizes(ns.sizes).blocks, SimDice("blocks"), INFO)
    state = NameNodeState(
        info=INFO, namespace=ns, blocks=blocks, applied_txid=HEADER.txid, retry_life_ms=1
    )
    list(state.load_blocks_in_steps())
    return state


def check_round_trip(sample: Sample, dice: SimDice) -> None:
    ns, codec = sample.ns, dice.pick(CODECS)
    image = saved(ns, batch_sizes(dice), codec)
    while removal.is_waiting(ns):
        free_next(ns)
    expected = saved(ns, SINGLE_RECORDS)
    reader = ImageReader(image, "image", sizes=draw_sizes(dice))
    assert (b"".join(plain(reader)) if codec else image) == expected, "sizes change the image"
    running = started(ns)
    restored = loaded(dice.pick((image, image, sample.image)), batch_sizes(dice))
    assert not (differences := state_differences(running, started(restored))), differences
    check_usage(restored)
    assert saved(restored, batch_sizes(dice)) == saved(
        loaded(expected, SINGLE_RECORDS), SINGLE_RECORDS
    )
