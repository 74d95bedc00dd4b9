//! A view of Python's `blocks.blockmap.BlockMap`, for blocks of the ordinary kind.

use pyo3::prelude::*;

use crate::column::Column;
use crate::objects::{Object, call};
use crate::outcome::{Outcome, present, require};
use crate::tree::{Row, SideTable};

/// The same values as `blockmap.WIDTH` and `blockmap.PAGE_BITS`.
pub const WIDTH: usize = 3;
const PAGE_BITS: u32 = 10;

pub struct BlockMap<'py> {
    pages: SideTable<'py>,
    /// Python's `IdIndex`, which also finds the ids that are in no page.
    index: Object<'py>,
    pub stamps: Column<'py, i64>,
    pub lengths: Column<'py, i64>,
    pub states: Column<'py, u8>,
    /// The `WIDTH` slots of each row. A slot holds the index of a storage + 1, or 0. Empty slots
    /// come last.
    pub slots: Column<'py, i32>,
    /// The tables of unusual blocks: those with further replicas, with corrupt replicas, or not
    /// complete.
    unusual: [SideTable<'py>; 3],
}

impl<'py> BlockMap<'py> {
    /// Creates the view from the result of Python's `BlockMap.tables`.
    pub fn of(tables: &Object<'py>) -> PyResult<Self> {
        let (pages, stamps, lengths, states, slots, extra, corrupt, open, index) =
            tables.extract()?;
        Ok(Self {
            pages: SideTable(pages),
            index,
            stamps: Column::of(stamps)?,
            lengths: Column::of(lengths)?,
            states: Column::of(states)?,
            slots: Column::of(slots)?,
            unusual: [extra, corrupt, open].map(SideTable),
        })
    }

    /// Returns the row of a block. Declines a block that is unknown or unusual, or has a random id.
    pub fn row(&self, block_id: i64) -> Outcome<Row> {
        let id = present(usize::try_from(block_id).ok())?;
        let mut found = 0;
        if let Some(page) = self.pages.get(id >> PAGE_BITS)? {
            let page = Column::<i32>::of(page)?;
            found = page.get(id % page.len());
        }
        if found == 0 {
            found = call!(self.index, get(id)).extract()?;
        }
        let row = present(usize::try_from(found - 1).ok())?;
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
