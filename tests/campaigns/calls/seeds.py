"""The campaign of client calls: no sequence of calls stops a NameNode.

A seed makes random calls of all features, while long jobs pause at any point. It draws the sizes
of each NameNode, some settings of the site, and the kinds of events that it leaves out. The active
NameNode, a standby that replays much later, one that restarts from images, and one with only the
rules for single rows must agree. No exception may escape, and no block may be lost or leaked.
"""

from __future__ import annotations

import inspect
from contextlib import nullcontext
from pathlib import Path
from unittest.mock import patch

from hdfsd.base.config.configuration import Configuration
from hdfsd.base.config.settings.namenode import NameNodeSettings
from hdfsd.base.ids import TxId
from hdfsd.namenode.image.load import load
from hdfsd.namenode.image.save import save
from hdfsd.namenode.image.sections import ImageHeader
from hdfsd.namenode.namespace.state import stored_names
from hdfsd.namenode.state.state import new_namespace
from hdfsd.protocol.erasure.policies import described
from hdfsd.protocol.rpc import call
from hdfsd.protocol.wire.messages import acl
from simulator.ports.randomness import SimDice
from simulator.ports.world import SimWorld
from tests.campaigns.calls import drills
from tests.campaigns.calls.cluster import Cluster
from tests.campaigns.calls.events import delete_counted_trees, draw_events
from tests.campaigns.calls.foreign_edits import begin_a_history
from tests.campaigns.calls.guarded_columns import guarded_views
from tests.campaigns.calls.namenode import Journal, Site
from tests.campaigns.calls.writers import fill_a_directory
from tests.support.fakes.small_namenode import HA_KEYS, KEYS
from tests.support.random_calls import XOR

EVENTS = 150
_GOLDEN = Path(__file__).parents[2] / "golden/data"
_HADOOPS_IMAGES = ("fsimage_snapshots", "fsimage_striped", f"fsimage_{382:019}")
_KEYS = {
    "dfs.namenode.safemode.threshold-pct": "0",
    "dfs.storage.policy.satisfier.mode": "external",
    "fs.trash.interval": "1",
}
_OTHER_KEYS = {
    "dfs.ls.limit": ("3",),
    "dfs.protected.subdirectories.enable": ("true",),
    "dfs.namenode.snapshotdiff.listing.limit": ("1", "4"),
    "dfs.namenode.snapshot.capture.openfiles": ("true", "false"),
    "dfs.permissions.ContentSummary.subAccess": ("true",),
    "dfs.namenode.reencrypt.batch.size": ("2",),
    "dfs.namenode.fs-limits.max-component-length": ("0",),
    "dfs.namenode.accesstime.precision": ("0", "1"),
}
_RARE_KEYS = {
    "dfs.namenode.snapshot.skip.capture.accesstime-only-change": ("true",),
    "dfs.namenode.snapshotdiff.allow.snap-root-descendant": ("false",),
    "hdfsd.namenode.snapshot.replay-like-hadoop": ("true",),
    "dfs.namenode.snapshot.max.limit": ("3",),
    "fs.protected.directories": ("/a", "/a/b,/b/a/c", "/a/a,/b"),
    "dfs.namenode.max.objects": ("120",),
    "dfs.namenode.fs-limits.max-directory-items": ("8",),
    "dfs.namenode.fs-limits.max-blocks-per-file": ("2",),
    "dfs.namenode.fs-limits.max-xattrs-per-inode": ("1",),
    "dfs.namenode.file.close.num-committed-allowed": ("1",),
    "dfs.namenode.list.openfiles.num.responses": ("1",),
    "dfs.namenode.posix.acl.inheritance.enabled": ("false",),
    "dfs.namenode.acls.enabled": ("false",),
    "dfs.namenode.xattrs.enabled": ("false",),
    "dfs.permissions.enabled": ("false",),
    "dfs.permissions.allow.owner.set.quota": ("true",),
    "dfs.namenode.caching.enabled": ("false",),
    "dfs.namenode.ec.userdefined.policy.allowed": ("false",),
    "dfs.quota.by.storage.type.enabled": ("false",),
    "dfs.storage.policy.permissions.superuser-only": ("true",),
    "dfs.storage.policy.enabled": ("false",),
    "dfs.storage.policy.satisfier.mode": ("none",),
}
_DRILL_KEYS = {
    "dfs.namenode.list.cache.directives.num.responses": "1",
    "dfs.storage.policy.satisfier.max.outstanding.paths": "1",
    "dfs.batched.ls.limit": "3",
}


