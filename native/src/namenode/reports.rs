//! Processes the ordinary replicas of a full block report. Twin:
//! `blocks.reconcile.Reconciler.full_report`.

use std::iter::successors;

use prost::encoding::decode_varint;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList};

use crate::column::packed;
use crate::namenode::block_map::{BlockMap, WIDTH};
use crate::namenode::id_index::BATCH_IDS;
use crate::namenode::tree::Row;
use crate::objects::{Object, attr};
use crate::outcome::{Outcome, attempted, require};

/// The same value as `ReplicaState.FINALIZED`.
const FINALIZED: u64 = 0;
/// The same value as `blockmap.SAFE`.
const SAFE: u8 = 0x80;

/// The values of `blocks.blockmap.ReportRules`.
#[derive(FromPyObject)]
pub struct Rules<'py> {
    count_max: usize,
    may_add: bool,
    stamp_max: i64,
    queued: Object<'py>,
}

/// Takes the replicas from `start` on, up to the first one that is declined. Returns the position
/// after them, their rows, and the number of blocks that have become safe.
#[pyfunction]
pub fn take_replicas<'py>(
    data: &[u8],
    start: usize,
    rules: Rules<'py>,
    storage: Object<'py>,
    blocks: (Object<'py>, Bound<'py, PyList>, i64),
) -> PyResult<(usize, Bound<'py, PyBytes>, usize)> {
    let (tables, storages, safe_replication) = blocks;
    let mut report = Report {
        blocks: BlockMap::of(&tables)?,
        index: attr!(storage.index).extract()?,
        node: attr!(storage.node),
        rules,
        storages,
        safe_replication,
        became_safe: 0,
    };
    let (mut rest, mut rows) = (data.get(start..).unwrap_or_default(), vec![]);
    'report: loop {
        // The batches grow, so that an early decline wastes little work.
        let count = BATCH_IDS.min(rows.len() + 1).min(report.rules.count_max - rows.len());
        let replicas = successors(first_replica(rest), |one| first_replica(one.rest));
        let batch = Vec::from_iter(replicas.take(count));
        if batch.is_empty() {
            break;
        }
        for (replica, row) in batch.iter().zip(report.blocks.rows(batch.iter().map(|one| one.id))?)
        {
            let Some(row) = attempted(report.take(replica, row))? else { break 'report };
            rows.push(row as u32);
            rest = replica.rest;
        }
    }
    Ok((data.len() - rest.len(), packed(storage.py(), &rows), report.became_safe))
}

/// A finalized replica, and the part of the report after it.
struct Replica<'a> {
    id: i64,
    length: i64,
    stamp: i64,
    rest: &'a [u8],
}

fn first_replica(mut rest: &[u8]) -> Option<Replica<'_>> {
    let mut field = || decode_varint(&mut rest).ok();
    let (zigzag, length, stamp, state) = (field()?, field()?, field()?, field()?);
    let id = (zigzag >> 1) as i64 ^ -((zigzag & 1) as i64);
    let replica = Replica { id, length: length as i64, stamp: stamp.try_into().ok()?, rest };
    // Python handles flags in the upper bits of the length, and of the state.
    (state == FINALIZED && length >> 48 == 0).then_some(replica)
}

struct Report<'py> {
    blocks: BlockMap<'py>,
    index: i32,
    node: Object<'py>,
    rules: Rules<'py>,
    storages: Bound<'py, PyList>,
    safe_replication: i64,
    became_safe: usize,
}

impl Report<'_> {
    /// Takes a replica if it equals its complete block, and returns its row.
    fn take(&mut self, &Replica { id, length, stamp, .. }: &Replica, row: i32) -> Outcome<Row> {
        let row = self.blocks.ordinary(row)?;
        require(self.blocks.stamps.get(row) == stamp)?;
        require(self.blocks.lengths.get(row) == length)?;
        require(!self.rules.queued.is_truthy()? || !self.rules.queued.contains(id)?)?;
        if !self.blocks.holders(row).any(|holder| holder == self.index) {
            require(self.rules.may_add && stamp <= self.rules.stamp_max)?;
            self.add(row)?;
        }
        Ok(row)
    }

    /// Records the replica. Declines it if it does not fit into the row, or has moved within its
    /// DataNode.
    fn add(&mut self, row: Row) -> Outcome {
        let mut count = 0;
        for holder in self.blocks.holders(row) {
            let other = self.storages.get_item(holder as usize)?;
            require(!attr!(other.node).is(&self.node))?;
            count += 1;
        }
        require(count < WIDTH)?;
        self.blocks.slots.set(row * WIDTH + count, self.index + 1);
        let flags = self.blocks.states.get(row);
        if flags & SAFE == 0 && count as i64 + 1 >= self.safe_replication {
            self.blocks.states.set(row, flags | SAFE);
            self.became_safe += 1;
        }
        Ok(())
    }
}
