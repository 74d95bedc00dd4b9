//! A view of Python's `blocks.blockmap.BlockMap`, for blocks of the ordinary kind.

use std::hint::black_box;

use pyo3::prelude::*;

use crate::column::Column;
use crate::namenode::id_index::IdIndex;
use crate::namenode::tree::{Row, SideTable};
use crate::objects::Object;
use crate::outcome::{Outcome, present, require};

/// The same value as `blockmap.WIDTH`.
pub const WIDTH: usize = 3;

pub struct BlockMap<'py> {
    /// The row + 1 of each block.
    index: IdIndex<'py>,
    pub stamps: Column<'py, i64>,
    pub lengths: Column<'py, i64>,
    pub states: Column<'py, u8>,
    /// The `WIDTH` slots of each row. A slot holds the index of a storage + 1, or 0. Empty slots
    /// come last.
    pub slots: Column<'py, i32>,
    /// The tables of unusual blocks: those with further replicas, with corrupt replicas, or not
    /// complete.
    pub unusual: [SideTable<'py>; 3],
}

impl<'py> BlockMap<'py> {
    /// Creates the view from the result of Python's `BlockMap.tables`.
    pub fn of(tables: &Object<'py>) -> PyResult<Self> {
        let (index, stamps, lengths, states, slots, extra, corrupt, open) = tables.extract()?;
        Ok(Self {
            index: IdIndex::of(&index)?,
            stamps: Column::of(stamps)?,
            lengths: Column::of(lengths)?,
            states: Column::of(states)?,
            slots: Column::of(slots)?,
            unusual: [extra, corrupt, open].map(SideTable),
        })
    }

    /// Returns the row of a block with a sequential id, even an unusual one.
    pub fn find(&self, block_id: i64) -> PyResult<Option<Row>> {
        Ok((self.index.get(block_id as usize)? - 1).try_into().ok())
    }

    /// Returns the rows of a few blocks, with -1 for those that are not in the index. It also
    /// brings the rows into the cache, because those of an old cluster's report are far apart.
    pub fn rows(&self, ids: impl ExactSizeIterator<Item = i64>) -> PyResult<Vec<i32>> {
        let mut rows = self.index.get_all(ids.map(|id| id as usize))?;
        rows.iter_mut().for_each(|row| *row -= 1);
        for row in rows.iter().filter_map(|row| usize::try_from(*row).ok()) {
            let slot = self.slots.get(row * WIDTH);
            black_box((self.stamps.get(row), self.lengths.get(row), self.states.get(row), slot));
        }
        Ok(rows)
    }

    /// Declines a result of `rows` whose block is unknown or unusual.
    pub fn ordinary(&self, row: i32) -> Outcome<Row> {
        let row = present(usize::try_from(row).ok())?;
        for table in &self.unusual {
            require(!table.has(row)?)?;
        }
        Ok(row)
    }

    /// Returns the indexes of the storages that have a replica.
    pub fn holders(&self, row: Row) -> impl Iterator<Item = i32> {
        let slots = (0..WIDTH).map(move |slot| self.slots.get(row * WIDTH + slot));
        slots.filter(|slot| *slot > 0).map(|slot| slot - 1)
    }
}
