//! A view of Python's `blocks.blockmap.BlockMap`, for blocks of the ordinary kind.

use pyo3::prelude::*;

use crate::column::Column;
use crate::namenode::id_index::IdIndex;
use crate::namenode::tree::{Row, SideTable};
use crate::objects::Object;

/// The same value as `blockmap.WIDTH`.
pub const WIDTH: usize = 3;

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

    /// Returns the row of a block group. Twin: `blockmap.group_key`.
    pub fn find_group(&self, group_id: i64) -> PyResult<Option<Row>> {
        if group_id % 16 != 0 {
            return Ok(None);
        }
        Ok((self.groups.get(group_id as usize >> 4)? - 1).try_into().ok())
    }
}
