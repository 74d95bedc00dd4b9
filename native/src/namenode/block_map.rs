//! A view of Python's `blocks.blockmap.BlockMap`, for blocks of the ordinary kind.

use pyo3::prelude::*;

use crate::column::Column;
use crate::namenode::id_index::IdIndex;
use crate::namenode::tree::{Row, SideTable};
use crate::objects::Object;

/// The same value as `blockmap.WIDTH`.
pub const WIDTH: usize = 3;
/// The same value as `blockmap.UNIT`.
const UNIT: u8 = 0x40;

pub struct BlockMap<'py> {
    /// The row + 1 of each block.
    index: IdIndex<'py>,
    groups: IdIndex<'py>,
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
        let (index, groups, stamps, lengths, states, slots, extra, corrupt, open) =
            tables.extract()?;
        Ok(Self {
            index: IdIndex::of(&index)?,
            groups: IdIndex::of(&groups)?,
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

    /// Returns the rows of a few blocks with sequential ids and units. `id_of` is the column of ids.
    pub fn replica_rows(&self, ids: &[i64], id_of: &Column<i64>) -> PyResult<Vec<Option<Row>>> {
        let found = self.index.get_all(ids.iter().map(|id| *id as usize))?;
        let mut rows = Vec::from_iter(found.iter().map(|row| Row::try_from(row - 1).ok()));
        let others = Vec::from_iter((0..ids.len()).filter(|at| rows[*at].is_none()));
        let firsts = self.groups.get_all(others.iter().map(|at| ids[*at] as usize >> 4))?;
        for (at, first) in others.into_iter().zip(firsts) {
            let row = first as usize + ids[at] as usize % 16;
            let is_unit = first > 0 && row < id_of.len() && self.states.get(row) & UNIT != 0;
            rows[at] = (is_unit && id_of.get(row) == ids[at]).then_some(row);
        }
        Ok(rows)
    }

    /// Returns the row of a block group. Twin: `blockmap.group_key`.
    pub fn find_group(&self, group_id: i64) -> PyResult<Option<Row>> {
        if group_id % 16 != 0 {
            return Ok(None);
        }
        Ok((self.groups.get(group_id as usize >> 4)? - 1).try_into().ok())
    }
}