def run_seed(seed: int, drill_share: float = 0.6) -> None:
    dice = SimDice(f"calls {seed}")
    SimWorld(f"calls {seed}").run(_play(dice, has_drills=dice.fork("drills").chance(drill_share)))


def _draw_settings(dice: SimDice, *, has_drills: bool) -> NameNodeSettings:
    keys = KEYS | HA_KEYS | _KEYS | (_DRILL_KEYS if has_drills else {})
    for choices, share in ((_OTHER_KEYS, 0.35), (_RARE_KEYS, 0.07)):
        keys |= {key: dice.pick(values) for key, values in choices.items() if dice.chance(share)}
    return NameNodeSettings.from_configuration(Configuration.parse([], keys), lambda host: True)


async def _play(dice: SimDice, *, has_drills: bool) -> None:
    settings, events = _draw_settings(dice, has_drills=has_drills), draw_events(dice)
    image = b"".join(save(new_namespace(settings, "hdfs", 0), ImageHeader(77, TxId(0))))
    if dice.chance(0.15):
        image = (_GOLDEN / dice.pick(_HADOOPS_IMAGES)).read_bytes()
    site = Site(Journal(load(image, new_namespace(settings, "hdfs", 0), "the image").txid))
    if dice.chance(0.1):
        site.journal.op_bytes_max = 2000  # BookKeeper has such a limit.
    site.kms.delay_s = lambda: 0
    # The RPC server logs an unexpected exception, and sends the client only its text.
    with (
        patch.object(call.log, "error", lambda *_, exc_info: site.failures.append(exc_info)),
        guarded_views(),
        patch.object(stored_names, "NAMES_MAX", dice.pick((3, *[stored_names.NAMES_MAX] * 12))),
        drills.small_caches() if has_drills else nullcontext(),
    ):
        cluster = Cluster(site, settings, image, dice)
        await cluster.active.activate()
        if has_drills:
            await drills.count_without_policies(cluster)
        await _set_up(cluster)
        for _ in range(EVENTS):
            site.clock.ms += 1
            if inspect.isawaitable(result := dice.pick(events)(cluster)):
                await result
            await cluster.advance()
            if dice.chance(0.1):
                cluster.check()
        await delete_counted_trees(cluster)
        if has_drills:
            await drills.drill(cluster)
        begin_a_history(cluster)
        await cluster.finish()


async def _set_up(cluster: Cluster) -> None:
    """Gives every seed something to work on, whichever kinds of events it leaves out."""
    await cluster.call("addErasureCodingPolicies", "hdfs", ecPolicies=[described(0, XOR)])
    await cluster.call("enableErasureCodingPolicy", "hdfs", ecPolicyName=XOR.name)
    await cluster.call("setPermission", "hdfs", src="/", permission=acl.FsPermissionProto(perm=511))
    for path in ("/a/a", "/a/b", "/b/a", "/c"):
        await cluster.call("mkdirs", src=path)
    for root in cluster.dice.pick((("/",), ("/a",), ("/a", "/b"), ("/a", "/b"))):
        await cluster.call("allowSnapshot", "hdfs", snapshotRoot=root)
    for _ in range(3):
        await fill_a_directory(cluster)
        await cluster.call("createSnapshot", "hdfs")
