//! Views of Python's dictionaries by row, for reads that look up many rows and find few.

use pyo3::prelude::*;

use crate::namenode::tree::{Row, SideTable};
use crate::objects::Object;

const FILTER_WORDS: usize = 64;

/// A table that does not change while the view exists. Once the failed lookups have cost as much as
/// reading all keys, the view does that, and then knows most missing rows without asking Python.
pub struct Sparse<'py> {
    table: SideTable<'py>,
    misses_left: usize,
    /// One bit for the rows with the same low bits. It is clear if the table has none of them.
    filter: [u64; FILTER_WORDS],
}

impl<'py> Sparse<'py> {
    pub fn of(table: &SideTable<'py>) -> Self {
        let size = table.0.len();
        let filter = [if size == 0 { 0 } else { u64::MAX }; FILTER_WORDS];
        Self { table: SideTable(table.0.clone()), misses_left: size.div_ceil(2), filter }
    }

    pub fn is_empty(&self) -> bool {
        self.table.0.is_empty()
    }

    #[inline]
    pub fn get(&mut self, row: Row) -> PyResult<Option<Object<'py>>> {
        if self.may_have(row) { self.look_up(row) } else { Ok(None) }
    }

    #[inline]
    pub fn may_have(&self, row: Row) -> bool {
        self.filter[row / 64 % FILTER_WORDS] & 1 << (row % 64) != 0
    }

    fn look_up(&mut self, row: Row) -> PyResult<Option<Object<'py>>> {
        let found = self.table.get(row)?;
        if found.is_none() && self.misses_left > 0 {
            self.misses_left -= 1;
            if self.misses_left == 0 {
                self.filter.fill(0);
                for (key, _) in self.table.0.iter() {
                    let row: Row = key.extract()?;
                    self.filter[row / 64 % FILTER_WORDS] |= 1 << (row % 64);
                }
            }
        }
        Ok(found)
    }
}
