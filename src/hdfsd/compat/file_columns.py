"""Adapter. The former classes of the offline tools, as views of `image.columns.plain_inodes`.

The values are valid only in the rows that `fits` marks. The caller parses the other inodes.
"""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from hdfsd.config.sizes import ORDINARY, Sizes
from hdfsd.image.columns.decode import Numbers, Positions
from hdfsd.image.columns.plain_inodes import PlainInodes, decode
from hdfsd.namespace.state.inode import DIRECTORY, FILE

Places = Positions
Values = Numbers


class _InodeColumns:
    def __init__(self, found: PlainInodes) -> None:
        self.ids, self.permission, self.changed = found.ids, found.permissions, found.mtimes
        self.name_starts, self.name_ends = found.name_starts, found.name_ends
        self.has_acl = found.has_acl()


class DirectoryColumns(_InodeColumns):
    def __init__(self, data: bytes, places: Places) -> None:
        super().__init__(found := decode(data, *places.T, with_quotas=True))
        self.name_quota, self.space_quota = found.name_quotas, found.space_quotas
        self.fits = (found.kinds == DIRECTORY) & ~found.has_xattrs()


class FileColumns(_InodeColumns):
    def __init__(
        self,
        data: bytes,
        spans: Sequence[tuple[int, int]] | Places,
        base: int,
        sizes: Sizes = ORDINARY,
    ) -> None:
        places = np.array(spans, np.int64).reshape(-1, 2) - base
        super().__init__(found := decode(data, *places.T, blocks_max=sizes.decoded_file_blocks))
        self.replication, self.block_size = found.replications, found.block_sizes
        self.storage_policy, self.ec_policy = found.policies, found.ec_policies
        self.used = found.atimes
        self.block_count, self.size = (one.view(np.uint64) for one in found.block_totals())
        owners, lengths = found.block_owners, found.blocks[:, 2].view(np.uint64)
        ranks = np.arange(len(owners)) - np.searchsorted(owners, owners)
        self.blocks = [(owners[ranks == n], lengths[ranks == n]) for n in np.unique(ranks)]
        self.fits = found.kinds == FILE
        self.usual = self.fits & ~self.has_acl & ~found.has_xattrs() & (self.ec_policy == 0)
