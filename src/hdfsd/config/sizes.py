"""Data. The sizes with which a daemon chooses a batch path or ends a step of long work.

No size changes a result (P27). The simulator and the random tests draw them (`sim.drawn_sizes`), so
that a small namespace takes the paths of a large one. Every size must work at 1 and at `OFF`.

A name that ends in `_from` is the number of items from which a batch path is taken. One that ends
in `_step` is the work between two pauses (P7). Others limit a batch or a cache.
"""

from __future__ import annotations

from dataclasses import dataclass, fields, replace

OFF = 1 << 30
"""A size that no namespace reaches: the batch path is never taken, or the work never pauses."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Sizes:
    # ---- the tree

    columns_from: int = 10_000
    """The inodes from which importing numpy pays off for work on all of them."""
    batch_rows: int = 1 << 13
    """The rows that numpy handles at once. Larger batches miss the processor's cache."""
    batch_file_blocks: int = 128
    """A file with more blocks than this in all its states would make a batch take too long."""
    wide_level_from: int = 32
    """The directories of one level from which numpy sums up their totals."""
    freeing_batch_from: int = 26
    """The inodes from which a deletion is worth the fixed cost of numpy."""
    unused_directories_step: int = 16
    """The nested deleted directories that are freed together."""
    pending_totals: int = 1000
    """The directories whose totals may have pending changes. Twice the greatest depth among them
    is allowed in addition."""
    cached_directories: int = 1 << 16
    cached_path_chars: int = 1000
    """The longest cached path. All ancestors of a longer one would take too much memory."""
    forgotten_children: int = 32
    """If a moved or deleted tree has more inodes than this, the whole cache of paths is cleared."""
    cached_traversals: int = 20_000
    short_search_levels: int = 16
    """The levels up to which a search among ancestors is not worth remembering."""
    few_searched_rows: int = 8
    """The rows up to which a search upwards from each is quicker than finding a tree's size."""
    shared_search_from: int = 5
    """The rows from which the search for their newest snapshots shares its work."""
    shared_search_levels: int = 16
    """The ancestors that the shared search visits before it turns to the cache."""
    shared_search_neighbours: int = 64
    """The children on each side that the shared search remembers when it has looked for one."""

    # ---- queries

    counting_batch: int = 5000
    """The greatest cost of the inodes that a summary counts at once."""
    counting_batch_from: int = 26
    """The files from which a summary is worth the fixed cost of numpy."""
    gathering_from: int = 64
    """The rows from which numpy reads a column faster than a loop."""
    native_summary_step: int = 100_000
    """The most inodes that the summaries of one run count, whatever the configured step is."""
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
    """Files with more blocks are left to the parser, because each block costs a pass over the
    batch."""
    decoded_children_bytes: int = 1 << 17
    """The size from which no more lists of children are added to a batch."""
    image_chunk_bytes: int = 1 << 20
    """The size of the chunks in which an image is written or decompressed."""
    compressed_chunk_bytes: int = 1 << 16
    """The input of one call of zlib, which copies the part that it has not used."""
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
    """These transactions take a few milliseconds, so health checks are not delayed."""
    declined_txns: int = 64
    """Each time that the extension declines a run of edits, twice as many are applied in Python
    before it is asked again, up to this number."""
    inotify_txns_step: int = 500
    inotify_read_txns: int = 5000
    rolled_back_txns: int = 5000
    """The edits that the rollback of a rolling upgrade reads at once."""
    recalled_txns: int = 5000
    """The first range of edits that is read for the retry cache. The range is then doubled until
    its first edits are old enough."""
    probed_txns: int = 256
    recalled_segments: int = 8
    """If the last `probed_txns` fill more segments than this, the first range has only that many,
    because each segment costs a request."""

    # ---- periodic work on the namespace

    cache_directives_step: int = 1000
    """Each file of a directive counts as one more, and so does each part of a long path."""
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
    """The blocks from which it is faster to judge them at once (blocks.columns)."""
    removed_blocks_step: int = 6000
    """A group counts once for each unit."""
    replica_batch: int = 3000
    """The replicas of a report or a storage that are handled at once. If all are units of groups,
    this takes about 10 ms."""
    further_holders: int = 9
    """The replicas beyond the third that a batch reads, so that one block can't make it large."""
    first_window_rows: int = 1 << 16
    """The first range of rows in which sets of rows are merged or intersected. It then doubles."""
    single_replicas_step: int = 1000
    """The replicas of full reports and queued messages that are processed singly."""
    single_changes_step: int = 250
    """The changes of an incremental report. Each takes up to about 0.1 ms."""
    reported_deletions: int = 2000
    """The deletions of an incremental report that are processed at once."""
    evaluated_blocks_step: int = 1000
    """The blocks whose replicas are counted singly."""
    deferred_rows: int = 8000
    """The changed blocks that are evaluated at once. If all are units or have surplus replicas,
    this takes about 30 ms."""
    skimmed_blocks_step: int = 16_000
    """The rows of a scan of all blocks, or of a search for copies that have timed out."""
    rescan_steps: int = 100
    """The steps per round of the search for misplaced blocks, which must not delay copies."""
    safe_mode_rows_step: int = 2000
    cancelled_copies_step: int = 250
    """The copies from or to dead DataNodes."""
    lost_storages: int = 500
    """The storages whose replicas are removed in common batches."""
    returned_nodes: int = 40
    """The DataNodes back in service whose blocks are checked in common batches."""
    ordered_copies_step: int = 25
    ordered_groups_step: int = 10
    deletion_page_records: int = 4096
    freed_entries_step: int = 10_000
    """The entries of dropped queues."""
    movable_blocks_step: int = 200
    first_movable_batch: int = 8
    """The rows of each storage that a balancer's list examines first. Most lists are short."""
    movable_batch: int = 1000
    cached_blocks_step: int = 1000
    surveyed_blocks_step: int = 500
    """The blocks that the totals and the check of a planned stop examine."""
    summed_nodes_step: int = 200
    metasave_lines_step: int = 1000
    metasave_chars_step: int = 200_000
    """A step also ends after this much text, because a path may have any length."""
    located_templates: int = 10_000
    """The cached locations, one for each sequence of storages. Each takes a kilobyte."""

    # ---- journals and directories of segments

    listed_names_step: int = 2000
    """The files of a directory, or the segments of a manifest."""
    kept_listing_names: int = 100
    """The names from which the listing of a shared directory is kept."""
    manifest_segments: int = 1000
    """The segments of each manifest that a reader looks at."""
    recent_segments: int = 16
    """The newest segments, which are looked up singly because journals may have them in memory."""
    compared_segments: int = 100
    """The newest segments, which a JournalNode compares with its peers' even if it has them."""
    tailed_reply_bytes: int = 4 << 20
    """The size that a reply from a journal's memory should not exceed."""
    joined_batch_bytes: int = 1 << 20
    """The size from which a writer joins no more waiting batches."""
    synced_group_bytes: int = 8 << 20
    """The edits that one sync of a JournalNode may cover. This limits the memory of a group and the
    delay of its first batch."""

    # ---- DataNodes

    replica_objects: int = 1000
    """The replicas up to which all are kept as objects, which are faster to look up."""
    queued_changes: int = 100_000
    """The changes that are kept for a silent NameNode. Beyond that, a full report is cheaper."""
    reported_changes: int = 1000
    """The size of an incremental report, which holds the event loops of both daemons."""
    reported_replicas_step: int = 10_000

    def without_batches(self) -> Sizes:
        """Returns sizes with which only the rules for single rows are used."""
        starts = [item.name for item in fields(self) if item.name.endswith("_from")]
        return replace(self, **dict.fromkeys(starts, OFF))


ORDINARY = Sizes()
