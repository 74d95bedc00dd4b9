"""Data. The sizes with which a daemon chooses a batch path or ends a step of long work.

No size changes a result (P27). The simulator and the random tests draw them
(`simulator.drawn_sizes`), so that a small namespace takes the paths of a large one. Every size must
work at 1 and at `OFF`.

A name that ends in `_from` is a threshold: the batch path is taken for at least this many items.
A name that ends in `_step` is the number of items that a job handles between two pauses (P7). The
other sizes limit a batch or a cache.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

OFF = 1 << 30
"""A size that no namespace reaches: the batch path is never taken, or the work never pauses."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sizes:
    # ---- the tree

    columns_from: int = 10_000
    """A namespace with at least this many inodes is loaded, counted and saved with numpy."""
    batch_rows: int = 1 << 13
    """The rows that numpy handles at once. Larger batches miss the processor's cache."""
    batch_file_blocks: int = 128
    """A file whose states have more blocks than this in total is left out of batches, which it
    would make too slow."""
    wide_level_from: int = 32
    """numpy sums up the totals of a level of the tree that has at least this many directories."""
    freeing_batch_from: int = 26
    """A step frees its inodes with numpy if there are at least this many."""
    unused_directories_step: int = 16
    """The nested deleted directories that are freed together."""
    pending_totals: int = 1000
    """Pending changes are added to the totals once this many directories have some. The limit grows
    by twice the depth of the deepest of these directories."""
    cached_directories: int = 1 << 16
    cached_path_chars: int = 1000
    """The length of the longest path that is cached. Caching all ancestors of a longer path would
    take too much memory."""
    forgotten_children: int = 32
    """If a moved or deleted tree has more inodes than this, the whole cache of paths is cleared."""
    cached_traversals: int = 20_000
    short_search_levels: int = 16
    """A search among ancestors caches its result only if it has climbed more levels than this."""
    few_searched_rows: int = 8
    """To find out which of some rows lie in a tree, up to this many are followed upwards without a
    look at the size of the tree."""
    shared_search_from: int = 5
    """`newest_of_all` uses one search that remembers ancestors if it has at least this many
    rows."""
    shared_search_levels: int = 16
    """The number of ancestors that this shared search climbs before it uses the general cache."""
    shared_search_neighbours: int = 64
    """When the shared search looks a child up, it also remembers this many siblings on each
    side."""

    # ---- queries

    counting_batch: int = 5000
    """The limit for one batch of a content summary, in which an ordinary file costs 1."""
    counting_batch_from: int = 26
    """A content summary counts files in a batch if there are at least this many."""
    gathering_from: int = 64
    """A column is read with numpy instead of a loop for at least this many rows."""
    native_summary_step: int = 100_000
    """The extension counts at most this many inodes for one run of content summaries, even if
    `dfs.content-summary.limit` is higher."""
    compared_children: int = 500
    """The children that a report of snapshot differences compares at once."""
    open_files_step: int = 1000
    located_blocks_step: int = 1000
    checked_blocks_step: int = 1000
    """The blocks that the list of corrupt files examines in one step."""
    fsck_step: int = 2000
    """The work of one step of fsck, in units of roughly one microsecond."""
    fsck_children: int = 1000
    listed_snapshots_step: int = 200
    listed_nodes_step: int = 50

    # ---- images and edits

    loaded_inodes_step: int = 10_000
    """The inodes whose blocks are added to the block map in one step."""
    loaded_directories_step: int = 1000
    decoded_inodes: int = 1 << 14
    """The records of an image that are decoded at once."""
    decoded_file_blocks: int = 16
    """A file with more blocks than this is parsed by itself, because each block costs a pass over
    the whole batch."""
    decoded_children_bytes: int = 1 << 17
    """A batch of an image's lists of children ends when it has this many bytes."""
    image_chunk_bytes: int = 1 << 20
    """The size of the chunks in which an image is written or decompressed."""
    compressed_chunk_bytes: int = 1 << 16
    """The bytes that zlib gets in one call. They are limited because zlib copies its unused
    input."""
    usage_children: int = 1 << 18
    """The children that `hdfsd usage` looks up at once."""
    viewer_inodes: int = 4096
    """The records that `oiv -p Delimited` decodes at once."""
    viewer_lines: int = 500
    """The lines that are joined at once. The long paths of a deep tree must not fill the memory."""
    viewer_numbers: int = 1 << 16
    """The numbers that wait in memory before they are added to a column, which may be a file."""
    viewer_times: int = 1 << 16
    """The formatted times that a viewer keeps."""
    viewer_paths: int = 1 << 18
    """The paths of directories that a viewer keeps."""
    viewer_path_chars: int = 1 << 26
    """The total length of these paths."""
    viewer_ancestors: int = 64
    """The approximate number of ancestors that one search keeps if their paths are long."""
    parquet_group_bytes: int = 1 << 25
    """The size of the rows that are written together, and of the paths that are built at once."""
    replayed_txns_step: int = 500
    """A step of the replay takes only a few milliseconds, so that it does not delay health
    checks."""
    declined_txns: int = 64
    """Each time that the extension declines a run of edits, twice as many are applied in Python
    before it is asked again, up to this number."""
    inotify_txns_step: int = 500
    inotify_read_txns: int = 5000
    rolled_back_txns: int = 5000
    """The edits that the rollback of a rolling upgrade reads at once."""
    recalled_txns: int = 5000
    """The number of recent edits that are first read to restore the retry cache. The number is
    doubled until the oldest of these edits have expired."""
    probed_txns: int = 256
    recalled_segments: int = 8
    """If the last `probed_txns` edits fill more segments than this, the first read for the retry
    cache takes only this many segments, because each costs a request."""

    # ---- periodic work on the namespace

    cache_directives_step: int = 1000
    """A directive counts as one item, and so do each of its files and each part of a long path."""
    cached_files_step: int = 1000
    trash_names_step: int = 500
    scrubbed_blocks_step: int = 100
    reencrypted_inodes_step: int = 200
    reencrypted_files_step: int = 50
    expired_tokens_step: int = 200
    expired_calls_step: int = 1000
    """The entries that the retry cache drops at once. A quiet time may leave very many."""

    # ---- blocks

    block_columns_from: int = 24
    """At least this many blocks are handled as a batch (`blocks.columns`), and fewer one by one."""
    removed_blocks_step: int = 6000
    """A block group counts as one item for each of its units."""
    replica_batch: int = 3000
    """The replicas of a report or a storage that are handled at once. If all are units of groups,
    this takes about 10 ms."""
    further_holders: int = 9
    """A batch reads the first three replicas of a block and at most this many more, so that one
    block with very many replicas can't make the batch large."""
    first_window_rows: int = 1 << 16
    """Sets of rows are merged or intersected in ranges of growing width. This is the first
    width."""
    single_replicas_step: int = 1000
    """The replicas of full reports and queued messages that are processed singly."""
    single_changes_step: int = 250
    """The entries of an incremental block report that are processed singly. Each takes up to about
    0.1 ms."""
    reported_deletions: int = 2000
    """The deletions of an incremental report that are processed at once."""
    evaluated_blocks_step: int = 1000
    """The blocks whose replicas are counted singly."""
    deferred_rows: int = 8000
    """The changed blocks that are evaluated at once. If all are units or have surplus replicas,
    this takes about 30 ms."""
    skimmed_blocks_step: int = 16_000
    """The blocks that one step visits in a scan of all blocks, or in the search for copies that
    have timed out."""
    rescan_steps: int = 100
    """The search for misplaced blocks takes at most this many steps in a round, so that it does not
    delay urgent copies."""
    safe_mode_rows_step: int = 2000
    cancelled_copies_step: int = 250
    """The ordered copies that one step cancels because their source or target has died."""
    lost_storages: int = 500
    """The number of lost storages whose replicas are removed together."""
    returned_nodes: int = 40
    """The number of recommissioned DataNodes whose blocks are checked together."""
    ordered_copies_step: int = 25
    ordered_groups_step: int = 10
    deletion_page_records: int = 4096
    freed_entries_step: int = 10_000
    """The entries of cancelled queues of deletions that one step frees."""
    movable_blocks_step: int = 200
    first_movable_batch: int = 8
    """A balancer's request for blocks first examines this many rows of each storage. The batches
    then grow up to `movable_batch`, but most requests need few rows."""
    movable_batch: int = 1000
    cached_blocks_step: int = 1000
    surveyed_blocks_step: int = 500
    """The blocks that one step examines for the DataNodes' totals or for `hdfsd ok-to-stop`."""
    summed_nodes_step: int = 200
    metasave_lines_step: int = 1000
    metasave_chars_step: int = 200_000
    """A step also ends after this much text, because a path may have any length."""
    located_templates: int = 10_000
    """The number of cached templates for located blocks. There is one for each sequence of
    storages, and it takes a kilobyte."""

    # ---- journals and directories of segments

    listed_names_step: int = 2000
    """The files of a directory, or the segments of a manifest."""
    kept_listing_names: int = 100
    """The listing of a shared directory is cached if it has at least this many names."""
    manifest_segments: int = 1000
    """The segments of each manifest that a reader looks at."""
    recent_segments: int = 16
    """A reader looks this many of the newest segments up one by one, because the JournalNodes may
    have them in memory."""
    compared_segments: int = 100
    """A JournalNode compares this many of the newest segments with those of its peers, even if it
    has them."""
    tailed_reply_bytes: int = 4 << 20
    """The size that a reply from a journal's memory should not exceed."""
    joined_batch_bytes: int = 1 << 20
    """A writer joins waiting batches of edits until they have this many bytes."""
    synced_group_bytes: int = 8 << 20
    """The edits that one sync of a JournalNode may cover. This limits the memory of a group and the
    delay of its first batch."""

    # ---- DataNodes

    replica_objects: int = 1000
    """A DataNode keeps up to this many replicas as objects, which are faster to look up than
    columns."""
    saved_replicas_from: int = 500
    """A volume with fewer replicas saves no list of them, because its directories are soon read."""
    queued_changes: int = 100_000
    """The changes that are kept for a silent NameNode. Beyond that, a full report is cheaper."""
    reported_changes: int = 1000
    """The entries of one incremental block report. A larger report would hold up the event loops of
    the DataNode and the NameNode."""
    reported_replicas_step: int = 10_000

    def without_batches(self) -> Sizes:
        """Returns sizes with which only the rules for single rows are used."""
        starts = [item.name for item in fields(self) if item.name.endswith("_from")]
        return replace(self, **dict.fromkeys(starts, OFF))


ORDINARY = Sizes()
