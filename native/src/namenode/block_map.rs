//! A view of Python's `blocks.blockmap.BlockMap`, for blocks of the ordinary kind.

use pyo3::prelude::*;

use crate::column::Column;
use crate::namenode::id_index::IdIndex;
use crate::namenode::tree::{Row, SideTable};
use crate::objects::Object;

/// The same value as `blockmap.WIDTH`.
pub const WIDTH: usize = 3;
/// The same value as `blockmap.STORED`.
pub const STORED: u8 = 0x20;
/// The same value as `block_values.SPAN_BITS`.
const SPAN_BITS: u32 = 8;

pub struct BlockMap<'py> {
    /// The row + 1 of each block.
    index: IdIndex<'py>,
    groups: IdIndex<'py>,
    /// The stamps and the lengths, by `entry`.
    pub stamps: Column<'py, i64>,
    pub lengths: Column<'py, i64>,
    firsts: Column<'py, i64>,
    offsets: Column<'py, u8>,
    /// The columns for `Units`, which only reports need.
    units: Object<'py>,
    pub states: Column<'py, u8>,
    /// The `WIDTH` slots of each row. A slot holds the index of a storage + 1, or 0. Empty slots
    /// come last.
    pub slots: Column<'py, i32>,
    /// The tables of unusual blocks: those with further replicas, with corrupt replicas, or not
    /// complete.
    pub unusual: [SideTable<'py>; 3],
}

/// What is needed to derive units from their groups.
pub struct Units<'py> {
    pub positions: Column<'py, u8>,
    layouts: Column<'py, u8>,
    cell_bytes: Column<'py, i64>,
    data_units: Column<'py, i64>,
}

impl Units<'_> {
    /// Returns the length of a row's replicas, given that of its entry. Twin: `BlockMap.length`.
    pub fn length(&self, row: Row, whole: i64) -> i64 {
        let position = self.positions.get(row);
        if position == 0 {
            return whole;
        }
        let layout = self.layouts.get(row - position as usize) as usize;
        let (cell, data) = (self.cell_bytes.get(layout), self.data_units.get(layout));
        let (index, stripe) = (i64::from(position) - 1, cell * data);
        let before = if index < data { index * cell } else { 0 };
        whole.div_euclid(stripe) * cell + (whole.rem_euclid(stripe) - before).clamp(0, cell)
    }
}

impl<'py> BlockMap<'py> {
    /// Creates the view from the result of Python's `BlockMap.tables`.
    pub fn of(tables: &Object<'py>) -> PyResult<Self> {
        let (
            index,
            groups,
            (stamps, lengths, firsts, offsets),
            units,
            states,
            slots,
            extra,
            corrupt,
            open,
        ) = tables.extract()?;
        Ok(Self {
            index: IdIndex::of(&index)?,
            groups: IdIndex::of(&groups)?,
            stamps: Column::of(stamps)?,
            lengths: Column::of(lengths)?,
            firsts: Column::of(firsts)?,
            offsets: Column::of(offsets)?,
            units,
            states: Column::of(states)?,
            slots: Column::of(slots)?,
            unusual: [extra, corrupt, open].map(SideTable),
        })
    }

    pub fn units(&self) -> PyResult<Units<'py>> {
        let (positions, layouts, cell_bytes, data_units) = self.units.extract()?;
        Ok(Units {
            positions: Column::of(positions)?,
            layouts: Column::of(layouts)?,
            cell_bytes: Column::of(cell_bytes)?,
            data_units: Column::of(data_units)?,
        })
    }

    /// Twin: `BlockValues.entry`.
    pub fn entry(&self, row: Row) -> usize {
        self.firsts.get(row >> SPAN_BITS) as usize + self.offsets.get(row) as usize
    }

    /// Returns the row of a block with a sequential id, even an unusual one.
    pub fn find(&self, block_id: i64) -> PyResult<Option<Row>> {
        Ok((self.index.get(block_id as usize)? - 1).try_into().ok())
    }

    /// Returns the rows of a few blocks with sequential ids and units.
    pub fn replica_rows(&self, ids: &[i64], units: &Units) -> PyResult<Vec<Option<Row>>> {
        let found = self.index.get_all(ids.iter().map(|id| *id as usize))?;
        let mut rows = Vec::from_iter(found.iter().map(|row| Row::try_from(row - 1).ok()));
        let others = Vec::from_iter((0..ids.len()).filter(|at| rows[*at].is_none()));
        let firsts = self.groups.get_all(others.iter().map(|at| ids[*at] as usize >> 4))?;
        for (at, first) in others.into_iter().zip(firsts) {
            let index = ids[at] as usize % 16;
            let row = first as usize + index;
            let exists = first > 0 && row < units.positions.len();
            rows[at] = (exists && units.positions.get(row) as usize == index + 1).then_some(row);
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
