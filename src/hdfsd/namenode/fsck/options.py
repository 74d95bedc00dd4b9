"""Data. What a request to /fsck asks for. The names of the parameters are those of NamenodeFsck."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

SHOW_PROGRESS = (
    "The fsck switch -showprogress is deprecated and no longer has any effect."
    " Progress is now shown by default."
)


@dataclass(frozen=True, slots=True)
class FsckOptions:
    """The options of one fsck. Most parameters take effect if they are present, with any value."""

    path: str = "/"
    move: bool = False
    """Whether to copy what is left of corrupt files to /lost+found."""
    delete: bool = False
    replicate: bool = False
    """Whether to schedule copies of blocks that are in too few racks."""
    files: bool = False
    blocks: bool = False
    locations: bool = False
    racks: bool = False
    replica_details: bool = False
    upgrade_domains: bool = False
    maintenance: bool = False
    storage_policies: bool = False
    show_progress: bool = False
    open_for_write: bool = False
    """Whether to check files that are being written too."""
    corrupt_file_blocks: bool = False
    """Whether to list only the blocks without a good replica."""
    start_block_after: str | None = None
    include_snapshots: bool = False
    block_ids: tuple[str, ...] | None = None

    @property
    def shows_replicas(self) -> bool:
        """Returns whether the report names the DataNodes of each block."""
        return self.locations or self.racks or self.replica_details or self.upgrade_domains


_FLAGS = {
    "move": "move",
    "delete": "delete",
    "replicate": "replicate",
    "files": "files",
    "blocks": "blocks",
    "locations": "locations",
    "racks": "racks",
    "replicadetails": "replica_details",
    "upgradedomains": "upgrade_domains",
    "maintenance": "maintenance",
    "storagepolicies": "storage_policies",
    "showprogress": "show_progress",
    "openforwrite": "open_for_write",
    "listcorruptfileblocks": "corrupt_file_blocks",
    "includeSnapshots": "include_snapshots",
}


def options_of(query: Mapping[str, str]) -> FsckOptions:
    """Returns the options in the parameters of a request."""
    ids = query.get("blockId")
    return FsckOptions(
        path=query.get("path", "/"),
        start_block_after=query.get("startblockafter"),
        block_ids=None if ids is None else tuple(ids.rstrip(" ").split(" ")),
        **{field: name in query for name, field in _FLAGS.items()},
    )
